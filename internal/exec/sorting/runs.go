package sorting

import (
	"context"
	"errors"
	"slices"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/spill"
	"skein/internal/exec/vec"
)

// A merge holds one block of each run. The size of blocks and the fan-in follow from
// the sort's share of the budget, so that many sorts can merge at once.
const (
	minFanIn      = 4
	minBlockBytes = 64 << 10
	// blockCopies is how often a block is in memory while it is merged: compressed,
	// decoded and as keys.
	blockCopies = 3
)

// spillRun sorts the stored rows and moves them to disk.
func (s *sortOp) spillRun(ctx context.Context) error {
	if s.store.Len() == 0 {
		return nil
	}
	if err := s.arrange(ctx); err != nil {
		return err
	}
	run, err := s.writeRun(ctx, s.emit)
	if err != nil {
		return err
	}
	s.runs, s.order = append(s.runs, run), nil
	s.store.Free()
	s.acct.Close()
	if len(s.runs) < 2*threshold.MergeFanIn.Int() { // bounds the open files
		return nil
	}
	return s.compactRuns(ctx, min(s.fanIn(), threshold.MergeFanIn.Int()/2))
}

// writeRun writes sorted batches to a new file.
func (s *sortOp) writeRun(ctx context.Context, next func(context.Context) (*columnar.Batch, error)) (_ *spill.File, err error) {
	run, err := spill.Create(operator.SpillSpace(s.env), "sort", s.Schema())
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, run.Close())
		}
	}()
	limit := int(max(minBlockBytes, min(vec.BatchBytes, mem.FairShare(s.env.Budget, mem.Spillers)/int64(threshold.MergeFanIn.Int()*blockCopies))))
	fixed := 0
	for _, c := range s.store.Cols {
		fixed += max(4, c.Width())
	}
	var rows vec.BatchCursor
	for {
		b, err := next(ctx)
		if err != nil {
			return nil, err
		}
		if b == nil {
			return run, run.Finish()
		}
		for rows.Reset(b); rows.Left() > 0; {
			block := rows.Take(max(1, limit/fixed), limit)
			s.block = max(s.block, fixed*block.Rows()+vec.VariableBytes(block))
			if err := run.Write(block); err != nil {
				return nil, err
			}
		}
	}
}

// fanIn is how many runs the sort has memory to merge at once.
func (s *sortOp) fanIn() int {
	n := mem.FairShare(s.env.Budget, mem.Spillers) / int64(blockCopies*s.block+spill.BufferSize)
	if s.block > vec.BatchBytes/2 {
		return int(max(2, min(n, int64(threshold.MergeFanIn.Int()))))
	}
	return int(max(minFanIn, min(n, int64(threshold.MergeFanIn.Int()))))
}

// mergeAll starts the final merge, after as many other merges as its fan-in needs.
func (s *sortOp) mergeAll(ctx context.Context) (err error) {
	for n := s.fanIn(); len(s.runs) > n; n = s.fanIn() {
		if err := s.compactRuns(ctx, min(n, len(s.runs)-n+1)); err != nil {
			return err
		}
	}
	s.merge, err = s.mergeRuns(s.runs)
	return err
}

// compactRuns merges the n adjacent runs that have the fewest rows. Merging adjacent
// runs keeps the sort stable.
func (s *sortOp) compactRuns(ctx context.Context, n int) error {
	var from int
	var rows, fewest int64 // relative to the first n runs
	for i := n; i < len(s.runs); i++ {
		if rows += s.runs[i].Rows() - s.runs[i-n].Rows(); rows < fewest {
			from, fewest = i-n+1, rows
		}
	}
	defer s.acct.Close()
	merged, err := s.mergeRuns(s.runs[from : from+n])
	if err != nil {
		return err
	}
	run, err := s.writeRun(ctx, merged.Next)
	if err == nil {
		s.runs = slices.Replace(s.runs, from, from+n, run)
	}
	return errors.Join(err, merged.Close())
}

// mergeRuns opens runs. Equal keys come in the order of the runs, which is that of
// arrival.
func (s *sortOp) mergeRuns(runs []*spill.File) (operator.Operator, error) {
	inputs := make([]operator.Operator, len(runs))
	for i, run := range runs {
		var err error
		inputs[i], err = run.Open()
		if err != nil {
			return nil, err
		}
	}
	mem.Charge(s.acct, int64(len(runs)*(blockCopies-1)*s.block)) // the merge charges the keys
	return NewMerge(inputs, s.keys, -1, s.env.Budget)
}

package agg

import (
	"context"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/operator"
	"skein/internal/exec/spill"
	"skein/internal/exec/vec"
	"skein/planner"
)

// stateSpill is the spill state of a final aggregate whose groups do not fit in memory. Their states and all further
// input are partitioned to disk by group key, and each partition is aggregated separately.
type stateSpill struct {
	op     *planner.FinalAggregate
	env    *operator.Env
	depth  int
	states []aggOutput       // where states lie in the input's columns
	set    *spill.Partitions // nil until memory runs out
	feed   *spill.Writer
	part   int
	sub    operator.Operator
}

func (s *stateSpill) started() bool { return s != nil && s.set != nil }

// start moves the groups of a to disk.
func (s *stateSpill) start(ctx context.Context, a *aggregateOp) error {
	schema := a.input.Schema()
	var err error
	s.set, err = spill.NewPartitions(operator.SpillSpace(s.env), "aggregation", schema, s.op.GroupBy, s.depth)
	if err != nil {
		return err
	}
	s.feed = s.set.NewWriter()
	out := vec.ForSchema(schema)
	for lo, hi := 0, 0; lo < a.len(); lo = hi {
		if err := execerr.Canceled(ctx); err != nil {
			return err
		}
		if hi, err = a.batchEnd(lo); err != nil {
			return err
		}
		for i, c := range a.groups.Keys().Cols {
			c.View(lo, hi, out[s.op.GroupBy[i]])
		}
		for _, state := range s.states {
			state.state.EmitState(lo, hi, out[state.first:state.first+state.width])
		}
		if err := s.feed.Add(&columnar.Batch{Cols: out, Len: hi - lo}); err != nil {
			return err
		}
	}
	a.resetGroups()
	return nil
}

// next emits the next batch of the partitions.
func (s *stateSpill) next(ctx context.Context) (*columnar.Batch, error) {
	for {
		if s.sub != nil {
			b, err := s.sub.Next(ctx)
			if b != nil || err != nil {
				return b, err
			}
			if err := s.sub.Close(); err != nil {
				return nil, err
			}
			s.sub = nil
		}
		if s.part == spill.Fanout {
			return nil, nil
		}
		input, err := s.set.Open(s.part)
		if err != nil {
			return nil, err
		}
		s.part++
		s.sub, err = NewFinal(input, s.op, s.env, s.set.NextDepth(s.part-1))
		if err != nil {
			return nil, err
		}
	}
}

func (s *stateSpill) close() error {
	if s == nil {
		return nil
	}
	var err error
	if s.sub != nil {
		err = s.sub.Close()
	}
	if e := s.set.Close(); err == nil {
		err = e
	}
	return err
}

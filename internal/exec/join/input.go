package join

import (
	"cmp"
	"context"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
)

// inputParts are the parts of a build side's input.
type inputParts []operator.Operator

func (p inputParts) Schema() *arrow.Schema { return p[0].Schema() }

func (s *buildSide) closeInput() error {
	if s.inputClosed {
		return nil
	}
	s.inputClosed = true
	return operator.CloseAll(s.input)
}

// consume reads all parts of the input in parallel. It passes their batches to add, one at a time.
func (s *buildSide) consume(ctx context.Context, add func(*columnar.Batch) error) (err error) {
	var adding sync.Mutex
	var failed error // of add, which is not called again
	var sizer storeSizer
	addInTurn := func(part operator.Operator, b *columnar.Batch) error {
		adding.Lock()
		defer adding.Unlock()
		if failed == nil {
			failed = hashing.CheckKeyCount(s.store.Len() + b.Rows())
		}
		if failed == nil {
			failed = execerr.Guard("building a join", func() error {
				sizer.makeRoom(s, part, b.Rows())
				return add(b)
			})
		}
		return failed
	}
	read := func(ctx context.Context, i int) error {
		for {
			b, err := s.input[i].Next(ctx)
			if b == nil || err != nil {
				return err
			}
			if b.Rows() > 0 {
				err = addInTurn(s.input[i], b)
			}
			if err = cmp.Or(err, execerr.Canceled(ctx)); err != nil {
				return err
			}
		}
	}
	if len(s.input) == 1 {
		return read(ctx, 0)
	}
	operator.Unmetered(s.env.Profile, func() { err = operator.RunMetered(ctx, s.env, "running a query", len(s.input), read) })
	return err
}

// storeSizer grows the store in a few large steps, to a size extrapolated from the input's progress. Plain doubling
// would allocate and copy the rows several times.
type storeSizer struct {
	began   float64 // the progress at the first batch
	planned int     // rows that there is room for
}

const (
	// sizingStep bounds the harm of a wrong estimate.
	sizingStep = 8
	// A step takes at most this part of the memory limit.
	sizingBudgetShare = 16
)

// makeRoom is called before rows more rows from a part of the input are stored.
func (z *storeSizer) makeRoom(s *buildSide, part operator.Operator, rows int) {
	stored := s.store.Len()
	if stored == 0 {
		z.began = operator.ProgressOf(part)
	}
	if stored < threshold.JoinSizingRows.Int() || stored+rows <= z.planned {
		return
	}
	z.planned = 2 * stored
	done := operator.ProgressOf(part) - z.began
	if done <= 0 {
		return
	}
	factor := 1.1 * (1 - z.began) / done
	for factor > 2*sizingStep {
		factor /= sizingStep
	}
	if factor > 1 && factor*float64(s.store.Size()) < float64(mem.Limit(mem.BudgetOf(s.acct))/sizingBudgetShare) {
		z.planned = int(factor * float64(stored))
		_ = s.store.MakeRoom(z.planned - stored) // without that room the store doubles
	}
}

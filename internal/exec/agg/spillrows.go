package agg

import (
	"context"
	"errors"

	"skein/columnar"
	"skein/internal/exec/operator"
	"skein/internal/exec/spill"
	"skein/internal/exec/vec"
	"skein/planner"
)

// rowSpill is the spill state of a complete aggregate that has no memory for more groups. Existing groups stay in
// memory. Rows of other groups are partitioned to disk by group key, and each partition is aggregated separately
// afterwards.
type rowSpill struct {
	op     *planner.CompleteAggregate
	env    *operator.Env
	depth  int
	set    *spill.Partitions // nil until memory runs out
	feed   *spill.Writer
	sel    []int32
	ids    []int32
	absent []int32
	part   int
	sub    operator.Operator
}

func (r *rowSpill) started() bool { return r != nil && r.set != nil }

// start freezes the set of groups in a.
func (r *rowSpill) start(a *aggregateOp) error {
	var err error
	r.set, err = spill.NewPartitions(operator.SpillSpace(r.env), "aggregation", a.input.Schema(), r.op.GroupBy, r.depth)
	if err != nil {
		return err
	}
	r.feed = r.set.NewWriter()
	return nil
}

// foldKnown aggregates the rows whose groups are in memory, and spills the other rows.
func (a *aggregateOp) foldKnown(b *columnar.Batch) error {
	r := a.rowSpill
	ids := a.groups.Find(b)
	r.sel, r.ids, r.absent = r.sel[:0], r.ids[:0], r.absent[:0]
	for i, id := range ids {
		row := int32(vec.RowAt(b.Sel, i))
		if id < 0 {
			r.absent = append(r.absent, row)
			continue
		}
		r.sel, r.ids = append(r.sel, row), append(r.ids, id)
	}
	if len(r.absent) > 0 {
		if err := r.feed.Add(&columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: r.absent}); err != nil {
			return err
		}
	}
	if len(r.sel) == 0 {
		return nil
	}
	known := &columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: r.sel}
	for _, s := range a.states {
		if err := s.Update(known, r.ids); err != nil {
			return err
		}
	}
	return nil
}

// next emits the next batch of the partitions.
func (r *rowSpill) next(ctx context.Context) (*columnar.Batch, error) {
	for {
		if r.sub != nil {
			b, err := r.sub.Next(ctx)
			if b != nil || err != nil {
				return b, err
			}
			if err := r.sub.Close(); err != nil {
				return nil, err
			}
			r.sub = nil
		}
		if r.part == spill.Fanout {
			return nil, nil
		}
		input, err := r.set.Open(r.part)
		if err != nil {
			return nil, err
		}
		r.part++
		r.sub, err = NewComplete(input, r.op, r.env, r.set.NextDepth(r.part-1))
		if err != nil {
			return nil, err
		}
	}
}

func (r *rowSpill) close() error {
	if r == nil {
		return nil
	}
	var err error
	if r.sub != nil {
		err = r.sub.Close()
	}
	return errors.Join(err, r.set.Close())
}

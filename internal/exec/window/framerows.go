package window

import (
	"cmp"
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vec"
	"skein/planner"
)

// frameRows is a copy of the rows that an aggregate does not skip. It tells which of them enter and
// leave the frame. It spans all complete partitions, so that a small partition costs little.
type frameRows struct {
	acct     *mem.Account
	schema   *arrow.Schema
	store    *rowstore.Store
	columns  []int             // of the window, by column of store
	args     []int             // columns of store
	keys     []planner.SortKey // over store
	numbers  presentRows       // turns the window's rows into those of store
	distinct *distinctRows     // nil if duplicates count
}

// frameRows copies the complete rows. The caller frees the result, unless there is an error.
func (c *windowCall) frameRows(p *partition, how *aggregate.Sliding) (_ *frameRows, err error) {
	r, args, order := &frameRows{acct: c.acct}, c.call.Args[:len(c.fn.Params)], c.call.OrderBy
	var required []int
	if !c.fn.KeepsNulls {
		required = append(required, args[0])
	}
	if key := how.Key; key != nil {
		required = append(required, args[key.Column])
		order = append([]planner.SortKey{{Column: args[key.Column], Descending: key.Descending}}, order...)
	}
	var fields []arrow.Field
	place := func(column int) int {
		if !slices.Contains(r.columns, column) {
			r.columns, fields = append(r.columns, column), append(fields, p.w.schema.Field(column))
		}
		return slices.Index(r.columns, column)
	}
	for _, key := range order {
		key.Column = place(key.Column)
		r.keys = append(r.keys, key)
	}
	for _, arg := range args {
		r.args = append(r.args, place(arg))
	}
	r.schema = arrow.NewSchema(fields, nil)
	r.store, err = rowstore.New(r.schema, c.acct)
	if err != nil {
		return nil, err
	}
	r.store.DisableDictionaries() // the values become parts of lists and of longer strings
	if err = r.load(c, p, required); err == nil && (how.Distinct || c.call.Distinct && !c.fn.IgnoresDuplicates) {
		r.distinct, err = newDistinctRows(r.store, r.schema, r.args, c.acct)
	}
	return r, err
}

// load copies the rows that pass the call's FILTER, and have no NULL in the required columns.
func (r *frameRows) load(c *windowCall, p *partition, required []int) error {
	if err := cmp.Or(mem.Extend(r.acct, &r.numbers.before, p.w.ready+1), r.store.Presize(p.w.ready)); err != nil {
		return err
	}
	vectors, filtered := make([]*columnar.Vector, len(r.columns)), c.fn.HasFilter(len(c.call.Args))
	return c.batches(p, 0, p.w.ready, func(b *columnar.Batch, first int) error {
		sel, cond := c.sources[:0], b.Cols[c.call.Args[len(c.call.Args)-1]]
		for row := range b.Len {
			kept := !filtered || !cond.IsNull(row) && kernel.At[bool](cond, row)
			for _, column := range required {
				kept = kept && !b.Cols[column].IsNull(row)
			}
			if kept {
				sel = append(sel, int32(row))
			}
			r.numbers.before[first+row+1] = int32(r.store.Len() + len(sel))
		}
		for i, column := range r.columns {
			vectors[i] = b.Cols[column]
		}
		c.sources = sel
		if len(sel) == b.Len {
			sel = nil
		}
		return r.store.Append(vectors, sel, len(c.sources))
	})
}

func (r *frameRows) free() {
	r.store.Free()
	r.numbers.free(r.acct)
	if r.distinct != nil {
		r.distinct.free(r.acct)
	}
}

// sorted returns all rows as one group. The caller frees its Order.
func (r *frameRows) sorted(ctx context.Context) (all aggregate.Groups, err error) {
	n := r.store.Len()
	all = aggregate.Groups{Offsets: []int32{0, int32(n)}, Account: r.acct}
	for _, arg := range r.args {
		all.Args = append(all.Args, r.store.Cols[arg])
	}
	if len(r.keys) == 0 {
		all.Order, err = mem.Grow(r.acct, all.Order, n)
		if err == nil {
			all.Order = vec.AppendRange(all.Order, 0, n)
		}
		return all, err
	}
	coder, err := sorting.NewKeyEncoder(r.schema, r.keys)
	if err == nil {
		all.Order, err = sorting.Permutation(ctx, r.store, coder, r.acct)
	}
	return all, err
}

// walk visits the frames in order. For each one it calls change with -1 for the stored rows that leave, with 1 for
// those that enter, and then reached.
func (r *frameRows) walk(frame *framer, p *partition, change func(row int, count int32), reached func() error) (err error) {
	if r.distinct != nil {
		r.distinct.next, change = change, r.distinct.change
	}
	var last, spans []aggregate.Span
	for row := range p.w.ready {
		if spans, err = frame.spans(p, row, spans); err != nil {
			return err
		}
		spans = r.numbers.renumber(spans)
		if err := cmp.Or(r.changeExcept(last, spans, change, -1), r.changeExcept(spans, last, change, 1)); err != nil {
			return err
		}
		if err := reached(); err != nil {
			return err
		}
		last, spans = spans, last
	}
	return nil
}

// changeExcept calls change for the rows of spans that are not in except. Both are ascending.
func (r *frameRows) changeExcept(spans, except []aggregate.Span, change func(int, int32), count int32) error {
	for _, s := range spans {
		for row := s.Start; row < s.End; {
			switch {
			case len(except) == 0 || row < except[0].Start:
				change(row, count)
				if row++; row%columnar.BatchRows == 0 {
					if err := mem.Interrupted(r.acct); err != nil {
						return err
					}
				}
			case row < except[0].End:
				row = except[0].End
			default:
				except = except[1:]
			}
		}
	}
	return nil
}

package window

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vec"
	"skein/planner"
)

// rangeOp computes a window for one range of its order. A local window runs over the edges of the earlier ranges, the
// range's own rows, and the edges of the later ranges. That settles all that is near a row. Each call's correction then
// accounts for the inner rows of the other ranges.
type rangeOp struct {
	op          *planner.RangeWindow
	schema      *arrow.Schema
	width       int // of the input
	acct        *mem.Account
	summaries   operator.Operator // in the window's order
	local       operator.Operator
	corrections []correction

	loaded        bool
	later         int             // the first stored row of a later range
	stored        *rowstore.Store // the summaries
	before, after storeReader     // of the stored rows, those of the other ranges
	rows          int64           // of all ranges
	innerRows     int64           // of the earlier ranges
	innerPeers    int64           // of the earlier ranges
	out           columnar.Batch
}

// NewRange returns the operator for a planner.RangeWindow.
func NewRange(input, summaries operator.Operator, op *planner.RangeWindow, env *operator.Env) (_ operator.Operator, err error) {
	in := input.Schema()
	r := &rangeOp{op: op, schema: vec.PhysicalSchema(op.Window.Schema), width: in.NumFields()}
	r.acct, r.out.Cols = operator.OverflowAccount(env, "window functions"), vec.ForSchema(r.schema)
	r.stored, err = rowstore.New(summaries.Schema(), r.acct)
	if err != nil {
		return nil, err
	}
	order := []planner.SortKey{{Column: r.width + summaryRange}, {Column: r.width + summaryPosition}}
	r.summaries, err = sorting.NewSort(summaries, order, env)
	if err != nil {
		return nil, err
	}
	local, err := r.prepareCalls()
	if err != nil {
		return nil, err
	}
	r.before = storeReader{schema: in, store: r.stored}
	r.after = r.before
	r.local, err = NewSorted(operator.NewConcat(&r.before, operator.NewConcat(input, &r.after)), local, env)
	return r, err
}

func (r *rangeOp) Schema() *arrow.Schema { return r.schema }

func (r *rangeOp) Close() error {
	defer r.acct.Close()
	return operator.CloseAll([]operator.Operator{r.local, r.summaries})
}

func (r *rangeOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if !r.loaded {
		if err := r.load(ctx); err != nil {
			return nil, err
		}
	}
	b, err := r.local.Next(ctx)
	if b == nil || err != nil {
		return nil, err
	}
	copy(r.out.Cols, b.Cols[:r.width])
	r.out.Len, r.out.Sel = b.Len, b.Sel
	for i, correct := range r.corrections {
		if err := correct(ctx, b, r.out.Cols[r.width+i]); err != nil {
			return nil, err
		}
	}
	return &r.out, nil
}

// load reads the summaries, and restricts the local window's output to the range's own rows.
func (r *rangeOp) load(ctx context.Context) error {
	if err := forEachBatch(ctx, r.summaries, appendTo(r.stored)); err != nil {
		return err
	}
	column := func(c int) []int64 { return vec.BytesAs[int64](r.stored.Cols[r.width+c].Fixed()) }
	inner, own := column(summaryInnerRows), int64(0)
	for i, at := range column(summaryRange) {
		r.rows += 1 + inner[i]
		switch {
		case at < int64(r.op.Range):
			r.before.to, r.later = i+1, i+1
			if column(summaryPosition)[i] == 0 {
				r.innerRows, r.innerPeers = r.innerRows+inner[i], r.innerPeers+column(summaryInnerPeers)[i]
			}
		case at == int64(r.op.Range):
			own, r.later = own+1+inner[i], i+1
		}
	}
	r.after.from, r.after.to = r.later, r.stored.Len()
	r.local, r.loaded = operator.NewLimit(r.local, own, int64(r.before.to)), true
	return nil
}

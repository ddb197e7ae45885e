package window

import (
	"cmp"
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/agg"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/hashing"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
)

// correction derives the results of one call from a batch of a rangeOp's local window.
type correction func(ctx context.Context, local *columnar.Batch, out *columnar.Vector) error

// prepareCalls sets the corrections, and returns the local window that they read.
func (r *rangeOp) prepareCalls() (*planner.WindowOp, error) {
	w, summary := r.op.Window, (*planner.RangeSummary)(r.op).Schema()
	local, fields, state := &planner.WindowOp{OrderBy: w.OrderBy}, w.Schema.Fields()[:r.width], r.width+summaryStates
	add := func(c planner.WindowCall) {
		local.Calls, fields = append(local.Calls, c), append(fields, arrow.Field{Name: c.Name, Type: c.DataType, Nullable: true})
	}
	for _, c := range w.Calls {
		column := len(fields)
		if call, ok := c.Aggregate(); ok {
			m, err := r.newStateMerger(call, &c.Frame, column, state)
			if err != nil {
				return nil, err
			}
			for i := range aggregate.Get(c.Func).State {
				add(stateCall(c, i, summary.Field(state).Type))
				state++
			}
			r.corrections = append(r.corrections, m.correct)
		} else if counter, ok := counters[c.Func]; ok {
			add(planner.WindowCall{Func: counter, Frame: planner.DefaultFrame(), DataType: catalog.BigInt, Name: c.Name})
			r.corrections = append(r.corrections, func(_ context.Context, b *columnar.Batch, out *columnar.Vector) error {
				return r.correctRanks(&c, columnar.Values[int64](b.Cols[column])[:b.Len], vec.FixedOutput(out, b.Len))
			})
		} else {
			add(c)
			r.corrections = append(r.corrections, func(_ context.Context, b *columnar.Batch, out *columnar.Vector) error {
				*out = *b.Cols[column]
				return nil
			})
		}
	}
	local.Schema = arrow.NewSchema(fields, nil)
	return local, nil
}

// counters has the local function from which each ranking function is derived.
var counters = map[planner.WindowFunc]planner.WindowFunc{
	planner.RowNumber: planner.RowNumber, planner.Ntile: planner.RowNumber, planner.DenseRank: planner.DenseRank,
	planner.Rank: planner.Rank, planner.PercentRank: planner.Rank, planner.CumeDist: "count",
}

func (r *rangeOp) correctRanks(c *planner.WindowCall, counts []int64, out *columnar.Vector) error {
	offset, divisor := r.innerRows, r.rows
	switch c.Func {
	case planner.Ntile:
		return r.tiles(r.stored.Cols[c.Args[0]], counts, out)
	case planner.DenseRank:
		offset = r.innerPeers
	case planner.PercentRank:
		offset, divisor = offset-1, max(divisor-1, 1)
	}
	if out.Type.ID() == arrow.FLOAT64 {
		fractions := columnar.Values[float64](out)
		for i, n := range counts {
			fractions[i] = float64(n+offset) / float64(divisor)
		}
		return nil
	}
	ranks := columnar.Values[int64](out)
	for i, n := range counts {
		ranks[i] = n + offset
	}
	return nil
}

// tiles computes ntile from consecutive local row numbers. The first row of all ranges has the number of buckets.
func (r *rangeOp) tiles(arg *rowstore.Column, numbers []int64, out *columnar.Vector) error {
	if arg.IsNull(0) {
		for i := range numbers {
			vec.SetNull(out, i)
		}
		return nil
	}
	first, word := columnar.Vector{Type: arg.Type()}, []uint64{0}
	arg.View(0, 1, &first)
	hashing.LoadWords(word, &first, nil)
	switch buckets, from := int64(word[0]), r.innerRows+numbers[0]-1; {
	case buckets <= 0:
		return invalidBuckets()
	case out.Type.ID() == arrow.INT32:
		fillTiles(columnar.Values[int32](out), buckets, from, r.rows)
	default:
		fillTiles(columnar.Values[uint64](out), buckets, from, r.rows)
	}
	return nil
}

// stateCall returns the call that computes column i of an aggregate's partial state. It prefers the plain functions,
// for which a window has faster algorithms.
func stateCall(c planner.WindowCall, i int, dt arrow.DataType) planner.WindowCall {
	switch c.DataType = dt; {
	case c.Func != "sum" && c.Func != "avg": // The state is the result.
	case i == 1:
		c.Func = "count"
	case dt.ID() == arrow.STRUCT || arrow.TypeEqual(dt, catalog.Bytea): // of wide decimals or intervals
		c.Func = planner.WindowFunc(aggregate.Get(c.Func).Phases.States[0])
	default:
		c.Func = "sum"
	}
	return c
}

// stateMerger adds the inner rows of other ranges to the frames of an aggregate.
type stateMerger struct {
	r              *rangeOp
	earlier, later bool // the frames include those ranges
	local, stored  int  // the first state column in the local window and in the summaries
	state          aggregate.Accumulator
	inner          *rowstore.Store // the state of the inner rows; empty before the first batch
	repeated       []*columnar.Vector
	zeros          []int32
}

func (r *rangeOp) newStateMerger(call planner.AggCall, frame *planner.Frame, local, stored int) (_ *stateMerger, err error) {
	schema := arrow.NewSchema(r.summaries.Schema().Fields()[stored:][:len(aggregate.Get(call.Func).State)], nil)
	allPeers := len(r.op.Window.OrderBy) == 0 && frame.Mode != planner.RowsFrame
	m := &stateMerger{
		r: r, local: local, stored: stored, repeated: vec.ForSchema(schema),
		earlier: allPeers || frame.Start.Kind == planner.UnboundedPreceding, later: allPeers || frame.End.Kind == planner.UnboundedFollowing,
	}
	m.inner, err = rowstore.New(schema, r.acct)
	if err != nil {
		return nil, err
	}
	m.state, err = agg.NewMerger(call, schema, 0, r.acct)
	return m, err
}

// loadInner merges the states of the summaries that the frames include.
func (m *stateMerger) loadInner(ctx context.Context) error {
	merge := func(included bool, from, to int) error {
		if !included {
			return nil
		}
		rows := &storeReader{schema: m.r.summaries.Schema(), store: m.r.stored, from: from, to: to}
		return forEachBatch(ctx, rows, func(b *columnar.Batch) error {
			return m.state.Update(&columnar.Batch{Cols: b.Cols[m.stored:], Len: b.Len}, nil)
		})
	}
	if err := m.state.Reserve(1); err != nil {
		return err
	}
	if err := cmp.Or(merge(m.earlier, 0, m.r.before.to), merge(m.later, m.r.later, m.r.stored.Len())); err != nil {
		return err
	}
	m.state.EmitState(0, 1, m.repeated)
	return m.inner.Append(m.repeated, nil, 1)
}

// correct gives each row a group. The rows of other ranges keep empty ones, whose results cannot overflow.
func (m *stateMerger) correct(ctx context.Context, b *columnar.Batch, out *columnar.Vector) error {
	if m.inner.Len() == 0 {
		if err := m.loadInner(ctx); err != nil {
			return err
		}
	}
	groups := vec.Rows(b.Sel, b.Len)
	if len(m.zeros) != len(groups) {
		m.zeros = make([]int32, len(groups))
		m.inner.Gather(m.zeros, m.repeated)
	}
	m.state.Free()
	if err := m.state.Reserve(b.Len); err != nil {
		return err
	}
	if err := m.state.Update(&columnar.Batch{Cols: m.repeated, Len: len(groups)}, groups); err != nil {
		return err
	}
	if err := m.state.Update(&columnar.Batch{Cols: b.Cols[m.local:], Len: b.Len, Sel: b.Sel}, groups); err != nil {
		return err
	}
	return m.state.EmitResult(0, b.Len, out)
}

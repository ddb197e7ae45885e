package window

import (
	"cmp"
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vec"
	"skein/planner"
)

// windowOp computes window functions over input that is sorted by partition and order keys. It buffers about a batch of
// whole partitions, and emits them in order. A partition that does not fit in memory overflows to mapped files, column
// by column.
//
// If all functions have a bounded reach, it streams instead: it computes a batch at a time, and keeps only the rows
// that the next batch can read.
type windowOp struct {
	input  operator.Operator // sorted
	op     *planner.WindowOp
	schema *arrow.Schema
	acct   *mem.Account
	calls  []*windowCall

	store    *rowstore.Store
	bounds   []rowBound // by stored row
	parts    *keyChangeDetector
	peers    *keyChangeDetector
	ended    bool
	closed   bool
	spare    *rowstore.Store // empty; takes the place of store
	reach    reach           // of all calls
	ready    int             // rows of the store that the functions see
	from, to int             // of these, the rows whose results are right
	at       int             // the next row to emit
	results  []*rowstore.Column
	views    []*columnar.Vector // whole columns of the complete rows, made on demand
	iota     []int32            // row numbers, as many as have been needed
	out      columnar.Batch
}

// rowBound says whether a row begins a partition or a group of peers. A higher bound has the bits of a lower one.
type rowBound uint8

const (
	sameGroup    rowBound = 0
	newPeers     rowBound = 1
	newPartition rowBound = 3
)

// New returns an operator that appends one column per window function to its input.
func New(input operator.Operator, op *planner.WindowOp, env *operator.Env) (_ operator.Operator, err error) {
	if keys := Order(op); len(keys) > 0 {
		if input, err = sorting.NewParallelSort([]operator.Operator{input}, keys, env); err != nil {
			return nil, err
		}
	}
	return NewSorted(input, op, env)
}

// Order returns the keys by which a window sorts its rows.
func Order(op *planner.WindowOp) []planner.SortKey {
	var keys []planner.SortKey
	for _, c := range op.PartitionBy {
		keys = append(keys, planner.SortKey{Column: c})
	}
	return append(keys, op.OrderBy...)
}

// NewSorted is New for an input in which the rows of each partition follow each other, in order.
func NewSorted(input operator.Operator, op *planner.WindowOp, env *operator.Env) (operator.Operator, error) {
	in := input.Schema()
	w := &windowOp{input: input, op: op, schema: vec.PhysicalSchema(op.Schema), acct: operator.OverflowAccount(env, "window functions")}
	if err := execerr.CheckOrdinals("PARTITION BY", op.PartitionBy, in); err != nil {
		return nil, err
	}
	var err error
	w.parts, err = newKeyWatch(in, Order(op)[:len(op.PartitionBy)], w.acct)
	if err != nil {
		return nil, err
	}
	w.peers, err = newKeyWatch(in, op.OrderBy, w.acct)
	if err != nil {
		return nil, err
	}
	if w.schema.NumFields() != in.NumFields()+len(op.Calls) {
		return nil, execerr.Malformed("a window of %d columns and %d calls has an output schema of %d", in.NumFields(), len(op.Calls), w.schema.NumFields())
	}
	for i, f := range in.Fields() {
		if !arrow.TypeEqual(f.Type, w.schema.Field(i).Type) {
			return nil, execerr.Malformed("window output %s has type %s instead of %s", f.Name, w.schema.Field(i).Type, f.Type)
		}
	}
	for i := range op.Calls {
		c, err := newWindowCall(&op.Calls[i], op, in, w.schema.Field(in.NumFields()+i).Type, w.acct)
		if err != nil {
			return nil, err
		}
		result, err := rowstore.NewColumn(c.out, w.acct)
		if err != nil {
			return nil, err
		}
		w.calls, w.results = append(w.calls, c), append(w.results, result)
	}
	w.store, err = rowstore.New(in, w.acct)
	if err != nil {
		return nil, err
	}
	w.store.KeepLargeDictionaries()
	w.spare, w.reach = w.store.CloneEmpty(), reachOf(w.calls)
	for c := range in.NumFields() {
		if !w.readsStored(c) {
			w.store.Cols[c].KeepConstant()
			w.spare.Cols[c].KeepConstant()
		}
	}
	if len(op.OrderBy) == 0 && w.reach.cut == newPeers { // all rows of a partition are peers
		w.reach = reach{cut: newPartition}
	}
	w.out.Cols = vec.ForSchema(w.schema)
	w.views = make([]*columnar.Vector, in.NumFields())
	return w, nil
}

// readsStored reports whether a function may read a column otherwise than through a view.
func (w *windowOp) readsStored(column int) bool {
	return slices.ContainsFunc(w.calls, func(c *windowCall) bool {
		return c.frame.key == column || slices.Contains(c.columns, column) ||
			c.call.Func != planner.Ntile && len(c.call.Args) > 0 && c.call.Args[0] == column
	})
}

// PushFilter passes a filter on a partition key to a sort that takes it. It drops whole partitions.
func (w *windowOp) PushFilter(col int, f *operator.DynamicFilter) bool {
	sort, ok := w.input.(operator.FilterPusher)
	return ok && slices.Contains(w.op.PartitionBy, col) && sort.PushFilter(col, f)
}

func (w *windowOp) Schema() *arrow.Schema { return w.schema }

func (w *windowOp) Close() error {
	if w.closed {
		return nil
	}
	w.closed = true
	w.store, w.spare, w.results, w.bounds, w.views, w.iota, w.calls = nil, nil, nil, nil, nil, nil, nil
	w.acct.Close()
	return w.input.Close()
}

func (w *windowOp) Next(ctx context.Context) (*columnar.Batch, error) {
	for {
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
		if w.at < w.to {
			return w.emit(), nil
		}
		if err := w.dropReady(); err != nil {
			return nil, err
		}
		if w.ended {
			return nil, nil
		}
		if err := w.gather(ctx); err != nil {
			return nil, err
		}
		if err := w.compute(ctx); err != nil {
			return nil, err
		}
	}
}

func (w *windowOp) emit() *columnar.Batch {
	lo, hi := w.at, rowstore.BatchEnd(w.store.Cols, w.at, w.to)
	resultBytes := func(rows int) (size int) {
		for i, c := range w.calls {
			if c.shared == nil {
				size += w.results[i].RangeBytes(lo, lo+rows)
			} else {
				size += rowstore.StoredBytes(w.results[i:i+1], c.shared[lo:lo+rows])
			}
		}
		return size
	}
	most := threshold.BatchBytes.Int()
	hi = lo + vec.Fit(min(hi-lo, most/max(resultBytes(1), 1)+1), most, resultBytes)
	w.at = hi
	n := len(w.store.Cols)
	w.store.View(lo, hi, w.out.Cols[:n])
	for i, r := range w.results {
		switch shared, out := w.calls[i].shared, w.out.Cols[n+i]; {
		case shared == nil:
			r.View(lo, hi, out)
		case shared[lo] != shared[hi-1]:
			r.Gather(shared[lo:hi], out)
		default:
			if lo == 0 || !out.Const || shared[lo-1] != shared[lo] {
				r.Gather(shared[lo:lo+1], out)
			}
			out.Const, out.Len = true, hi-lo
		}
	}
	w.out.Len = hi - lo
	return &w.out
}

// dropReady discards the emitted rows that no later row can read.
func (w *windowOp) dropReady() error {
	if w.ready == 0 {
		return nil
	}
	keep := w.to
	if w.to < w.ready { // a view of validity bits begins at a whole byte
		keep = max(0, w.to-(w.reach.before+7)&^7)
	}
	rest, out := w.spare, vec.ForSchema(w.input.Schema())
	for lo, hi := keep, 0; lo < w.store.Len(); lo = hi {
		hi = rowstore.BatchEnd(w.store.Cols, lo, w.store.Len())
		w.store.View(lo, hi, out)
		if err := rest.Append(out, nil, hi-lo); err != nil {
			return err
		}
	}
	spare := threshold.WindowSpareBytes.Int()
	if w.store.Reset(); w.store.Held() > int64(spare) {
		w.store.Free()
	}
	w.store, w.spare = rest, w.store
	w.bounds = w.bounds[:copy(w.bounds, w.bounds[keep:])]
	for i, r := range w.results {
		c := w.calls[i]
		if 16*r.Len()+r.RangeBytes(0, r.Len()) > spare {
			r.Free()
		}
		if 16*w.ready > spare {
			c.words, c.rows = mem.Free(w.acct, c.words), mem.Free(w.acct, c.rows)
		}
		r.Reset()
		c.shared = mem.Free(w.acct, c.shared)
	}
	clear(w.views)
	w.from = w.to - keep
	w.ready, w.to, w.at = 0, w.from, w.from
	return nil
}

// gather reads until the store has enough rows whose results can be computed.
func (w *windowOp) gather(ctx context.Context) error {
	searched := w.from // the rows cannot be cut at this one or before
	for !w.ended {
		b, err := w.input.Next(ctx)
		if err != nil {
			return err
		}
		if b == nil {
			w.ended = true
			break
		}
		if b.Rows() == 0 {
			continue
		}
		if err := w.add(b); err != nil {
			return err
		}
		if w.store.Len() < threshold.BatchRows.Int() && w.store.Size() < threshold.BatchBytes.Int() {
			continue
		}
		if w.reach.bounded && w.store.Len() < 4*(w.reach.before+w.reach.after) {
			continue // the rows in reach are computed twice
		}
		last := w.store.Len() - 1 - w.reach.after
		for row := last; row > searched; row-- {
			if w.bounds[row] < w.reach.cut {
				continue
			}
			w.to, w.ready = row, row
			if w.reach.bounded {
				w.ready = w.store.Len()
			}
			return nil
		}
		searched = max(searched, last)
	}
	w.to, w.ready = w.store.Len(), w.store.Len()
	return nil
}

// add stores a batch and finds where partitions and peers begin.
func (w *windowOp) add(b *columnar.Batch) error {
	if err := hashing.CheckKeyCount(w.store.Len() + b.Rows()); err != nil {
		return err
	}
	var err error
	w.bounds, err = mem.Grow(w.acct, w.bounds, b.Rows())
	if err != nil {
		return err
	}
	at := len(w.bounds)
	w.bounds = w.bounds[:at+b.Rows()]
	clear(w.bounds[at:])
	if slices.ContainsFunc(w.calls, (*windowCall).needsPeers) {
		if err := w.peers.mark(b, w.bounds[at:], newPeers); err != nil {
			return err
		}
	}
	if err := w.parts.mark(b, w.bounds[at:], newPartition); err != nil {
		return err
	}
	return w.store.Append(b.Cols, b.Sel, b.Len)
}

// compute fills results for the complete rows.
func (w *windowOp) compute(ctx context.Context) error {
	var err error
	w.iota, err = mem.Grow(w.acct, w.iota, max(0, w.ready-len(w.iota)))
	if err != nil {
		return err
	}
	w.iota = vec.AppendRange(w.iota, len(w.iota), w.ready)
	for i, c := range w.calls {
		result := w.results[i]
		if w.ready > 0 {
			p := &partition{w: w}
			err = c.run(ctx, p, result)
			p.free()
		}
		if err = cmp.Or(err, execerr.Canceled(ctx)); err != nil {
			return err
		}
		if max(result.Len(), len(c.shared)) != w.ready {
			return execerr.Malformed("window function %s made %d values for %d rows", c.call.Func, result.Len(), w.ready)
		}
	}
	return nil
}

// column is a whole fixed-width column of the store, as a constant or as a vector that shares its
// memory. It is valid until the partitions are dropped.
func (w *windowOp) column(c int) *columnar.Vector {
	if w.views[c] == nil {
		v := &columnar.Vector{Type: w.store.Cols[c].Type()}
		w.store.Cols[c].View(0, w.ready, v)
		w.views[c] = v
	}
	return w.views[c]
}

// windowCall is one function, prepared.
type windowCall struct {
	call           *planner.WindowCall
	out            arrow.DataType
	frame          *framer
	narrow         bool                  // of sum and avg: the result of a frame in reach always fits
	position, rank int64                 // of the last row that was ranked
	sum            runningSum            // up to the last row that was summed
	fn             *aggregate.Func       // of aggregates
	state          aggregate.Accumulator // of aggregates
	slide          *aggregate.Sliding    // of the aggregates that have one for this call
	tree           *segmentTree          // of decomposable aggregates
	distinct       *distinctTree         // of aggregates that only DISTINCT keeps from being decomposable
	columns        []int                 // of aggregates: the arguments and the keys of their ORDER BY
	shared         []int32               // by row: its position in the results; nil if each row has its own
	acct           *mem.Account
	value          columnar.Vector // scratch: one result
	picked         columnar.Vector // scratch: values on their way to the result
	words          []uint64        // scratch: by row
	rows           []int32         // scratch: by row
	sources        []int32         // scratch: the rows of picked
	groups         []int32         // scratch: the group of each row of a running total
	starts         []bool          // scratch: which groups begin a running total
	args           columnar.Batch  // scratch: arguments of some rows
}

// needsPeers reports whether the function depends on which rows tie in the order.
func (c *windowCall) needsPeers() bool {
	switch c.call.Func {
	case planner.RowNumber, planner.Ntile, planner.Lag, planner.Lead:
		return false
	case planner.Rank, planner.DenseRank, planner.PercentRank, planner.CumeDist:
		return true
	}
	return !c.frame.byRows
}

func newWindowCall(call *planner.WindowCall, op *planner.WindowOp, in *arrow.Schema, out arrow.DataType, acct *mem.Account) (*windowCall, error) {
	c := &windowCall{call: call, out: out, acct: acct, value: columnar.Vector{Type: out}}
	c.args.Cols = vec.ForSchema(in)
	if err := execerr.CheckOrdinals(string(call.Func), call.Args, in); err != nil {
		return nil, err
	}
	want, args := out, 0
	switch call.Func {
	case planner.RowNumber, planner.Rank, planner.DenseRank:
		want = catalog.BigInt
	case planner.PercentRank, planner.CumeDist:
		want = catalog.Double
	case planner.Ntile:
		args = 1
		if want = catalog.BigInt; out.ID() == arrow.INT32 {
			want = out
		}
	case planner.Lag, planner.Lead:
		args = 3
	case planner.FirstValue, planner.LastValue:
		args = 1
	case planner.NthValue:
		args = 2
	default:
		return c, c.prepareAggregate(op, in)
	}
	if len(call.Args) != args {
		return nil, execerr.Malformed("window function %s has %d arguments", call.Func, len(call.Args))
	}
	switch call.Func {
	case planner.Lag, planner.Lead, planner.FirstValue, planner.LastValue, planner.NthValue:
		want = in.Field(call.Args[0]).Type
	}
	if !arrow.TypeEqual(want, out) {
		return nil, execerr.Malformed("window function %s has type %s instead of %s", call.Func, out, want)
	}
	var err error
	c.frame, err = newFramer(call.Frame, op.OrderBy, in)
	return c, err
}

package agg

import (
	"context"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/i128"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/sorting"
	"skein/internal/exec/spill"
	"skein/internal/exec/vec"
	"skein/planner"
	"skein/sqlstate"
)

// NewComplete returns an operator that computes results from rows in one step. depth is
// the number of times that the input was partitioned by spilling.
func NewComplete(input operator.Operator, op *planner.CompleteAggregate, env *operator.Env, depth int) (operator.Operator, error) {
	a, err := newAggregate(input, op.GroupBy, op.Schema, aggAccount(env, depth))
	if err != nil {
		return nil, err
	}
	a.final = true
	if operator.CanSpill(env) && len(op.GroupBy) > 0 && depth < spill.MaxDepth {
		a.rest = &aggRest{op: op, env: env, depth: depth}
	}
	// What groups keep of their rows overflows, as a group may have any number.
	a.kept = operator.OverflowAccount(env, "aggregation")
	if len(op.GroupBy)+len(op.Calls) != a.schema.NumFields() {
		return nil, a.check("complete", len(op.GroupBy)+len(op.Calls))
	}
	for i, call := range op.Calls {
		first := len(op.GroupBy) + i
		state, err := CompleteState(call, input.Schema(), a.schema.Field(first).Type, a.acct, a.kept)
		if err != nil {
			return nil, err
		}
		a.states = append(a.states, state)
		a.calls = append(a.calls, aggOutput{state: state, first: first, width: 1})
	}
	return a, a.check("complete", len(op.GroupBy)+len(op.Calls))
}

// CompleteState returns the state that takes a call from rows to its result,
// of physical type out. What grows with the groups is reserved from acct, what
// grows with the rows of a group from kept.
func CompleteState(call planner.AggCall, schema *arrow.Schema, out arrow.DataType, acct, kept *mem.Account) (State, error) {
	state, err := rowState(call, schema, out, acct, kept)
	if err != nil || !call.Distinct || call.Arg < 0 {
		return state, err
	}
	switch call.Func {
	case planner.Min, planner.Max, planner.BoolAnd, planner.BoolOr, planner.AnyValue:
		return state, nil // repeated values change nothing
	}
	return newDistinctState(state, append([]int{call.Arg}, call.Args...), schema, kept)
}

func rowState(call planner.AggCall, schema *arrow.Schema, out arrow.DataType, acct, kept *mem.Account) (State, error) {
	switch call.Func {
	case planner.StringAgg, planner.ArrayAgg, planner.PercentileCont:
		return newCollectState(call, schema, out, kept)
	}
	key, err := partialState(call, schema)
	if err != nil {
		return nil, err
	}
	state, err := key.build(schema, acct)
	switch s := state.(type) {
	case *floatSumState:
		s.average = call.Func == planner.Avg
	case *momentState:
		s.result = call.Func
	}
	return state, err
}

// distinctState passes to another state, per group, only the first row with
// each combination of arguments.
type distinctState struct {
	State
	cols   []int
	groups *hashing.Grouper // by group id and arguments
	gids   []int32
	sel    []int32
	ids    []int32
	batch  columnar.Batch
}

func newDistinctState(inner State, cols []int, schema *arrow.Schema, acct *mem.Account) (State, error) {
	fields := []arrow.Field{{Name: "group", Type: catalog.Integer}}
	keys := []int{0}
	for i, c := range cols {
		fields = append(fields, schema.Field(c))
		keys = append(keys, i+1)
	}
	groups, err := hashing.NewGrouper(arrow.NewSchema(fields, nil), keys, acct)
	return &distinctState{State: inner, cols: cols, groups: groups}, err
}

func (s *distinctState) Free() {
	s.State.Free()
	s.groups.Reset()
}

func (s *distinctState) cut(lo, hi int) (int, error) {
	if c, ok := s.State.(cutter); ok {
		return c.cut(lo, hi)
	}
	return hi, nil
}

func (s *distinctState) Fold(b *columnar.Batch, ids []int32) error {
	s.gids = vec.Resize(s.gids, b.Len)
	if ids == nil {
		clear(s.gids)
	}
	for i, id := range ids {
		s.gids[vec.RowAt(b.Sel, i)] = id
	}
	s.batch.Len, s.batch.Sel = b.Len, b.Sel
	s.batch.Cols = append(s.batch.Cols[:0], &columnar.Vector{Type: catalog.Integer, Len: b.Len, Data: columnar.Bytes(s.gids)})
	for _, c := range s.cols {
		s.batch.Cols = append(s.batch.Cols, b.Cols[c])
	}
	next := int32(s.groups.Len())
	keys, err := s.groups.Assign(&s.batch, func(int) error { return nil })
	if err != nil {
		return err
	}
	// Keys are numbered in the order of their first rows.
	s.sel, s.ids = s.sel[:0], s.ids[:0]
	for i, key := range keys {
		if key == next {
			next++
			row := int32(vec.RowAt(b.Sel, i))
			s.sel, s.ids = append(s.sel, row), append(s.ids, s.gids[row])
		}
	}
	if len(s.sel) == 0 {
		return nil
	}
	return s.State.Fold(&columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: s.sel}, s.ids)
}

// CollectState keeps the rows of every group: for aggregates that need all
// values at once, or in an order.
type CollectState struct {
	acct   *mem.Account
	call   planner.AggCall
	cols   []int // of the input: the arguments, then the order keys
	store  *rowstore.Store
	gids   []int32 // by stored row
	coder  *sorting.KeyEncoder
	groups int
	sizes  []int // by group: bytes of its result; nil while the store is small
	sel    []int32
	picked []*columnar.Vector
	// The rows of group g, in their order, are rows[starts[g]:starts[g+1]];
	// nil until the first result is asked for.
	starts, rows []int32
	// widened is the element type of array_agg's lists of short decimals, which
	// are wide there as in public.
	widened arrow.DataType
}

func newCollectState(call planner.AggCall, schema *arrow.Schema, out arrow.DataType, acct *mem.Account) (State, error) {
	s := &CollectState{acct: acct, call: call, cols: append([]int{call.Arg}, call.Args...)}
	var keys []planner.SortKey
	for _, k := range call.OrderBy {
		keys = append(keys, planner.SortKey{Column: len(s.cols), Descending: k.Descending, NullsFirst: k.NullsFirst})
		s.cols = append(s.cols, k.Column)
	}
	if err := execerr.CheckOrdinals(string(call.Func), s.cols, schema); err != nil {
		return nil, err
	}
	fields := make([]arrow.Field, len(s.cols))
	for i, c := range s.cols {
		fields[i] = schema.Field(c)
	}
	kept := arrow.NewSchema(fields, nil)
	var err error
	if s.store, err = rowstore.New(kept, acct); err != nil {
		return nil, err
	}
	s.store.DisableDictionaries() // the values become parts of lists and of longer strings
	if s.coder, err = sorting.NewKeyEncoder(kept, keys); err != nil {
		return nil, err
	}
	s.picked = make([]*columnar.Vector, len(s.cols))
	return s, s.checkTypes(kept, out)
}

// checkTypes makes sure that results can be written as type out.
func (s *CollectState) checkTypes(kept *arrow.Schema, out arrow.DataType) error {
	arg := kept.Field(0).Type
	ok := false
	switch s.call.Func {
	case planner.StringAgg:
		ok = (arg.ID() == arrow.STRING || arg.ID() == arrow.BINARY) && arrow.TypeEqual(arg, out) &&
			len(s.call.Args) == 1 && arrow.TypeEqual(arg, kept.Field(1).Type)
	case planner.ArrayAgg:
		list, isList := out.(*arrow.ListType)
		ok = isList && arrow.TypeEqual(list.Elem(), arg)
		if !ok && isList && kernel.IsDecimal64(arg) && arrow.TypeEqual(list.Elem(), catalog.PublicType(arg)) {
			s.widened, ok = list.Elem(), true
		}
	case planner.PercentileCont:
		ok = arg.ID() == arrow.FLOAT64 && out.ID() == arrow.FLOAT64 &&
			len(s.call.Args) == 1 && kept.Field(1).Type.ID() == arrow.FLOAT64 && len(s.call.OrderBy) == 1
	}
	if !ok {
		return sqlstate.New(sqlstate.FeatureNotSupported, "%s of type %s as %s is not supported", s.call.Func, arg, out)
	}
	return nil
}

func (s *CollectState) Reserve(n int) error {
	s.groups = max(s.groups, n)
	return nil
}

func (s *CollectState) Free() {
	s.store.Free()
	s.gids, s.sizes = mem.Free(s.acct, s.gids), mem.Free(s.acct, s.sizes)
	s.forgetOrder()
	s.groups = 0
}

func (s *CollectState) forgetOrder() {
	s.starts, s.rows = mem.Free(s.acct, s.starts), mem.Free(s.acct, s.rows)
}

func (s *CollectState) Fold(b *columnar.Batch, ids []int32) error {
	s.forgetOrder()
	arg := b.Cols[s.call.Arg]
	keepNulls := s.call.Func == planner.ArrayAgg || arg.Valid == nil
	var err error
	if s.gids, err = mem.Grow(s.acct, s.gids, b.Rows()); err != nil {
		return err
	}
	s.sel = s.sel[:0]
	for i := range b.Rows() {
		row := vec.RowAt(b.Sel, i)
		if !keepNulls && arg.IsNull(row) {
			continue
		}
		id := int32(0)
		if ids != nil {
			id = ids[i]
		}
		s.sel, s.gids = append(s.sel, int32(row)), append(s.gids, id)
	}
	for i, c := range s.cols {
		s.picked[i] = b.Cols[c]
	}
	if err := hashing.CheckKeyCount(s.store.Len() + len(s.sel)); err != nil {
		return err
	}
	if err := s.store.Append(s.picked, s.sel, len(s.sel)); err != nil {
		return err
	}
	return s.weigh(len(s.sel))
}

// arrange lists the rows of each group in their order.
func (s *CollectState) arrange() error {
	if s.starts != nil {
		return nil
	}
	var order []int32
	var err error
	if len(s.call.OrderBy) > 0 {
		if order, err = sorting.Permutation(context.Background(), s.store, s.coder, s.acct); err != nil {
			return err
		}
		defer mem.Free(s.acct, order)
	}
	if s.starts, err = mem.Grow[int32](s.acct, nil, s.groups+2); err != nil {
		return err
	}
	if s.rows, err = mem.Grow[int32](s.acct, nil, s.store.Len()); err != nil {
		return err
	}
	// starts is one ahead while filling moves each start to its end.
	s.starts, s.rows = s.starts[:s.groups+2], s.rows[:s.store.Len()]
	clear(s.starts)
	for _, g := range s.gids {
		s.starts[g+2]++
	}
	for g := 1; g < len(s.starts); g++ {
		s.starts[g] += s.starts[g-1]
	}
	for i := range s.store.Len() {
		row := int32(i)
		if order != nil {
			row = order[i]
		}
		at := &s.starts[s.gids[row]+1]
		s.rows[*at] = row
		*at++
	}
	return nil
}

func (s *CollectState) group(g int) []int32 { return s.rows[s.starts[g]:s.starts[g+1]] }

// collectedRows is how many rows the groups of one output batch have together,
// unless a single one has more.
const collectedRows = 16 * columnar.BatchRows

func (s *CollectState) cut(lo, hi int) (int, error) {
	if err := s.arrange(); err != nil {
		return 0, err
	}
	size := 0
	for g := lo; g < hi; g++ {
		size += s.resultBytes(s.group(g))
		if g > lo && (size > vec.BatchBytes || s.starts[g+1]-s.starts[lo] > collectedRows) {
			return g, nil
		}
	}
	return hi, nil
}

// resultBytes bounds the size of the results that consist of the given rows.
func (s *CollectState) resultBytes(rows []int32) int {
	if s.call.Func == planner.PercentileCont {
		return 0
	}
	return len(rows)*s.store.Cols[0].Width() + rowstore.StoredBytes(s.store.Cols[:1+len(s.call.Args)], rows)
}

// weigh adds the rows that were stored last to the sizes of their groups. A group that
// is too large then fails before the rest of the input is read.
func (s *CollectState) weigh(rows int) error {
	if s.call.Func == planner.PercentileCont || s.store.Held() < mem.MaxText {
		return nil
	}
	from := s.store.Len() - rows
	if s.sizes == nil {
		from = 0
	}
	if err := growState(s.acct, &s.sizes, s.groups); err != nil {
		return err
	}
	largest := 0
	for row := from; row < s.store.Len(); row++ {
		size := &s.sizes[s.gids[row]]
		*size += s.resultBytes([]int32{int32(row)})
		largest = max(largest, *size)
	}
	if limit := mem.ValueLimit(mem.BudgetOf(s.acct)); largest > limit {
		return mem.ValueTooLarge("a result of "+string(s.call.Func), limit)
	}
	return nil
}

// emitState is never called: there are no partial states.
func (s *CollectState) emitState(int, int, []*columnar.Vector) {}

func (s *CollectState) EmitResult(lo, hi int, out *columnar.Vector) error {
	if err := s.arrange(); err != nil {
		return err
	}
	switch s.call.Func {
	case planner.StringAgg:
		return s.emitStrings(lo, hi, out)
	case planner.ArrayAgg:
		s.emitArrays(lo, hi, out)
		return nil
	}
	return s.emitPercentiles(lo, hi, out)
}

func (s *CollectState) emitStrings(lo, hi int, out *columnar.Vector) error {
	out.Len, out.Valid, out.Const, out.Dict, out.Codes = hi-lo, nil, false, nil, nil
	out.Data, out.Offsets = out.Data[:0], append(out.Offsets[:0], 0)
	if size := s.resultBytes(s.rows[s.starts[lo]:s.starts[hi]]); size > cap(out.Data) {
		size = max(size, min(2*cap(out.Data), vec.BatchBytes))
		mem.Charge(s.acct, int64(size-cap(out.Data)))
		mem.CollectBefore(int64(size))
		out.Data = make([]byte, 0, size)
	}
	text, separator := s.store.Cols[0], s.store.Cols[1]
	for g := lo; g < hi; g++ {
		rows := s.group(g)
		if len(rows) == 0 {
			vec.SetNull(out, g-lo)
		}
		for i, row := range rows {
			if i > 0 {
				out.Data = append(out.Data, separator.BytesAt(int(row))...) // empty for NULL
			}
			out.Data = append(out.Data, text.BytesAt(int(row))...)
		}
		out.Offsets = append(out.Offsets, int32(len(out.Data)))
	}
	return nil
}

func (s *CollectState) emitArrays(lo, hi int, out *columnar.Vector) {
	out.Len, out.Valid, out.Const = hi-lo, nil, false
	out.Offsets = append(out.Offsets[:0], 0)
	out.Children = vec.ChildVectors(out.Children, 1)
	for g := lo; g < hi; g++ {
		if len(s.group(g)) == 0 {
			vec.SetNull(out, g-lo)
		}
		out.Offsets = append(out.Offsets, s.starts[g+1]-s.starts[lo])
	}
	rows := s.rows[s.starts[lo]:s.starts[hi]]
	if s.widened == nil {
		s.store.Cols[0].Gather(rows, out.Children[0])
		return
	}
	var short columnar.Vector
	s.store.Cols[0].Gather(rows, &short)
	wide := make([]i128.Int, short.Len)
	for i, x := range columnar.Values[int64](&short)[:short.Len] {
		wide[i] = i128.From64(x)
	}
	*out.Children[0] = columnar.Vector{Type: s.widened, Len: short.Len, Valid: short.Valid, Data: columnar.Bytes(wide)}
}

func (s *CollectState) emitPercentiles(lo, hi int, out *columnar.Vector) error {
	vals := columnar.Values[float64](vec.FixedOutput(out, hi-lo))
	have, fractions := vec.BytesAs[float64](s.store.Cols[0].Fixed()), s.store.Cols[1]
	for g := lo; g < hi; g++ {
		rows := s.group(g)
		vals[g-lo] = 0
		if len(rows) == 0 || fractions.IsNull(int(rows[0])) {
			vec.SetNull(out, g-lo)
			continue
		}
		f := vec.BytesAs[float64](fractions.Fixed())[rows[0]]
		if !(f >= 0 && f <= 1) {
			return sqlstate.New(sqlstate.NumericOutOfRange, "percentile value %g is not between 0 and 1", f)
		}
		at := f * float64(len(rows)-1)
		below := int(math.Floor(at))
		x := have[rows[below]]
		if frac := at - float64(below); frac > 0 {
			x += frac * (have[rows[below+1]] - x)
		}
		vals[g-lo] = x
	}
	return nil
}

// CheckResult returns an error if state cannot produce the type of result.
func CheckResult(state State, result arrow.Field) error {
	final := &aggregateOp{schema: arrow.NewSchema([]arrow.Field{result}, nil), final: true}
	return final.checkOutput(aggOutput{state: state, width: 1})
}

package agg

import (
	"cmp"
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vec"
	"skein/planner"
	"skein/sqlstate"
)

// collectState keeps the rows of every group: for aggregates that need all
// values at once, or in an order.
type collectState struct {
	acct   *mem.Account
	call   planner.AggCall
	fn     *aggregate.Holistic
	args   []arrow.DataType
	cols   []int // of the input: the arguments, then the order keys
	store  *rowstore.Store
	gids   []int32 // by stored row; empty while all rows are in group 0
	coder  *sorting.KeyEncoder
	groups int
	sizes  []int // by group: bytes of its result; nil while the store is small
	sel    []int32
	ids    []int32 // of sel
	picked []*columnar.Vector
	// The rows of group g, in their order, are rows[starts[g]:starts[g+1]];
	// nil until the first result is asked for.
	starts, rows []int32
	// selects is set if EmitResult selects ranks. The rows then stay in order of arrival.
	selects bool
	counts  []int64 // see aggregate.Groups
}

func newCollectState(call planner.AggCall, fn *aggregate.Holistic, schema *arrow.Schema, out arrow.DataType, acct *mem.Account) (aggregate.Accumulator, error) {
	f := aggregate.Get(call.Func)
	s := &collectState{acct: acct, call: call, fn: fn, cols: append([]int{call.Arg}, call.Args...)}
	var keys []planner.SortKey
	for _, k := range call.OrderBy {
		if !slices.Contains(s.cols, k.Column) {
			s.cols = append(s.cols, k.Column)
		}
		k.Column = slices.Index(s.cols, k.Column)
		keys = append(keys, k)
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
	s.store, err = rowstore.New(kept, acct)
	if err != nil {
		return nil, err
	}
	s.store.DisableDictionaries() // the values become parts of lists and of longer strings
	s.coder, err = sorting.NewKeyEncoder(kept, keys)
	if err != nil {
		return nil, err
	}
	s.picked = make([]*columnar.Vector, len(s.cols))
	s.args = typesAt(schema, s.cols[:1+len(call.Args)])
	if len(s.args) != len(f.Params) || (f.OrderedSet || f.Sorted) && len(keys) != 1 || !s.CanReturn(out) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s of type %s as %s is not supported", call.Func, s.args[0], out)
	}
	s.selects = fn.Selects && keys[0].Column == 0 && (vec.ExactPrefixes(s.args[0]) || sortsByBytes(s.args[0]))
	if fn.Selects && len(s.args) > 1 && keys[0].Column != 1 {
		s.store.Cols[1].KeepConstant() // the fraction
	}
	if fn.CountsValues {
		return newValueCounts(s, schema)
	}
	return s, nil
}

func (s *collectState) CanReturn(dt arrow.DataType) bool { return s.fn.Supports(s.args, dt) }

func (s *collectState) Reserve(n int) error {
	s.groups = max(s.groups, n)
	return nil
}

func (s *collectState) Free() {
	s.store.Free()
	s.gids, s.sizes = mem.Free(s.acct, s.gids), mem.Free(s.acct, s.sizes)
	s.forgetOrder()
	s.groups = 0
}

func (s *collectState) forgetOrder() {
	s.starts, s.rows = mem.Free(s.acct, s.starts), mem.Free(s.acct, s.rows)
}

func (s *collectState) Update(b *columnar.Batch, ids []int32) error {
	s.forgetOrder()
	arg := b.Cols[s.call.Arg]
	sel, n := b.Sel, b.Rows()
	skips := arg.Valid != nil && !aggregate.Get(s.call.Func).KeepsNulls
	if n == 0 {
		return nil
	}
	if skips {
		s.sel, s.ids = s.sel[:0], s.ids[:0]
		for i, row := range vec.Rows(b.Sel, b.Len) {
			if arg.IsNull(int(row)) {
				continue
			}
			s.sel = append(s.sel, row)
			if ids != nil {
				s.ids = append(s.ids, ids[i])
			}
		}
		if sel, ids, n = s.sel, s.ids, len(s.sel); n == 0 {
			return nil
		}
	}
	before := s.store.Len()
	if err := hashing.CheckKeyCount(before + n); err != nil {
		return err
	}
	if len(s.gids) > 0 || slices.ContainsFunc(ids, func(id int32) bool { return id != 0 }) {
		if err := mem.Extend(s.acct, &s.gids, before+n); err != nil {
			return err
		}
		copy(s.gids[before:], ids)
	}
	for i, c := range s.cols {
		s.picked[i] = b.Cols[c]
	}
	if err := s.store.Append(s.picked, sel, n); err != nil {
		return err
	}
	return s.addSizes(n)
}

// arrange lists the rows of each group in their order.
func (s *collectState) arrange() error {
	if s.starts != nil {
		return nil
	}
	var order []int32
	var err error
	if len(s.call.OrderBy) > 0 && !s.selects {
		if order, err = sorting.Permutation(context.Background(), s.store, s.coder, s.acct); err != nil {
			return err
		}
		defer mem.Free(s.acct, order)
	}
	s.starts, err = mem.Grow[int32](s.acct, nil, s.groups+2)
	if err != nil {
		return err
	}
	s.rows, err = mem.Grow[int32](s.acct, nil, s.store.Len())
	if err != nil {
		return err
	}
	// starts is offset by one, because filling advances each start to its group's end.
	s.starts, s.rows = s.starts[:s.groups+2], s.rows[:s.store.Len()]
	if clear(s.starts); len(s.gids) == 0 {
		for g := range s.starts[1:] {
			s.starts[g+1] = int32(len(s.rows))
		}
		if copy(s.rows, order) == 0 {
			s.rows = vec.AppendRange(s.rows[:0], 0, len(s.rows))
		}
		return nil
	}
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

func (s *collectState) group(g int) []int32 { return s.rows[s.starts[g]:s.starts[g+1]] }

func (s *collectState) BatchEnd(lo, hi int) (int, error) {
	if err := s.arrange(); err != nil {
		return 0, err
	}
	size, maxBytes, maxRows := 0, threshold.BatchBytes.Int(), int32(threshold.CollectedRows.Int())
	for g := lo; g < hi; g++ {
		size += s.resultBytes(s.group(g))
		if g > lo && (size > maxBytes || s.starts[g+1]-s.starts[lo] > maxRows) {
			return g, nil
		}
	}
	return hi, nil
}

// resultBytes bounds the size of the results that consist of the given rows.
func (s *collectState) resultBytes(rows []int32) int {
	if !s.fn.Concatenates {
		return rowstore.StoredBytes(s.store.Cols[:len(s.args)], rows)
	}
	return len(rows)*s.store.Cols[0].Width() + rowstore.StoredBytes(s.store.Cols[:1+len(s.call.Args)], rows)
}

// addSizes adds the most recently stored rows to the sizes of their groups, so that an oversized group fails before the
// rest of the input is read.
func (s *collectState) addSizes(rows int) error {
	if !s.fn.Concatenates || s.store.Held() < mem.MaxText {
		return nil
	}
	from := s.store.Len() - rows
	if s.sizes == nil {
		from = 0
	}
	if err := mem.Extend(s.acct, &s.sizes, s.groups); err != nil {
		return err
	}
	largest := 0
	for row := from; row < s.store.Len(); row++ {
		size := &s.sizes[0]
		if len(s.gids) > 0 {
			size = &s.sizes[s.gids[row]]
		}
		*size += s.resultBytes([]int32{int32(row)})
		largest = max(largest, *size)
	}
	if limit := mem.ValueLimit(mem.BudgetOf(s.acct)); largest > limit {
		return mem.ValueTooLarge("a result of "+string(s.call.Func), limit)
	}
	return nil
}

// EmitState is never called: there are no partial states.
func (s *collectState) EmitState(int, int, []*columnar.Vector) {}

func (s *collectState) EmitResult(lo, hi int, out *columnar.Vector) error {
	if err := s.arrange(); err != nil {
		return err
	}
	groups := aggregate.Groups{Args: s.store.Cols[:len(s.args)], Order: s.rows, Offsets: s.starts[lo : hi+1], Counts: s.counts, Account: s.acct}
	if s.selects && s.store.Cols[0].Width() == 0 {
		selector := newTextSelector(func(row int32) []byte { return groups.Args[0].BytesAt(int(row)) }, s.call.OrderBy[0].Descending, s.acct)
		defer selector.free()
		groups.Selector = selector
		err := s.fn.Emit(groups, out)
		return cmp.Or(selector.err, err)
	}
	if s.selects {
		selector := sorting.NewSelector(s.store.Cols[0], s.coder.Order()[0], s.acct)
		defer selector.Free()
		groups.Selector = selector
	}
	return s.fn.Emit(groups, out)
}

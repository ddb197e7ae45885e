package aggregate

import (
	"bytes"
	"encoding/binary"
	"reflect"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/base/simd"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
	"skein/sqlstate"
)

func init() {
	ordered := Param{Accepts: func(dt arrow.DataType) bool {
		return catalog.KeyableType(dt) && dt.ID() != arrow.BOOL && !coltype.IsJSON(dt)
	}}
	register(extremum(Minimum, ordered, "min"))
	register(extremum(Maximum, ordered, "max"))
	register(extremum(Minimum, booleanParam, "bool_and", "every"))
	register(extremum(Maximum, booleanParam, "bool_or"))
}

func extremum(which Extremum, param Param, name string, aliases ...string) Func {
	return Func{
		Name:              name,
		Aliases:           aliases,
		Params:            []Param{param},
		Result:            firstArg,
		IgnoresDuplicates: true,
		Extremum:          which,
		State:             []StateColumn{{Type: firstArg, Nullable: true}},
		New: func(in Input) (Accumulator, error) {
			if arrow.IsNested(in.Types[0].ID()) {
				return newPickState(in, []SortKey{{Column: in.Columns[0], Descending: which == Maximum}}, in.Columns, false), nil
			}
			return newExtremeState(in.Types[0], in.Columns[0], which == Maximum, in.Account)
		},
	}
}

// newExtremeState returns the state of MIN or MAX over a column of type dt. Partial states have the same type, so
// merging is the same operation as updating.
func newExtremeState(dt arrow.DataType, col int, largest bool, acct *mem.Account) (Accumulator, error) {
	switch coltype.LayoutOf(dt) {
	case coltype.Bool:
		return &extremeState[uint8]{acct: acct, col: col, largest: largest}, nil
	case coltype.Int16:
		return &extremeState[int16]{acct: acct, col: col, largest: largest}, nil
	case coltype.Int32:
		return &extremeState[int32]{acct: acct, col: col, largest: largest}, nil
	case coltype.Int64:
		return &extremeState[int64]{acct: acct, col: col, largest: largest}, nil
	case coltype.Float32:
		return &extremeByState[float32]{acct: acct, col: col, largest: largest, compare: coltype.CompareFloats[float32]}, nil
	case coltype.Float64:
		return &extremeByState[float64]{acct: acct, col: col, largest: largest, compare: coltype.CompareFloats[float64]}, nil
	case coltype.Int128:
		return &extremeByState[[2]uint64]{acct: acct, col: col, largest: largest, compare: coltype.CompareInt128}, nil
	case coltype.Interval:
		return &extremeByState[arrow.MonthDayNanoInterval]{acct: acct, col: col, largest: largest, compare: coltype.CompareIntervals}, nil
	case coltype.FixedBytes:
		if columnar.Width(dt) == 16 {
			return &extremeByState[vec.Word128]{acct: acct, col: col, largest: largest, compare: compareUUIDs}, nil
		}
	case coltype.Bytes:
		return &extremeBytesState{sliceState: sliceState[byte]{acct: acct}, col: col, largest: largest}, nil
	}
	return nil, sqlstate.New(sqlstate.FeatureNotSupported, "MIN and MAX of type %s are not supported", dt)
}

func compareUUIDs(a, b vec.Word128) int {
	var x, y [16]byte
	for i := range a {
		binary.LittleEndian.PutUint64(x[8*i:], a[i])
		binary.LittleEndian.PutUint64(y[8*i:], b[i])
	}
	return bytes.Compare(x[:], y[:])
}

// extremeState is the smallest or largest value of a type that Go orders.
type extremeState[T uint8 | int16 | int32 | int64] struct {
	acct    *mem.Account
	col     int
	largest bool
	vals    []T
	seen    []bool
	filled  int // all groups before it have a value
	present NonNull
}

func (s *extremeState[T]) Reserve(n int) error {
	if err := mem.Extend(s.acct, &s.vals, n); err != nil {
		return err
	}
	return mem.Extend(s.acct, &s.seen, n)
}

func (s *extremeState[T]) Free() {
	s.vals, s.seen, s.filled = mem.Free(s.acct, s.vals), mem.Free(s.acct, s.seen), 0
}

func (s *extremeState[T]) CanReturn(dt arrow.DataType) bool { return hasWidthOf[T](dt) }

func (s *extremeState[T]) Update(b *columnar.Batch, ids []int32) error {
	v := b.Cols[s.col]
	vals := columnar.Values[T](v)
	if !v.Const && ids == nil && b.Sel == nil && b.Len > 0 && !vec.MayHaveNulls(v) {
		x, high := simd.MinMax(vals[:b.Len])
		if s.largest {
			x = high
		}
		if !s.seen[0] || (x > s.vals[0]) == s.largest {
			s.vals[0], s.seen[0] = x, true
		}
		return nil
	}
	at, ids := s.present.positions(v, b, ids)
	simd.Prefetch(s.vals, ids)
	switch {
	case !s.haveValues(ids):
		foldExtremes(s.vals, columnar.Bytes(s.seen), ids, vals, at, -int64(kernel.BoolToInt(s.largest)))
	case s.largest:
		raise(s.vals, ids, vals, at)
	default:
		lower(s.vals, ids, vals, at)
	}
	return nil
}

// haveValues reports whether some groups are known to have a value each. Their flags then need not be read or written.
func (s *extremeState[T]) haveValues(ids []int32) bool {
	for s.filled < len(s.seen) && s.seen[s.filled] {
		s.filled++
	}
	if s.filled == 0 || len(ids) == 0 {
		return false
	}
	_, last := simd.MinMax(ids)
	return int(last) < s.filled
}

// raise is foldExtremes for the greatest values of groups that have one.
func raise[T uint8 | int16 | int32 | int64](best []T, ids []int32, vals []T, at []int32) {
	for i, id := range ids[:len(at)] {
		best[id] = T(max(int64(best[id]), int64(vals[at[i]])))
	}
}

// lower is raise for the least values.
func lower[T uint8 | int16 | int32 | int64](best []T, ids []int32, vals []T, at []int32) {
	for i, id := range ids[:len(at)] {
		best[id] = T(min(int64(best[id]), int64(vals[at[i]])))
	}
}

// foldExtremes keeps the least values, or the greatest if flip is -1. It has no branch that depends on a value.
func foldExtremes[T uint8 | int16 | int32 | int64](best []T, seen []byte, ids []int32, vals []T, at []int32, flip int64) {
	seen = seen[:len(best)]
	for i, id := range ids[:len(at)] {
		x := int64(vals[at[i]]) ^ flip
		old := x ^ (x^int64(best[id])^flip)&-int64(seen[id])
		take := -int64(kernel.BoolToInt(x < old))
		best[id], seen[id] = T(old^(old^x)&take^flip), 1
	}
}

func (s *extremeState[T]) EmitState(lo, hi int, out []*columnar.Vector) {
	emitExtreme(s.vals, s.seen, lo, hi, out[0])
}

func (s *extremeState[T]) EmitResult(lo, hi int, out *columnar.Vector) error {
	emitExtreme(s.vals, s.seen, lo, hi, out)
	return nil
}

func emitExtreme[T any](vals []T, seen []bool, lo, hi int, out *columnar.Vector) {
	dst := columnar.Values[T](vec.FixedOutput(out, hi-lo))
	copy(dst, vals[lo:hi])
	if flags := columnar.Bytes(seen[lo:hi]); bytes.IndexByte(flags, 0) >= 0 {
		out.Valid = make([]byte, (len(flags)+7)/8)
		for i := range out.Valid {
			var eight [8]byte
			copy(eight[:], flags[8*i:])
			out.Valid[i] = byte(binary.LittleEndian.Uint64(eight[:]) * 0x0102040810204080 >> 56) // gathers the lowest bits
		}
	}
}

func hasWidthOf[T any](dt arrow.DataType) bool {
	return columnar.Width(dt) == int(reflect.TypeFor[T]().Size())
}

// extremeByState is extremeState for types that need a comparison function.
type extremeByState[T any] struct {
	acct    *mem.Account
	col     int
	largest bool
	compare func(a, b T) int
	vals    []T
	seen    []bool
	present NonNull
}

func (s *extremeByState[T]) Reserve(n int) error {
	if err := mem.Extend(s.acct, &s.vals, n); err != nil {
		return err
	}
	return mem.Extend(s.acct, &s.seen, n)
}

func (s *extremeByState[T]) Free() {
	s.vals, s.seen = mem.Free(s.acct, s.vals), mem.Free(s.acct, s.seen)
}

func (s *extremeByState[T]) CanReturn(dt arrow.DataType) bool { return hasWidthOf[T](dt) }

func (s *extremeByState[T]) Update(b *columnar.Batch, ids []int32) error {
	v := b.Cols[s.col]
	vals := columnar.Values[T](v)
	sign := 1
	if s.largest {
		sign = -1
	}
	at, ids := s.present.positions(v, b, ids)
	if floats, ok := any(s).(*extremeByState[float64]); ok {
		foldFloatExtremes(floats, columnar.Values[float64](v), at, ids, sign)
		return nil
	}
	// ANY_VALUE keeps its decimals as vec.Word128, and has another order.
	if _, ordered := any(s).(*extremeByState[[2]uint64]); ordered {
		best, values := vec.BytesAs[i128.Int](columnar.Bytes(s.vals)), columnar.Values[i128.Int](v)
		for i, id := range ids {
			if x := values[at[i]]; !s.seen[id] || best[id].Less(x) == s.largest {
				best[id], s.seen[id] = x, true
			}
		}
		return nil
	}
	for i, id := range ids {
		if x := vals[at[i]]; !s.seen[id] || s.compare(x, s.vals[id])*sign < 0 {
			s.vals[id], s.seen[id] = x, true
		}
	}
	return nil
}

// foldFloatExtremes calls compare only if the processor's comparison, which does not
// order NaN, cannot rule a value out.
func foldFloatExtremes(s *extremeByState[float64], vals []float64, rows, ids []int32, sign int) {
	for i, row := range rows {
		x, id := vals[row], ids[i]
		if best := s.vals[id]; !s.seen[id] || !(x*float64(sign) >= best*float64(sign)) && s.compare(x, best)*sign < 0 {
			s.vals[id], s.seen[id] = x, true
		}
	}
}

func (s *extremeByState[T]) EmitState(lo, hi int, out []*columnar.Vector) {
	emitExtreme(s.vals, s.seen, lo, hi, out[0])
}

func (s *extremeByState[T]) EmitResult(lo, hi int, out *columnar.Vector) error {
	emitExtreme(s.vals, s.seen, lo, hi, out)
	return nil
}

// extremeBytesState holds the smallest or largest string or numeric of each group, or nil if it has none.
type extremeBytesState struct {
	sliceState[byte]
	col     int
	largest bool
	first   bool // keep the first value instead
	present NonNull
	reader  numericvec.Reader
	pairs   entryPairs
}

func (s *extremeBytesState) CanReturn(dt arrow.DataType) bool {
	return coltype.LayoutOf(dt) == coltype.Bytes
}

func (s *extremeBytesState) Update(b *columnar.Batch, ids []int32) error {
	v := b.Cols[s.col]
	sign := 1
	if s.largest {
		sign = -1
	}
	defer s.charge()
	if coltype.IsNumeric(v.Type) && !s.first {
		s.updateNumerics(v, b, ids, sign)
		return nil
	}
	rows, groups := s.present.positions(v, b, ids)
	if v.Dict != nil && v.Dict.Len < len(rows) {
		rows, groups = s.pairs.withoutRepeats(v, rows, groups)
	}
	simd.Prefetch(s.vals, groups)
	values := vec.TextOf(v)
	for i, row := range rows {
		x, best := values.At(int(row)), s.vals[groups[i]]
		if best == nil || !s.first && bytes.Compare(x, best)*sign < 0 {
			s.keep(groups[i], x)
		}
	}
	return nil
}

// updateNumerics keeps the last of equal values, as PostgreSQL does.
func (s *extremeBytesState) updateNumerics(v *columnar.Vector, b *columnar.Batch, ids []int32, sign int) {
	offer := func(id int32, x []byte) {
		if best := s.vals[id]; best == nil || numeric.Compare(x, best)*sign <= 0 {
			s.keep(id, x)
		}
	}
	rows, groups := s.present.positions(v, b, ids)
	if ids == nil && !v.Const {
		if words, ok := s.reader.Read(v, rows, len(rows)); ok {
			low, high := simd.MinMax(words.Values)
			offer(0, columnar.Bytes([]int64{low}))
			offer(0, columnar.Bytes([]int64{high}))
			return
		}
	}
	values := vec.TextOf(v)
	for i, row := range rows {
		offer(groups[i], values.At(int(row)))
	}
}

func (s *extremeBytesState) keep(id int32, x []byte) {
	best := s.vals[id]
	if cap(best) < len(x) || best == nil {
		best = make([]byte, 0, max(len(x), 1))
	}
	s.set(id, append(best[:0], x...))
}

func (s *extremeBytesState) EmitResult(lo, hi int, out *columnar.Vector) error {
	s.EmitState(lo, hi, []*columnar.Vector{out})
	return nil
}

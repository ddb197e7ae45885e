package aggregate

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/big"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/base/i128"
	"skein/internal/base/simd"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/sqlstate"
)

func init() {
	sumType := func(args []arrow.DataType) arrow.DataType {
		if isInterval(args[0]) {
			return catalog.Bytea
		}
		return cmp.Or(wideSumState(args[0]), SumState(args[0]))
	}
	register(Func{
		Name:         "sum",
		Params:       []Param{additiveParam},
		Result:       sumResult,
		Decimal:      decimalSum,
		State:        []StateColumn{{Type: sumType, Nullable: true}},
		SharedState:  "sum",
		RoundsFloats: true,
		Slide:        slidingOrderedSum(false),
		New:          func(in Input) (Accumulator, error) { return newSum(in, false) },
	})
	register(Func{
		Name:    "avg",
		Params:  []Param{additiveParam},
		Result:  averageResult,
		Decimal: func(dt arrow.DataType) arrow.DataType { return statisticType(dt, 1) },
		State: []StateColumn{
			{Suffix: "_sum", Type: sumType, Nullable: true},
			{Suffix: "_count", Type: always(catalog.BigInt)},
		},
		SharedState:  "sum",
		RoundsFloats: true,
		Slide:        slidingOrderedSum(true),
		New:          func(in Input) (Accumulator, error) { return newSum(in, true) },
	})
}

func sumResult(args []arrow.DataType) arrow.DataType {
	if arrow.IsInteger(args[0].ID()) {
		return catalog.BigInt
	}
	return SumState(args[0])
}

func averageResult(args []arrow.DataType) arrow.DataType {
	if coltype.IsNumeric(args[0]) {
		return coltype.Numeric
	}
	return numberToDouble(args[0])
}

// decimalSum is Func.Decimal for SUM. The sum of smaller integers remains a BIGINT.
func decimalSum(dt arrow.DataType) arrow.DataType {
	if dt.ID() == arrow.INT64 {
		return SumState(dt)
	}
	return sumResult([]arrow.DataType{dt})
}

// KeepsScale reports whether the result of f.Decimal has PostgreSQL's scale, and room for any likely value.
func KeepsScale(f *Func, arg arrow.DataType) bool { return f.Name == "sum" && wideSumState(arg) == nil }

// statisticType returns the decimal for a mean of values of an integer or decimal type, raised
// to a power. It has at least 16 places, and 10 more than those powers if they fit.
// Squares of wide decimals go down to 12 places, to leave 26 digits before the point.
func statisticType(dt arrow.DataType, power int) arrow.DataType {
	d, ok := dt.(*arrow.Decimal128Type)
	if !ok {
		return catalog.Decimal(catalog.MaxDecimalPrecision, 16)
	}
	scale, room := int(d.Scale), catalog.MaxDecimalPrecision-power*int(d.Precision-d.Scale)
	least := 16
	if power > 1 {
		least = min(least, max(room, 12))
	}
	return catalog.Decimal(catalog.MaxDecimalPrecision, max(least, scale, min(power*scale+10, room)))
}

// SumState returns the type of a partial sum: a decimal of 38 digits for integers and
// decimals, and double precision for floats.
func SumState(dt arrow.DataType) arrow.DataType {
	switch t := dt.(type) {
	case *arrow.Int16Type, *arrow.Int32Type, *arrow.Int64Type:
		return catalog.Decimal(catalog.MaxDecimalPrecision, 0)
	case *arrow.Decimal128Type:
		return catalog.Decimal(catalog.MaxDecimalPrecision, int(t.Scale))
	case *coltype.NumericType:
		return coltype.Numeric
	case *arrow.Float32Type, *arrow.Float64Type:
		return catalog.Double
	}
	return dt
}

func newSum(in Input, average bool) (Accumulator, error) {
	acct, col, count := in.Account, in.Columns[0], -1
	if in.Merge && average {
		count = in.Columns[1]
	}
	exact := &exactSumState{acct: acct, col: col, count: count, average: average}
	switch t := in.Types[0].(type) {
	case *arrow.Int16Type, *arrow.Int32Type, *arrow.Int64Type:
		return exact, nil
	case arrow.DecimalType:
		exact.scale, exact.wide = int(t.GetScale()), !in.Merge && wideSumState(t) != nil
		return exact, nil
	case *coltype.NumericType:
		return &numericSumState{acct: acct, col: col, count: count, average: average}, nil
	case *arrow.StructType:
		exact.scale, exact.wide = wideSumScale(t)
		if exact.wide && in.Merge {
			return exact, nil
		}
	case *arrow.Float32Type, *arrow.Float64Type:
		return &floatSumState{acct: acct, col: col, count: count, average: average}, nil
	case *arrow.MonthDayNanoIntervalType, *arrow.BinaryType:
		return newIntervalSum(in, average), nil
	}
	return nil, sqlstate.New(sqlstate.FeatureNotSupported, "SUM and AVG of type %s are not supported", in.Types[0])
}

// exactSum is the 128-bit sum of a group's integers or scaled decimals, and
// how many there were.
type exactSum struct {
	lo uint64
	hi int64
	n  int64
}

func (s *exactSum) add(x int64) {
	var carry uint64
	s.lo, carry = bits.Add64(s.lo, uint64(x), 0)
	s.hi += x>>63 + int64(carry)
	s.n++
}

// addIf adds x if valid is 1, without a branch.
func (s *exactSum) addIf(x, valid int64) {
	var carry uint64
	s.lo, carry = bits.Add64(s.lo, uint64(x&-valid), 0)
	s.hi += x&-valid>>63 + int64(carry)
	s.n += valid
}

// addWide returns the carry: 1 or -1 when the sum leaves 128 bits, and else 0.
func (s *exactSum) addWide(hi int64, lo uint64) int64 {
	var carry uint64
	s.lo, carry = bits.Add64(s.lo, lo, 0)
	sum := s.hi + hi + int64(carry)
	// Two's complement addition overflows if the operands have one sign and the result has the other.
	overflow := (s.hi^sum)&(hi^sum) < 0
	s.hi = sum
	s.n++
	if overflow {
		return hi>>63 | 1
	}
	return 0
}

func (s *exactSum) value() i128.Int { return i128.Int{Lo: s.lo, Hi: s.hi} }

// prefixSum is a sum of 192 bits, in two's complement, and its count.
type prefixSum struct {
	lo, mid, hi uint64
	n           int64
}

func (s prefixSum) plus(o prefixSum) prefixSum {
	lo, carry := bits.Add64(s.lo, o.lo, 0)
	mid, carry := bits.Add64(s.mid, o.mid, carry)
	return prefixSum{lo, mid, s.hi + o.hi + carry, s.n + o.n}
}

func (s prefixSum) minus(o prefixSum) prefixSum {
	lo, borrow := bits.Sub64(s.lo, o.lo, 0)
	mid, borrow := bits.Sub64(s.mid, o.mid, borrow)
	return prefixSum{lo, mid, s.hi - o.hi - borrow, s.n - o.n}
}

// exactSumState sums integers and decimals and counts them: the state of both
// SUM and AVG.
type exactSumState struct {
	acct    *mem.Account
	col     int
	count   int // column of the counts to add up, -1: count the values
	scale   int
	sums    []exactSum
	present NonNull

	average bool    // the result is the mean
	wide    bool    // the sums may leave 128 bits
	carries []int64 // of each sum, if wide
}

func (s *exactSumState) Reserve(n int) error {
	if s.wide {
		if err := mem.Extend(s.acct, &s.carries, n); err != nil {
			return err
		}
	}
	return mem.Extend(s.acct, &s.sums, n)
}

func (s *exactSumState) Free() {
	s.sums, s.carries = mem.Free(s.acct, s.sums), mem.Free(s.acct, s.carries)
}

// addCarry adds to the carry of a group. It reports false if the state has no carries.
func (s *exactSumState) addCarry(id int32, carry int64) bool {
	if s.wide {
		s.carries[id] += carry
	}
	return s.wide
}

func (s *exactSumState) CanReturn(dt arrow.DataType) bool {
	return dt.ID() == arrow.DECIMAL128 || dt.ID() == arrow.INT64 || dt.ID() == arrow.FLOAT64 || coltype.IsNumeric(dt)
}

func (s *exactSumState) Update(b *columnar.Batch, ids []int32) error {
	v := b.Cols[s.col]
	simd.Prefetch(s.sums, ids)
	switch v.Type.ID() {
	case arrow.INT16:
		sumExact[int16](s.sums, v, b, ids)
	case arrow.INT32:
		sumExact[int32](s.sums, v, b, ids)
	case arrow.DECIMAL128:
		if !s.foldWide(v, b, ids) {
			return decimalSumOverflow()
		}
	case arrow.STRUCT:
		s.foldWideStates(v, b, ids)
	default: // int64, decimal64
		sumExact[int64](s.sums, v, b, ids)
	}
	if s.count >= 0 { // each partial sum was counted as one value
		sums, counts := s.sums, columnar.Values[int64](b.Cols[s.count])
		at, ids := s.present.counts(v, b.Cols[s.count], b, ids)
		for i, id := range ids {
			sums[id].n += counts[at[i]] - 1
		}
	}
	return nil
}

func sumExact[T int16 | int32 | int64](sums []exactSum, v *columnar.Vector, b *columnar.Batch, ids []int32) {
	vals := columnar.Values[T](v)
	switch {
	case v.Const:
		forEachValue(v, b, ids, func(row int, id int32) { sums[id].add(int64(vals[row])) })
	case vec.MayHaveNulls(v) && ids == nil && b.Sel == nil:
		sumValid(&sums[0], vals[:b.Len], v.Valid)
	case vec.MayHaveNulls(v):
		valid, ids := v.Valid, groupsOf(b, ids)
		for i, row := range vec.Rows(b.Sel, b.Len)[:len(ids)] {
			sums[ids[i]].addIf(int64(vals[row]), int64(bitmap.At(valid, row)))
		}
	case ids == nil:
		sumAll(&sums[0], vals, b)
	case b.Sel == nil:
		vals = vals[:len(ids)]
		for i, id := range ids {
			sums[id].add(int64(vals[i]))
		}
	default:
		sel := b.Sel[:len(ids)]
		for i, id := range ids {
			sums[id].add(int64(vals[sel[i]]))
		}
	}
}

// sumValid adds the values that are not NULL to one sum. It visits only those, so a sparse column costs little.
func sumValid[T int16 | int32 | int64](sum *exactSum, vals []T, valid []byte) {
	lo, hi, n := sum.lo, sum.hi, sum.n
	for ; len(vals) >= 64; vals, valid = vals[64:], valid[8:] {
		for word := binary.LittleEndian.Uint64(valid); word != 0; word &= word - 1 {
			x, carry := int64(vals[bits.TrailingZeros64(word)]), uint64(0)
			lo, carry = bits.Add64(lo, uint64(x), 0)
			hi, n = hi+x>>63+int64(carry), n+1
		}
	}
	sum.lo, sum.hi, sum.n = lo, hi, n
	for row, x := range vals {
		sum.addIf(int64(x), int64(bitmap.At(valid, int32(row))))
	}
}

// sumAll adds all selected values to one sum, kept in registers.
func sumAll[T int16 | int32 | int64](sum *exactSum, vals []T, b *columnar.Batch) {
	lo, hi := sum.lo, sum.hi
	var carry uint64
	if b.Sel == nil {
		for _, x := range vals[:b.Len] {
			lo, carry = bits.Add64(lo, uint64(x), 0)
			hi += int64(x)>>63 + int64(carry)
		}
	} else {
		for _, row := range b.Sel {
			x := vals[row]
			lo, carry = bits.Add64(lo, uint64(x), 0)
			hi += int64(x)>>63 + int64(carry)
		}
	}
	sum.lo, sum.hi = lo, hi
	sum.n += int64(b.Rows())
}

// foldWide adds values of 128 bits. It reports false if a sum has overflowed.
func (s *exactSumState) foldWide(v *columnar.Vector, b *columnar.Batch, ids []int32) bool {
	vals := columnar.Values[vec.Word128](v)
	at, ids := positionsIn(v, b), groupsOf(b, ids)
	for {
		done, carry := addWideValues(s.sums, ids, vals, v.Valid, at)
		if carry == 0 {
			return true
		}
		if !s.addCarry(ids[done], carry) {
			return false
		}
		at, ids = at[done+1:], ids[done+1:]
	}
}

// addWideValues stops after the first addition that has a carry, and returns its position.
func addWideValues(sums []exactSum, ids []int32, vals []vec.Word128, valid []byte, at []int32) (int, int64) {
	for i, id := range ids[:len(at)] {
		if valid != nil && bitmap.At(valid, at[i]) == 0 {
			continue
		}
		x := &vals[at[i]]
		if carry := sums[id].addWide(int64(x[1]), x[0]); carry != 0 {
			return i, carry
		}
	}
	return len(at), 0
}

func decimalSumOverflow() error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "the sum does not fit decimal(38)").
		WithHint("Cast the argument of SUM to double precision or to fewer digits.")
}

// EmitState writes the sum and, to a second column, the count.
func (s *exactSumState) EmitState(lo, hi int, out []*columnar.Vector) {
	low := out[0]
	if s.wide {
		low = s.emitCarries(lo, hi, out[0])
	}
	words := columnar.Values[vec.Word128](vec.FixedOutput(low, hi-lo))
	for i := range hi - lo {
		sum := &s.sums[lo+i]
		words[i] = vec.Word128{sum.lo, uint64(sum.hi)}
		if sum.n == 0 {
			vec.SetNull(out[0], i)
		}
	}
	if len(out) > 1 {
		counts := columnar.Values[int64](vec.FixedOutput(out[1], hi-lo))
		for i := range counts {
			counts[i] = s.sums[lo+i].n
		}
	}
}

// total returns the sum of a group.
func (s *exactSumState) total(id int32) numeric.Value {
	sum := numeric.FromInt128(s.sums[id].value(), s.scale)
	if s.wide && s.carries[id] != 0 {
		carry := big.NewInt(s.carries[id])
		return sum.Plus(numeric.FromBig(carry.Lsh(carry, 128), s.scale))
	}
	return sum
}

// EmitResult writes SUM or AVG as the type of out says.
func (s *exactSumState) EmitResult(lo, hi int, out *columnar.Vector) error {
	if coltype.IsNumeric(out.Type) {
		return emitNumericSums(s.sums[:hi], lo, s.total, s.average, out)
	}
	vec.FixedOutput(out, hi-lo)
	var decimals []i128.Int // of sums
	if out.Type.ID() == arrow.DECIMAL128 && !s.average && !s.wide {
		decimals = columnar.Values[i128.Int](out)
	}
	for i := range hi - lo {
		sum := &s.sums[lo+i]
		if i < len(decimals) && sum.n != 0 && sum.hi == int64(sum.lo)>>63 {
			decimals[i] = sum.value()
			continue
		}
		if sum.n == 0 {
			clear(out.Data[i*columnar.Width(out.Type) : (i+1)*columnar.Width(out.Type)])
			vec.SetNull(out, i)
			continue
		}
		var carry int64
		if s.wide {
			carry = s.carries[lo+i]
		}
		switch t := out.Type.(type) {
		case *arrow.Float64Type:
			columnar.Values[float64](out)[i] = exactQuotient(sum, carry, s.scale)
		case *arrow.Decimal128Type:
			x, ok := sum.value(), carry == 0
			if s.average {
				x, ok = i128.WithCarry(x, carry).Quotient(int(t.Scale)-s.scale, i128.From64(sum.n))
			}
			switch {
			case ok && fitsDecimal(x):
				columnar.Values[i128.Int](out)[i] = x
			case s.average:
				return statisticOverflow("average", t)
			default:
				return decimalSumOverflow()
			}
		default:
			if sum.hi != int64(sum.lo)>>63 {
				return SumOverflow(t)
			}
			columnar.Values[int64](out)[i] = int64(sum.lo)
		}
	}
	return nil
}

func (s *exactSumState) CombineFrames(first int, frame FrameFunc) error {
	var prefix []prefixSum
	if err := mem.Extend(s.acct, &prefix, len(s.sums)+1); err != nil {
		return err
	}
	defer mem.Free(s.acct, prefix)
	for i, row := range s.sums {
		prefix[i+1] = prefix[i].plus(prefixSum{row.lo, uint64(row.hi), uint64(row.hi >> 63), row.n})
	}
	for i := range s.sums {
		spans, err := frame(first + i)
		if err != nil {
			return err
		}
		var total prefixSum
		for _, span := range spans {
			total = total.plus(prefix[span.End-first]).minus(prefix[span.Start-first])
		}
		s.sums[i] = exactSum{total.lo, int64(total.mid), total.n}
		if carry := int64(total.hi) - int64(total.mid)>>63; carry != 0 && !s.addCarry(int32(i), carry) {
			return decimalSumOverflow()
		}
	}
	return nil
}

// SumOverflow returns the error for a sum that exceeds its integer type.
func SumOverflow(dt arrow.DataType) error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "the sum does not fit %s", dt).
		WithHint("Cast the argument of SUM to decimal or double precision.")
}

// fitsDecimal reports whether x has at most 38 digits.
func fitsDecimal(x i128.Int) bool {
	limit := i128.Pow10[catalog.MaxDecimalPrecision]
	return x.Less(limit) && limit.Neg().Less(x)
}

func statisticOverflow(what string, dt arrow.DataType) error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "the %s does not fit %s", what, catalog.TypeName(dt)).
		WithHint("Cast the argument to double precision.")
}

// exactQuotient is the double nearest to (carry * 2^128 + sum) / (n * 10^scale).
func exactQuotient(s *exactSum, carry int64, scale int) float64 {
	const exact = 1 << 53
	x := int64(s.lo)
	if carry == 0 && s.hi == x>>63 && -exact <= x && x <= exact && s.n <= exact && scale <= 15 {
		divisor := int64(math.Pow10(scale))
		if hi, lo := bits.Mul64(uint64(s.n), uint64(divisor)); hi == 0 && lo <= exact {
			return float64(x) / float64(lo)
		}
	}
	num := big.NewInt(carry)
	num.Lsh(num, 128).Add(num, s.value().Big())
	den := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)
	den.Mul(den, big.NewInt(s.n))
	f, _ := new(big.Rat).SetFrac(num, den).Float64()
	return f
}

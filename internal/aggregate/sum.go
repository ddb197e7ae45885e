package aggregate

import (
	"math"
	"math/big"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/exec/i128"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/sqlstate"
)

func init() {
	sumType := func(args []arrow.DataType) arrow.DataType {
		if isInterval(args[0]) {
			return catalog.Bytea
		}
		return SumState(args[0])
	}
	register(Func{
		Name:         "sum",
		Params:       []Param{additiveParam},
		Result:       sumResult,
		State:        []StateColumn{{Type: sumType, Nullable: true}},
		SharedState:  "sum",
		RoundsFloats: true,
		New:          func(in Input) (Accumulator, error) { return newSum(in, false) },
	})
	register(Func{
		Name:   "avg",
		Params: []Param{additiveParam},
		Result: func(args []arrow.DataType) arrow.DataType { return numberToDouble(args[0]) },
		State: []StateColumn{
			{Suffix: "_sum", Type: sumType, Nullable: true},
			{Suffix: "_count", Type: always(catalog.BigInt)},
		},
		SharedState:  "sum",
		RoundsFloats: true,
		New:          func(in Input) (Accumulator, error) { return newSum(in, true) },
	})
}

func sumResult(args []arrow.DataType) arrow.DataType {
	if arrow.IsInteger(args[0].ID()) {
		return catalog.BigInt
	}
	return SumState(args[0])
}

// SumState returns the type of a partial sum: a decimal of 38 digits for integers and
// decimals, and double precision for floats.
func SumState(dt arrow.DataType) arrow.DataType {
	switch t := dt.(type) {
	case *arrow.Int16Type, *arrow.Int32Type, *arrow.Int64Type:
		return catalog.Decimal(catalog.MaxDecimalPrecision, 0)
	case *arrow.Decimal128Type:
		return catalog.Decimal(catalog.MaxDecimalPrecision, int(t.Scale))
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
	switch t := in.Types[0].(type) {
	case *arrow.Int16Type, *arrow.Int32Type, *arrow.Int64Type:
		return &exactSumState{acct: acct, col: col, count: count}, nil
	case *arrow.Decimal64Type:
		return &exactSumState{acct: acct, col: col, count: count, scale: int(t.Scale)}, nil
	case *arrow.Decimal128Type:
		return &exactSumState{acct: acct, col: col, count: count, scale: int(t.Scale)}, nil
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

// addWide returns false when the sum leaves 128 bits.
func (s *exactSum) addWide(hi int64, lo uint64) bool {
	var carry uint64
	s.lo, carry = bits.Add64(s.lo, lo, 0)
	sum := s.hi + hi + int64(carry)
	// As for any two's complement addition: overflow has the operands' signs
	// agree and the result's differ.
	overflow := (s.hi^sum)&(hi^sum) < 0
	s.hi = sum
	s.n++
	return !overflow
}

// shift adds or subtracts another sum, modulo 2^128.
func (s *exactSum) shift(o *exactSum, sign int64) {
	a, b := i128.Int{Lo: s.lo, Hi: s.hi}, i128.Int{Lo: o.lo, Hi: o.hi}
	if sign < 0 {
		a = a.Sub(b)
	} else {
		a = a.Add(b)
	}
	s.lo, s.hi = a.Lo, a.Hi
	s.n += sign * o.n
}

// exactSumState sums integers and decimals and counts them: the state of both
// SUM and AVG.
type exactSumState struct {
	acct  *mem.Account
	col   int
	count int // column of the counts to add up, -1: count the values
	scale int
	sums  []exactSum
}

func (s *exactSumState) Reserve(n int) error { return mem.Extend(s.acct, &s.sums, n) }
func (s *exactSumState) Free()               { s.sums = mem.Free(s.acct, s.sums) }

func (s *exactSumState) CanReturn(dt arrow.DataType) bool {
	return dt.ID() == arrow.DECIMAL128 || dt.ID() == arrow.INT64 || dt.ID() == arrow.FLOAT64
}

func (s *exactSumState) Update(b *columnar.Batch, ids []int32) error {
	v := b.Cols[s.col]
	if s.count >= 0 {
		return s.foldCounted(v, b, ids)
	}
	switch v.Type.ID() {
	case arrow.INT16:
		sumExact[int16](s.sums, v, b, ids)
	case arrow.INT32:
		sumExact[int32](s.sums, v, b, ids)
	case arrow.DECIMAL128:
		return s.foldWide(v, b, ids)
	default: // int64, decimal64
		sumExact[int64](s.sums, v, b, ids)
	}
	return nil
}

func sumExact[T int16 | int32 | int64](sums []exactSum, v *columnar.Vector, b *columnar.Batch, ids []int32) {
	vals := columnar.Values[T](v)
	switch {
	case v.Const:
		forEachValue(v, b, ids, func(row int, id int32) { sums[id].add(int64(vals[row])) })
	case v.Valid != nil:
		for i, row := range vec.Rows(b.Sel, b.Len) {
			sums[groupAt(ids, i)].addIf(int64(vals[row]), int64(bitmap.At(v.Valid, row)))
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

func (s *exactSumState) foldWide(v *columnar.Vector, b *columnar.Batch, ids []int32) error {
	vals := columnar.Values[vec.Word128](v)
	fits := true
	if v.Const {
		forEachValue(v, b, ids, func(row int, id int32) {
			fits = s.sums[id].addWide(int64(vals[row][1]), vals[row][0]) && fits
		})
	} else {
		sums, valid := s.sums, v.Valid
		for i, row := range vec.Rows(b.Sel, b.Len) {
			if x := &vals[row]; valid == nil || bitmap.At(valid, row) != 0 {
				fits = sums[groupAt(ids, i)].addWide(int64(x[1]), x[0]) && fits
			}
		}
	}
	if !fits {
		return decimalSumOverflow()
	}
	return nil
}

// foldCounted adds up partial averages: sums that come with their counts.
func (s *exactSumState) foldCounted(v *columnar.Vector, b *columnar.Batch, ids []int32) error {
	vals := columnar.Values[vec.Word128](v)
	fits := true
	forEachValue(v, b, ids, func(row int, id int32) {
		fits = s.sums[id].addWide(int64(vals[row][1]), vals[row][0]) && fits
		s.sums[id].n-- // the counts column says how many values it was
	})
	if !fits {
		return decimalSumOverflow()
	}
	c := b.Cols[s.count]
	counts := columnar.Values[int64](c)
	forEachValue(c, b, ids, func(row int, id int32) { s.sums[id].n += counts[row] })
	return nil
}

func decimalSumOverflow() error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "the sum does not fit decimal(38)").
		WithHint("Cast the argument of SUM to double precision or to fewer digits.")
}

// EmitState writes the sum as decimal128 and, to a second column, the count.
func (s *exactSumState) EmitState(lo, hi int, out []*columnar.Vector) {
	words := columnar.Values[vec.Word128](vec.FixedOutput(out[0], hi-lo))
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

// EmitResult writes SUM as the type of out says, or AVG as a double.
func (s *exactSumState) EmitResult(lo, hi int, out *columnar.Vector) error {
	vec.FixedOutput(out, hi-lo)
	for i := range hi - lo {
		sum := &s.sums[lo+i]
		if sum.n == 0 {
			clear(out.Data[i*columnar.Width(out.Type) : (i+1)*columnar.Width(out.Type)])
			vec.SetNull(out, i)
			continue
		}
		switch t := out.Type.(type) {
		case *arrow.Float64Type:
			columnar.Values[float64](out)[i] = exactQuotient(sum, s.scale)
		case *arrow.Decimal128Type:
			if !sum.fitsDecimal() {
				return decimalSumOverflow()
			}
			columnar.Values[vec.Word128](out)[i] = vec.Word128{sum.lo, uint64(sum.hi)}
		default:
			if sum.hi != int64(sum.lo)>>63 {
				return sqlstate.New(sqlstate.NumericOutOfRange, "the sum does not fit %s", t).
					WithHint("Cast the argument of SUM to decimal or double precision.")
			}
			columnar.Values[int64](out)[i] = int64(sum.lo)
		}
	}
	return nil
}

func (s *exactSumState) CombineFrames(first int, frame FrameFunc) error {
	var prefix []exactSum
	if err := mem.Extend(s.acct, &prefix, len(s.sums)+1); err != nil {
		return err
	}
	defer mem.Free(s.acct, prefix)
	for i := range s.sums {
		prefix[i+1] = prefix[i]
		prefix[i+1].shift(&s.sums[i], 1)
	}
	for i := range s.sums {
		spans, err := frame(first + i)
		if err != nil {
			return err
		}
		var total exactSum
		for _, span := range spans {
			total.shift(&prefix[span.End-first], 1)
			total.shift(&prefix[span.Start-first], -1)
		}
		s.sums[i] = total
	}
	return nil
}

// fitsDecimal reports whether the sum has at most 38 digits.
func (s *exactSum) fitsDecimal() bool {
	const limitHi, limitLo = 0x4B3B4CA85A86C47A, 0x098A224000000000 // 10^38
	hi, lo := uint64(s.hi), s.lo
	if s.hi < 0 {
		var borrow uint64
		lo, borrow = bits.Sub64(0, lo, 0)
		hi, _ = bits.Sub64(0, hi, borrow)
	}
	return hi < limitHi || hi == limitHi && lo < limitLo
}

// exactQuotient is the double nearest to sum / (n * 10^scale).
func exactQuotient(s *exactSum, scale int) float64 {
	const exact = 1 << 53
	x := int64(s.lo)
	if s.hi == x>>63 && -exact <= x && x <= exact && s.n <= exact && scale <= 15 {
		divisor := int64(math.Pow10(scale))
		if hi, lo := bits.Mul64(uint64(s.n), uint64(divisor)); hi == 0 && lo <= exact {
			return float64(x) / float64(lo)
		}
	}
	num := new(big.Int).SetInt64(s.hi)
	num.Lsh(num, 64).Add(num, new(big.Int).SetUint64(s.lo))
	den := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)
	den.Mul(den, big.NewInt(s.n))
	f, _ := new(big.Rat).SetFrac(num, den).Float64()
	return f
}

package netfn

import (
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

func init() {
	for _, f := range []*scalar.Function{
		safe("<<=", "The first network is within the second, or equals it.",
			testForm(func(a, b value) bool { return a.Bits >= b.Bits && a.Overlaps(b) })),
		safe(">>=", "The first network contains the second, or equals it.",
			testForm(func(a, b value) bool { return a.Bits <= b.Bits && a.Overlaps(b) })),
	} {
		f.Infix = true
		scalar.Register(f)
	}
	extend(
		total("<<", "Of networks, the first is strictly within the second.",
			testForm(func(a, b value) bool { return a.Bits > b.Bits && a.Overlaps(b) })),
		total(">>", "Of networks, the first strictly contains the second.",
			testForm(func(a, b value) bool { return a.Bits < b.Bits && a.Overlaps(b) })),
		total("&&", "Of networks, one contains or equals the other.", testForm(value.Overlaps)),
		total("~", "", unaryForm(inet, value.Not)),
		function("&", "", bitwiseForm("AND", func(a, b uint64) uint64 { return a & b })),
		function("|", "", bitwiseForm("OR", func(a, b uint64) uint64 { return a | b })),
		function("+", "", addressForm(inet, offsetBy(0, 1), inet, scalar.Int8), addressForm(inet, offsetBy(1, 1), scalar.Int8, inet)),
		function("-", "", addressForm(inet, offsetBy(0, -1), inet, scalar.Int8), pairForm(catalog.BigInt, distance)),
	)
}

// extend adds overloads to the operators of other types. They apply only if an operand is an address, so that two
// untyped operands keep their meaning.
func extend(operators ...*scalar.Function) {
	for _, f := range operators {
		for i, o := range f.Overloads {
			f.Overloads[i].Match = func(args []arrow.DataType) []arrow.DataType { return operandTypes(o.Params, args) }
		}
	}
	scalar.Extend(scalar.NetworkFamily, operators...)
}

func operandTypes(params []scalar.Kind, args []arrow.DataType) (types []arrow.DataType) {
	if !slices.ContainsFunc(args, coltype.IsNetwork) {
		return nil
	}
	for i, p := range params {
		if types = append(types, scalar.TypeOfKind(p)); !casts.CanCast(args[i], types[i], false) {
			return nil
		}
	}
	return types
}

func bitwiseForm(verb string, op func(a, b uint64) uint64) scalar.Overload {
	return sameFamilyForm(inet, verb, func(a, b value) value {
		return value{Hi: op(a.Hi, b.Hi), Lo: op(a.Lo, b.Lo), Bits: max(a.Bits, b.Bits), V6: a.V6}
	})
}

// offsetBy returns the function that moves the address in one argument by the other argument times sign.
func offsetBy(address int, sign int64) func([]*columnar.Vector, int) (value, error) {
	return func(args []*columnar.Vector, i int) (value, error) {
		v, n := at(args[address], i), kernel.At[int64](args[1-address], i)
		moved, ok := add(v, i128.Mul64(n, sign))
		if !ok {
			return v, sqlstate.New(sqlstate.NumericOutOfRange, "result is out of range").
				WithDetail("The offset %d takes %s beyond the addresses of its family.", n, v.AppendText(nil, false))
		}
		return moved, nil
	}
}

func add(v value, n i128.Int) (_ value, ok bool) {
	if !v.V6 {
		sum := n.Add(i128.From64(int64(v.Hi >> 32)))
		v.Hi = sum.Lo << 32
		return v, sum.Hi == 0 && sum.Lo>>32 == 0
	}
	var carry uint64
	v.Lo, carry = bits.Add64(v.Lo, n.Lo, 0)
	v.Hi, carry = bits.Add64(v.Hi, uint64(n.Hi), carry)
	return v, carry == uint64(n.Hi)>>63 // Adding a negative number must carry.
}

// distance returns a - b. As in PostgreSQL, the difference of IPv6 addresses wraps around at 128 bits.
func distance(a, b value) (int64, error) {
	if a.V6 != b.V6 {
		return 0, mixedFamilies("subtract", a, b)
	}
	if !a.V6 {
		return int64(a.Hi>>32) - int64(b.Hi>>32), nil
	}
	lo, borrow := bits.Sub64(a.Lo, b.Lo, 0)
	if int64(a.Hi-b.Hi-borrow) != int64(lo)>>63 {
		return 0, sqlstate.New(sqlstate.NumericOutOfRange, "result is out of range").
			WithDetail("The distance of %s and %s does not fit a bigint.", a.AppendText(nil, false), b.AppendText(nil, false))
	}
	return int64(lo), nil
}

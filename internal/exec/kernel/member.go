package kernel

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

// Membership returns the kernel of IN for an argument of type dt. List values that dt
// cannot represent never match.
func Membership(dt arrow.DataType, list []*columnar.Vector) (Func, error) {
	if arrow.IsDecimal(dt.ID()) {
		return decimalMember(dt, list)
	}
	if vec.HasEncodedKey(dt) {
		return keyMember(list), nil
	}
	switch coltype.LayoutOf(dt) {
	case coltype.Bool:
		return memberOf(literalValues[uint8](list)), nil
	case coltype.Int16:
		return integerMember(literalValues[int16](list)), nil
	case coltype.Int32:
		return integerMember(literalValues[int32](list)), nil
	case coltype.Int64:
		return integerMember(literalValues[int64](list)), nil
	case coltype.Float32:
		return floatMember(literalValues[float32](list)), nil
	case coltype.Float64:
		return floatMember(literalValues[float64](list)), nil
	case coltype.Bytes:
		return textMember(list), nil
	case coltype.FixedBytes:
		return memberOf(literalValues[[16]byte](list)), nil
	case coltype.Interval:
		return intervalMember(literalValues[arrow.MonthDayNanoInterval](list)), nil
	}
	return nil, execerr.Internalf("IN over values of %s", dt)
}

func literalValues[T any](list []*columnar.Vector) []T {
	out := make([]T, 0, len(list))
	for _, v := range list {
		if vs := columnar.Values[T](v); len(vs) > 0 {
			out = append(out, vs[0])
		}
	}
	return out
}

// integerMember looks integers up in a table, if the range of the list is small.
func integerMember[T Signed](list []T) Func {
	if len(list) == 0 {
		return memberOf(list)
	}
	low := uint64(slices.Min(list))
	span := uint64(slices.Max(list)) - low
	if span >= uint64(len(list)*threshold.ListTableSpan.Int()) {
		return memberOf(list)
	}
	table := make([]byte, span+2) // The last byte stands for all other values.
	for _, x := range list {
		table[uint64(x)-low] = 1
	}
	return UnaryLoop(func(a []T, out []byte) bool {
		out = out[:len(a)]
		for i, x := range a {
			at := uint64(x) - low
			out[i] = table[at^(at^(span+1))&-uint64(BoolToInt(at > span))]
		}
		return false
	}, nil)
}

func memberOf[T comparable](list []T) Func {
	if len(list) <= threshold.LinearListValues.Int() {
		return UnaryLoop(func(a []T, out []byte) bool {
			out = out[:len(a)]
			for i, x := range a {
				out[i] = BoolToByte(slices.Contains(list, x))
			}
			return false
		}, func(T) error { return nil })
	}
	set := make(map[T]struct{}, len(list))
	for _, x := range list {
		set[x] = struct{}{}
	}
	return UnaryLoop(func(a []T, out []byte) bool {
		out = out[:len(a)]
		for i, x := range a {
			_, hit := set[x]
			out[i] = BoolToByte(hit)
		}
		return false
	}, func(T) error { return nil })
}

func decimalMember(dt arrow.DataType, list []*columnar.Vector) (Func, error) {
	_, scale, _ := DecimalParts(dt)
	var wide []i128.Int
	for _, v := range list {
		_, s, ok := DecimalParts(v.Type)
		if !ok {
			return nil, execerr.Internalf("IN compares %s with %s", dt, v.Type)
		}
		x := WideAt(v, 0)
		if s > scale {
			y := RoundTo(x, s-scale, RoundTruncate)
			if back, _ := y.Mul(i128.Pow10[s-scale]); back != x {
				continue
			}
			x = y
		} else if x, ok = x.Mul(i128.Pow10[scale-s]); !ok {
			continue
		}
		wide = append(wide, x)
	}
	if dt.ID() == arrow.DECIMAL128 {
		return memberOf(wide), nil
	}
	var short []int64
	for _, x := range wide {
		if n, ok := x.Int64(); ok {
			short = append(short, n)
		}
	}
	return integerMember(short), nil
}

func floatMember[T Float](list []T) Func {
	set := make(map[int64]struct{}, len(list))
	for _, x := range list {
		set[coltype.FloatKey(float64(x))] = struct{}{}
	}
	return PerRow(func(x T) (byte, error) {
		_, hit := set[coltype.FloatKey(float64(x))]
		return BoolToByte(hit), nil
	})
}

func intervalMember(list []arrow.MonthDayNanoInterval) Func {
	set := make(map[i128.Int]struct{}, len(list))
	for _, x := range list {
		set[intervalKey(x)] = struct{}{}
	}
	return PerRow(func(x arrow.MonthDayNanoInterval) (byte, error) {
		_, hit := set[intervalKey(x)]
		return BoolToByte(hit), nil
	})
}

func intervalKey(x arrow.MonthDayNanoInterval) i128.Int {
	hi, lo := coltype.IntervalKey(x)
	return i128.Int{Lo: lo, Hi: hi}
}

package casts

import (
	"encoding/hex"
	"math"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

// toText makes the kernel that prints values as PostgreSQL does, nil for types
// without a text form.
func toText(from arrow.DataType) kernel.Func {
	appendOne := Appender(from)
	if appendOne == nil {
		return nil
	}
	if scalar.KindOf(from) == scalar.Text {
		return scalar.Identity
	}
	return func(f *kernel.Frame) error {
		v := f.Args[0]
		return f.Text(func(dst []byte, i int) ([]byte, error) { return appendOne(dst, v, i), nil })
	}
}

// FormatValue prints one non-null value as CAST(value AS TEXT) does; false for
// types without a text form.
func FormatValue(dst []byte, v *columnar.Vector, row int) ([]byte, bool) {
	appendOne := Appender(v.Type)
	if appendOne == nil {
		return dst, false
	}
	return appendOne(dst, v, row), true
}

// Appender returns the function that prints a non-null value of a type as
// CAST(value AS TEXT) does. It is nil for lists, structs and the null type.
func Appender(dt arrow.DataType) func(dst []byte, v *columnar.Vector, i int) []byte {
	switch scalar.KindOf(dt) {
	case scalar.Bool:
		return func(dst []byte, v *columnar.Vector, i int) []byte {
			return strconv.AppendBool(dst, kernel.At[byte](v, i) != 0)
		}
	case scalar.Int2:
		return appendInteger[int16]
	case scalar.Int4:
		return appendInteger[int32]
	case scalar.Int8:
		return appendInteger[int64]
	case scalar.Real:
		return func(dst []byte, v *columnar.Vector, i int) []byte {
			return appendFloat(dst, float64(kernel.At[float32](v, i)), 32)
		}
	case scalar.Double:
		return func(dst []byte, v *columnar.Vector, i int) []byte {
			return appendFloat(dst, kernel.At[float64](v, i), 64)
		}
	case scalar.Decimal:
		_, s, _ := kernel.DecimalParts(dt)
		return func(dst []byte, v *columnar.Vector, i int) []byte { return appendDecimal(dst, kernel.WideAt(v, i), s) }
	case scalar.Numeric:
		return func(dst []byte, v *columnar.Vector, i int) []byte {
			return numeric.Decode(v.BytesAt(i)).AppendText(dst)
		}
	case scalar.Text, scalar.JSON, scalar.JSONB:
		return func(dst []byte, v *columnar.Vector, i int) []byte { return append(dst, v.BytesAt(i)...) }
	case scalar.Enum:
		enum := dt.(*coltype.EnumType)
		return func(dst []byte, v *columnar.Vector, i int) []byte { return enum.AppendLabel(dst, v.BytesAt(i)) }
	case scalar.Inet, scalar.CIDR, scalar.TimeTZ:
		packed := dt.(*coltype.PackedType)
		return func(dst []byte, v *columnar.Vector, i int) []byte { return packed.AppendText(dst, v.BytesAt(i)) }
	case scalar.Bytea:
		return func(dst []byte, v *columnar.Vector, i int) []byte {
			return hex.AppendEncode(append(dst, `\x`...), v.BytesAt(i))
		}
	case scalar.UUID:
		return func(dst []byte, v *columnar.Vector, i int) []byte { return appendUUID(dst, kernel.At[[16]byte](v, i)) }
	}
	return temporalAppender(dt)
}

func temporalAppender(dt arrow.DataType) func(dst []byte, v *columnar.Vector, i int) []byte {
	switch scalar.KindOf(dt) {
	case scalar.Date:
		return func(dst []byte, v *columnar.Vector, i int) []byte {
			d := kernel.At[int32](v, i)
			if calendar.IsInfiniteDate(d) {
				return append(dst, coltype.InfinityText(int64(d))...)
			}
			dst, bc := AppendDate(dst, int64(d))
			return AppendEra(dst, bc)
		}
	case scalar.Time:
		return func(dst []byte, v *columnar.Vector, i int) []byte {
			return AppendClock(dst, kernel.At[int64](v, i), 1_000_000)
		}
	case scalar.Timestamp, scalar.TimestampTZ:
		per := calendar.UnitsPerSecond(dt)
		zone := scalar.KindOf(dt) == scalar.TimestampTZ
		return func(dst []byte, v *columnar.Vector, i int) []byte {
			t := kernel.At[int64](v, i)
			if calendar.IsInfinite(t, per) {
				return append(dst, coltype.InfinityText(t)...)
			}
			days, rest := calendar.SplitDay(t, per*calendar.SecondsPerDay)
			dst, bc := AppendDate(dst, days)
			dst = AppendClock(append(dst, ' '), rest, per)
			if zone {
				dst = append(dst, "+00"...)
			}
			return AppendEra(dst, bc)
		}
	case scalar.Interval:
		return func(dst []byte, v *columnar.Vector, i int) []byte {
			return AppendInterval(dst, kernel.At[arrow.MonthDayNanoInterval](v, i))
		}
	}
	return nil
}

func appendInteger[T kernel.Signed](dst []byte, v *columnar.Vector, i int) []byte {
	return strconv.AppendInt(dst, int64(kernel.At[T](v, i)), 10)
}

// appendFloat prints the shortest digits that read back as the same value.
func appendFloat(dst []byte, x float64, bits int) []byte {
	switch {
	case math.IsNaN(x):
		return append(dst, "NaN"...)
	case math.IsInf(x, 1):
		return append(dst, "Infinity"...)
	case math.IsInf(x, -1):
		return append(dst, "-Infinity"...)
	}
	small, large := 1e-4, 1e15
	if bits == 32 {
		small, large = float64(float32(1e-4)), 1e6
	}
	format := byte('f')
	if a := math.Abs(x); a != 0 && (a >= large || a < small) {
		format = 'e'
	}
	return strconv.AppendFloat(dst, x, format, -1, bits)
}

// appendDecimal prints an unscaled value with scale digits after the point.
func appendDecimal(dst []byte, x i128.Int, scale int) []byte {
	if x.Hi < 0 {
		dst = append(dst, '-')
	}
	a := x.Abs()
	var buf [48]byte
	at := len(buf)
	digits := 0
	for ; !a.IsZero() || digits <= scale; digits++ {
		if digits == scale && scale > 0 {
			at--
			buf[at] = '.'
		}
		var r int64
		if a.Hi == 0 {
			r = int64(a.Lo % 10)
			a.Lo /= 10
		} else {
			a, r = a.DivMod64(10)
		}
		at--
		buf[at] = byte('0' + r)
	}
	return append(dst, buf[at:]...)
}

func appendUUID(dst []byte, u [16]byte) []byte {
	for i, n := range [5]int{4, 2, 2, 2, 6} {
		if i > 0 {
			dst = append(dst, '-')
		}
		from := [5]int{0, 4, 6, 8, 10}[i]
		dst = hex.AppendEncode(dst, u[from:from+n])
	}
	return dst
}

// AppendPadded prints a non-negative number with at least width digits.
func AppendPadded(dst []byte, n int64, width int) []byte {
	for w := width - 1; w > 0 && n < i128.Pow10Int64[w]; w-- {
		dst = append(dst, '0')
	}
	return strconv.AppendInt(dst, n, 10)
}

// AppendDate prints year-month-day; bc reports a year before Christ, which
// AppendEra marks at the very end of the value.
func AppendDate(dst []byte, days int64) (out []byte, bc bool) {
	y, m, d := calendar.Civil(days)
	if y <= 0 {
		y, bc = 1-y, true
	}
	dst = append(AppendPadded(dst, y, 4), '-')
	dst = append(AppendPadded(dst, int64(m), 2), '-')
	return AppendPadded(dst, int64(d), 2), bc
}

func AppendEra(dst []byte, bc bool) []byte {
	if bc {
		return append(dst, " BC"...)
	}
	return dst
}

// AppendClock prints a time of day, the fraction without trailing zeros.
func AppendClock(dst []byte, units, perSecond int64) []byte {
	sec := units / perSecond
	dst = append(AppendPadded(dst, sec/3600, 2), ':')
	dst = append(AppendPadded(dst, sec/60%60, 2), ':')
	dst = AppendPadded(dst, sec%60, 2)
	return appendFraction(dst, units%perSecond, perSecond)
}

func appendFraction(dst []byte, frac, perSecond int64) []byte {
	if frac == 0 {
		return dst
	}
	width := len(strconv.FormatInt(perSecond, 10)) - 1
	dst = AppendPadded(append(dst, '.'), frac, width)
	for dst[len(dst)-1] == '0' {
		dst = dst[:len(dst)-1]
	}
	return dst
}

// AppendInterval prints in PostgreSQL's default style.
func AppendInterval(dst []byte, iv arrow.MonthDayNanoInterval) []byte {
	if sign := calendar.IntervalSign(iv); sign != 0 {
		return append(dst, coltype.InfinityText(sign)...)
	}
	start, afterNegative := len(dst), false
	field := func(n int64, unit string) {
		if n == 0 {
			return
		}
		if len(dst) > start {
			dst = append(dst, ' ')
		}
		if afterNegative && n > 0 {
			dst = append(dst, '+')
		}
		afterNegative = n < 0
		dst = append(strconv.AppendInt(dst, n, 10), ' ')
		dst = append(dst, unit...)
		if n != 1 {
			dst = append(dst, 's')
		}
	}
	field(int64(iv.Months/12), "year")
	field(int64(iv.Months%12), "mon")
	field(int64(iv.Days), "day")
	if iv.Nanoseconds == 0 && len(dst) > start {
		return dst
	}
	if len(dst) > start {
		dst = append(dst, ' ')
	}
	n := iv.Nanoseconds
	if n < 0 {
		dst = append(dst, '-')
	} else if afterNegative {
		dst = append(dst, '+')
	}
	sec := absUint(n)
	dst = append(AppendPadded(dst, int64(sec/1_000_000_000/3600), 2), ':')
	dst = append(AppendPadded(dst, int64(sec/1_000_000_000/60%60), 2), ':')
	dst = AppendPadded(dst, int64(sec/1_000_000_000%60), 2)
	return appendFraction(dst, int64(sec%1_000_000_000), 1_000_000_000)
}

func absUint(n int64) uint64 {
	if n < 0 {
		return -uint64(n)
	}
	return uint64(n)
}

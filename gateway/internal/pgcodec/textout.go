package pgcodec

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
)

// textEncoder returns the text format of a type, or nil for the null type.
func textEncoder(dt arrow.DataType, oid uint32, style Style) encoder {
	switch t := catalog.PublicType(dt).(type) {
	case *arrow.NullType:
		return nil
	case *arrow.BooleanType:
		return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
			return append(dst, "ft"[kernel.At[byte](v, i)]), nil
		}
	case *arrow.Float32Type:
		return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
			return appendFloat(dst, float64(kernel.At[float32](v, i)), 32, style.FloatDigits), nil
		}
	case *arrow.Float64Type:
		return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
			return appendFloat(dst, kernel.At[float64](v, i), 64, style.FloatDigits), nil
		}
	case *arrow.Decimal128Type:
		return decimalText(t, style.trims(t))
	case *arrow.StringType:
		return rawBytes
	case *arrow.BinaryType:
		if style.EscapeBytea {
			return escapedBytea
		}
	case *arrow.Date32Type:
		return dateText
	case *arrow.TimestampType:
		return timestampText(t, style)
	case *arrow.MonthDayNanoIntervalType:
		if style.ISOIntervals {
			return isoInterval
		}
	case *arrow.ListType:
		if oid == int2vectorOID || oid == oidvectorOID {
			return vectorText(textEncoder(t.Elem(), 0, style))
		}
		return arrayText(t, elementOID(oid, t), style)
	case *arrow.StructType:
		return recordText(t, style)
	}
	format := casts.Appender(dt)
	return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) { return format(dst, v, i), nil }
}

func rawBytes(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
	return append(dst, v.BytesAt(i)...), nil
}

func escapedBytea(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
	for _, c := range v.BytesAt(i) {
		switch {
		case c == '\\':
			dst = append(dst, c, c)
		case c < ' ' || c > '~':
			dst = append(dst, '\\', '0'+c>>6, '0'+c>>3&7, '0'+c&7)
		default:
			dst = append(dst, c)
		}
	}
	return dst, nil
}

func decimalText(t *arrow.Decimal128Type, trim bool) encoder {
	scale, general := int(t.Scale), casts.Appender(t)
	return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
		x := kernel.WideAt(v, i)
		if short, ok := x.Int64(); ok && short >= 0 && scale <= catalog.ShortDecimalPrecision {
			return appendShortDecimal(dst, uint64(short), scale), nil
		}
		if dst = general(dst, v, i); trim {
			dst = bytes.TrimSuffix(bytes.TrimRight(dst, "0"), []byte("."))
		}
		return dst, nil
	}
}

func appendShortDecimal(dst []byte, x uint64, scale int) []byte {
	var buf [24]byte
	at := len(buf)
	for range scale {
		at--
		buf[at], x = byte('0'+x%10), x/10
	}
	if scale > 0 {
		at--
		buf[at] = '.'
	}
	for more := true; more; more = x > 0 {
		at--
		buf[at], x = byte('0'+x%10), x/10
	}
	return append(dst, buf[at:]...)
}

func dateText(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
	days := kernel.At[int32](v, i)
	if calendar.IsInfiniteDate(days) {
		return append(dst, coltype.InfinityText(int64(days))...), nil
	}
	return casts.AppendEra(appendDate(dst, int64(days))), nil
}

// appendDate is casts.AppendDate with a fast path for years of four digits.
func appendDate(dst []byte, days int64) (_ []byte, bc bool) {
	year, month, day := calendar.Civil(days)
	if year < 1 || year > 9999 {
		return casts.AppendDate(dst, days)
	}
	y, m, d := uint32(year), byte(month), byte(day)
	return append(dst, '0'+byte(y/1000), '0'+byte(y/100%10), '0'+byte(y/10%10), '0'+byte(y%10), '-', '0'+m/10, '0'+m%10, '-', '0'+d/10, '0'+d%10), false
}

func timestampText(t *arrow.TimestampType, style Style) encoder {
	per, zone := calendar.UnitsPerSecond(t), &casts.Zone{Location: style.zone()}
	return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
		x := kernel.At[int64](v, i)
		if calendar.IsInfinite(x, per) {
			return append(dst, coltype.InfinityText(x)...), nil
		}
		days, rest := calendar.SplitDay(x, per*calendar.SecondsPerDay)
		var ahead int64
		if t.TimeZone != "" {
			var carry int64
			ahead = zone.Ahead(calendar.FloorDiv(x, per))
			carry, rest = calendar.SplitDay(rest+ahead*per, per*calendar.SecondsPerDay)
			days += carry
		}
		dst, bc := appendDate(dst, days)
		if dst = casts.AppendClock(append(dst, ' '), rest, per); t.TimeZone != "" {
			dst = casts.AppendOffset(dst, ahead)
		}
		return casts.AppendEra(dst, bc), nil
	}
}

func isoInterval(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
	iv := kernel.At[arrow.MonthDayNanoInterval](v, i)
	if iv == (arrow.MonthDayNanoInterval{}) {
		return append(dst, "PT0S"...), nil
	}
	if calendar.IntervalSign(iv) != 0 {
		return casts.AppendInterval(dst, iv), nil
	}
	field := func(n int64, unit byte) {
		if n != 0 {
			dst = append(strconv.AppendInt(dst, n, 10), unit)
		}
	}
	dst = append(dst, 'P')
	field(int64(iv.Months/12), 'Y')
	field(int64(iv.Months%12), 'M')
	field(int64(iv.Days), 'D')
	if iv.Nanoseconds == 0 {
		return dst, nil
	}
	dst = append(dst, 'T')
	field(iv.Nanoseconds/3600e9, 'H')
	field(iv.Nanoseconds/60e9%60, 'M')
	if nanos := iv.Nanoseconds % 60e9; nanos != 0 {
		if nanos < 0 {
			dst = append(dst, '-')
		}
		dst = appendShortDecimal(dst, i128.From64(nanos).Abs().Lo, 9)
		dst = append(bytes.TrimSuffix(bytes.TrimRight(dst, "0"), []byte(".")), 'S')
	}
	return dst, nil
}

// byteSet is a set of bytes.
type byteSet [256]bool

func setOf(members string) *byteSet {
	var s byteSet
	for _, c := range []byte(members) {
		s[c] = true
	}
	return &s
}

// count returns how many bytes of p are in the set.
func (s *byteSet) count(p []byte) (n int) {
	for _, c := range p {
		n += kernel.BoolToInt(s[c])
	}
	return n
}

// The bytes that need quotes in an array and in a record, and those that need an escape inside quotes.
var arraySpecial, recordSpecial, quotedSpecial = setOf("{},\"\\ \t\n\r\v\f"), setOf("(),\"\\ \t\n\r\v\f"), setOf(`"\`)

// quoteTail puts dst[start:] in quotes, with escape before each byte of the set. An escape of 0
// doubles those bytes.
func quoteTail(dst []byte, start int, quote byte, escaped *byteSet, escape byte) []byte {
	end := len(dst)
	more := escaped.count(dst[start:]) + 2
	dst = slices.Grow(dst, more)[:end+more]
	at := len(dst) - 1
	dst[at] = quote
	for end--; end >= start; end-- {
		c := dst[end]
		at--
		dst[at] = c
		if escaped[c] {
			at--
			dst[at] = escape
			if escape == 0 {
				dst[at] = c
			}
		}
	}
	dst[start] = quote
	return dst
}

// arrayText prints a list. Inner lists that are NULL or differ in length are printed as they are.
func arrayText(t *arrow.ListType, element uint32, style Style) encoder {
	inner, nested := t.Elem().(*arrow.ListType)
	var encode encoder
	if nested {
		encode = arrayText(inner, element, style)
	} else {
		encode = textEncoder(t.Elem(), element, style)
	}
	return func(dst []byte, v *columnar.Vector, i int) (_ []byte, err error) {
		dst = append(dst, '{')
		from, to := v.Elements(i)
		for at := from; at < to; at++ {
			if at > from {
				dst = append(dst, ',')
			}
			if isNull(encode, v.Children[0], at) {
				dst = append(dst, "NULL"...)
				continue
			}
			start := len(dst)
			if dst, err = encode(dst, v.Children[0], at); err != nil {
				return nil, err
			}
			if item := dst[start:]; !nested && (len(item) == 0 || arraySpecial.count(item) > 0 || bytes.EqualFold(item, []byte("NULL"))) {
				dst = quoteTail(dst, start, '"', quotedSpecial, '\\')
			}
		}
		return append(dst, '}'), nil
	}
}

// vectorText prints an int2vector or an oidvector.
func vectorText(encode encoder) encoder {
	return func(dst []byte, v *columnar.Vector, i int) (_ []byte, err error) {
		from, to := v.Elements(i)
		for at := from; at < to && err == nil; at++ {
			if at > from {
				dst = append(dst, ' ')
			}
			dst, err = encode(dst, v.Children[0], at)
		}
		return dst, err
	}
}

func recordText(t *arrow.StructType, style Style) encoder {
	var fields []encoder
	for _, f := range t.Fields() {
		fields = append(fields, textEncoder(f.Type, TypeOf(f).OID, style))
	}
	return func(dst []byte, v *columnar.Vector, i int) (_ []byte, err error) {
		dst, i = append(dst, '('), i&kernel.RowMask(v)
		for k, encode := range fields {
			if k > 0 {
				dst = append(dst, ',')
			}
			if isNull(encode, v.Children[k], i) {
				continue
			}
			start := len(dst)
			if dst, err = encode(dst, v.Children[k], i); err != nil {
				return nil, err
			}
			if len(dst) == start || recordSpecial.count(dst[start:]) > 0 {
				dst = quoteTail(dst, start, '"', quotedSpecial, 0)
			}
		}
		return append(dst, ')'), nil
	}
}

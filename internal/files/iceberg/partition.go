package iceberg

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/twmb/murmur3"

	"skein/internal/files/lake"
)

type spec struct {
	ID     int32            `json:"spec-id"`
	Fields []partitionField `json:"fields"`
}

type partitionField struct {
	Source    int32  `json:"source-id"`
	ID        int32  `json:"field-id"`
	Name      string `json:"name"`
	Transform string `json:"transform"`
}

const (
	identity = "identity"
	void     = "void" // always NULL
)

func (p *spec) unpartitioned() bool {
	return !slices.ContainsFunc(p.Fields, func(f partitionField) bool { return f.Transform != void })
}

// partitionKey is equal for the files of one partition, also after a promotion of a type.
func partitionKey(p *spec, values []any, isDecimal []bool) string {
	key := strconv.AppendInt(nil, int64(p.ID), 10)
	for i, value := range values {
		switch v := value.(type) {
		case float32:
			value = float64(v)
		case string:
			value = strconv.Quote(v)
		case []byte:
			if isDecimal[i] {
				value = shortest(v)
			}
		}
		key = fmt.Append(append(key, '/'), value)
	}
	return string(key)
}

// splitTransform returns the name of a transform, and its argument or 0.
func splitTransform(transform string) (string, int64) {
	name, argument, _ := strings.Cut(strings.TrimSuffix(transform, "]"), "[")
	n, _ := strconv.ParseInt(argument, 10, 32)
	return name, n
}

// narrow narrows the bounds of a column by the value of a partition field. It ignores unknown transforms.
func narrow(b *lake.Bounds, dt arrow.DataType, transform string, value any) {
	name, n := splitTransform(transform)
	number, isNumber := value.(int32)
	var low, high lake.Value
	switch {
	case name == "bucket" && n > 0:
		if isNumber {
			b.Holds = inBuckets(b.Holds, dt, uint32(n), uint32(number), uint32(number))
		}
	case name == "truncate" && n > 0:
		low, high = truncated(dt, value, n)
	case name == "year", name == "month", name == "day", name == "hour":
		// Early writers were off by one before 1970.
		if isNumber && number > 0 {
			low, high = period(dt, name, int(number))
		}
	default:
		return
	}
	b.AllNull, b.NoNulls = value == nil, value != nil
	if b.Min == nil || b.Max == nil || dt.ID() == arrow.TIMESTAMP && exceeds(b, low, high) {
		b.Min, b.Max = low, high
	}
}

// period returns the first and the last value of the nth year, month, day or hour since 1970.
func period(dt arrow.DataType, unit string, n int) (low, high lake.Value) {
	start := func(n int) int64 {
		switch unit {
		case "year":
			return time.Date(1970+n, 1, 1, 0, 0, 0, 0, time.UTC).Unix()
		case "month":
			return time.Date(1970, time.Month(1+n), 1, 0, 0, 0, 0, time.UTC).Unix()
		case "day":
			return int64(n) * secondsPerDay
		}
		return int64(n) * 60 * 60
	}
	from, to := start(n), start(n+1)
	switch t := dt.(type) {
	case *arrow.Date32Type:
		if unit != "hour" && to/secondsPerDay <= math.MaxInt32 {
			return from / secondsPerDay, to/secondsPerDay - 1
		}
	case *arrow.TimestampType:
		if end, ok := product(to, ticks(t)).(int64); ok {
			return from * ticks(t), end - 1
		}
	}
	return nil, nil
}

// truncated returns bounds of the values that truncate[width] turns into a value.
func truncated(dt arrow.DataType, value any, width int64) (low, high lake.Value) {
	switch v := fromAvro(dt, value).(type) {
	case int64:
		// The least values of a type wrap around to its greatest.
		if end := v + width - 1; end >= v && (v > math.MaxInt32 || end <= math.MaxInt32) {
			return v, end
		}
	case decimal128.Num:
		end := v.BigInt()
		return v, decimalOf(dt.(*arrow.Decimal128Type), end.Add(end, big.NewInt(width-1)))
	case string:
		if int64(utf8.RuneCountInString(v)) < width {
			return v, v
		}
		if last, size := utf8.DecodeLastRuneInString(v); utf8.ValidRune(last + 1) {
			return v, v[:len(v)-size] + string(last+1)
		}
	}
	return nil, nil
}

// inBuckets returns a lake.Bounds.Holds that also calls earlier, which may be nil.
func inBuckets(earlier func(lake.Value) bool, dt arrow.DataType, buckets, first, last uint32) func(lake.Value) bool {
	return func(value lake.Value) bool {
		hash, ok := bucketHash(dt, value)
		bucket := hash & math.MaxInt32 % buckets
		return (!ok || first <= bucket && bucket <= last) && (earlier == nil || earlier(value))
	}
}

func bucketHash(dt arrow.DataType, value lake.Value) (hash uint32, ok bool) {
	switch v := value.(type) {
	case int64:
		if t, ok := dt.(*arrow.TimestampType); ok && t.Unit == arrow.Nanosecond {
			v = time.Unix(0, v).UnixMicro()
		}
		return murmur3.Sum32(binary.LittleEndian.AppendUint64(nil, uint64(v))), true
	case decimal128.Num:
		return murmur3.Sum32(shortest(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(v.HighBits())), v.LowBits()))), true
	case string:
		// Java's writer once hashed characters of four bytes wrongly.
		return murmur3.StringSum32(v), !strings.ContainsFunc(v, func(r rune) bool { return r > 0xffff })
	case []byte:
		return murmur3.Sum32(v), true
	}
	return 0, false
}

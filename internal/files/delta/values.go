package delta

import (
	"encoding/hex"
	"encoding/json"
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/internal/files/lake"
)

// dataFile converts an add action, except for its partition values.
func (s *segment) dataFile(add *fileAction, of *schema) (f lake.DataFile, err error) {
	f.Size = add.Size
	f.Rows, f.Bounds = parseStats(add.Stats, of)
	f.URL, err = s.locate(s.table, add.Path)
	if err == nil && add.DeletionVector != nil {
		f.Vector, err = s.vector(add.DeletionVector)
	}
	return f, err
}

// constants converts the partition values of a file.
func (s *segment) constants(url string, values map[string]string, of *schema) (map[int32]lake.Value, error) {
	constants := make(map[int32]lake.Value, len(of.partitions))
	for _, c := range of.partitions {
		column := &of.fields[c]
		text, found := values[of.physical[c]]
		for name, other := range values {
			if !found && strings.EqualFold(name, of.physical[c]) {
				text = other
			}
		}
		var value lake.Value
		if text != "" {
			if value = parseValue(column.Type, text); value == nil {
				return nil, s.damaged("%s has the value %.100q for the partition column %q, which is of type %s", url, text, column.Name, catalog.TypeName(column.Type))
			}
		}
		constants[column.ID] = value
	}
	return constants, nil
}

var (
	// A timestamp without an offset is in UTC.
	timeLayouts = []string{time.DateOnly, time.DateTime, time.RFC3339, "2006-01-02T15:04:05", "2006-01-02 15:04:05Z07:00"}
	// escapedBytes matches how delta-rs encodes a binary value. Spark stores the bytes as text.
	escapedBytes = regexp.MustCompile(`^(\\u00[0-9a-fA-F]{2})+$`)
	number       = regexp.MustCompile(`^[-+]?(\d{1,80}(\.\d{0,80})?|\.\d{1,80})([eE][-+]?\d{1,2})?$`)
)

// parseValue reads a partition value or a bound. It returns nil for a text that is not valid.
func parseValue(dt arrow.DataType, text string) lake.Value {
	switch dt.ID() {
	case arrow.STRING:
		return text
	case arrow.BINARY:
		if escapedBytes.MatchString(text) {
			bytes, _ := hex.DecodeString(strings.ReplaceAll(text, `\u00`, ""))
			return bytes
		}
		return []byte(text)
	case arrow.BOOL:
		if b, err := strconv.ParseBool(text); err == nil {
			return b
		}
	case arrow.INT16, arrow.INT32, arrow.INT64:
		if n, err := strconv.ParseInt(text, 10, dt.(arrow.FixedWidthDataType).BitWidth()); err == nil {
			return n
		}
	case arrow.FLOAT32, arrow.FLOAT64:
		if x, err := strconv.ParseFloat(text, dt.(arrow.FixedWidthDataType).BitWidth()); err == nil {
			return x
		}
	case arrow.DATE32:
		if t, err := time.Parse(time.DateOnly, text); err == nil {
			return t.Unix() / 86400
		}
	case arrow.TIMESTAMP:
		for _, layout := range timeLayouts {
			if t, err := time.Parse(layout, text); err == nil {
				return t.UnixMicro()
			}
		}
	case arrow.DECIMAL128:
		if x := unscaled(dt, text); x != nil && x.IsInt() && x.Num().BitLen() < 128 {
			return decimal128.FromBigInt(x.Num())
		}
	}
	return nil
}

// unscaled returns a number in units of a decimal's last digit, or nil.
func unscaled(dt arrow.DataType, text string) *big.Rat {
	if !number.MatchString(text) {
		return nil
	}
	x, ok := new(big.Rat).SetString(text)
	if !ok {
		return nil
	}
	return x.Mul(x, new(big.Rat).SetInt(decimal128.GetScaleMultiplier(int(dt.(*arrow.Decimal128Type).Scale)).BigInt()))
}

// parseStats returns the rows of a file, or -1, and its bounds. Statistics are optional, so it
// omits those that it cannot read.
func parseStats(text string, of *schema) (rows int64, bounds []lake.Bounds) {
	if len(of.bounded) == 0 {
		count := struct{ NumRecords int64 }{-1}
		if json.Unmarshal([]byte(text), &count) != nil {
			return -1, nil
		}
		return max(count.NumRecords, -1), nil
	}
	stats := struct {
		NumRecords                      int64
		MinValues, MaxValues, NullCount map[string]json.RawMessage
	}{NumRecords: -1}
	if json.Unmarshal([]byte(text), &stats) != nil {
		return -1, nil
	}
	for _, c := range of.bounded {
		f, name := &of.fields[c], of.physical[c]
		b := lake.Bounds{ID: f.ID, Min: parseBound(f.Type, stats.MinValues[name], -1), Max: parseBound(f.Type, stats.MaxValues[name], 1)}
		if nulls, err := strconv.ParseInt(string(stats.NullCount[name]), 10, 64); err == nil {
			b.NoNulls = nulls == 0 && b.Min != nil // Some writers store 0 when they collect no statistics.
			b.AllNull = nulls > 0 && nulls == stats.NumRecords
		}
		if b.Min != nil || b.AllNull {
			bounds = append(bounds, b)
		}
	}
	return max(stats.NumRecords, -1), bounds
}

// parseBound reads a minimum (side is -1) or a maximum (side is 1). Writers round and truncate bounds, so it widens the
// result until it is safe.
func parseBound(dt arrow.DataType, raw json.RawMessage, side int64) lake.Value {
	text := string(raw)
	if text == "" || text == "null" || dt.ID() == arrow.BINARY || raw[0] == '"' && json.Unmarshal(raw, &text) != nil {
		return nil
	}
	switch dt.ID() {
	case arrow.STRING:
		// The bound may be a prefix. U+FFFD ends the prefixes of older writers, and replaces a
		// character that was cut in two.
		if text, _, _ = strings.Cut(text, "\uFFFD"); raw[0] != '"' {
			return nil
		} else if side > 0 {
			return text + "\xFF"
		}
		return text
	case arrow.TIMESTAMP:
		// Writers drop the microseconds, and the seconds of a historical zone offset.
		if micros, ok := parseValue(dt, text).(int64); ok {
			return micros + side*time.Minute.Microseconds()
		}
	case arrow.FLOAT32, arrow.FLOAT64:
		// The column may have been widened since a REAL was printed.
		if x, ok := parseValue(catalog.Double, text).(float64); ok && !math.IsInf(x, 0) {
			return x + float64(side)*(math.Abs(x)*1e-6+math.SmallestNonzeroFloat32)
		}
	case arrow.DECIMAL128:
		// Some writers pass decimals through a float64, and clamp long ones to an int64.
		precision := dt.(*arrow.Decimal128Type).Precision
		if x := unscaled(dt, text); x != nil && precision <= catalog.ShortDecimalPrecision {
			approximate, _ := x.Float64()
			if limit := int64(decimal128.GetMaxValue(precision).LowBits()); math.Abs(approximate) <= 2*float64(limit) {
				widened := int64(math.Round(approximate)) + side*int64(math.Abs(approximate)*1e-14)
				return decimal128.FromI64(min(max(widened, -limit), limit))
			}
		}
	default:
		return parseValue(dt, text)
	}
	return nil
}

package jsonfn

import (
	"bytes"
	"encoding/hex"
	"encoding/json/jsontext"

	"skein/internal/base/compat"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/kernel"
)

// A variant is held as JSON, and a frame's printed numbers as text. By their bytes, 9 would follow 350. The binder
// therefore compares keys instead: texts whose bytes are in the order of the values. Booleans come first, and then numbers,
// strings, arrays and objects, as in DuckDB.
const (
	// ComparisonKey returns the key of a value. It is NULL for JSON's null, and for a text that is no number.
	ComparisonKey = "value_comparison_key"
	// SortKey returns the key followed by the value, so that min and max can return the latter. A text that is no number
	// sorts as a string.
	SortKey = "value_sort_key"
	// ValueOfSortKey reverses SortKey.
	ValueOfSortKey = "value_of_sort_key"
)

// The first byte of a key.
const (
	falseRank = 'a' + iota
	trueRank
	minusInfinityRank
	numberRank
	stringRank
	arrayRank
	objectRank
	nullRank
)

const (
	// keyEnd ends a string, an array or an object. It is less than any byte that could continue them.
	keyEnd = 1
	// keyEscape precedes a substitute for each byte of a string that is not greater than itself.
	keyEscape = 2
	// scalarKeyBytes bounds the bytes of a scalar's key that do not depend on its length.
	scalarKeyBytes = 16
)

func init() {
	lowered(ComparisonKey, "A text that compares as the value of a document or a printed number does.",
		form(text, writes(documentKey), json), form(text, writes(numberKey), text)).Gate = compat.Variants
	lowered(SortKey, "A text that sorts as the value of a document or a printed number does, and ends with it.",
		form(text, writes(documentSortKey), json), form(text, writes(numberSortKey), text)).Gate = compat.Variants
	lowered(ValueOfSortKey, "The text at the end of a sort key.", form(text, writes(valueOfSortKey), text)).Gate = compat.Variants
}

func documentKey(c *call, dst []byte, i int) ([]byte, error) {
	v, err := c.doc.Parse(c.bytes(0, i))
	if err != nil {
		return dst, err
	}
	if v.Kind() == jsondoc.Null {
		return c.null(dst, i)
	}
	return c.appendValueKey(dst, v)
}

func documentSortKey(c *call, dst []byte, i int) ([]byte, error) {
	start := len(dst)
	dst, err := documentKey(c, dst, i)
	if isNull := len(dst) == start; err != nil || isNull {
		return dst, err
	}
	return c.appendKeyedValue(dst, c.bytes(0, i))
}

func numberKey(c *call, dst []byte, i int) ([]byte, error) {
	dst, isNumber, err := c.appendPrintedKey(dst, c.bytes(0, i))
	if err == nil && !isNumber {
		return c.null(dst, i)
	}
	return dst, err
}

// numberSortKey needs no key for the content of a string, because the value itself follows.
func numberSortKey(c *call, dst []byte, i int) ([]byte, error) {
	dst, isNumber, err := c.appendPrintedKey(dst, c.bytes(0, i))
	if err != nil {
		return dst, err
	}
	if !isNumber {
		dst = append(dst, stringRank)
	}
	return c.appendKeyedValue(dst, c.bytes(0, i))
}

// appendKeyedValue ends a sort key.
func (c *call) appendKeyedValue(dst, value []byte) ([]byte, error) {
	dst, err := c.Grow(dst, len(value)+len(valueSeparator))
	if err != nil {
		return dst, err
	}
	return append(append(dst, valueSeparator...), value...), nil
}

// valueSeparator precedes the value in a sort key. No key contains it, because a letter always follows keyEscape there.
var valueSeparator = []byte{keyEscape, keyEscape}

func valueOfSortKey(c *call, dst []byte, i int) ([]byte, error) {
	_, value, _ := bytes.Cut(c.bytes(0, i), valueSeparator)
	dst, err := c.Grow(dst, len(value))
	if err != nil {
		return dst, err
	}
	return append(dst, value...), nil
}

// appendPrintedKey appends the key of a number as Python prints it, and nothing for another text. Positive infinity
// counts as such a text, which follows all numbers.
func (c *call) appendPrintedKey(dst, printed []byte) (_ []byte, isNumber bool, err error) {
	if string(printed) == "-inf" || string(printed) == "-Infinity" {
		return append(dst, minusInfinityRank), true, nil
	}
	digits := bytes.TrimPrefix(printed, []byte("-"))
	startsWithDigit := len(digits) > 0 && '0' <= digits[0] && digits[0] <= '9'
	if !startsWithDigit || c.doc.ValueEnd(printed, 0) != len(printed) {
		return dst, false, nil
	}
	dst, err = c.appendNumberKey(dst, printed)
	return dst, true, err
}

func (c *call) appendValueKey(dst []byte, v jsondoc.Value) ([]byte, error) {
	dst, err := c.Grow(dst, scalarKeyBytes)
	if err != nil {
		return dst, err
	}
	switch raw := v.Raw(); v.Kind() {
	case jsondoc.Null:
		return append(dst, nullRank), nil
	case jsondoc.Boolean:
		if raw[0] == 't' {
			return append(dst, trueRank), nil
		}
		return append(dst, falseRank), nil
	case jsondoc.Number:
		return c.appendNumberKey(dst, raw)
	case jsondoc.String:
		return c.appendStringKey(dst, raw)
	case jsondoc.Array:
		dst = append(dst, arrayRank)
	default:
		dst = append(dst, objectRank)
	}
	for part := v.First(); part.Exists() && err == nil; part = part.Next() {
		dst, err = c.appendValueKey(dst, part)
	}
	return append(dst, keyEnd), err
}

// appendNumberKey writes the key of jsonb in hexadecimal, because a text cannot hold all bytes.
func (c *call) appendNumberKey(dst, number []byte) (_ []byte, err error) {
	c.buf, err = kernel.WithRoom(c.Frame, c.buf[:0], len(number)+scalarKeyBytes)
	if err != nil {
		return dst, err
	}
	c.buf = jsondoc.AppendKey(c.buf, number)
	if dst, err = c.Grow(dst, 1+hex.EncodedLen(len(c.buf))); err != nil {
		return dst, err
	}
	return hex.AppendEncode(append(dst, numberRank), c.buf), nil
}

// appendStringKey takes a string with its quotes. The floats that JSON lacks are strings too, and only one of them does not
// follow all numbers.
func (c *call) appendStringKey(dst, quoted []byte) (_ []byte, err error) {
	if string(quoted) == `"-Infinity"` {
		return append(dst, minusInfinityRank), nil
	}
	c.buf, err = kernel.WithRoom(c.Frame, c.buf[:0], len(quoted))
	if err != nil {
		return dst, err
	}
	c.buf, _ = jsontext.AppendUnquote(c.buf, quoted) // An unpaired surrogate sorts as the replacement character.
	if dst, err = c.Grow(dst, len(quoted)); err != nil {
		return dst, err
	}
	dst = append(dst, stringRank)
	for _, b := range c.buf {
		if b <= keyEscape {
			dst, b = append(dst, keyEscape), b+'a'
		}
		dst = append(dst, b)
	}
	return append(dst, keyEnd), nil
}

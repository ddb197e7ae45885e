package shred

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"

	"skein/internal/base/jsondoc"
	"skein/internal/types/docpath"
)

// This file distributes the values of documents to columns.

// The punctuation of the normal form.
const (
	colon     = ": "
	separator = ", "
)

// column collects the values of one field. It has no entry for the rows without the field.
type column struct {
	rows          []int32
	words, scales []int64 // of numbers
	data          []byte  // of booleans and text
	offsets       []int32
	bytes         int  // see field
	escapes       bool // see field
}

func (c *column) appendText(text []byte) {
	if at := len(c.data); len(text) <= shortText && cap(text) >= shortText && at+shortText <= cap(c.data) {
		copyShort(pointer(c.data, at), pointer(text, 0))
		c.data = c.data[:at+len(text)]
		return
	}
	c.data = append(doubled(c.data, len(text)), text...)
}

// doubled returns s with room for n more elements. append would grow a large slice by only a quarter.
func doubled[T any](s []T, n int) []T {
	if len(s)+n <= cap(s) {
		return s
	}
	return slices.Grow(s, len(s)+n)
}

func (c *column) endText() { c.offsets = append(c.offsets, int32(len(c.data))) }

// grow makes room for several times as many values.
func (c *column) grow() {
	const factor = 3
	c.rows, c.offsets = slices.Grow(c.rows, factor*len(c.rows)), slices.Grow(c.offsets, factor*len(c.offsets))
	c.words, c.scales = slices.Grow(c.words, factor*len(c.words)), slices.Grow(c.scales, factor*len(c.scales))
}

// truncate keeps the first n values.
func (c *column) truncate(n int, kind docpath.Kinds) {
	c.rows, c.words, c.scales = c.rows[:n], c.words[:min(n, len(c.words))], c.scales[:min(n, len(c.scales))]
	c.offsets = c.offsets[:min(n+1, len(c.offsets))]
	if kind != docpath.Boolean {
		n = int(c.offsets[len(c.offsets)-1])
	}
	c.data = c.data[:n]
}

// splitter holds the columns of one chunk, and reuses them for the next.
type splitter struct {
	parser   jsondoc.Parser
	columns  []*column
	kinds    []docpath.Kinds // of the columns that are in use
	verbatim *column         // the documents that are not in normal form
	row      int32
	requoted []byte
}

// use returns the column in a slot, which it fills at the first use.
func (s *splitter) use(slot **column, kind docpath.Kinds) *column {
	if *slot == nil {
		*slot = s.newColumn(kind)
	}
	return *slot
}

func (s *splitter) newColumn(kind docpath.Kinds) *column {
	if len(s.kinds) == len(s.columns) {
		s.columns = append(s.columns, &column{offsets: []int32{0}})
	}
	c := s.columns[len(s.kinds)]
	c.truncate(0, kind)
	c.bytes, c.escapes, s.kinds = 0, false, append(s.kinds, kind)
	return c
}

// add notes that the current row has a value of some bytes at a path, and returns its column.
func (s *splitter) add(n *node, kind docpath.Kinds, bytes int) *column {
	c := s.use(&n.fields[bits.TrailingZeros8(uint8(kind))], kind)
	if len(c.rows) == cap(c.rows) {
		c.grow()
	}
	c.rows = append(c.rows, s.row)
	c.bytes += bytes
	return c
}

// split adds the document that is text[from:].
func (s *splitter) split(root *node, row int, text []byte, from int) {
	s.row = int32(row)
	if s.value(root, text, from) == len(text) {
		return
	}
	for i, kind := range s.kinds {
		n := len(s.columns[i].rows)
		if n > 0 && s.columns[i].rows[n-1] == s.row {
			n--
		}
		s.columns[i].truncate(n, kind)
	}
	c := s.use(&s.verbatim, unshredded)
	c.rows, c.data, c.bytes = append(c.rows, s.row), append(c.data, text[from:]...), c.bytes+len(text)-from
	c.endText()
}

// value adds the value at i, and returns the offset after it. It returns -1 if a Reader would write other text.
func (s *splitter) value(n *node, text []byte, i int) (end int) {
	if i < len(text) && text[i] == '"' {
		return s.string(n, text, i)
	}
	if i < len(text) && text[i] == '{' {
		if end = s.object(n, text, i); end >= 0 {
			s.add(n, docpath.Object, end-i)
		}
		return end
	}
	if value, end := shortInteger(text, i); end > i {
		c := s.add(n, docpath.Integer, end-i)
		c.words = append(c.words, value)
		return end
	}
	if end = s.valueEnd(text, i); end < 0 {
		return -1
	}
	kind, number := classify(text[i:end])
	switch c := s.add(n, kind, end-i); kind {
	case docpath.Boolean:
		c.data = append(c.data, truth(text[i:]))
	case docpath.Integer:
		c.words = append(c.words, number.digits)
	case docpath.Decimal:
		c.words, c.scales = append(c.words, number.double()), append(c.scales, int64(number.scale))
	case docpath.Array, docpath.LongNumber:
		c.appendText(text[i:end])
		c.endText()
	}
	return end
}

// shortInteger reads the commonest numbers in one pass. For other values it returns the offset i.
func shortInteger(text []byte, i int) (value int64, end int) {
	const safeDigits = 18
	for end = i; end < len(text) && text[end]-'0' < 10; end++ {
		value = 10*value + int64(text[end]-'0')
	}
	if whole := end < len(text) && (text[end] == ',' || text[end] == '}'); !whole || end-i > safeDigits || text[i] == '0' {
		return 0, i
	}
	return value, end
}

// truth returns the byte that stands for true or false in a vector.
func truth(text []byte) byte {
	if text[0] == 't' {
		return 1
	}
	return 0
}

// valueEnd is Parser.ValueEnd for a value without white space before it.
func (s *splitter) valueEnd(text []byte, i int) int {
	if i >= len(text) || text[i] <= ' ' {
		return -1
	}
	return s.parser.ValueEnd(text, i)
}

func (s *splitter) string(n *node, text []byte, i int) int {
	end, escaped := jsondoc.StringEnd(text, i)
	if end < 0 {
		return -1
	}
	c := s.add(n, docpath.String, end-i)
	if start := len(c.data); !escaped {
		c.appendText(text[i+1 : end-1])
	} else {
		c.data, c.escapes = appendUnquoted(c.data, text[i:end]), true
		if !s.quotesAs(c.data[start:], text[i:end]) {
			return -1
		}
	}
	c.endText()
	return end
}

func (s *splitter) quotesAs(content, text []byte) bool {
	s.requoted = appendQuoted(s.requoted[:0], content)
	return bytes.Equal(s.requoted, text)
}

func (s *splitter) object(n *node, text []byte, i int) int {
	if hasPair(text, i, "{}") {
		return i + len("{}")
	}
	var (
		remainder *column
		previous  []byte // the last key; nil before the first
		expected  = &n.first
		skipped   int // see appendMember
	)
	for i++; ; i += len(separator) {
		// An expected key is known to sort after the last one with fields.
		child, afterRemainder := *expected, remainder != nil && skipped == 0
		end := 0
		if child != nil && !afterRemainder && child.labels(text[i:]) {
			end, previous = i+len(child.label), child.key
		} else if end, previous = s.nextKey(text, i, previous); end < 0 {
			return -1
		} else if child = n.byLabel[string(text[i:end])]; child != nil {
			*expected = child
		}
		if start := i; child != nil {
			i, expected, skipped = s.value(child, text, end), &child.next, skipped+1
		} else if i = s.valueEnd(text, end); i >= 0 {
			remainder = s.use(&n.remainder, unshredded)
			remainder.data = appendMember(remainder.data, skipped, text[start:i])
			remainder.bytes, skipped = remainder.bytes+i-start, 0
		}
		if i < 0 || i >= len(text) {
			return -1
		}
		if text[i] == '}' {
			break
		}
		if !hasPair(text, i, separator) {
			return -1
		}
	}
	if remainder != nil {
		remainder.rows = append(remainder.rows, s.row)
		remainder.endText()
	}
	return i + 1
}

// nextKey returns the offset after the label at i, and its key. It returns -1 unless the normal form has it after another key.
func (s *splitter) nextKey(text []byte, i int, previous []byte) (end int, key []byte) {
	end, escaped := labelEnd(text, i)
	if end < 0 {
		return -1, nil
	}
	quoted := text[i : end-len(colon)]
	if key = quoted[1 : len(quoted)-1]; escaped {
		if key = appendUnquoted(nil, quoted); !s.quotesAs(key, quoted) {
			return -1, nil
		}
	}
	if previous != nil && compareKeys(previous, key) >= 0 {
		return -1, nil
	}
	return end, key
}

// labelEnd returns the offset after the key and the colon at i, or -1.
func labelEnd(text []byte, i int) (end int, escaped bool) {
	if i >= len(text) || text[i] != '"' {
		return -1, false
	}
	if end, escaped = jsondoc.StringEnd(text, i); end < 0 || !hasPair(text, end, colon) {
		return -1, false
	}
	return end + len(colon), escaped
}

// labels reports whether text begins with the node's label.
func (n *node) labels(text []byte) bool {
	if len(n.label) > 16 || len(text) < 16 {
		return hasAt(text, 0, n.label)
	}
	return binary.LittleEndian.Uint64(text)&n.masks[0] == n.words[0] && binary.LittleEndian.Uint64(text[8:])&n.masks[1] == n.words[1]
}

func hasAt(text []byte, i int, s string) bool {
	return i+len(s) <= len(text) && string(text[i:i+len(s)]) == s
}

// hasPair is a faster hasAt for two bytes.
func hasPair(text []byte, i int, s string) bool {
	return i+1 < len(text) && text[i] == s[0] && text[i+1] == s[1]
}

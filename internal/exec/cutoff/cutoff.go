// Package cutoff lets the operators below a top-k drop the rows that sort after its k-th row so far.
//
// The keys are compared one column at a time, and a column is needed only for the rows that tie in all columns before
// it. So ties cost little, and a producer need not compute the columns of the rows that it drops.
package cutoff

import (
	"bytes"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/planner"
)

// Row holds the leading sort keys of a row that no later row of the result may follow. It belongs to the goroutine of
// its top-k, and changes only between two batches of that operator's input.
type Row struct {
	keys   []planner.SortKey
	values []value // by key; empty until Set
}

type value struct {
	null   bool
	prefix uint64 // of a fixed-width value
	shared bool   // other values have the same prefix
	text   []byte
}

// New returns a row without values for those leading keys that have vec.Prefixes.
func New(keys []planner.SortKey, schema *arrow.Schema) *Row {
	n := 0
	for n < len(keys) && vec.HasPrefixes(schema.Field(keys[n].Column).Type) {
		n++
	}
	return &Row{keys: keys[:n]}
}

// Set takes the values from the first row of some columns.
func (r *Row) Set(cols []*columnar.Vector) {
	r.values = kernel.Sized(r.values, len(r.keys))
	for i, key := range r.keys {
		v, to := cols[key.Column], &r.values[i]
		to.null = v.IsNull(0)
		switch {
		case to.null:
			to.shared = false
		case isText(v):
			to.text = append(to.text[:0], v.BytesAt(0)...)
		default:
			var prefix [1]uint64
			vec.Prefixes(prefix[:], v, nil, key.Descending, 0)
			to.prefix = prefix[0]
			to.shared = !vec.ExactPrefixes(v.Type) && (to.prefix == 0 || to.prefix == math.MaxUint64)
		}
	}
}

func isText(v *columnar.Vector) bool { return coltype.LayoutOf(v.Type) == coltype.Bytes }

// Test returns the test for the rows of the top-k's own input.
func (r *Row) Test() *Test {
	t := &Test{row: r}
	for _, key := range r.keys {
		t.columns = append(t.columns, key.Column)
	}
	return t
}

// Test compares the rows of one operator with a Row.
type Test struct {
	row     *Row
	columns []int // of the operator, for some leading keys

	prefixes                    []uint64
	signs                       []int8 // by position: -1 before the Row, 0 for a tie, 1 after it
	tied, ahead, passed, merged []int32
}

// Below returns the test for the input of an operator. source gives the input column that an output column
// repeats, or -1. The test ends before the first key that has none, but keeps the first skip keys in any case.
func (t *Test) Below(skip int, source func(column int) int) *Test {
	below := &Test{row: t.row}
	for i, column := range t.columns {
		from := source(column)
		if from < 0 && i >= skip {
			break
		}
		below.columns = append(below.columns, from)
	}
	return below
}

// Keys returns how many keys the test compares.
func (t *Test) Keys() int { return len(t.columns) }

// First returns the first key, with the operator's column. There must be one.
func (t *Test) First() planner.SortKey {
	key := t.row.keys[0]
	key.Column = t.columns[0]
	return key
}

// Ready reports whether the test can drop rows. A nil test cannot.
func (t *Test) Ready() bool { return t != nil && len(t.columns) > 0 && len(t.row.values) > 0 }

// Count returns the Row's first value, which must be a descending count. The test must be ready.
func (t *Test) Count() int64 { return int64(^t.row.values[0].prefix ^ 1<<63) }

// Pass returns those of some ascending rows that may not sort after the Row, given that they tie in the first skip
// keys. It asks for the columns that it needs. The result is not nil, and is valid until the next call. The test must be ready.
func (t *Test) Pass(rows []int32, skip int, column func(int) (*columnar.Vector, error)) ([]int32, error) {
	t.passed = vec.Resize(t.passed, 1)[:0]
	for i := skip; i < len(t.columns) && len(rows) > 0; i++ {
		v, err := column(t.columns[i])
		if err != nil {
			return nil, err
		}
		t.compare(v, rows, t.row.keys[i], &t.row.values[i])
		t.divide(rows)
		t.pass(t.ahead)
		rows = t.tied
		if t.row.values[i].shared {
			break
		}
	}
	t.pass(rows)
	return t.passed, nil
}

// compare fills t.signs.
func (t *Test) compare(v *columnar.Vector, rows []int32, key planner.SortKey, with *value) {
	t.signs = vec.Resize(t.signs, len(rows))
	signs, ofNull := t.signs[:len(rows)], direction(key.NullsFirst)
	switch {
	case with.null:
		for i := range signs {
			signs[i] = -ofNull
		}
		ofNull = 0
	case vec.AllNull(v):
	case isText(v):
		text, flip := vec.TextOf(v), direction(key.Descending)
		for i, row := range rows {
			signs[i] = flip * int8(bytes.Compare(text.At(int(row)), with.text))
		}
	default:
		t.prefixes = vec.Resize(t.prefixes, len(rows))
		vec.Prefixes(t.prefixes, v, rows, key.Descending, 0)
		limit := with.prefix
		for i, prefix := range t.prefixes[:len(signs)] {
			signs[i] = int8(kernel.BoolToInt(prefix > limit) - kernel.BoolToInt(prefix < limit))
		}
	}
	if vec.MayHaveNulls(v) || vec.AllNull(v) {
		for i, row := range rows {
			if v.IsNull(int(row)) {
				signs[i] = ofNull
			}
		}
	}
}

func direction(reversed bool) int8 { return int8(1 - 2*kernel.BoolToInt(reversed)) }

// divide fills t.ahead and t.tied by t.signs. rows may be t.tied.
func (t *Test) divide(rows []int32) {
	ahead, tied := vec.Resize(t.ahead, len(rows)), vec.Resize(t.tied, len(rows))
	before, same := 0, 0
	for i, sign := range t.signs[:len(rows)] {
		row := rows[i]
		ahead[before], tied[same] = row, row
		before += kernel.BoolToInt(sign < 0)
		same += kernel.BoolToInt(sign == 0)
	}
	t.ahead, t.tied = ahead[:before], tied[:same]
}

// pass adds ascending rows to t.passed.
func (t *Test) pass(rows []int32) {
	if len(rows) > 0 {
		t.passed, t.merged = vec.MergeRows(t.merged, t.passed, rows), t.passed
	}
}

package cluster

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/flightproto"
	"skein/planner"
)

const (
	// maxFrequent is the most frequent values that are kept of a column.
	maxFrequent = 16
	// leastFrequent is the share of a table's rows that have a frequent value.
	leastFrequent = 0.01
)

// tableSum adds up what the tablets of a table told of themselves.
type tableSum struct {
	rows, bytes uint64
	columns     []columnSum
}

type columnSum struct {
	distinct, nulls uint64
	min, max        []byte // encoded keys, empty for unknown
	frequent        []flightproto.FrequentValue
}

func (s *tableSum) add(t *flightproto.TabletStatus) {
	s.rows += t.Rows
	s.bytes += t.Bytes
	if len(s.columns) == 0 { // others were in doubt, or this is the first one
		s.columns = make([]columnSum, len(t.Columns))
	}
	for i := range min(len(t.Columns), len(s.columns)) {
		s.columns[i].add(&t.Columns[i], t.Rows)
	}
}

// add adds one tablet's statistics of a column. Tablets share the values of a
// column with few of them, and have their own where nearly all differ.
func (s *columnSum) add(c *flightproto.ColumnStatus, rows uint64) {
	s.nulls += c.Nulls
	if 2*c.Distinct >= rows {
		s.distinct += c.Distinct
	} else {
		s.distinct = max(s.distinct, c.Distinct)
	}
	s.addFrequent(c.Frequent)
	if len(c.Min) == 0 || len(c.Max) == 0 {
		return // an empty tablet, or a type without bounds: both leave the others' bounds an estimate
	}
	if len(s.min) == 0 || bytes.Compare(c.Min, s.min) < 0 {
		s.min = c.Min
	}
	if len(s.max) == 0 || bytes.Compare(c.Max, s.max) > 0 {
		s.max = c.Max
	}
}

// addFrequent adds a tablet's frequent values. Most tablets have the same ones, which
// are near the front; a value that is not found there may be listed twice.
func (s *columnSum) addFrequent(values []flightproto.FrequentValue) {
	for _, v := range values {
		front := s.frequent[:min(len(s.frequent), 2*maxFrequent)]
		i := slices.IndexFunc(front, func(known flightproto.FrequentValue) bool { return bytes.Equal(known.Key, v.Key) })
		if i >= 0 {
			s.frequent[i].Rows += v.Rows
		} else {
			s.frequent = append(s.frequent, v)
		}
	}
}

// stats are the sums in the planner's terms.
func (s *tableSum) stats(table *catalog.Table) planner.TableStats {
	out := planner.TableStats{Rows: s.rows, Bytes: s.bytes, Columns: make([]planner.ColumnStats, len(s.columns))}
	for i := range s.columns {
		c := &s.columns[i]
		out.Columns[i] = planner.ColumnStats{Distinct: c.distinct, Nulls: c.nulls}
		if i < len(table.Columns) {
			dt := table.Columns[i].Type
			out.Columns[i].Min, out.Columns[i].Max = keyValue(dt, c.min), keyValue(dt, c.max)
			out.Columns[i].Frequent = c.frequentOf(dt, s.rows)
		}
	}
	return out
}

// frequentOf lists the values that are frequent among the rows of the table.
func (s *columnSum) frequentOf(dt arrow.DataType, rows uint64) []planner.FrequentValue {
	slices.SortFunc(s.frequent, func(a, b flightproto.FrequentValue) int { return bytes.Compare(a.Key, b.Key) })
	sums := s.frequent[:0]
	for _, f := range s.frequent {
		if n := len(sums); n > 0 && bytes.Equal(sums[n-1].Key, f.Key) {
			sums[n-1].Rows += f.Rows
		} else {
			sums = append(sums, f)
		}
	}
	sums = slices.DeleteFunc(sums, func(f flightproto.FrequentValue) bool { return float64(f.Rows) < leastFrequent*float64(rows) })
	slices.SortStableFunc(sums, func(a, b flightproto.FrequentValue) int { return cmp.Compare(b.Rows, a.Rows) })
	var values []planner.FrequentValue
	for _, f := range sums[:min(len(sums), maxFrequent)] {
		if value := keyValue(dt, f.Key); value != nil {
			values = append(values, planner.FrequentValue{Value: value, Rows: f.Rows})
		}
	}
	return values
}

// keyValue decodes a key into the planner's form of literals, nil for none.
func keyValue(dt arrow.DataType, key []byte) any {
	value := catalog.KeyValue(dt, key)
	if n, ok := value.(int64); ok && catalog.PublicType(dt).ID() == arrow.DECIMAL128 {
		return decimal128.FromI64(n)
	}
	return value
}

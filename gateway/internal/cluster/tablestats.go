package cluster

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/base/hll"
	"skein/internal/base/keyrange"
	"skein/internal/base/threshold"
	"skein/planner"
)

const (
	// maxFrequent bounds the frequent values that are kept per column.
	maxFrequent = 16
	// leastFrequent is the fraction of a table's rows from which a value counts as frequent.
	leastFrequent = 0.01
)

// tableSum aggregates the column statistics of a table's tablets. It is immutable after addUp.
type tableSum struct {
	table   *catalog.Table
	tablets []tabletColumns
	// sketches are those of the workers that have described tablets. A worker's is nil
	// if that worker has sent none for the table.
	sketches map[catalog.NodeID]*tableSketches

	columns []planner.ColumnStats
	// drift counts the rows of the tablets that have changed since the frequent values were added up.
	drift uint64
}

// tabletColumns is one tablet's part of a tableSum.
type tabletColumns struct {
	id      catalog.TabletID
	rows    uint64
	columns []flightproto.ColumnStatus // empty if the replica has none
}

// same compares pointers, which stay the same until the worker resends the tablet.
func (t tabletColumns) same(old tabletColumns) bool {
	return t.rows == old.rows && len(t.columns) == len(old.columns) && (len(t.columns) == 0 || &t.columns[0] == &old.columns[0])
}

// addUp computes the column statistics of a table with the given row count. It reuses what it can of an older sum,
// which may be nil.
func (s *tableSum) addUp(old *tableSum, rows uint64) {
	width := 0
	if at := slices.IndexFunc(s.tablets, func(t tabletColumns) bool { return len(t.columns) > 0 }); at >= 0 {
		width = len(s.tablets[at].columns)
	}
	keepFrequent := false
	if old != nil && old.table == s.table && len(old.tablets) == len(s.tablets) && len(old.columns) == width {
		same := maps.Equal(s.sketches, old.sketches)
		s.drift = old.drift
		for i, t := range s.tablets {
			if !t.same(old.tablets[i]) {
				s.drift, same = s.drift+max(t.rows, old.tablets[i].rows), false
			}
		}
		if same {
			s.columns = old.columns
			return
		}
		// Merging frequent values is most of the work, and this few changed rows cannot make a value frequent.
		keepFrequent = float64(s.drift) < leastFrequent*float64(rows)
	}
	sums := make([]columnSum, width)
	for _, t := range s.tablets {
		for i := range min(len(t.columns), width) {
			if sums[i].add(&t.columns[i], t.rows); !keepFrequent {
				sums[i].addFrequent(t.columns[i].Frequent)
			}
		}
	}
	s.columns = make([]planner.ColumnStats, width)
	if !keepFrequent {
		s.drift = 0
	}
	for i := range min(width, len(s.table.Columns)) {
		c, dt := &sums[i], s.table.Columns[i].Type
		s.columns[i] = planner.ColumnStats{Distinct: s.distinct(i, c), Nulls: c.nulls, StoredBytes: c.bytes, Min: keyValue(dt, c.min), Max: keyValue(dt, c.max), Runs: s.runs(i)}
		if dt == catalog.JSONB {
			s.columns[i].Paths = s.paths(old, i)
		}
		if c.excluded > 0 {
			s.columns[i].ZoneShare = 1 - c.excluded/float64(rows)
		}
		if keepFrequent {
			s.columns[i].Frequent = old.columns[i].Frequent
		} else {
			s.columns[i].Frequent = c.frequentOf(dt, rows)
		}
	}
}

// runs returns the key ranges of a column by tablet. It returns nil if they overlap much, as in a hashed table.
func (s *tableSum) runs(ordinal int) (runs map[catalog.TabletID]keyrange.Runs) {
	all, widths := keyrange.Run{Low: math.MaxInt64, High: math.MinInt64}, 0.0
	for _, t := range s.tablets {
		if ordinal >= len(t.columns) || len(t.columns[ordinal].Runs) == 0 {
			continue
		}
		if runs == nil {
			runs = map[catalog.TabletID]keyrange.Runs{}
		}
		runs[t.id] = t.columns[ordinal].Runs
		for _, r := range runs[t.id] {
			all.Low, all.High, widths = min(all.Low, r.Low), max(all.High, r.High), widths+r.Width()
		}
	}
	if len(runs) < 2 || (widths-all.Width())*threshold.MisplacedShare.Float() > all.Width() {
		return nil
	}
	return runs
}

// distinct estimates the number of a column's values in the whole table.
func (s *tableSum) distinct(ordinal int, c *columnSum) uint64 {
	if len(s.table.Tablets) == 1 || slices.Equal(s.table.Partitioning.Columns, []int{ordinal}) {
		return c.distinct // No two tablets share a value.
	}
	var union hll.Sketch
	for _, worker := range s.sketches {
		if worker == nil {
			return c.guess
		}
		if sketch := worker.columns[s.table.ColumnID(ordinal)]; sketch != nil {
			union.Merge(sketch)
		}
	}
	return min(union.Estimate(), c.distinct) // Sketches still count deleted rows.
}

type columnSum struct {
	distinct, nulls, bytes uint64
	// guess is the fallback for the union of the sketches. It assumes that tablets share the values of a
	// low-cardinality column, and have disjoint values in a nearly unique one.
	guess    uint64
	excluded float64 // the rows in the blocks whose zone maps are known to rule out one value
	min, max []byte  // encoded keys, empty for unknown
	frequent []flightproto.FrequentValue
}

// add adds one tablet's statistics of a column, except for its frequent values.
func (s *columnSum) add(c *flightproto.ColumnStatus, rows uint64) {
	s.nulls += c.Nulls
	s.excluded += (1 - float64(cmp.Or(c.ZoneShare, 1))) * float64(rows)
	s.bytes += c.Bytes
	s.distinct += c.Distinct
	if 2*c.Distinct >= rows {
		s.guess += c.Distinct
	} else {
		s.guess = max(s.guess, c.Distinct)
	}
	if len(c.Min) == 0 || len(c.Max) == 0 {
		return // The tablet is empty or the type has no bounds. The other tablets' bounds remain as an estimate.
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

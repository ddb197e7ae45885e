package scan

import (
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/segment"
)

// The methods in this file let a query's operators read less of a scan. They must be called
// before the first Next of any scanner. A column is a position in ScanOptions.Columns.

// blockTest reports whether a block may have wanted rows.
type blockTest func(table *catalog.Table, meta *segment.Meta, block int) bool

// SkipUnless lets the scanner skip a block if mayHold is false for the bounds of a column
// that is stored as an integer, or if the column is all NULL there.
func (s *Scanner) SkipUnless(column int, mayHold func(low, high int64) bool) {
	ordinal := s.scan.columns[column]
	s.tested = append(s.tested, ordinal)
	s.tests = append(s.tests, func(table *catalog.Table, meta *segment.Meta, block int) bool {
		low, high := meta.IntegerBounds(table, ordinal, block)
		return low <= high && mayHold(low, high)
	})
}

// SkipUnlessAmong lets the scanner skip a block in which a column has none of some values. keys
// returns their key encodings, or nil while any value is wanted. Once not nil, they do not change.
func (s *Scanner) SkipUnlessAmong(column int, keys func() [][]byte) {
	search := segment.KeySearch{Column: s.scan.columns[column]}
	s.tested = append(s.tested, search.Column)
	s.tests = append(s.tests, func(table *catalog.Table, meta *segment.Meta, block int) bool {
		search.Keys = keys()
		return search.Keys == nil || search.MayFind(table, meta, block)
	})
}

// unwanted reports whether the bound or a test rules a block out.
func (s *Scanner) unwanted(block int) bool {
	return s.queue.beaten(s.meta, block) || s.failsTest(s.meta.Meta, block)
}

func (s *Scanner) failsTest(meta *segment.Meta, block int) bool {
	table := s.scan.reader.Table()
	for _, wanted := range s.tests {
		if !wanted(table, meta, block) {
			return true
		}
	}
	return false
}

// Statistic is a figure about one column that segment metadata may hold.
type Statistic struct {
	Kind   StatisticKind
	Column int
}

// StatisticKind selects a Statistic.
type StatisticKind uint8

// The statistics. The counts are BIGINT, and the others have the type of the column.
const (
	CountRows StatisticKind = iota
	CountValues
	Minimum
	Maximum
)

// Summarize takes the whole segments for which the metadata has all the statistics out of
// the scan. For each statistic it returns one constant per such segment.
func (s *Scanner) Summarize(statistics []Statistic) [][]*columnar.Vector {
	out, row := make([][]*columnar.Vector, len(statistics)), make([]*columnar.Vector, len(statistics))
	for _, u := range s.queue.units {
		needsIDs := u.scan.comparesIDs(u.segment) || u.segment.Member != nil && u.segment.MaxTS > u.scan.ts
		if u.wanted() < u.segment.Meta.Rows || u.scan.keys != nil || needsIDs {
			continue
		}
		visible := u.segment.VisibleRows(u.scan.ts)
		for i, statistic := range statistics {
			row[i] = u.scan.statistic(u.segment.Meta, visible, statistic)
		}
		if slices.Contains(row, nil) || !u.claim() {
			continue
		}
		for i, v := range row {
			out[i] = append(out[i], v)
		}
		u.skipped.Store(int64(u.blocks()))
	}
	return out
}

// statistic returns nil if the rows must be read.
func (s *scan) statistic(meta *segment.Meta, visible int, of Statistic) *columnar.Vector {
	count, known := visible, true
	switch {
	case of.Kind == CountRows:
	case visible < meta.Rows:
		return nil
	case of.Kind == CountValues:
		count, known = meta.Values(s.reader.Table(), s.columns[of.Column])
	default:
		return meta.Extreme(s.reader.Table(), s.columns[of.Column], of.Kind == Maximum)
	}
	if !known {
		return nil
	}
	return columnar.NewConst(catalog.BigInt, columnar.Bytes([]int64{int64(count)}), 1)
}

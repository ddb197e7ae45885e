package cluster

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// historicalStats estimates a table at an earlier time. Any row in its history may have existed then, so a
// table that has since been emptied is not mistaken for a small one.
func (s *Snapshot) historicalStats(t *catalog.Table) (planner.TableStats, error) {
	stored, ok := s.Meta.Stored(t.ID)
	if !ok {
		return planner.TableStats{}, &planner.UnknownTableError{Table: t.Name}
	}
	now := s.Stats(t.ID)
	width := float64(4 * len(t.Columns)) // a guess at the stored bytes of a row
	if now.Rows >= 1000 {
		width = float64(now.Bytes) / float64(now.Rows)
	}
	_, bytes := s.history(stored)
	const leastWidth = 0.1 // History also counts the metadata of its segments.
	rows := now.Rows + uint64(float64(bytes)/max(width, leastWidth))
	return weighed(planner.TableStats{Rows: rows, Bytes: now.Bytes + bytes, Columns: historicalColumns(t, rows, stored, now)}), nil
}

// historicalColumns scales the statistics of a table's current columns to the estimated rows of a historical read.
func historicalColumns(past *catalog.Table, rows uint64, stored *catalog.Table, now planner.TableStats) []planner.ColumnStats {
	if now.Rows == 0 || len(now.Columns) != len(stored.Columns) {
		return nil
	}
	scaled := func(n uint64) uint64 { return uint64(float64(n) * float64(rows) / float64(now.Rows)) }
	columns := make([]planner.ColumnStats, len(past.Columns))
	for i := range columns {
		at := stored.ColumnByID(past.ColumnID(i))
		if at < 0 || !arrow.TypeEqual(past.Columns[i].Type, stored.Columns[at].Type) {
			continue
		}
		from := &now.Columns[at]
		c := planner.ColumnStats{Distinct: from.Distinct, Nulls: scaled(from.Nulls), Width: from.Width, StoredBytes: scaled(from.StoredBytes)}
		switch {
		case rows > 2*now.Rows: // Most rows are gone, and they may have had other values.
			c.Distinct = scaled(c.Distinct)
		case past.ChangesAfter == 0: // Changes tend to lie at one end of a column's range.
			c.Min, c.Max, c.Frequent, c.Paths = from.Min, from.Max, from.Frequent, from.Paths
		}
		columns[i] = c
	}
	return columns
}

package storage

import (
	"bytes"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/internal/types/fixednumeric"
	"skein/storage/internal/manifest"
)

// Extent is what the zone maps of a replica say about its rows at one log index.
type Extent struct {
	// Confine has the bounds of each column that has some, and no Number.
	Confine
	// Moved has the ids of the columns whose last bounds were different. Writes to the tablet have changed them.
	Moved []int
	// LastInsert is the commit timestamp of the newest row.
	LastInsert uint64
	// Busy says that a transaction is unfinished. Columns then lack its rows, so the Confine must not be proposed.
	Busy bool
}

// Extent computes the bounds of the tablet's rows. It reads nothing from disk.
func (t *Tablet) Extent() Extent {
	v, table := t.views.current(), t.Table()
	// The horizon stands in for the deletes that the target of a split has no history of.
	e := Extent{Confine: Confine{From: max(v.lastTS, v.horizon), NextRow: v.nextRow}, Busy: v.unfinished > 0}
	var live []*manifest.Entry
	for _, seg := range v.manifest {
		if !seg.AllDeleted(e.From) {
			live, e.LastInsert = append(live, seg), max(e.LastInsert, seg.MaxTS)
		}
	}
	for ordinal := range table.Columns {
		bounds, ok := columnBounds(live, table.ColumnID(ordinal), table.Columns[ordinal])
		if !ok {
			continue
		}
		e.Columns = append(e.Columns, bounds)
		differs := func(last catalog.ColumnBounds) bool {
			return last.Column == bounds.Column && !last.Encloses(bounds.Min, bounds.Max)
		}
		if slices.ContainsFunc(v.confinement.columns, differs) {
			e.Moved = append(e.Moved, bounds.Column)
		}
	}
	return e
}

// columnBounds unites the zone maps of a column. It reports false if one is unknown, or if the column has only NULLs.
func columnBounds(segments []*manifest.Entry, id int, c catalog.Column) (bounds catalog.ColumnBounds, ok bool) {
	if !canBound(c) {
		return bounds, false
	}
	dt := c.Type
	bounds = catalog.ColumnBounds{Column: id, Fixed: columnar.Width(catalog.PhysicalType(dt)) > 0}
	for _, seg := range segments {
		at := seg.Meta.ColumnIndex(id)
		if at < 0 { // The rows have the default of an added column.
			return bounds, false
		}
		column := &seg.Meta.Columns[at]
		if column.Nulls == seg.Meta.Rows {
			continue
		}
		least, most := column.Zone.Keys()
		if catalog.PhysicalType(dt).ID() == arrow.DECIMAL128 { // The segment may be older than a widening.
			least, most = catalog.LongDecimalKey(least), catalog.LongDecimalKey(most)
		}
		if bounds.Min == nil {
			bounds.Min, bounds.Max = least, most
		}
		if len(least) == 0 || len(most) == 0 || !bounds.Comparable(least) || !column.HasKeysOf(dt) {
			return bounds, false
		}
		if bytes.Compare(least, bounds.Min) < 0 {
			bounds.Min = least
		}
		if bytes.Compare(most, bounds.Max) > 0 {
			bounds.Max = most
		}
	}
	return bounds, bounds.Min != nil
}

// canBound reports whether the keys of a column keep their meaning for as long as the rows are stored. An enum's labels can change.
func canBound(c catalog.Column) bool {
	if fixednumeric.IsMarked(c) && !fixednumeric.SameKeys(c.Type) { // It may yet become a numeric, whose keys have another scale.
		return false
	}
	dt := catalog.PhysicalType(c.Type)
	switch dt.ID() {
	case arrow.INT16, arrow.INT32, arrow.INT64, arrow.FLOAT32, arrow.FLOAT64, arrow.DECIMAL64, arrow.DECIMAL128,
		arrow.DATE32, arrow.TIMESTAMP, arrow.STRING, arrow.BINARY, arrow.FIXED_SIZE_BINARY:
		return true
	}
	return coltype.IsNumeric(dt)
}

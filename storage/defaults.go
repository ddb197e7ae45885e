package storage

import (
	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/chunks"
)

// columnDefaults caches the value that each column has in rows written before the column was added.
type columnDefaults struct {
	store  *Store
	table  *catalog.Table
	asked  []bool
	failed []bool
	values []*columnar.Vector // nil for NULL
}

func (s *Store) defaultsOf(table *catalog.Table) *columnDefaults {
	n := len(table.Columns)
	return &columnDefaults{store: s, table: table, asked: make([]bool, n), failed: make([]bool, n), values: make([]*columnar.Vector, n)}
}

// reader returns a reader of a view that uses the defaults that known has found.
func (d *columnDefaults) reader(v *view) *chunks.Reader {
	return d.store.reader(d.table, v).WithDefaults(func(column int) *columnar.Vector { return d.values[column] })
}

// known reports whether a column's default is available. A failure is logged, and prevents merges that need the
// default.
func (d *columnDefaults) known(c int) bool {
	if d.asked[c] || d.table.Columns[c].MissingValue() == "" {
		return !d.failed[c]
	}
	d.asked[c] = true
	if d.store.opts.DefaultOf == nil {
		d.failed[c] = true
		return false
	}
	v, err := d.store.opts.DefaultOf(d.table, c)
	if err != nil {
		d.failed[c] = true
		d.store.log.Warn("a column's default cannot be read: segments with and without the column are not merged",
			"table", d.table.QualifiedName(), "column", d.table.Columns[c].Name, "error", err)
		return false
	}
	d.values[c] = v
	return true
}

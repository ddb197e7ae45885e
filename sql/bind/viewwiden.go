package bind

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/pgtypes"
	"skein/sql/internal/querybind"
	"skein/sql/internal/typecheck"
)

// WidenColumns returns the columns of a materialized view with declarations that also hold the values of the wanted
// columns, and reports whether any has changed. It never narrows a column, because older snapshots, archives and
// concurrent refreshes have rows of the former declaration.
func WidenColumns(stored, wanted []catalog.Column) (columns []catalog.Column, changed bool) {
	columns = slices.Clone(stored)
	for i := range columns {
		c, w := &columns[i], &wanted[i]
		longer := c.MaxLength > 0 && (w.MaxLength == 0 || w.MaxLength > c.MaxLength)
		if longer {
			c.MaxLength = w.MaxLength
		}
		unpadded := c.Declared.Text == catalog.Char && w.Declared.Text != catalog.Char // CHAR holds no trailing spaces.
		if unpadded || longer && w.TextKind() == "" {
			c.Declared.Text = w.TextKind()
		}
		finer := typecheck.SecondsOf(c.Type, c.Declared).Rounds() && (!w.Declared.Precise || w.Declared.Digits > c.Declared.Digits)
		if finer {
			c.Declared = w.Declared
		}
		if longer || unpadded || finer || c.Domain != nil && c.DomainID() != w.DomainID() {
			c.Domain, changed = nil, true
		}
	}
	return columns, changed
}

// refreshedColumns returns the columns in which a materialized view can store the rows of its bound query. The sources
// may have changed their lengths, character types, precisions of seconds and domains since the view was created.
func refreshedColumns(b *binder, v *catalog.Table, rows *querybind.Output) []catalog.Column {
	wanted := querybind.ViewColumns(b.Binder, rows, nil)
	for i := range wanted { // Without the syntax tree, only the types and the traits show the casts.
		w, traits := &wanted[i], rows.Traits(i)
		w.Domain = traits.Domain
		if s := traits.Seconds; s.Precise {
			w.Declared = catalog.Declared{Precise: true, Digits: s.Digits, Fields: s.Fields}
		}
		if length, padded := pgtypes.CharacterLength(rows.Fields[i].Type); padded {
			w.MaxLength, w.Declared.Text = length, catalog.Char
		} else if traits.Length > 0 {
			w.MaxLength, w.Declared.Text = traits.Length, catalog.Varchar
		}
	}
	columns, _ := WidenColumns(v.Columns, wanted)
	return columns
}

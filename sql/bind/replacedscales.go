package bind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/internal/types/fixednumeric"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/parse"
)

// A table can be replaced only if it keeps the types of the columns that views, functions and policies use. A job that did so
// in release 0.5 can miss them in two ways:
//
//   - It yields a decimal that the upgrade's finalization has converted to a numeric in the table. The new column is converted too.
//   - It computes another type than that release did, such as a numeric for the double of ln(price). The statement is then
//     bound by the rules of that release, like the one that made the table.

// replacement is a statement that replaces a table, and changes the type of some column.
type replacement struct {
	create *CreateTable
	filled *CreateTableAs // nil without a query
	old    *catalog.Table
	// used are the names of the columns whose types must stay.
	used []string
}

// newTableOf returns the table that a statement creates, or nil. filled is nil without a query.
func newTableOf(bound Statement) (create *CreateTable, filled *CreateTableAs) {
	if filled = createdTable(bound); filled != nil {
		return filled.Create, filled
	}
	create, _ = bound.(*CreateTable)
	return create, nil
}

// replacementOf returns nil for any other statement.
func replacementOf(b *binder, bound Statement) *replacement {
	create, filled := newTableOf(bound)
	if create == nil || !create.Replace || create.Table.View != nil || b.Env.Relations.Readers == nil {
		return nil
	}
	schema := create.Table.Schema
	if create.Temporary {
		schema = querybind.TempSchema
	}
	old, err := b.Env.Catalog.Table(b.Ctx, schema, create.Table.Name)
	if err != nil || old == nil || RetypedColumns(old, create.Table) == nil {
		return nil
	}
	return &replacement{create: create, filled: filled, old: old, used: b.Env.Relations.Readers.PinnedColumns(old)}
}

// RetypedColumns returns the names of the columns that have other types in the replacement t of a table.
func RetypedColumns(old, t *catalog.Table) (names []string) {
	for _, c := range t.Columns {
		if at := old.Column(c.Name); at >= 0 && catalog.TypeName(old.Columns[at].Type) != catalog.TypeName(c.Type) {
			names = append(names, c.Name)
		}
	}
	return names
}

// fits reports whether a new table has the types of the used columns.
func (r *replacement) fits(t *catalog.Table) bool {
	return !slices.ContainsFunc(RetypedColumns(r.old, t), func(name string) bool { return slices.Contains(r.used, name) })
}

// asRelease05 returns the statement under the rules of release 0.5, if only those give the used columns their types.
// Otherwise it returns nil.
func (r *replacement) asRelease05(b *binder, stmt *parse.Statement, params []arrow.DataType) *Bound {
	if b.Semantics.Has(semantics.FixedScales) || r.fits(KeepNumerics(r.old, r.create.Table, r.used)) {
		return nil
	}
	own := b.Session.Semantics()
	for _, rules := range slices.Compact([]semantics.Set{own, own &^ semantics.DuckDBExpressions}) {
		bound, err := secondBinder(b, stmt, rules|semantics.FixedScales, params).bindStatement(stmt, params)
		if err != nil {
			continue
		}
		if create, _ := newTableOf(bound.Statement); r.fits(create.Table) {
			querybind.Notice(b.Resolver, "the statement computes as in release 0.5, because other objects need the types of the table's columns; drop them to change that")
			return bound
		}
	}
	return nil
}

// keepUsedTypes gives the used columns of the new table their old types, where only the scales differ.
func (r *replacement) keepUsedTypes(b *binder) (err error) {
	if r.filled == nil {
		r.create.Table = KeepNumerics(r.old, r.create.Table, r.used)
		return nil
	}
	for c := r.filled; c != nil; c = c.Fallback {
		table, p := *KeepNumerics(r.old, c.Create.Table, r.used), ir.Identity(c.Source)
		table.Columns = slices.Clone(table.Columns)
		for i := range table.Columns {
			column := &table.Columns[i]
			if !slices.Contains(r.used, column.Name) {
				continue
			}
			was := r.old.Columns[r.old.Column(column.Name)]
			// Even fixed scales copy the numeric of another table as it is.
			copiesNumeric := fixednumeric.Replaces(column.Type, was.Type)
			// Release 0.4 gave a column the type of its query, instead of plain NUMERIC.
			wasComputedType := fixednumeric.IsMarked(*column) && arrow.TypeEqual(c.query.Fields[i].Type, was.Type)
			if copiesNumeric || wasComputedType {
				column.Type, column.Declared = was.Type, was.Declared
			}
			if arrow.TypeEqual(column.Type, c.Create.Table.Columns[i].Type) {
				continue
			}
			p.Exprs[i], err = b.Types.Convert(p.Exprs[i], column.Type)
			if err != nil {
				return err
			}
			c.Source = p
		}
		c.Create = new(*c.Create)
		c.Create.Table = &table
	}
	return nil
}

// KeepNumerics returns the replacement t of a table, with numerics in place of the decimals that have become numerics in
// the used columns of the old one.
func KeepNumerics(old, t *catalog.Table, used []string) *catalog.Table {
	out := fixednumeric.Table(t, func(c catalog.Column) bool {
		if !slices.Contains(used, c.Name) || coltype.HasNumeric(c.Type) {
			return false
		}
		was := old.Columns[old.Column(c.Name)].Type
		standsForNumeric := fixednumeric.IsMarked(c) || fixednumeric.Replaces(was, c.Type)
		return standsForNumeric && coltype.HasNumeric(was) && arrow.TypeEqual(was, fixednumeric.NumericType(c.Type))
	})
	for i := range out.Columns {
		if c := &out.Columns[i]; !arrow.TypeEqual(c.Type, t.Columns[i].Type) {
			c.Declared = old.Columns[old.Column(c.Name)].Declared
		}
	}
	return out
}

package querybind

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/pgtypes"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// Declares reports whether definitions may have the fields behind the gate compat.DeclaredTypes.
func Declares(b *Binder) bool {
	cluster, ok := b.Tables.(interface{ Compatibility() compat.Cluster })
	return !ok || cluster.Compatibility().Open(compat.DeclaredTypes)
}

// DeclareColumns gives the columns of a new table or view the lengths and declarations of a query's columns.
// Those come from the table columns that the query selects unchanged, and in a PostgreSQL session from the casts
// in its select list. The syntax tree may be nil.
func DeclareColumns(b *Binder, columns []catalog.Column, fields []arrow.Field, n planner.Node, query *pgquery.SelectStmt) {
	computed := map[string]*pgquery.Node{} // A cast to TEXT shows only in the syntax tree.
	for _, n := range query.GetTargetList() {
		if target := n.GetResTarget(); target.Val.GetColumnRef() == nil {
			computed[cmp.Or(target.Name, syntax.ColumnName(target.Val))] = target.Val
		}
	}
	origins := planner.Origins(n)
	for i := range columns {
		c, f := &columns[i], fields[i]
		length, padded := pgtypes.CharacterLength(f.Type)
		switch from, cast := origins[i], computed[f.Name].GetTypeCast(); {
		case from.Table != nil && computed[f.Name] == nil && (padded || from.Table.Columns[from.Column].Declared.Text != catalog.Char):
			c.MaxLength, c.Declared = from.Table.Columns[from.Column].MaxLength, from.Table.Columns[from.Column].Declared
		case !Declares(b):
		case padded:
			c.MaxLength, c.Declared.Text = length, catalog.Char
		case !b.Session.PostgreSQL:
		case cast != nil:
			// The types of the catalog, such as regclass, are stored as others.
			if t, err := sqltype.Resolve(b.Reporter, cast.TypeName); err == nil && t.Declared.Text != catalog.Char && !t.RoundsIntervals() {
				c.MaxLength, c.Declared = t.MaxLength, t.OfColumn()
			}
		case typecheck.IsVarchar(f.Type):
			c.Declared.Text = catalog.Varchar
		}
	}
}

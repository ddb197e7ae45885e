package querybind

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// Declares reports whether definitions may have the fields behind the gate compat.DeclaredTypes.
func Declares(b *Binder) bool {
	cluster := b.Env.Upgrade.Version
	return cluster == nil || cluster.Compatibility().Open(compat.DeclaredTypes)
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
		if length > 0 && computed[f.Name].GetTypeCast() == nil && isAggregated(n, i, nil) {
			length = 0
		}
		switch from, cast := origins[i], computed[f.Name].GetTypeCast(); {
		case from.Table != nil && computed[f.Name] == nil && sqltype.SameCharacters(f.Type, typecheck.ValueType(&from.Table.Columns[from.Column])):
			c.MaxLength, c.Declared = from.Table.Columns[from.Column].MaxLength, from.Table.Columns[from.Column].Declared
			c.Domain = from.Table.Columns[from.Column].Domain
		case declareDomain(b, c, cast):
		case !Declares(b):
		case padded:
			c.MaxLength, c.Declared.Text = length, catalog.Char
		case !b.Semantics.Has(semantics.ExactDeclarations) && !coltype.IsTimeOfDay(f.Type):
		case cast != nil:
			// Catalog types such as regclass are stored as other types.
			if t, err := sqltype.Resolve(b.Reporter, cast.TypeName); err == nil && t.Declared.Text != catalog.Char && (!t.RoundsIntervals() || t.IntervalField == "second") {
				c.MaxLength, c.Declared = t.MaxLength, t.OfColumn()
			}
		case typecheck.IsVarchar(f.Type):
			c.Declared.Text = catalog.Varchar
		}
	}
}

// declareDomain gives a column the domain of a cast, which may be nil, and reports whether it has done so.
func declareDomain(b *Binder, c *catalog.Column, cast *pgquery.TypeCast) bool {
	if cast == nil {
		return false
	}
	o, _ := sqltype.FindDomain(b.Reporter, cast.TypeName) // The query is bound, so the name is valid.
	if o == nil || !arrow.TypeEqual(c.Type, o.Domain.Base.Type) {
		return false
	}
	c.Domain, c.MaxLength, c.Declared = o, o.Domain.Base.MaxLength, o.Domain.Base.Declared
	return true
}

// isAggregated reports whether a column of n may be the result of an aggregate or a window function. Such a CHAR(n)
// is padded, but PostgreSQL declares it without a length. with has the common table expressions, and may be nil.
func isAggregated(n planner.Node, column int, with *planner.With) bool {
	switch n := n.(type) {
	case *planner.With:
		return isAggregated(n.Main, column, n)
	case *planner.CommonScan:
		for i := 0; with != nil && i < len(with.Commons); i++ {
			if c := with.Commons[i]; c.ID == n.ID {
				return isAggregated(c.Input, n.Columns[column], with)
			}
		}
		return false
	case *planner.Union:
		return slices.ContainsFunc(n.Branches, func(branch planner.Node) bool { return isAggregated(branch, column, with) })
	case *planner.Project:
		return choosesAggregated(n.Exprs[column], n.Input, with)
	case *planner.Aggregate:
		return column >= len(n.GroupBy) || isAggregated(n.Input, n.GroupBy[column], with)
	case *planner.Window:
		return column >= ir.Width(n.Input) || isAggregated(n.Input, column, with)
	case *planner.Join, *planner.NearestJoin, *planner.Filter, *planner.Sort, *planner.Limit: // These pass the columns of their inputs on.
		for _, input := range n.Inputs() {
			if column < ir.Width(input) {
				return isAggregated(input, column, with)
			}
			column -= ir.Width(input)
		}
	}
	return false
}

// choosesAggregated is isAggregated for an expression over the columns of input.
func choosesAggregated(e planner.Expr, input planner.Node, with *planner.With) bool {
	chosen := func(e planner.Expr) bool {
		return e != nil && pgtypes.IsCharacter(e.Type()) && choosesAggregated(e, input, with)
	}
	switch e := e.(type) {
	case *planner.Column:
		return isAggregated(input, e.Index, with)
	case *planner.Call:
		return slices.ContainsFunc(e.Args, chosen)
	case *planner.Case:
		return chosen(e.Else) || slices.ContainsFunc(e.Whens, func(w planner.When) bool { return chosen(w.Then) })
	}
	return false
}

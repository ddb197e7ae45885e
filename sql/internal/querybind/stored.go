package querybind

import (
	"context"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// ParseStored parses an expression that the catalog keeps as SQL.
func ParseStored(text string) (*parse.Statement, *pgquery.Node, error) {
	statements, err := parse.Parse("SELECT " + text)
	if err != nil || len(statements) != 1 || len(statements[0].Tree.GetSelectStmt().GetTargetList()) != 1 {
		return nil, nil, sqlstate.New(sqlstate.DataCorrupted, "the stored SQL %q is not one expression", text)
	}
	return statements[0], statements[0].Tree.GetSelectStmt().TargetList[0].GetResTarget().GetVal(), nil
}

// BindStored binds a stored expression with a binder of its own. calls may be nil. Errors have no
// position, because the text is not the client's.
func BindStored(ctx context.Context, session Session, text string, calls *catalog.Calls, bind func(*ExprBinder, *pgquery.Node) (planner.Expr, error)) (planner.Expr, error) {
	if calls.IsLive() {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the default %.200s needs the session that writes the row", text)
	}
	stmt, n, err := ParseStored(text)
	if err != nil {
		return nil, err
	}
	b := newExprBinder(ctx, stmt, session, nil, nil, nil)
	if calls != nil {
		b = New(ctx, stmt, session, copiedFunctions{calls}, nil).Scalar
		b.FindType = nil // See storedExpr.
	}
	b.Semantics = b.Semantics.WithVersion(semantics.VersionOf(text))
	b.types.Quotients.ByTypes = true
	b.types.Decimals.Available = semantics.Marked(text).Has(semantics.OwnScales)
	e, err := bind(b, n)
	if cause, ok := err.(*sqlstate.Error); ok {
		return nil, cause.At(0).WithDetail("The table's definition has the expression %.200s.", semantics.Shown(text))
	}
	return e, err
}

// StoredDefault binds the default of a column, or else that of its domain. The clock remains a parameter.
func StoredDefault(ctx context.Context, session Session, c *catalog.Column) (planner.Expr, error) {
	c = DefaultSource(c)
	if c.Default == "" {
		return &planner.Literal{DataType: c.Type}, nil
	}
	session = WithNumerics(session, c.NumericRules)
	return BindStored(ctx, session, c.Default, c.Calls, func(b *ExprBinder, n *pgquery.Node) (planner.Expr, error) {
		qualifySequences(n, catalog.DefaultSchema)
		return b.DefaultValue(n, c)
	})
}

// DefaultValue binds a DEFAULT expression.
func (b *ExprBinder) DefaultValue(n *pgquery.Node, column *catalog.Column) (planner.Expr, error) {
	return b.ColumnValue(n, column, &ExprContext{Scope: &Scope{}, Clause: "DEFAULT expressions", noColumns: "a DEFAULT expression", stored: true, Subqueries: true})
}

// ColumnValue binds an expression and converts it to the type of a column.
func (b *ExprBinder) ColumnValue(n *pgquery.Node, column *catalog.Column, c *ExprContext) (planner.Expr, error) {
	defer func(checkable func() bool) { b.types.Places.Checkable = checkable }(b.types.Places.Checkable)
	if column.Declared.Plain { // A column with this mark proves that the gate is open, even without a catalog.
		b.types.Places.Checkable = func() bool { return true }
	}
	e, err := b.storedExpr(n, c, *column)
	if err != nil {
		return nil, err
	}
	if e, err = b.types.Assign(e, column); err != nil {
		return nil, err
	}
	return b.build.Fold(e)
}

// storedExpr binds an expression of a table's definition. Without a catalog, it knows the enum types
// of the given columns and of the table in its context.
func (b *ExprBinder) storedExpr(n *pgquery.Node, c *ExprContext, columns ...catalog.Column) (planner.Expr, error) {
	defer func(bySubject bool) { b.types.Lists.BySubject = bySubject }(b.types.Lists.BySubject)
	b.types.Lists.BySubject = true
	b.TrackConstants()
	if b.FindType == nil {
		b.FindType = func(name []string, location int32) (arrow.DataType, error) {
			types := catalog.EnumsOf(columns)
			for _, column := range c.Scope.Columns {
				types = append(types, coltype.Enums(column.Type)...)
			}
			for _, e := range types {
				if slices.Equal(name, []string{e.Schema, e.TypeName}) {
					return e, nil
				}
			}
			if len(name) == 1 {
				return nil, nil
			}
			return nil, b.Unsupported(location, "a cast to %s without a column of that type", strings.Join(name, ".")).
				WithHint("A default may name the enum type of its column. Other expressions may name those of their table.")
		}
	}
	return b.Expr(n, c)
}

// CheckCondition binds the condition of a CHECK constraint.
func (b *ExprBinder) CheckCondition(n *pgquery.Node, t *catalog.Table) (planner.Expr, error) {
	e, err := b.storedExpr(n, RowContext(t, "a CHECK constraint"))
	if err != nil {
		return nil, err
	}
	return b.types.ToBoolean(e, "CHECK")
}

// IndexExpr binds a part of an index's key, or its predicate.
func (b *ExprBinder) IndexExpr(n *pgquery.Node, t *catalog.Table, predicate bool) (planner.Expr, error) {
	defer func(rounded bool) { b.types.Places.Rounded = rounded }(b.types.Places.Rounded)
	b.types.Places.Rounded = true // BindStored adds no checks, and ON CONFLICT compares with its result.
	b.InIndex = true
	e, err := b.storedExpr(n, RowContext(t, "an index"))
	b.InIndex = false
	if err == nil && predicate {
		e, err = b.types.ToBoolean(e, "WHERE")
	} else if err == nil {
		e, err = b.types.DefaultToText(e)
	}
	if err != nil {
		return nil, err
	}
	return b.build.Fold(e)
}

// RowContext is the context of an expression over one row of a table. Every column may
// be NULL, because the row has not been checked yet.
func RowContext(t *catalog.Table, clause string) *ExprContext {
	rel, _ := TableRelation(t, -1)
	for i := range rel.Columns {
		rel.Columns[i].Null, rel.Columns[i].guard = true, nil
		if clause != UsingClause { // A stored expression must keep its meaning if the column's arrow_type changes, or its type is widened.
			traits := &rel.Columns[i].traits
			traits.ArrowType = arrowtype.ShapeOf(traits.ArrowType).FormerTypes().Remembered()
		}
	}
	return &ExprContext{Scope: &Scope{Relations: []*Relation{rel}, Columns: rel.Columns}, Clause: clause, stored: true}
}

// ReadsSession reports whether an expression reads the session's user or schema. The
// binder turns those into constants.
func (b *ExprBinder) ReadsSession(n *pgquery.Node) bool {
	n = syntax.WithNames(b.Reporter, n)
	return slices.ContainsFunc(parse.FindAll[*pgquery.SQLValueFunction](n), func(f *pgquery.SQLValueFunction) bool {
		_, ok := b.info(&ExprContext{stored: true}).SessionValue(f)
		return ok || f.Op == pgquery.SQLValueFunctionOp_SVFOP_CURRENT_SCHEMA
	}) || slices.ContainsFunc(parse.FindAll[*pgquery.FuncCall](n), func(f *pgquery.FuncCall) bool {
		return slices.Contains(syntax.Strings(f.Funcname), "current_schema")
	})
}

package querybind

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/ir"
)

// StoredCheck binds the condition of a table's or a domain's check. The clock remains a parameter.
//
// A check with fixed scales that computes with a numeric column would round its values, or overflow. A row passes such
// a check if it passes with its own scales, or else as the decimals with which the stored rows were checked.
func StoredCheck(ctx context.Context, t *catalog.Table, k catalog.Check) (planner.Expr, error) {
	bind := func(text string, t *catalog.Table) (planner.Expr, error) {
		session := Session{Zone: k.Zone, NumericRules: k.NumericRules}
		return BindStored(ctx, session, text, k.Calls, func(b *ExprBinder, n *pgquery.Node) (planner.Expr, error) { return b.CheckCondition(n, t) })
	}
	marked := semantics.Marked(k.Expr)
	stored, err := bind(k.Expr, t)
	if err != nil || marked.Has(semantics.OwnScales) || !planner.ContainsExpr(stored, isNumericColumn) {
		return stored, err
	}
	exact, err := bind(semantics.Mark(k.Expr, marked|semantics.OwnScales), t)
	if err != nil || planner.EqualExpr(exact, stored) {
		return exact, err
	}
	former := *t
	former.Columns = slices.Clone(t.Columns)
	for i, c := range t.Columns {
		former.Columns[i].Type = coltype.FixedType(c.Type)
	}
	fixed, err := bind(k.Expr, &former)
	if err != nil {
		return nil, err
	}
	fixed = ir.Replace(fixed, func(e planner.Expr) planner.Expr {
		c, ok := e.(*planner.Column)
		if !ok || !coltype.HasNumeric(t.Columns[c.Index].Type) {
			return nil
		}
		return &planner.Cast{Arg: &planner.Column{Index: c.Index, Name: c.Name, DataType: t.Columns[c.Index].Type, Null: true}, DataType: c.DataType}
	})
	fails := &planner.Call{Func: "is false", Args: []planner.Expr{exact}, DataType: catalog.Boolean}
	return &planner.Case{Whens: []planner.When{{Cond: fails, Then: fixed}}, Else: planner.BoolLiteral(true), DataType: catalog.Boolean}, nil
}

func isNumericColumn(e planner.Expr) bool {
	c, ok := e.(*planner.Column)
	return ok && coltype.HasNumeric(c.DataType)
}

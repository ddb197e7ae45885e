package querybind

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
)

// StoredCheck binds the condition of a table's or a domain's check. The clock remains a parameter.
//
// The stored rows have passed a check with fixed scales as decimals, whereas a statement computes its new values with
// their own scales. A row therefore passes such a check if it passes either way.
func StoredCheck(ctx context.Context, t *catalog.Table, k catalog.Check) (planner.Expr, error) {
	exact, usesScales, exactErr := bindCheck(ctx, t, WithScales(k, true))
	if semantics.Marked(k.Expr).Has(semantics.OwnScales) {
		return exact, exactErr
	}
	if exactErr == nil && servesBothRules(ctx, t, k, exact) {
		k.NumericRules = catalog.PostgreSQLNumerics
		exact, usesScales, exactErr = bindCheck(ctx, t, WithScales(k, true))
	}
	if exactErr == nil && !usesScales {
		return exact, nil
	}
	stored, _, err := bindCheck(ctx, t, k)
	if err != nil || exactErr != nil || planner.EqualExpr(exact, stored) {
		return stored, err
	}
	fixed, err := checkAsDecimals(ctx, t, k)
	if err != nil {
		return nil, err
	}
	// Decimals are faster, so they go first. A value that overflows them is left to the numerics.
	passes := planner.When{Cond: planner.OrNull(fixed), Then: planner.BoolLiteral(true)}
	return &planner.Case{Whens: []planner.When{passes}, Else: exact, DataType: catalog.Boolean}, nil
}

// WithScales returns a check with its own scales, or with fixed ones.
func WithScales(k catalog.Check, own bool) catalog.Check {
	k.Expr = semantics.Mark(k.Expr, semantics.Marked(k.Expr).With(semantics.OwnScales, own))
	return k
}

// NeedsOwnScales reports whether a check has its own scales, and would accept further rows with fixed ones.
func NeedsOwnScales(ctx context.Context, t *catalog.Table, k catalog.Check) bool {
	if !semantics.Marked(k.Expr).Has(semantics.OwnScales) {
		return false
	}
	own, err := StoredCheck(ctx, t, k)
	if err != nil {
		return false
	}
	either, err := StoredCheck(ctx, t, WithScales(k, false))
	return err == nil && !planner.EqualExpr(own, either)
}

// bindCheck binds a check with the scales that it names. usesScales is false if those make no difference.
func bindCheck(ctx context.Context, t *catalog.Table, k catalog.Check) (condition planner.Expr, usesScales bool, err error) {
	session := Session{Zone: k.Zone, NumericRules: k.NumericRules}
	condition, err = BindStored(ctx, session, k.Expr, k.Calls, func(b *ExprBinder, n *pgquery.Node) (planner.Expr, error) {
		e, err := b.CheckCondition(n, t)
		usesScales = b.types.Decimals.Used
		return e, err
	})
	return condition, usesScales, err
}

// servesBothRules reports whether a check with Skein's rules rounds a numeric column exactly as PostgreSQL's rules do under
// fixed scales. In release 0.5, the values that a PostgreSQL client computed have passed it.
func servesBothRules(ctx context.Context, t *catalog.Table, k catalog.Check, bound planner.Expr) bool {
	if k.NumericRules != catalog.SkeinNumerics || !planner.ContainsExpr(bound, roundsNumeric) {
		return false
	}
	k.NumericRules = catalog.PostgreSQLNumerics
	other, _, err := bindCheck(ctx, t, k)
	return err == nil && planner.EqualExpr(other, bound)
}

// checkAsDecimals binds a check over the Fixed types of a table's numeric columns.
func checkAsDecimals(ctx context.Context, t *catalog.Table, k catalog.Check) (planner.Expr, error) {
	former := *t
	former.Columns = slices.Clone(t.Columns)
	for i, c := range t.Columns {
		former.Columns[i].Type = coltype.FixedType(c.Type)
	}
	fixed, _, err := bindCheck(ctx, &former, k)
	if err != nil {
		return nil, err
	}
	return ir.Replace(fixed, func(e planner.Expr) planner.Expr {
		c, ok := e.(*planner.Column)
		if !ok || !coltype.HasNumeric(t.Columns[c.Index].Type) {
			return nil
		}
		return &planner.Cast{Arg: &planner.Column{Index: c.Index, Name: c.Name, DataType: t.Columns[c.Index].Type, Null: true}, DataType: c.DataType}
	}), nil
}

func roundsNumeric(e planner.Expr) bool {
	cast, ok := e.(*planner.Cast)
	return ok && coltype.HasNumeric(cast.Arg.Type()) && !coltype.HasNumeric(cast.DataType)
}

package opbind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// comparesFields reports whether e compares a row constructor with another one or with a
// subquery. A NULL field can make such a comparison NULL. Other rows compare as values.
func comparesFields(op string, e *pgquery.A_Expr) bool {
	written := func(n *pgquery.Node) bool {
		return n.GetRowExpr() != nil && !slices.ContainsFunc(n.GetRowExpr().Args, syntax.EndsInStar)
	}
	return op != "||" && written(e.Lexpr) && (written(e.Rexpr) || e.Rexpr.GetSubLink().GetSubLinkType() == pgquery.SubLinkType_EXPR_SUBLINK)
}

// compareRows binds (a, b) op (c, d): field by field, from the left, until one
// pair differs.
func (b *Binder) compareRows(op string, e *pgquery.A_Expr) (planner.Expr, error) {
	left, right := e.Lexpr.GetRowExpr().GetArgs(), e.Rexpr.GetRowExpr().GetArgs()
	if sub := e.Rexpr.GetSubLink(); sub != nil && sub.SubLinkType == pgquery.SubLinkType_EXPR_SUBLINK {
		return b.operands.SubLink(&pgquery.SubLink{
			SubLinkType: pgquery.SubLinkType_ROWCOMPARE_SUBLINK, Testexpr: e.Lexpr, OperName: e.Name,
			Subselect: sub.Subselect, Location: sub.Location,
		})
	}
	if len(left) != len(right) || len(left) == 0 {
		return nil, b.ErrorAt(sqlstate.SyntaxError, e.Location, "rows of %d and %d values cannot be compared", len(left), len(right))
	}
	l, err := b.operands.Exprs(left)
	if err != nil {
		return nil, err
	}
	r, err := b.operands.Exprs(right)
	if err != nil {
		return nil, err
	}
	return b.rowComparisonOf(op, l, r, e.Location)
}

// rowComparisonOf compares two rows of values.
func (b *Binder) rowComparisonOf(op string, left, right []planner.Expr, location int32) (planner.Expr, error) {
	connective := "and"
	switch op {
	case "<>":
		connective = "or"
		fallthrough
	case "=":
		conds := make([]planner.Expr, len(left))
		for i := range left {
			var err error
			conds[i], err = b.types.Operators.Compare(op, left[i], right[i], location)
			if err != nil {
				return nil, err
			}
		}
		return b.build.Combine(connective, conds, location), nil
	case "<", "<=", ">", ">=":
	default:
		return nil, b.Unsupported(location, "operator %s over rows", op)
	}
	if len(left) > ir.MaxChain {
		return b.wideRowOrder(op, left, right, location)
	}
	return b.rowOrder(op, left, right, location)
}

// wideRowOrder is like rowOrder, but builds one CASE, whose depth does not grow with the number of fields. The first
// unequal pair decides.
func (b *Binder) wideRowOrder(op string, left, right []planner.Expr, location int32) (planner.Expr, error) {
	shared, last := b.types.Let(), len(left)-1
	out := &planner.Case{Whens: make([]planner.When, last), DataType: catalog.Boolean}
	for i := range out.Whens {
		l, r := shared.Share(left[i], 2), shared.Share(right[i], 2)
		equal, err := b.types.Operators.Compare("=", l, r, location)
		if err != nil {
			return nil, err
		}
		out.Whens[i].Cond, err = b.build.Predicate("is not true", location, false, equal)
		if err != nil {
			return nil, err
		}
		out.Whens[i].Then, err = b.types.Operators.Compare(op, l, r, location)
		if err != nil {
			return nil, err
		}
	}
	var err error
	out.Else, err = b.types.Operators.Compare(op, left[last], right[last], location)
	if err != nil {
		return nil, err
	}
	return shared.Around(b.At(out, location)), nil
}

// rowOrder compares the first fields, and the others where the first are equal.
func (b *Binder) rowOrder(op string, left, right []planner.Expr, location int32) (planner.Expr, error) {
	if len(left) == 1 {
		return b.types.Operators.Compare(op, left[0], right[0], location)
	}
	shared := b.types.Let()
	l, r := shared.Share(left[0], 2), shared.Share(right[0], 2)
	equal, err := b.types.Operators.Compare("=", l, r, location)
	if err != nil {
		return nil, err
	}
	strict, err := b.types.Operators.Compare(op[:1], l, r, location)
	if err != nil {
		return nil, err
	}
	rest, err := b.rowOrder(op, left[1:], right[1:], location)
	if err != nil {
		return nil, err
	}
	rest = b.build.Combine("and", []planner.Expr{equal, rest}, location)
	return shared.Around(b.build.Combine("or", []planner.Expr{strict, rest}, location)), nil
}

// rowBetween binds (a, b) [NOT] BETWEEN [SYMMETRIC] (c, d) AND (e, f) as row comparisons.
func (b *Binder) rowBetween(e *pgquery.A_Expr, low, high *pgquery.Node) (planner.Expr, error) {
	orders := [][2]*pgquery.Node{{low, high}}
	if e.Kind == pgquery.A_Expr_Kind_AEXPR_BETWEEN_SYM || e.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM {
		orders = append(orders, [2]*pgquery.Node{high, low})
	}
	var branches []planner.Expr
	for _, ends := range orders {
		conds := make([]planner.Expr, 2)
		for i, op := range []string{">=", "<="} {
			var err error
			each := &pgquery.A_Expr{Kind: pgquery.A_Expr_Kind_AEXPR_OP, Name: []*pgquery.Node{pgquery.MakeStrNode(op)}, Lexpr: e.Lexpr, Rexpr: ends[i], Location: e.Location}
			conds[i], err = b.plainOperator(each)
			if err != nil {
				return nil, err
			}
		}
		branches = append(branches, b.build.Combine("and", conds, e.Location))
	}
	within := b.build.Combine("or", branches, e.Location)
	if e.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN || e.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM {
		return b.build.Predicate("not", e.Location, within.Nullable(), within)
	}
	return within, nil
}

// rowIn binds (a, b) [NOT] IN ((c, d), ...).
func (b *Binder) rowIn(op string, e *pgquery.A_Expr, items []*pgquery.Node) (planner.Expr, error) {
	conds := make([]planner.Expr, len(items))
	left, err := b.operands.Exprs(e.Lexpr.GetRowExpr().GetArgs())
	if err != nil {
		return nil, err
	}
	shared := b.types.Let()
	for i, x := range left {
		left[i] = shared.Share(x, len(items))
	}
	for i, item := range items {
		if fields := item.GetRowExpr().GetArgs(); len(fields) > 0 && len(fields) == len(left) {
			var right []planner.Expr
			if right, err = b.operands.Exprs(fields); err == nil {
				conds[i], err = b.rowComparisonOf(op, left, right, e.Location)
			}
		} else { // a subquery or a struct
			each := &pgquery.A_Expr{Kind: pgquery.A_Expr_Kind_AEXPR_OP, Name: e.Name, Lexpr: e.Lexpr, Rexpr: item, Location: e.Location}
			conds[i], err = b.plainOperator(each)
		}
		if err != nil {
			return nil, err
		}
	}
	if op == "<>" {
		return shared.Around(b.build.Combine("and", conds, e.Location)), nil
	}
	return shared.Around(b.build.Combine("or", conds, e.Location)), nil
}

package querybind

import (
	"fmt"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// PostgreSQL compares the keys of grouping sets as they are written. So x::varchar and x are two keys, and each is NULL
// in the sets that lack it, although both are bound to the same expression. The spelling of an expression lists the
// written parts that binding may remove.

// spelling describes how an expression was written.
type spelling struct {
	text string
	// implied says that the outermost part is a cast which PostgreSQL adds by itself to an argument.
	implied bool
}

// noteSpelling records the spelling of n, which is bound to e. before has the traits that e had as an operand of n.
func (o *setOperands) noteSpelling(n *pgquery.Node, e planner.Expr, operands []operand, before, after typecheck.Traits) {
	var s spelling
	for i, part := range operands {
		// PostgreSQL has operators for mixed integers, so there a cast between those is never implied.
		if cast, ok := part.expr.(*planner.Cast); ok && n.GetAExpr() != nil && sqltype.IsInteger(cast.DataType) && sqltype.IsInteger(cast.Arg.Type()) {
			s.text += fmt.Sprintf("cast of operand %d;", i)
		}
		chain := o.spellings[part.expr]
		if len(chain) > 1 && chain[len(chain)-1].implied && (n.GetFuncCall() != nil || n.GetAExpr() != nil) {
			chain = chain[:len(chain)-1]
		}
		if len(chain) > 0 {
			s.text += chain[len(chain)-1].text
		}
	}
	vanishes := len(operands) == 1 && operands[0].expr == e
	if !vanishes && n.GetTypeCast() != nil && len(operands) == 1 && planner.EqualExpr(operands[0].expr, e) { // A cast between character types makes a copy.
		vanishes, o.spellings[e] = true, slices.Clone(o.spellings[operands[0].expr])
	}
	_, folded := e.(*planner.Literal)
	part := ""
	switch x := n.Node.(type) {
	case *pgquery.Node_TypeCast:
		decimal := sqltype.IsDecimalOrNumeric(e.Type())
		if before.Text != after.Text || before.Length != after.Length || vanishes && decimal && before.Plain != after.Plain {
			part = fmt.Sprint("cast ", after.Text, after.Length, after.Plain)
			s.implied = vanishes && !decimal && after.Text == ""
		}
	case *pgquery.Node_CollateClause:
		part = "collate " + lastName(x.CollateClause.Collname)
	case *pgquery.Node_FuncCall:
		part = "call " + lastName(x.FuncCall.Funcname)
	case *pgquery.Node_AExpr:
		if name := lastName(x.AExpr.Name); vanishes || folded || name == "//" || name == "**" {
			part = "operator " + name
		}
	case *pgquery.Node_BooleanTest:
		part = "test"
	case *pgquery.Node_CaseExpr:
		if x.CaseExpr.Arg != nil {
			part = "case"
		}
	case *pgquery.Node_CoalesceExpr, *pgquery.Node_MinMaxExpr:
		part = "choice"
	}
	if part != "" {
		s.text += fmt.Sprintf("%s of %d;", part, planner.ExprSize(e))
		if c, ok := e.(*planner.Column); ok {
			s.text += fmt.Sprintf("column %d;", c.Index)
		}
	}
	o.spellings[e] = append(o.spellings[e], s)
}

func lastName(parts []*pgquery.Node) string { return parts[len(parts)-1].GetString_().GetSval() }

// spelled returns the spelling of e. o may be nil.
func (o *setOperands) spelled(e planner.Expr) string {
	if o == nil || len(o.spellings[e]) == 0 {
		return ""
	}
	return o.spellings[e][len(o.spellings[e])-1].text
}

// alike reports whether two equal expressions are also written the same way. Without grouping sets, o is nil and the
// result is always true.
func (o *setOperands) alike(a, b planner.Expr) bool {
	return o.spelled(a) == o.spelled(b) || isConstant(a)
}

// depth returns how many removed parts of e enclose the part that is written like key. It returns -1 if no part is
// written that way.
func (o *setOperands) depth(e, key planner.Expr) int {
	if o.alike(e, key) {
		return 0
	}
	chain := o.spellings[e]
	for i, s := range slices.Backward(chain) {
		if s.text == o.spelled(key) {
			return len(chain) - 1 - i
		}
	}
	return -1
}

// sameOutput reports whether two expressions of a SELECT have the same value in each of its rows.
func (s *Selection) sameOutput(a, b planner.Expr) bool {
	return planner.EqualExpr(a, b) && s.Binder.Scalar.Columns.groupingSets[s.From.Scope].alike(a, b)
}

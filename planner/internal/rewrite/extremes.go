package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/cmpop"
	"skein/internal/types/coltype"
	"skein/planner/internal/logical"
)

// Some right row has "x < y" exactly if x < max(y). So a join that only asks for a match needs
// one row of extremes for each value of its keys.

// maxMatchTerms bounds the disjunctive normal form of a residual.
const maxMatchTerms = 32

// matchTerm is a conjunction with at most one comparison of the two inputs.
type matchTerm struct {
	conds    [2][]logical.Expr // over the left and over the right input
	op       string            // <, <=, > or >=; "" for no comparison
	operands [2]logical.Expr
}

// matchTerms restates a condition as an OR of terms. It returns nil if it cannot.
func (s sides) matchTerms(e logical.Expr) []matchTerm {
	for side := range 2 {
		if own := s.own(side, []logical.Expr{e}); own != nil {
			var t matchTerm
			t.conds[side] = own
			return []matchTerm{t}
		}
	}
	c, ok := e.(*logical.Call)
	if !ok {
		return nil
	}
	if c.Func == "is null" {
		operands, op := s.comparison(c.Args[0])
		if op == "" {
			return nil
		}
		return []matchTerm{
			{conds: [2][]logical.Expr{{predicate("is null", operands[0])}, nil}},
			{conds: [2][]logical.Expr{nil, {predicate("is null", operands[1])}}},
		}
	}
	if operands, op := s.comparison(c); op == "<>" {
		return []matchTerm{{op: "<", operands: operands}, {op: ">", operands: operands}}
	} else if op != "" {
		return []matchTerm{{op: op, operands: operands}}
	}
	if c.Func != "and" && c.Func != "or" || len(c.Args) != 2 {
		return nil
	}
	a, b := s.matchTerms(c.Args[0]), s.matchTerms(c.Args[1])
	if a == nil || b == nil || len(a)*len(b) > maxMatchTerms {
		return nil
	}
	if c.Func == "or" {
		return append(a, b...)
	}
	var out []matchTerm
	for _, x := range a {
		for _, y := range b {
			t := x
			if y.op != "" {
				if t = y; x.op != "" {
					return nil
				}
			}
			t.conds = [2][]logical.Expr{slices.Concat(x.conds[0], y.conds[0]), slices.Concat(x.conds[1], y.conds[1])}
			out = append(out, t)
		}
	}
	return out
}

// comparison recognises an inequality of the two inputs, over a type with extremes. op is ""
// for another expression.
func (s sides) comparison(e logical.Expr) (operands [2]logical.Expr, op string) {
	c, ok := e.(*logical.Call)
	if !ok || !cmpop.Is(c.Func) || c.Func == "=" || len(c.Args) != 2 {
		return operands, ""
	}
	operands, swapped, ok := s.opposed(c.Args[0], c.Args[1])
	if !ok {
		return operands, ""
	}
	if dt := operands[1].Type(); !catalog.KeyableType(dt) || coltype.IsJSON(dt) || arrow.IsNested(dt.ID()) {
		return operands, ""
	}
	if swapped {
		return operands, cmpop.Mirror(c.Func)
	}
	return operands, c.Func
}

// joinWithExtremes replaces the right input of a semi, anti or mark join by its extremes. It
// returns nil if the residual needs more of the right rows.
func joinWithExtremes(j *logical.Join) logical.Node {
	s := sidesOf(j)
	own, rest := partition(logical.Conjuncts(j.Residual), func(e logical.Expr) bool { return s.within(0, e) })
	terms := s.matchTerms(logical.And(append(rest, logical.BoolLiteral(true))...))
	if rest == nil || terms == nil {
		return nil
	}
	out, groups := &logical.Join{Kind: j.Kind, Left: j.Left}, &logical.Aggregate{}
	for _, k := range j.On {
		if !slices.Contains(groups.GroupBy, k.Right) {
			groups.GroupBy = append(groups.GroupBy, k.Right)
		}
		out.On = append(out.On, logical.JoinKey{Left: k.Left, Right: slices.Index(groups.GroupBy, k.Right), NullSafe: k.NullSafe})
	}
	x := &extremes{first: s[1] + len(groups.GroupBy)}
	var matches []logical.Expr
	for _, t := range terms {
		matches = append(matches, logical.And(append(simplify(t.conds[0]), x.match(t))...))
	}
	var at []int
	groups.Input, at = extended(j.Right, "value", x.args)
	for i, c := range x.calls {
		c.Arg = at[i]
		groups.Calls = append(groups.Calls, c)
	}
	out.Right, out.Residual = groups, logical.And(append(own, logical.Or(matches...))...)
	return out
}

// extremes collects the aggregates over the right input.
type extremes struct {
	first int // the ordinal of the first result in the residual
	calls []logical.AggCall
	args  []logical.Expr
}

// of returns the column with the minimum or the maximum of e.
func (x *extremes) of(function logical.AggFunc, e logical.Expr) logical.Expr {
	if e.Type().ID() == arrow.BOOL {
		function = map[logical.AggFunc]logical.AggFunc{logical.Min: logical.BoolAnd, logical.Max: logical.BoolOr}[function]
	}
	x.calls, x.args = append(x.calls, logical.AggCall{Func: function, DataType: e.Type(), Name: string(function)}), append(x.args, e)
	return &logical.Column{Index: x.first + len(x.calls) - 1, Name: string(function), DataType: e.Type(), Null: true}
}

// match is true if a right row satisfies the term. It raises an error of the right rows only
// when it is evaluated, and only if a row that fails passes the term's comparison.
func (x *extremes) match(t matchTerm) logical.Expr {
	cond := logical.And(t.conds[1]...)
	if cond == nil {
		return x.compared(t, nil)
	}
	found, failure := x.compared(t, logical.OrNull(cond)), logical.ErrorOf(cond)
	if failure == nil {
		return found
	}
	raise := logical.UnlessError(logical.BoolLiteral(false), x.of(logical.Min, failure))
	return logical.Or(found, onlyWhen(x.compared(t, predicate("is not null", failure)), raise))
}

// compared is true if a right row passes cond, which may be nil, and the term's comparison.
func (x *extremes) compared(t matchTerm, cond logical.Expr) logical.Expr {
	if t.op == "" {
		return x.of(logical.Max, logical.And(cond, logical.BoolLiteral(true)))
	}
	value, function := t.operands[1], logical.Min
	if cond != nil {
		value = onlyWhen(cond, value)
	}
	if t.op == "<" || t.op == "<=" {
		function = logical.Max
	}
	bound := x.of(function, logical.OrNull(value))
	if failure := logical.ErrorOf(value); failure != nil {
		bound = logical.UnlessError(bound, x.of(logical.Min, failure))
	}
	compare := &logical.Call{Func: t.op, Args: []logical.Expr{t.operands[0], bound}, DataType: catalog.Boolean, Null: true}
	if !logical.CanFail(t.operands[0]) {
		return compare
	}
	return onlyWhen(predicate("is not null", bound), compare) // without a right row, nothing evaluates the left operand
}

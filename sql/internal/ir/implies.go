package ir

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/cmpop"
	"skein/planner"
)

// maxProofSteps bounds the work of Implies.
const maxProofSteps = 2000

// Implies reports whether wanted is true for every row for which given is true. It handles AND, OR, IN, IS NOT NULL and
// comparisons with constants. False means only that it found no proof.
func Implies(given, wanted planner.Expr) bool {
	steps := 0
	var implies func(given, wanted planner.Expr) bool
	implies = func(given, wanted planner.Expr) bool {
		if steps++; steps > maxProofSteps {
			return false
		}
		if planner.EqualExpr(given, wanted) {
			return true
		}
		g, w := asCall(given), asCall(wanted)
		follows := func(e planner.Expr) bool { return implies(given, e) }
		suffices := func(e planner.Expr) bool { return implies(e, wanted) }
		switch {
		case w.Func == "and":
			return !slices.ContainsFunc(w.Args, func(e planner.Expr) bool { return !follows(e) })
		case g.Func == "or":
			return !slices.ContainsFunc(g.Args, func(e planner.Expr) bool { return !suffices(e) })
		}
		return g.Func == "and" && slices.ContainsFunc(g.Args, suffices) || w.Func == "or" && slices.ContainsFunc(w.Args, follows) || comparisonImplies(g, w)
	}
	return implies(given, wanted)
}

// asCall rewrites IN as OR, NOT IN as AND, and a test of a truth value as a comparison. It moves the constant of a
// comparison to the right.
func asCall(e planner.Expr) *planner.Call {
	switch e := e.(type) {
	case *planner.InList:
		if len(e.List) > maxProofSteps {
			break
		}
		all, comparison := &planner.Call{Func: "or"}, "="
		if e.Negate {
			all.Func, comparison = "and", "<>"
		}
		for _, l := range e.List {
			all.Args = append(all.Args, &planner.Call{Func: comparison, Args: []planner.Expr{e.Arg, l}, DataType: catalog.Boolean, Null: true})
		}
		return all
	case *planner.Call:
		if e.Func == "not" || e.Func == "is false" || e.Func == "is true" {
			return planner.Equal(e.Args[0], planner.BoolLiteral(e.Func == "is true"))
		}
		if cmpop.Is(e.Func) {
			if _, constant := e.Args[0].(*planner.Literal); constant {
				return &planner.Call{Func: cmpop.Mirror(e.Func), Args: []planner.Expr{e.Args[1], e.Args[0]}, DataType: e.DataType, Null: e.Null}
			}
		}
		return e
	}
	return planner.Equal(e, planner.BoolLiteral(true))
}

// boundTests has the comparison of a with b under which "x given a" implies "x wanted b".
var boundTests = map[string]map[string]string{
	"=":  {"=": "=", "<>": "<>", "<": "<", "<=": "<=", ">": ">", ">=": ">="},
	"<>": {"<>": "="},
	"<":  {"<": "<=", "<=": "<=", "<>": "<="},
	"<=": {"<": "<", "<=": "<=", "<>": "<"},
	">":  {">": ">=", ">=": ">=", "<>": ">="},
	">=": {">": ">", ">=": ">=", "<>": ">"},
}

func comparisonImplies(given, wanted *planner.Call) bool {
	tests := boundTests[given.Func]
	if tests == nil || len(wanted.Args) == 0 || !planner.EqualExpr(given.Args[0], wanted.Args[0]) {
		return false
	}
	if tests[wanted.Func] == "" {
		return wanted.Func == "is not null"
	}
	a, ok := given.Args[1].(*planner.Literal)
	b, also := wanted.Args[1].(*planner.Literal)
	if !ok || !also || !arrow.TypeEqual(a.DataType, b.DataType) {
		return false
	}
	holds, err := Evaluate(&planner.Call{Func: tests[wanted.Func], Args: []planner.Expr{a, b}, DataType: catalog.Boolean, Null: true})
	return err == nil && holds.Value == true
}

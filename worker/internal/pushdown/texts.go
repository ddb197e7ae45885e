package pushdown

import (
	"context"

	"skein/internal/base/cmpop"
	"skein/internal/base/ngram"
	"skein/internal/exec/scalar/regexfn"
	"skein/internal/exec/scalar/textfn"
	"skein/planner"
)

// Texts returns the n-grams that a block must have for a scan's filter to hold in it, or nil.
func Texts(ctx context.Context, scan *planner.TabletScan) *ngram.Query {
	if scan.Filter == nil {
		return nil
	}
	keys, _ := textKeys(ctx, scan.Table) // The index build reports an error. A scan needs no index.
	if len(keys) == 0 {
		return nil
	}
	return textFilters(keys).query(filterOverTable(scan))
}

// textFilters restates conditions as queries of a table's filters.
type textFilters []textKey

func (keys textFilters) query(condition planner.Expr) *ngram.Query {
	var terms []*ngram.Query
	switch e := condition.(type) {
	case *planner.InList:
		filter, indexed := keys.find(e.Arg)
		if !indexed || e.Negate || len(e.List) > maxListedTexts {
			return nil
		}
		for _, item := range e.List {
			if item.Value != nil {
				text, _ := constantText(item)
				terms = append(terms, ngram.Contains(filter, text))
			}
		}
		return ngram.Or(terms...)
	case *planner.Call:
		if e.Func != "and" && e.Func != "or" {
			return keys.call(asSearch(e))
		}
		for _, arg := range e.Args {
			terms = append(terms, keys.query(arg))
		}
		if e.Func == "or" {
			return ngram.Or(terms...)
		}
	}
	return ngram.And(terms...)
}

// These bound the memory and the time for one condition. A larger one skips nothing.
const (
	maxListedTexts  = 256
	maxPatternBytes = 16 << 10
)

func (keys textFilters) find(e planner.Expr) (filter uint64, indexed bool) {
	for _, key := range keys {
		if planner.EqualExpr(withoutCase(e), key.text) {
			return key.id, true
		}
	}
	return 0, false
}

// asSearch puts the constant of a comparison last, and restates one that says that strpos has found its text.
func asSearch(e *planner.Call) (function string, args []planner.Expr) {
	function, args = e.Func, e.Args
	if _, compares := comparisons[function]; !compares {
		return function, args
	}
	if _, constant := args[0].(*planner.Literal); constant {
		function, args = cmpop.Mirror(function), []planner.Expr{args[1], args[0]}
	}
	operand := args[0]
	if cast, ok := operand.(*planner.Cast); ok && keepsOrder(cast.Arg.Type(), cast.DataType) {
		operand = cast.Arg
	}
	if position, ok := operand.(*planner.Call); ok && position.Func == "strpos" && excludesZero(function, args[1]) {
		return "contains", position.Args
	}
	return function, args
}

// excludesZero reports whether "0 op bound" is false.
func excludesZero(op string, bound planner.Expr) bool {
	literal, ok := bound.(*planner.Literal)
	if !ok {
		return false
	}
	n, ok := literal.Value.(int64)
	return ok && map[string]bool{"=": n != 0, "<>": n == 0, ">": n >= 0, ">=": n > 0}[op]
}

// call restates a function of an indexed text and constants.
func (keys textFilters) call(function string, args []planner.Expr) *ngram.Query {
	if len(args) != 2 && len(args) != 3 {
		return nil
	}
	filter, indexed := keys.find(args[0])
	pattern, constant := constantText(args[1])
	option := "" // the escape character or the flags
	if constant && len(args) == 3 {
		option, constant = constantText(args[2])
	}
	if !indexed || !constant || len(pattern) > maxPatternBytes {
		return nil
	}
	var terms []*ngram.Query
	switch function {
	case "=", "contains", "starts_with", "ends_with":
		return ngram.Contains(filter, pattern)
	case "like", "ilike":
		if len(args) == 2 {
			option = `\`
		}
		for _, literal := range textfn.LikeLiterals(pattern, option, function == "ilike") {
			terms = append(terms, ngram.Contains(filter, literal))
		}
	default:
		for _, alternatives := range regexfn.Required(function, pattern, option) {
			var either []*ngram.Query
			for _, literal := range alternatives {
				either = append(either, ngram.Contains(filter, literal.Text))
			}
			terms = append(terms, ngram.Or(either...))
		}
	}
	return ngram.And(terms...)
}

func constantText(e planner.Expr) (text string, ok bool) {
	if literal, constant := e.(*planner.Literal); constant && isText(e) {
		text, ok = literal.Value.(string)
	}
	return text, ok
}

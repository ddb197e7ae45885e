package datesurvey

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner"
)

// site is an expression in a plan, with what surrounds it.
type site struct {
	// input has the columns that the expression reads.
	input planner.Node
	// bound puts an expression in the site's place among the enclosing lambdas and lets, so that it may read their values.
	bound func(planner.Expr) planner.Expr
	reach
}

// eachExpr calls visit for the expressions of a plan and all their operands.
func eachExpr(n planner.Node, above reach, visit func(planner.Expr, site)) {
	input, own := n, reach{partial: above.partial}
	switch n := n.(type) {
	case *planner.Project:
		input, own.guarded = n.Input, above.guarded
	case *planner.Filter:
		input, own = n.Input, own.under(n)
		own.isCondition = true
	case *planner.Limit:
		own.partial = true
	case *planner.Barrier:
		above.guarded = true
	case *planner.Join:
		input, own.partial = &planner.Join{Kind: planner.CrossJoin, Left: n.Left, Right: n.Right}, true
	}
	for _, e := range planner.NodeExprs(n) {
		eachOperand(e, site{input, func(e planner.Expr) planner.Expr { return e }, own}, visit)
	}
	for _, in := range n.Inputs() {
		eachExpr(in, reach{partial: own.partial, guarded: above.guarded}, visit)
	}
}

func eachOperand(e planner.Expr, at site, visit func(planner.Expr, site)) {
	if e == nil {
		return
	}
	visit(e, at)
	if maySkipOperands(e) {
		at.partial = true
	}
	if call, ok := e.(*planner.Call); ok && (call.Func == planner.MapFunc || call.Func == planner.LetFunc) {
		last := len(call.Args) - 1
		for _, value := range call.Args[:last] {
			eachOperand(value, at, visit)
		}
		eachOperand(call.Args[last], at.inBodyOf(call), visit)
		return
	}
	_, _ = planner.RebuildExpr(e, func(operand planner.Expr) (planner.Expr, error) { // The function never fails.
		eachOperand(operand, at, visit)
		return operand, nil
	})
}

// maySkipOperands reports whether an expression may succeed for a row on which one of its operands would fail.
func maySkipOperands(e planner.Expr) bool {
	switch e := e.(type) {
	case *planner.Case:
		return true
	case *planner.Call:
		return slices.Contains([]string{"coalesce", "and", "or", planner.OrNullFunc}, e.Func)
	}
	return false
}

// inBodyOf returns the site of the last argument of a map or a let.
func (s site) inBodyOf(call *planner.Call) site {
	outer := s.bound
	s.bound = func(body planner.Expr) planner.Expr {
		out := &planner.Call{Func: call.Func, Args: slices.Clone(call.Args), DataType: body.Type(), Null: true}
		out.Args[len(out.Args)-1] = body
		if call.Func == planner.MapFunc {
			out.DataType = arrow.ListOf(body.Type())
		}
		return outer(out)
	}
	return s
}

// source is an expression over the rows from which its values come.
type source struct {
	node  planner.Node
	value planner.Expr
	reach
	// selected is the same expression above the filter that lies directly over node, or nil.
	selected *source
}

// maxTerms bounds the size of an expression into which projections are inlined.
const maxTerms = 1000

// sources moves an expression down the plan as far as it can, so that no filter or join decides which values count.
// It stops at a security barrier, whose hidden rows must have no effect.
func (s *Survey) sources(from source) []source {
	below := func(n planner.Node, partial bool, column func(*planner.Column) planner.Expr) []source {
		next := source{node: n, value: from.value, reach: from.reach}
		next.partial = from.partial || partial
		if column != nil {
			next.value, next.pinned = planner.MapColumns(from.value, column), from.pinnedIn(from.node, column)
		}
		return s.sources(next)
	}
	if from.guarded && hidesRows(from.node) {
		return []source{from}
	}
	switch n := from.node.(type) {
	case *planner.Filter:
		return s.sources(source{node: n.Input, value: from.value, reach: from.under(n), selected: &from})
	case *planner.Sort, *planner.Limit:
		return below(n.Inputs()[0], true, nil)
	case *planner.Project:
		if growth, ok := planner.Inlining(from.value, n.Exprs); ok && planner.ExprSize(from.value)+growth <= maxTerms {
			return below(n.Input, false, func(c *planner.Column) planner.Expr { return n.Exprs[c.Index] })
		}
	case *planner.Window:
		if passed := passedByWindow(n); readsOnly(from.value, passed) {
			from.pinned = nil // It reads other rows too.
			return below(n.Input, false, columnsOf(n.Input, func(i int) int { return passed[i] }))
		}
	case *planner.Join:
		return s.sidesOf(n, from)
	case *planner.Aggregate:
		if passed := passedByAggregate(n); readsOnly(from.value, passed) {
			from.pinned = nil
			return below(n.Input, true, columnsOf(n.Input, func(i int) int { return passed[i] }))
		}
	case *planner.Union:
		var all []source
		for _, branch := range n.Branches {
			all = append(all, below(branch, false, columnsOf(branch, func(i int) int { return i }))...)
		}
		return all
	case *planner.CommonScan:
		if input := s.common(n.ID); input != nil {
			return below(input, false, columnsOf(input, func(i int) int { return n.Columns[i] }))
		}
	}
	return []source{from}
}

// columnsOf returns the function that replaces a column by the column of a node at some position.
func columnsOf(n planner.Node, position func(int) int) func(*planner.Column) planner.Expr {
	schema := n.Schema()
	return func(c *planner.Column) planner.Expr { return planner.ColumnOf(schema, position(c.Index)) }
}

// sidesOf is sources for a join, which may have far more rows than the statement reads. So each side counts alone,
// with NULL for the other one, as in a row of an outer join.
func (s *Survey) sidesOf(n *planner.Join, from source) (all []source) {
	first := 0
	for _, side := range []planner.Node{n.Left, n.Right} {
		schema, isRead := side.Schema(), false
		own := planner.MapColumns(from.value, func(c *planner.Column) planner.Expr {
			isMark := n.Kind == planner.MarkJoin && side == n.Right
			if c.Index < first || c.Index >= first+schema.NumFields() || isMark {
				return &planner.Literal{DataType: c.DataType}
			}
			isRead = true
			return planner.ColumnOf(schema, c.Index-first)
		})
		if isRead {
			all = append(all, s.sources(source{node: side, value: own, reach: from.ofSide(first, schema.NumFields())})...)
		}
		first += schema.NumFields()
	}
	return all
}

// computed stands for a column that is no value of an input column.
const computed = -1

// readsOnly reports whether all columns of an expression are passed.
func readsOnly(e planner.Expr, passed []int) bool {
	return !slices.ContainsFunc(planner.ColumnsOf(e, len(passed)), func(i int) bool { return passed[i] == computed })
}

// pickedText returns the argument of a function that returns text for text, such as max or lag, and otherwise computed.
func pickedText(result arrow.DataType, input []arrow.Field, argument int) int {
	if result.ID() == arrow.STRING && argument >= 0 && input[argument].Type.ID() == arrow.STRING {
		return argument
	}
	return computed
}

// passedByAggregate returns, for each output column, the input column of which it is some value, or computed.
func passedByAggregate(n *planner.Aggregate) []int {
	passed, input := slices.Clone(n.GroupBy), planner.OutputFields(n.Input)
	for _, call := range n.Calls {
		passed = append(passed, pickedText(call.DataType, input, call.Arg))
	}
	return passed
}

// passedByWindow is passedByAggregate for window functions.
func passedByWindow(n *planner.Window) (passed []int) {
	input := planner.OutputFields(n.Input)
	for i := range input {
		passed = append(passed, i)
	}
	for _, call := range n.Calls {
		argument := computed
		if len(call.Args) > 0 {
			argument = pickedText(call.DataType, input, call.Args[0])
		}
		passed = append(passed, argument)
	}
	return passed
}

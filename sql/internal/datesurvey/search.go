package datesurvey

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/eval"
	"skein/internal/exec/scalar/dateorder"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/typecheck"
)

var errParameter = errors.New("the rows depend on a parameter")

// search calls add for the distinct results of some expressions that compute evidence. A positive limit bounds the rows
// that count. It reports whether it has read all rows. It finds nothing if they cannot be known before the statement runs.
func (s *Survey) search(n planner.Node, values []planner.Expr, limit int64, add func(bits int32)) (isComplete bool, err error) {
	n, ok := s.selfContained(n)
	if !ok || readsOuterRecursion(n) {
		return false, nil
	}
	for _, value := range values {
		if _, err := eval.Compile(withNullParameters(value), n.Schema()); err != nil || planner.IsVolatile(value) { // It reads the value of an enclosing call.
			return false, nil
		}
	}
	b, cluster := s.binder, s.binder.Env.Session.Survey
	// A single parameter is no column. Its values in other executions are unknown, so it must not choose an order.
	isColumn := has[*planner.Scan](n) || has[*planner.Unnest](n)
	query, err := b.Substitute(distinctTexts(n, values, limit), querybind.ClockIn(b.Ctx), func(p *planner.Param) (*planner.Literal, error) {
		if isColumn && cluster.SharedArgument(p.Ordinal) != nil {
			return cluster.SharedArgument(p.Ordinal), nil
		}
		return nil, errParameter
	})
	if err != nil || planner.NeedsSession(query) || planner.ChangesState(query) { // The statement itself reports other errors.
		return false, nil
	}
	var sampled int64
	err = cluster.Survey(b.Ctx, query, func(row string) error {
		count, fields, _ := strings.Cut(row, ",")
		for field := range strings.FieldsFuncSeq(fields, func(r rune) bool { return strings.ContainsRune(`{},"`, r) }) {
			if bits, err := strconv.ParseInt(field, 10, 32); err == nil {
				add(int32(bits))
			} else {
				add(int32(dateorder.EvidenceOf([]byte(field))))
			}
		}
		rows, err := strconv.ParseInt(count, 10, 64)
		sampled += rows
		return err
	})
	if eval.IsDataError(err) { // The statement fails too if it reads that row.
		return false, nil
	}
	return limit == 0 || sampled < limit, err
}

// withNullParameters returns an expression with NULL in place of its parameters.
func withNullParameters(e planner.Expr) planner.Expr {
	switch e.(type) {
	case nil:
		return nil
	case *planner.Param:
		return &planner.Literal{DataType: e.Type()}
	}
	out, _ := planner.RebuildExpr(e, func(operand planner.Expr) (planner.Expr, error) { // The function never fails.
		return withNullParameters(operand), nil
	})
	return out
}

// selfContained returns a plan with copies of the common tables that it reads. It reports false if the plan may give
// other rows when the statement runs it.
func (s *Survey) selfContained(n planner.Node) (_ planner.Node, ok bool) {
	switch n := n.(type) {
	case *planner.Scan:
		return n, !slices.Contains(s.unfilled, n.Table)
	case *planner.CommonScan:
		picked := &planner.Project{Input: s.common(n.ID)}
		if picked.Input == nil {
			return nil, false
		}
		for _, c := range n.Columns {
			column := planner.ColumnOf(picked.Input.Schema(), c)
			picked.Exprs, picked.Names = append(picked.Exprs, column), append(picked.Names, column.Name)
		}
		return s.selfContained(picked)
	}
	inputs := slices.Clone(n.Inputs())
	for i := range inputs {
		inputs[i], ok = s.selfContained(inputs[i])
		if !ok {
			return nil, false
		}
	}
	return planner.Rebuild(n, inputs, planner.NodeExprs(n)), !planner.IsVolatileNode(n)
}

// readsOuterRecursion reports whether a plan reads the rows of a recursion that encloses it.
func readsOuterRecursion(n planner.Node) bool {
	switch n := n.(type) {
	case *planner.WorkingScan:
		return true
	case *planner.Recursive:
		return readsOuterRecursion(n.Seed)
	}
	return slices.ContainsFunc(n.Inputs(), readsOuterRecursion)
}

// distinctTexts returns the query of the distinct values of some expressions, as one text with commas between them.
// The number of their rows comes first. With a positive limit, it reads only so many rows in which the first expression is not NULL.
func distinctTexts(n planner.Node, values []planner.Expr, limit int64) planner.Node {
	project := &planner.Project{Input: n}
	distinct := &planner.Aggregate{Input: project, Calls: []planner.AggCall{{Func: planner.Count, Arg: -1, DataType: catalog.BigInt, Name: "count"}}}
	for i, value := range values {
		if coltype.IsNested(value.Type()) {
			value = &planner.Cast{Arg: value, DataType: catalog.Text}
		}
		if planner.Fragile(value) { // A condition of the statement may skip the rows on which it fails.
			value = planner.OrNull(value)
		}
		project.Exprs, project.Names = append(project.Exprs, value), append(project.Names, "evidence")
		distinct.GroupBy = append(distinct.GroupBy, i)
	}
	if limit > 0 {
		hasValue := &planner.Call{Func: "is not null", Args: []planner.Expr{planner.ColumnOf(project.Schema(), 0)}, DataType: catalog.Boolean}
		distinct.Input = &planner.Limit{Input: &planner.Filter{Input: project, Predicate: hasValue}, Limit: limit}
	} else if len(values) == 1 && values[0].Type().ID() == arrow.INT32 { // ISO dates cost less in a filter than in a group.
		operands := []planner.Expr{planner.ColumnOf(project.Schema(), 0), &planner.Literal{Value: int64(0), DataType: catalog.Integer}}
		distinct.Input = &planner.Filter{Input: project, Predicate: &planner.Call{Func: "<>", Args: operands, DataType: catalog.Boolean, Null: true}}
	}
	joined, schema := &planner.Call{Func: "concat", DataType: catalog.Text}, distinct.Schema()
	for _, i := range append([]int{len(values)}, distinct.GroupBy...) {
		text := typecheck.CastIfNeeded(planner.ColumnOf(schema, i), catalog.Text)
		joined.Args = append(joined.Args, text, &planner.Literal{Value: ",", DataType: catalog.Text})
	}
	return &planner.Project{Input: distinct, Exprs: []planner.Expr{joined}, Names: []string{"evidence"}}
}

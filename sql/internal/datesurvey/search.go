package datesurvey

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/internal/exec/eval"
	"skein/internal/exec/scalar/dateorder"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/typecheck"
)

var errParameter = errors.New("the rows depend on a parameter")

// search calls add for the distinct results of some expressions of typecheck.Dates.Evidence. A positive limit bounds
// the rows that count. It finds nothing if the rows cannot be known before the statement runs.
func (s *Survey) search(n planner.Node, values []planner.Expr, limit int64, add func(dateorder.Evidence)) error {
	n, ok := s.selfContained(n)
	if !ok || readsOuterRecursion(n) {
		return nil
	}
	for _, value := range values {
		if _, err := eval.Compile(value, n.Schema()); err != nil || planner.IsVolatile(value) { // It reads a parameter, or the value of an enclosing call.
			return nil
		}
	}
	b := s.binder
	query, err := b.Substitute(distinctTexts(n, values, limit), querybind.ClockIn(b.Ctx), func(*planner.Param) (*planner.Literal, error) {
		return nil, errParameter
	})
	if err != nil || planner.NeedsSession(query) || planner.ChangesState(query) { // The statement itself reports other errors.
		return nil
	}
	err = b.Env.Session.Search.Search(b.Ctx, query, func(row string) error {
		for field := range strings.FieldsFuncSeq(row, func(r rune) bool { return strings.ContainsRune(`{},"`, r) }) {
			if bits, err := strconv.ParseInt(field, 10, 32); err == nil {
				add(dateorder.Evidence(bits))
			} else {
				add(dateorder.EvidenceOf([]byte(field)))
			}
		}
		return nil
	})
	if eval.IsDataError(err) { // The statement fails too if it reads that row.
		return nil
	}
	return err
}

// selfContained returns a plan with copies of the common tables that it reads. It reports false if the plan may give
// other rows when the statement runs it.
func (s *Survey) selfContained(n planner.Node) (_ planner.Node, ok bool) {
	switch n := n.(type) {
	case *planner.Scan:
		return n, !slices.Contains(s.Unfilled, n.Table)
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
		if inputs[i], ok = s.selfContained(inputs[i]); !ok {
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
// With a positive limit, it reads only so many rows in which the first expression is not NULL.
func distinctTexts(n planner.Node, values []planner.Expr, limit int64) planner.Node {
	project := &planner.Project{Input: n}
	distinct := &planner.Aggregate{Input: project}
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
	}
	joined, schema := &planner.Call{Func: "concat", DataType: catalog.Text}, distinct.Schema()
	for i := range values {
		text := typecheck.CastIfNeeded(planner.ColumnOf(schema, i), catalog.Text)
		joined.Args = append(joined.Args, text, &planner.Literal{Value: ",", DataType: catalog.Text})
	}
	return &planner.Project{Input: distinct, Exprs: []planner.Expr{joined}, Names: []string{"evidence"}}
}

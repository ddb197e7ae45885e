package querybind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/pivotbind"
)

// scatter binds a wide PIVOT so that its cost for a row does not grow with its columns. It aggregates by the groups and by the
// number of each row's combination of entries, lists the results of each group, and reads the cells from those lists.
// It returns nil if that does not apply. values are the expressions after USING, as they are bound for any cell.
func (s pivotBinder) scatter(clause *pivotbind.Clause, groups []Target, values []planner.Expr, cells []pivotbind.Cell, names []string) (*Output, error) {
	if !rules.From(s.Binder.Ctx).On(rules.PivotScatter) || slices.ContainsFunc(values, decorrelate.HasSubquery) {
		return nil, nil
	}
	numbering, err := s.numberCells(cells, len(values))
	if numbering == nil {
		return nil, err
	}
	// The rows of no cell, or of a cell that is not read, still make a group. They must not raise an error in an aggregate.
	tags, all := make([]planner.Expr, len(values)), computesAllCells(clause, values)
	values = slices.Clone(values)
	for i, n := range clause.Aggregates() {
		if !all {
			tags[i] = bigint(int64(clause.Location)*pivotbind.MaxCells + int64(i))
		}
		c := &ExprContext{Scope: s.From.Scope, aggregates: s.Context.aggregates, Clause: "PIVOT", Subqueries: true, boundFilter: numbering.Filter(tags[i])}
		values[i], err = s.Binder.Scalar.Expr(n, c)
		if err != nil || ir.HasColumn(values[i]) {
			return nil, err
		}
	}
	out, err := s.listResults(clause, groups, numbering.OfRow)
	if err != nil {
		return nil, err
	}
	p, width, types := ir.Identity(out.Node), len(groups), s.Binder.Types
	numbers, results := p.Exprs[width], p.Exprs[width+1:]
	out.Node, p.Exprs, p.Names = p, slices.Clone(p.Exprs[:width]), names
	for i := range cells {
		value := values[i%len(values)]
		cell, err := s.Binder.Build.Fold(ir.Replace(value, func(e planner.Expr) planner.Expr {
			if a, ok := e.(*aggregateRef); ok {
				return numbering.Cell(i/len(values), numbers, results[a.index], tags[i%len(values)], !a.null)
			}
			return nil
		}))
		if err != nil {
			return nil, err
		}
		p.Exprs, out.Fields = append(p.Exprs, cell), append(out.Fields, arrow.Field{Type: value.Type(), Nullable: cell.Nullable()})
		out.places, out.traits = append(out.places, types.Decimals.NeededPlaces(value)), append(out.traits, types.Traits.Of(value))
	}
	for i, name := range names {
		out.Fields[i].Name = name
	}
	return out, nil
}

// numberCells numbers the combinations of entries, each of which has step cells in a row. It may return nil.
func (s pivotBinder) numberCells(cells []pivotbind.Cell, step int) (_ *pivotbind.Numbering, err error) {
	conditions, bound := make([][]planner.Expr, len(cells[0].Conditions)), map[*pgquery.Node]planner.Expr{}
	c := &ExprContext{Scope: s.From.Scope, Clause: "FILTER", Subqueries: true}
	for i := 0; i < len(cells); i += step {
		for k, n := range cells[i].Conditions {
			if bound[n] == nil {
				bound[n], err = s.Binder.Scalar.Expr(n, c)
				if err != nil || decorrelate.HasSubquery(bound[n]) {
					return nil, err
				}
			}
			conditions[k] = append(conditions[k], bound[n])
		}
	}
	return pivotbind.Number(conditions), nil
}

// listResults computes the aggregates of s for each group and number. The output shows only the groups. Its node also
// has the list of each group's numbers, and then a list of results for each aggregate.
func (s pivotBinder) listResults(clause *pivotbind.Clause, groups []Target, number planner.Expr) (_ *Output, err error) {
	s.groupByTargets(append(slices.Clone(groups), Target{number, "number"}), clause.Location)
	for i, call := range s.Context.aggregates.calls {
		s.Targets = append(s.Targets, Target{&aggregateRef{i, call.fn.Name, call.dt, !call.fn.ZeroIfEmpty}, call.fn.Name})
	}
	missed, among := clause.Missed(), planner.Expr(nil)
	if len(clause.Keys) == 1 && clause.HasAllValues() { // The number tells, so the values need not be bound again.
		missed, among = clause.Present(), &planner.Call{Func: "is null", Args: []planner.Expr{number}, DataType: catalog.Boolean}
	}
	s.check, err = s.pivotCheck(missed, among, clause.Location)
	if err != nil {
		return nil, err
	}
	out, err := s.bind(nil)
	if err != nil {
		return nil, err
	}
	lists, width := &planner.Aggregate{Input: out.Node}, len(groups)
	for i, f := range out.Node.Schema().Fields() {
		if i < width {
			lists.GroupBy = append(lists.GroupBy, i)
		} else {
			lists.Calls = append(lists.Calls, planner.AggCall{Func: "array_agg", Arg: i, DataType: arrow.ListOf(f.Type), Name: f.Name + "_list"})
		}
	}
	return &Output{Node: lists, Fields: out.Fields[:width], places: out.places[:width], traits: out.traits[:width]}, nil
}

package querybind

import (
	"slices"

	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
)

// positionalCalls returns the calls that have no order of their own, and pick or list rows by their position.
func positionalCalls(g *grouping) (calls []*aggregateCall) {
	for i, c := range g.calls {
		if !c.distinct && len(c.order) == 0 && (c.fn.Name == "first" || c.fn.Name == "last" || c.fn.Holistic != nil && c.fn.Holistic.Concatenates) {
			calls = append(calls, &g.calls[i])
		}
	}
	return calls
}

// orderBySource makes such calls follow the order of the source in DuckDB's dialect, by ordering them by
// row_number() OVER (). operands are the keys and the arguments of the aggregation.
func orderBySource(s *Selection, calls []*aggregateCall, operands []planner.Expr) {
	b := s.Binder
	if len(calls) == 0 || !b.Follows(semantics.SourceOrder) {
		return
	}
	// Where the rows have no order, numbering them would only cost parallelism.
	if cluster := b.Env.Relations.Order; cluster == nil || !cluster.KeepsOrder() || !ir.HasSourceOrder(b.Build, s.Node) ||
		decorrelate.Correlated(s.Node) || slices.ContainsFunc(operands, decorrelate.HasOuter) {
		return
	}
	s.Node = &planner.Window{Input: s.Node, Calls: []planner.WindowCall{ir.RowNumber()}}
	position := planner.ColumnOf(s.Node.Schema(), ir.Width(s.Node)-1)
	for _, c := range calls { // The keys of the input may leave ties, such as the rows of one branch of a union.
		c.order = append(slices.Clip(c.order), aggregateOrder{expr: position})
	}
}

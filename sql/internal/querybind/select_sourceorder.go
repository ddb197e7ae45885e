package querybind

import (
	"slices"

	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
)

// showsInputOrder reports whether a call has no order of its own, and picks or lists rows by their position.
func showsInputOrder(c aggregateCall) bool {
	return !c.distinct && len(c.order) == 0 &&
		(c.fn.Name == "first" || c.fn.Name == "last" || c.fn.Holistic != nil && c.fn.Holistic.Concatenates)
}

// orderBySource makes such calls follow the order of the source in DuckDB's dialect, by ordering them by
// row_number() OVER (). operands are the keys and the arguments of the aggregation.
func orderBySource(s *Selection, g *grouping, operands []planner.Expr) {
	b := s.Binder
	if !slices.ContainsFunc(g.calls, showsInputOrder) || !b.FollowsDuckDB() {
		return
	}
	// Where the rows have no order, numbering them would only cost parallelism.
	if cluster := b.Env.Relations.Order; cluster == nil || !cluster.KeepsOrder() || !ir.HasSourceOrder(b.Build, s.Node) ||
		decorrelate.Correlated(s.Node) || slices.ContainsFunc(operands, decorrelate.HasOuter) {
		return
	}
	s.Node = &planner.Window{Input: s.Node, Calls: []planner.WindowCall{ir.RowNumber()}}
	position := planner.ColumnOf(s.Node.Schema(), ir.Width(s.Node)-1)
	for i, c := range g.calls {
		if showsInputOrder(c) {
			g.calls[i].order = []aggregateOrder{{expr: position}}
		}
	}
}

package sentrows

import (
	"errors"
	"slices"

	"skein/planner"
)

// shape says how two runs of a query at one snapshot may differ, and still combine into a result that one run could
// have returned.
type shape struct {
	// columns identify a row. The others are random, or aggregates whose value may depend on the order of their input.
	columns []int
	// limit, unless it is negative, is a number of rows at which the result is complete, whichever run they are from.
	limit int64
	// prefix says that the second run must begin with the sent rows. It may sort other rows than the first one did.
	prefix bool
	// uncertain says that the second run may return a sent row with other values. Its new rows must wait until it has
	// returned all the sent ones.
	uncertain bool
}

var errVolatile = errors.New("the query calls a volatile function")

func shapeOf(root planner.Node) (shape, error) {
	random, independent := randomColumns(root)
	if !independent || planner.ChangesState(root) {
		return shape{}, errVolatile
	}
	limit, source := outerLimit(root)
	s := shape{limit: limit, uncertain: contains(source, mayVary)}
	if s.uncertain || planner.IsVolatileNode(source) {
		s.limit = -1
	}
	if contains(source, choosesRows) {
		s.prefix = contains(root, is[*planner.Sort])
	} else if !contains(source, is[*planner.Window]) {
		s.columns = groupKey(root)
	}
	if s.columns == nil {
		s.columns = slices.DeleteFunc(ordinals(root.Schema().NumFields()), func(c int) bool { return slices.Contains(random, c) })
	}
	return s, nil
}

func ordinals(n int) []int {
	list := make([]int, n)
	for i := range list {
		list[i] = i
	}
	return list
}

func is[T planner.Node](n planner.Node) bool {
	_, ok := n.(T)
	return ok
}

func contains(n planner.Node, test func(planner.Node) bool) bool {
	return test(n) || slices.ContainsFunc(n.Inputs(), func(input planner.Node) bool { return contains(input, test) })
}

// outerLimit returns the LIMIT of the whole result or -1, and the node whose rows it chooses from.
func outerLimit(root planner.Node) (int64, planner.Node) {
	switch n := root.(type) {
	case *planner.Project:
		if !planner.NeedsSession(n) {
			return outerLimit(n.Input)
		}
	case *planner.Sort:
		return n.Limit, n.Input
	case *planner.Limit:
		if limit, source := outerLimit(n.Input); n.Offset == 0 && (limit < 0 || limit >= n.Limit) {
			return n.Limit, source
		}
	}
	return -1, root
}

// choosesRows reports whether a node may keep other rows of its input in each run.
func choosesRows(n planner.Node) bool {
	sort, sorts := n.(*planner.Sort)
	return sorts && sort.Limit >= 0 || is[*planner.Limit](n) || is[*planner.NearestJoin](n)
}

// mayVary is false for the nodes that are known to return the same rows for the same input, unless they are volatile.
func mayVary(n planner.Node) bool {
	switch n := n.(type) {
	case *planner.Scan:
		readsRowIDs := slices.ContainsFunc(n.Projection, func(c int) bool { return c < 0 }) // A split changes them.
		if n.Files != nil || n.Table.System || readsRowIDs {
			return true
		}
	case *planner.Filter, *planner.Project, *planner.Join, *planner.Union, *planner.Values, *planner.Barrier,
		*planner.Unnest, *planner.With, *planner.CommonScan:
	default:
		return true
	}
	return false
}

// isRandom reports whether an expression calls a volatile function. Those that read the session do not count, because
// they give the same result again.
func isRandom(e planner.Expr) bool {
	return planner.ContainsExpr(e, func(e planner.Expr) bool {
		call, ok := e.(*planner.Call)
		return ok && planner.Volatile(call.Func) && !usesSession(call.Func)
	})
}

func usesSession(function string) bool {
	return planner.NeedsSession(&planner.Values{Rows: [][]planner.Expr{{&planner.Call{Func: function}}}})
}

// randomColumns returns the columns that differ in each run. It reports whether they are independent: they are computed
// from no column, and affect neither other columns nor the choice and order of the rows.
func randomColumns(root planner.Node) (columns []int, independent bool) {
	switch n := root.(type) {
	case *planner.Limit:
		return randomColumns(n.Input)
	case *planner.Sort:
		columns, independent = randomColumns(n.Input)
		return columns, independent && !slices.ContainsFunc(n.Keys, func(k planner.SortKey) bool { return slices.Contains(columns, k.Column) })
	case *planner.Project:
		below, independent := randomColumns(n.Input)
		reads := func(e planner.Expr, random bool) bool {
			return planner.ContainsExpr(e, func(e planner.Expr) bool {
				c, ok := e.(*planner.Column)
				return ok && slices.Contains(below, c.Index) == random
			})
		}
		for i, e := range n.Exprs {
			if isRandom(e) || reads(e, true) {
				columns, independent = append(columns, i), independent && !reads(e, false)
			}
		}
		return columns, independent
	}
	return nil, !contains(root, func(n planner.Node) bool { return slices.ContainsFunc(planner.NodeExprs(n), isRandom) })
}

// groupKey returns the columns by which the rows of a node are grouped and sorted, or nil if it lacks any of them.
func groupKey(root planner.Node) (key []int) {
	switch n := root.(type) {
	case *planner.Aggregate:
		if len(n.GroupBy) > 0 {
			return ordinals(len(n.GroupBy))
		}
	case *planner.Filter, *planner.Limit, *planner.Barrier:
		return groupKey(n.Inputs()[0])
	case *planner.With:
		return groupKey(n.Main)
	case *planner.Sort:
		if key = groupKey(n.Input); key != nil {
			for _, k := range n.Keys {
				key = append(key, k.Column)
			}
		}
	case *planner.Project:
		for _, below := range groupKey(n.Input) {
			at := slices.IndexFunc(n.Exprs, func(e planner.Expr) bool {
				c, ok := e.(*planner.Column)
				return ok && c.Index == below
			})
			if at < 0 {
				return nil
			}
			key = append(key, at)
		}
	}
	return key
}

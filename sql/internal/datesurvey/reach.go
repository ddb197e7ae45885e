package datesurvey

import (
	"slices"

	"skein/catalog"
	"skein/internal/exec/scalar/dateorder"
	"skein/planner"
	"skein/sql/internal/tabledef"
)

// reach says for which rows of a node the statement evaluates an expression.
type reach struct {
	// partial says that it may be only some of them.
	partial bool
	// pinned has the columns that a condition equates with constants or parameters.
	pinned []int
	// guarded says that the expression is in the select list behind a security barrier. The rows that the conditions
	// of that query hide must have no effect.
	guarded bool
	// isCondition says that the expression is part of a filter.
	isCondition bool
}

// under returns the reach in the input of a filter.
func (r reach) under(n *planner.Filter) reach {
	r.partial, r.pinned = true, slices.Clone(r.pinned)
	width := n.Input.Schema().NumFields()
	for _, condition := range planner.Conjuncts(n.Predicate) {
		call, isCall := condition.(*planner.Call)
		list, isList := condition.(*planner.InList)
		if columns := planner.ColumnsOf(condition, width); len(columns) == 1 && (isList && !list.Negate || isCall && call.Func == "=") {
			r.pinned = append(r.pinned, columns[0])
		}
	}
	return r
}

// pinnedIn returns the pinned columns in the input of a node. column gives the expression of an output column.
func (r reach) pinnedIn(n planner.Node, column func(*planner.Column) planner.Expr) (pinned []int) {
	for _, i := range r.pinned {
		if c, ok := column(planner.ColumnOf(n.Schema(), i)).(*planner.Column); ok {
			pinned = append(pinned, c.Index)
		}
	}
	return pinned
}

// ofSide returns the reach in the side of a join that has width columns from first on.
func (r reach) ofSide(first, width int) reach {
	side := reach{partial: true, isCondition: r.isCondition}
	for _, i := range r.pinned {
		if i >= first && i < first+width {
			side.pinned = append(side.pinned, i-first)
		}
	}
	return side
}

// hidesRows reports whether a node may drop rows of its inputs.
func hidesRows(n planner.Node) bool {
	switch n.(type) {
	case *planner.Filter, *planner.Limit, *planner.Join:
		return true
	}
	return false
}

// isLookup reports whether the statement reads rows of a table by a unique key.
func (from source) isLookup() bool {
	scan, ok := from.node.(*planner.Scan)
	if !ok {
		return false
	}
	isFree := func(ordinal int) bool { return !slices.Contains(from.pinned, slices.Index(scan.Projection, ordinal)) }
	return slices.ContainsFunc(scan.Table.UniqueKeys(), func(key []int) bool { return !slices.ContainsFunc(key, isFree) })
}

// indexes returns the expression indexes that may serve the condition of which a source is a part.
func (from source) indexes() (found []catalog.Index) {
	scan, ok := from.node.(*planner.Scan)
	if !ok || !from.isCondition {
		return nil
	}
	for _, x := range scan.Table.Indexes {
		isInIndex := func(column int) bool {
			ordinal := scan.Projection[column]
			return ordinal >= 0 && ordinal < len(scan.Table.Columns) && slices.Contains(x.Columns, scan.Table.ColumnID(ordinal))
		}
		if x.Computed() && !x.Keyless() && slices.ContainsFunc(planner.ColumnsOf(from.value, len(scan.Projection)), isInIndex) {
			found = append(found, x)
		}
	}
	return found
}

// isIndexed reports whether an index has the dates of a source. Only a cast with the order dateorder.Auto can use it.
func (s *Survey) isIndexed(from source) bool {
	isDated := func(e planner.Expr) bool { return dateorder.IsDated(e.Type()) }
	hasDate := func(part planner.Expr) bool { return planner.ContainsExpr(part, isDated) }
	return slices.ContainsFunc(from.indexes(), func(x catalog.Index) bool {
		bound, err := tabledef.BindIndex(s.binder.Ctx, from.node.(*planner.Scan).Table, x)
		return err == nil && slices.ContainsFunc(bound.Parts, hasDate)
	})
}

// has reports whether a plan has a node of type T.
func has[T planner.Node](n planner.Node) bool {
	_, ok := n.(T)
	return ok || slices.ContainsFunc(n.Inputs(), has[T])
}

// mayBeEndless reports whether a plan makes its own rows, as a recursion or a series does.
func mayBeEndless(n planner.Node) bool {
	return has[*planner.Recursive](n) || has[*planner.Unnest](n) && !has[*planner.Scan](n)
}

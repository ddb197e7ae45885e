package ir

import (
	"slices"

	"skein/planner"
)

// FirstRow limits a query to the first row of its order. The result may have extra columns after the query's own.
func (b *Builder) FirstRow(n planner.Node) (planner.Node, error) {
	if b.AtMostOneRow(n) || isKeyLookup(n) {
		return n, nil
	}
	n, err := b.OrderOf(n, true).Sorted(n)
	return &planner.Limit{Input: n, Limit: 1}, err
}

// isKeyLookup reports whether a query reads one table and fixes its whole primary key.
func isKeyLookup(n planner.Node) bool {
	if p, ok := n.(*planner.Project); ok {
		return isKeyLookup(p.Input)
	}
	filter, ok := n.(*planner.Filter)
	if !ok {
		return false
	}
	scan, ok := filter.Input.(*planner.Scan)
	if !ok || len(scan.Table.PrimaryKey) == 0 {
		return false
	}
	open := slices.Clone(scan.Table.PrimaryKey)
	for _, cond := range planner.Conjuncts(filter.Predicate) {
		equal, ok := cond.(*planner.Call)
		if !ok || equal.Func != "=" || planner.IsVolatile(equal) {
			continue
		}
		for side, operand := range equal.Args {
			if c, ok := operand.(*planner.Column); ok && !HasColumn(equal.Args[1-side]) {
				open = slices.DeleteFunc(open, func(key int) bool { return key == scan.Projection[c.Index] })
			}
		}
	}
	return len(open) == 0
}

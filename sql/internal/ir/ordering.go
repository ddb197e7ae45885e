package ir

import (
	"slices"

	"skein/planner"
)

// Ordering finds the order in which a query returns its rows: that of a sort or of a
// set. It returns the query with the keys as further columns, or n and nil.
func Ordering(n planner.Node) (planner.Node, []planner.SortKey) {
	switch n := n.(type) {
	case *planner.Sort:
		return n, n.Keys
	case *planner.Limit:
		if sort, ok := n.Input.(*planner.Sort); ok {
			return n, sort.Keys
		}
	case *planner.Filter:
		if in, keys := Ordering(n.Input); keys != nil {
			return &planner.Filter{Input: in, Predicate: n.Predicate}, keys
		}
	case *planner.Unnest:
		if p, ok := n.Input.(*planner.Project); ok {
			if values, ok := p.Input.(*planner.Values); ok && len(values.Rows) == 1 {
				return n, []planner.SortKey{{Column: len(p.Exprs)}}
			}
		}
	case *planner.Project:
		in, keys := Ordering(n.Input)
		if keys == nil {
			break
		}
		p, schema := &planner.Project{Input: in, Exprs: slices.Clone(n.Exprs), Names: slices.Clone(n.Names)}, in.Schema()
		keys = slices.Clone(keys)
		for i, k := range keys {
			keys[i].Column = len(p.Exprs)
			p.Exprs, p.Names = append(p.Exprs, planner.ColumnOf(schema, k.Column)), append(p.Names, schema.Field(k.Column).Name)
		}
		return p, keys
	}
	return n, nil
}

// FirstRow limits a query to the first row of its order. Further columns may follow its own.
func (b *Builder) FirstRow(n planner.Node) planner.Node {
	if b.AtMostOneRow(n) || isKeyLookup(n) {
		return n
	}
	n, keys := Ordering(n)
	if _, sorted := n.(*planner.Sort); keys != nil && !sorted {
		n = &planner.Sort{Input: n, Keys: keys, Limit: -1}
	}
	return &planner.Limit{Input: n, Limit: 1}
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
	for _, cond := range Conjuncts(filter.Predicate) {
		equal, ok := cond.(*planner.Call)
		if !ok || equal.Func != "=" || Volatile(equal) {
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

// WithOrdinality adds a column that numbers the rows of a query in their order.
func WithOrdinality(n planner.Node) planner.Node {
	rows, keys := Ordering(n)
	numbered := &planner.Window{Input: rows, OrderBy: keys, Calls: []planner.WindowCall{RowNumber()}}
	p := Identity(&planner.Sort{Input: numbered, Keys: []planner.SortKey{{Column: Width(rows)}}, Limit: -1})
	p.Exprs, p.Names = append(p.Exprs[:Width(n)], p.Exprs[Width(rows)]), append(p.Names[:Width(n)], "ordinality")
	return p
}

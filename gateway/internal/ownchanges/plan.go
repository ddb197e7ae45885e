package ownchanges

import (
	"slices"

	"skein/planner"
)

// commons are the common tables of a plan, each before its readers.
type commons []*planner.Common

// unwrap separates a plan from its common tables.
func unwrap(root planner.Node) (planner.Node, commons) {
	if with, ok := root.(*planner.With); ok {
		return with.Main, with.Commons
	}
	return root, nil
}

// readBy returns the common table that a node scans, or nil.
func (c commons) readBy(n planner.Node) *planner.Common {
	if scan, ok := n.(*planner.CommonScan); ok {
		if at := slices.IndexFunc(c, func(common *planner.Common) bool { return common.ID == scan.ID }); at >= 0 {
			return c[at]
		}
	}
	return nil
}

// contains reports whether a node of a plan, or of a common table that it reads, passes a test.
func (c commons) contains(root planner.Node, test func(planner.Node) bool) bool {
	seen := map[*planner.Common]bool{}
	var search func(planner.Node) bool
	search = func(n planner.Node) bool {
		if test(n) {
			return true
		}
		if common := c.readBy(n); common != nil && !seen[common] {
			seen[common] = true
			return search(common.Input)
		}
		return slices.ContainsFunc(n.Inputs(), search)
	}
	return search(root)
}

// wrap gives a part of a plan the common tables that it reads.
func (c commons) wrap(part planner.Node) planner.Node {
	read := map[*planner.Common]bool{}
	c.contains(part, func(n planner.Node) bool { read[c.readBy(n)] = true; return false })
	if used := slices.DeleteFunc(slices.Clone(c), func(common *planner.Common) bool { return !read[common] }); len(used) > 0 {
		return &planner.With{Commons: used, Main: part}
	}
	return part
}

func isVolatile(n planner.Node) bool {
	return slices.ContainsFunc(planner.NodeExprs(n), planner.IsVolatile)
}

// replace copies a plan with other nodes in place of those for which with does not return nil.
func replace(n planner.Node, with func(planner.Node) planner.Node) planner.Node {
	if other := with(n); other != nil {
		return other
	}
	inputs := slices.Clone(n.Inputs())
	for i := range inputs {
		inputs[i] = replace(inputs[i], with)
	}
	return planner.Rebuild(n, inputs, planner.NodeExprs(n))
}

// shapedLike returns the first columns of rows under the names of a model's.
func shapedLike(model, rows planner.Node) *planner.Project {
	p, schema := &planner.Project{Input: rows}, rows.Schema()
	for i, f := range model.Schema().Fields() {
		p.Exprs, p.Names = append(p.Exprs, planner.ColumnOf(schema, i)), append(p.Names, f.Name)
	}
	return p
}

func filtered(rows planner.Node, condition planner.Expr) planner.Node {
	if condition == nil {
		return rows
	}
	return &planner.Filter{Input: rows, Predicate: condition}
}

func width(n planner.Node) int { return n.Schema().NumFields() }

func ordinals(n int) []int {
	list := make([]int, n)
	for i := range list {
		list[i] = i
	}
	return list
}

package ownchanges

import (
	"skein/catalog"
	"skein/planner"
)

// Branches returns the parts of a plan that PostgreSQL runs one after the other: the rows of VALUES, or the operands of UNION ALL.
func Branches(root planner.Node) (list []planner.Node) {
	main, shared := unwrap(root)
	readers := 0 // of volatile common tables, which must be computed once
	for _, branch := range operands(main) {
		if shared.contains(branch, func(n planner.Node) bool { return shared.readBy(n) != nil && shared.contains(n, isVolatile) }) {
			readers++
		}
		list = append(list, shared.wrap(branch))
	}
	if readers > 1 {
		return []planner.Node{root}
	}
	return list
}

// operands returns the branches of a union, each under the projections above it. Any other plan is its only operand.
func operands(n planner.Node) (list []planner.Node) {
	switch n := n.(type) {
	case *planner.Union:
		for _, branch := range n.Branches {
			list = append(list, operands(branch)...)
		}
		return list
	case *planner.Project:
		if list = operands(n.Input); len(list) > 1 {
			for i, input := range list {
				list[i] = &planner.Project{Input: input, Exprs: n.Exprs, Names: n.Names}
			}
			return list
		}
	}
	return []planner.Node{n}
}

// Loop is a plan that calls its volatile functions for each row of an input, which calls none.
type Loop struct {
	main, input planner.Node
	shared      commons
}

// Loop returns nil if a plan cannot run row by row, for example because it sorts the results of the calls. All calls
// must be in the statement's own clauses, so that every join above the input is that of a subquery.
func (r Reads) Loop(root planner.Node) *Loop {
	main, shared := unwrap(root)
	reads := func(n planner.Node) bool { _, _, ok := r.of(n); return ok }
	for n := main; ; {
		// The domain of a subquery shares the outer rows through a common table without a name.
		if common := shared.readBy(n); common != nil && common.Name == "" {
			n = common.Input
			continue
		}
		if _, computes := n.(*planner.Project); !shared.contains(n, reads) && !(computes && shared.contains(n, isVolatile)) {
			if _, listed := n.(*planner.Values); listed && n == main {
				return &Loop{main: main}
			}
			if shared.contains(n, isVolatile) { // The input is also read to count its rows.
				return nil
			}
			return &Loop{main, n, shared}
		}
		switch op := n.(type) {
		case *planner.Project, *planner.Filter, *planner.Barrier:
		case *planner.Join:
			if op.Kind == planner.RightJoin || op.Kind == planner.FullJoin || shared.contains(op.Right, isVolatile) {
				return nil
			}
		default:
			return nil
		}
		n = n.Inputs()[0]
	}
}

// Input returns the query for the first rows of the input, or nil if the plan needs only one run. An added column keeps
// the rows from being empty.
func (l *Loop) Input(limit int) planner.Node {
	if values, ok := l.input.(*planner.Values); l.input == nil || ok && len(values.Rows) == 1 {
		return nil
	}
	p := shapedLike(l.input, &planner.Limit{Input: l.input, Limit: int64(limit)})
	p.Exprs, p.Names = append(p.Exprs, planner.BoolLiteral(true)), append(p.Names, "present")
	return l.shared.wrap(p)
}

// For returns the plan for a table with one row of Input.
func (l *Loop) For(row *catalog.Table) planner.Node {
	return replace(l.shared.wrap(l.main), func(n planner.Node) planner.Node {
		if n != l.input {
			return nil
		}
		return shapedLike(n, &planner.Scan{Table: row, Alias: row.Name, Projection: ordinals(len(row.Columns))})
	})
}

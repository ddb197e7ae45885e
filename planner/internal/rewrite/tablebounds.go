package rewrite

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/cmpop"
	"skein/internal/base/threshold"
	"skein/planner/internal/logical"
)

// This file is the part of PruneBySubqueries for stored tables. A subquery that runs first costs a round trip, and the
// query its cached plan. So it runs only if its value may spare much reading.

// BoundedBySubqueries reports whether PruneBySubqueries would run a subquery for a stored table. rows is
// Subqueries.Rows. The tree may have parameters.
func BoundedBySubqueries(root logical.Node, rows func(*catalog.Table) uint64) (runs bool) {
	PruneBySubqueries(root, Subqueries{Rows: rows, Run: func(logical.Node) ([][]logical.Expr, bool) {
		runs = true
		return nil, false
	}})
	return runs
}

func isJoin(n logical.Node) bool {
	_, ok := n.(*logical.Join)
	return ok
}

func isScan(n logical.Node) bool {
	_, ok := n.(*logical.Scan)
	return ok
}

// isLargeScan reports whether a node scans a large stored table, and not just the rows that its key or an index finds.
func (s Subqueries) isLargeScan(n logical.Node) bool {
	scan, ok := n.(*logical.Scan)
	isStored := ok && scan.Files == nil && !scan.Table.System && scan.Table.ChangesAfter == 0
	if !isStored || s.Rows == nil || s.Rows(scan.Table) < threshold.BoundedScanRows.Uint() {
		return false
	}
	var ordinals, ids []int // of the columns that equal a constant
	for _, cond := range logical.Conjuncts(scan.Filter) {
		if c, ok := comparedOperand(cond).(*logical.Column); ok && isCall(cond, "=") && scan.Projection[c.Index] >= 0 {
			ordinal := scan.Projection[c.Index]
			ordinals, ids = append(ordinals, ordinal), append(ids, scan.Table.ColumnID(ordinal))
		}
	}
	isAmong := func(key, fixed []int) bool {
		return len(key) > 0 && !slices.ContainsFunc(key, func(c int) bool { return !slices.Contains(fixed, c) })
	}
	usesIndex := slices.ContainsFunc(scan.Table.Indexes, func(x catalog.Index) bool {
		return !x.Computed() && !x.Keyless() && isAmong(x.Columns, ids)
	})
	return !usesIndex && !isAmong(scan.Table.PrimaryKey, ordinals)
}

// comparedOperand returns the expression of a row that a condition compares with a constant, or nil.
func comparedOperand(cond logical.Expr) logical.Expr {
	c, ok := cond.(*logical.Call)
	switch {
	case !ok || !cmpop.Is(c.Func) || c.Func == "<>":
	case !logical.HasColumns(c.Args[1]):
		return c.Args[0]
	case !logical.HasColumns(c.Args[0]):
		return c.Args[1]
	}
	return nil
}

// mayBound reports whether a condition has a form that zone maps can answer.
func mayBound(cond logical.Expr) bool {
	c, ok := cond.(*logical.Call)
	if !ok {
		return true
	}
	switch c.Func {
	case "and", "not", "is true", "is null", logical.TolerateFunc, logical.RecheckFunc:
		return slices.ContainsFunc(c.Args, mayBound)
	case "or":
		return !slices.ContainsFunc(c.Args, func(e logical.Expr) bool { return !mayBound(e) })
	}
	columns := 0
	logical.Walk(comparedOperand(c), func(e logical.Expr) {
		if _, ok := e.(*logical.Column); ok {
			columns++
		}
	})
	return columns == 1
}

// paysFor reports whether the subqueries of a condition are worth running for a stored table.
func (p *scanPruner) paysFor(cond logical.Expr) bool {
	return mayBound(cond) && !logical.Contains(cond, func(e logical.Expr) bool {
		if !isPlaceholder(e) {
			return false
		}
		query := p.columnOf(e.(*logical.Param)).query.node
		commons := commonsOf(query, p.commons)
		// The rest of the tree would compute a common table again. A row of constants is the source of a short write.
		repeatsWork := slices.ContainsFunc(commons, func(c *logical.Common) bool { return !p.atMostOneRow(c.Input) })
		return repeatsWork || len(commons) == 0 && !hasNode(query, isScan) && isCall(cond, "=")
	})
}

// boundTable returns a scan of a stored table whose filter ends with those of conds that may skip rows.
func (p *scanPruner) boundTable(n *logical.Scan, conds []logical.Expr) logical.Node {
	if len(conds) == 0 || !p.isLargeScan(n) {
		return n
	}
	scan := *n
	for _, bound := range p.bindAll(slices.DeleteFunc(slices.Clone(conds), func(c logical.Expr) bool { return !p.paysFor(c) })) {
		if logical.SkipForm(bound) != nil {
			hidden := &logical.Call{Func: logical.SubqueryBoundFunc, Args: []logical.Expr{bound}, DataType: catalog.Boolean}
			scan.Filter = logical.And(append(logical.Conjuncts(scan.Filter), hidden)...)
		}
	}
	return &scan
}

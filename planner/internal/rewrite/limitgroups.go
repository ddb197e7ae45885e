package rewrite

import (
	"slices"

	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/logical"
)

// limitGroups makes an aggregate below a limit compute only the groups that the limit returns. Any groups will do, but
// each needs all its rows, from all workers. So the keys are chosen first, in one place:
//
//	SELECT a, count(*) FROM t WHERE a IN (SELECT DISTINCT a FROM t LIMIT 10) GROUP BY a LIMIT 10
//
// NULL matches NULL in that semi join. Its subquery ends at the tenth key, and its runtime filters let the scan skip the
// other columns of most rows.
func limitGroups(e *estimates, root logical.Node) logical.Node {
	changed := false
	out := logical.MapNodes(root, func(n logical.Node) logical.Node {
		limit, ok := n.(*logical.Limit)
		if !ok || limit.Limit <= 0 {
			return n
		}
		in := withFirstGroups(e, limit.Input, logical.AddLimit(limit.Limit, limit.Offset))
		if in == nil {
			return n
		}
		changed = true
		return logical.WithInput(limit, in)
	})
	switch {
	case !changed:
		return root
	case e.on(rules.PruneColumns):
		return pruneColumns(out)
	}
	return out
}

// withFirstGroups restricts the aggregate that n is or projects to some groups. It returns nil if it cannot, or if that
// would not pay.
func withFirstGroups(e *estimates, n logical.Node, groups int64) logical.Node {
	var in logical.Node
	switch n := n.(type) {
	case *logical.Project:
		in = withFirstGroups(e, n.Input, groups)
	case *logical.Aggregate:
		if len(n.Calls) == 0 || len(n.GroupBy) == 0 || groups > int64(threshold.LimitedGroups.Int()) || readsInOrder(n) {
			return nil
		}
		if all := e.rows(n); large(all) && reduces(all, uint64(groups), threshold.LimitReduction) {
			in = withFirstKeys(e, n.Input, selectingKeys(e, n, groups), groups)
		}
	}
	if in == nil {
		return nil
	}
	return logical.WithInput(n, in)
}

// selectingKeys returns the keys by which to choose some groups. So many values of one key have at least as many groups, so
// the cheapest key with far more values will do. Without one, it returns all.
func selectingKeys(e *estimates, n *logical.Aggregate, groups int64) []int {
	in := e.of(n.Input)
	if e.err != nil {
		return n.GroupBy
	}
	for _, key := range slices.Backward(costliestFirst(n.GroupBy, logical.OutputFields(n.Input))) {
		values := in.KnownGroups([]int{key})
		if large(values) && reduces(values, uint64(groups), threshold.LimitReduction) {
			return []int{key}
		}
	}
	return n.GroupBy
}

// readsInOrder reports whether a result may show the order of an aggregate's input, which a join does not keep.
func readsInOrder(n *logical.Aggregate) bool {
	return slices.ContainsFunc(n.Calls, logical.ShowsRowOrder)
}

// withFirstKeys keeps the rows of n that have one of its first combinations of some columns, or returns nil.
func withFirstKeys(e *estimates, n logical.Node, keys []int, count int64) logical.Node {
	switch n := n.(type) {
	case *logical.Aggregate: // The lower level of count(DISTINCT x), for example.
		if slices.Max(keys) >= len(n.GroupBy) || readsInOrder(n) {
			return nil
		}
		if in := withFirstKeys(e, n.Input, logical.RemapColumns(keys, n.GroupBy), count); in != nil {
			return logical.WithInput(n, in)
		}
		return nil
	case *logical.Project:
		return projectFirstKeys(e, n, keys, count)
	}
	return joinFirstKeys(e, n, keys, count)
}

// projectFirstKeys is withFirstKeys for a projection. Its other columns are computed only for the rows that remain.
func projectFirstKeys(e *estimates, n *logical.Project, keys []int, count int64) logical.Node {
	if slices.ContainsFunc(n.Exprs, logical.IsVolatile) {
		return nil
	}
	width := logical.OutputWidth(n.Input)
	lower := &logical.Project{Input: n.Input, Exprs: columnExprs(logical.OutputFields(n.Input)), Names: fieldNames(logical.OutputFields(n.Input))}
	upper := &logical.Project{Exprs: slices.Clone(n.Exprs), Names: n.Names}
	below := make([]int, len(keys))
	for i, key := range keys {
		if _, plain := upper.Exprs[key].(*logical.Column); !plain {
			computed := upper.Exprs[key]
			upper.Exprs[key] = &logical.Column{Index: len(lower.Exprs), Name: n.Names[key], DataType: computed.Type(), Null: computed.Nullable()}
			lower.Exprs, lower.Names = append(lower.Exprs, computed), append(lower.Names, n.Names[key])
		}
		below[i] = upper.Exprs[key].(*logical.Column).Index
	}
	if len(lower.Exprs) == width {
		upper.Input = withFirstKeys(e, n.Input, below, count)
	} else {
		upper.Input = joinFirstKeys(e, lower, below, count)
	}
	if upper.Input == nil {
		return nil
	}
	return upper
}

// joinFirstKeys is withFirstKeys by a semi join directly above n.
func joinFirstKeys(e *estimates, n logical.Node, keys []int, count int64) logical.Node {
	if !isRepeatable(n) || !reduces(e.rows(n), rowsBeforeFirst(e, n), threshold.LimitReduction) {
		return nil
	}
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	first := &logical.Limit{Input: &logical.Aggregate{Input: n, GroupBy: keys}, Limit: count}
	join, fields := &logical.Join{Kind: logical.SemiJoin, Left: n, Right: first}, logical.OutputFields(n)
	for i, key := range keys {
		if !carried(fields[key].Type) {
			return nil
		}
		join.On = append(join.On, logical.JoinKey{Left: key, Right: i, NullSafe: fields[key].Nullable})
	}
	return join
}

// isRepeatable reports whether a subtree streams its rows, and has the same ones each time that a query runs it.
func isRepeatable(n logical.Node) bool {
	switch n := n.(type) {
	case *logical.Scan:
		if n.Files != nil || n.Table.System {
			return false
		}
	case *logical.Join:
		if n.Nearest != nil {
			return false
		}
	case *logical.Values, *logical.Filter, *logical.Project, *logical.Barrier, *logical.Union, *logical.Unnest:
	default:
		return false
	}
	differs := func(in logical.Node) bool { return !isRepeatable(in) }
	return !slices.ContainsFunc(logical.NodeExprs(n), logical.IsVolatile) && !slices.ContainsFunc(n.Inputs(), differs)
}

// rowsBeforeFirst estimates the rows that the joins of a subtree read for their hash tables, before it yields a row.
func rowsBeforeFirst(e *estimates, n logical.Node) (rows uint64) {
	if join, ok := n.(*logical.Join); ok {
		build, probe := join.Right, join.Left
		if e.rows(build) > e.rows(probe) {
			build, probe = probe, build
		}
		return e.scanned(build) + rowsBeforeFirst(e, probe)
	}
	for _, in := range n.Inputs() {
		rows += rowsBeforeFirst(e, in)
	}
	return rows
}

package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// pruneColumns removes from each node the columns that nothing above it reads.
func pruneColumns(root logical.Node) logical.Node {
	if w, ok := root.(*logical.With); ok {
		return pruneCommons(w)
	}
	need := make([]bool, logical.OutputWidth(root))
	if len(need) == 0 {
		return root
	}
	for i := range need {
		need[i] = true
	}
	n, mapping := prune(root, need)
	return trim(n, mapping, need)
}

// prune returns a node with at least the needed columns of n, in order. It also returns the new ordinal of each column,
// or -1 for a dropped one.
func prune(n logical.Node, need []bool) (logical.Node, []int) {
	switch n := n.(type) {
	case *logical.Scan:
		return pruneScan(n, need)
	case *logical.Filter:
		below := append([]bool(nil), need...)
		logical.MarkColumns(n.Predicate, below)
		in, mapping := prune(n.Input, below)
		return &logical.Filter{Input: in, Predicate: logical.Remap(n.Predicate, mapping)}, mapping
	case *logical.Project:
		return pruneProject(n, need)
	case *logical.Aggregate:
		return pruneAggregate(n, need)
	case *logical.Join:
		return pruneJoin(n, need)
	case *logical.NearestJoin:
		out, mapping := pruneJoin(n.Join(), need)
		return (*logical.NearestJoin)(out.(*logical.Join)), mapping
	case *logical.Union:
		return pruneUnion(n, need)
	case *logical.Unnest:
		return pruneUnnest(n, need)
	case *logical.Window:
		return pruneWindow(n, need)
	case *logical.Sort:
		return pruneSort(n, need)
	case *logical.Limit:
		in, mapping := prune(n.Input, need)
		return &logical.Limit{Input: in, Limit: n.Limit, Offset: n.Offset}, mapping
	case *logical.Barrier:
		in, mapping := prune(n.Input, need)
		return &logical.Barrier{Input: in}, mapping
	case *logical.CommonScan:
		return pruneCommonScan(n, need)
	}
	n = logical.MapInputs(n, pruneColumns) // any other node reads all columns of its inputs
	mapping := make([]int, len(need))
	for i := range mapping {
		mapping[i] = i
	}
	return n, mapping
}

// trim projects away the columns that came along without being needed.
func trim(n logical.Node, mapping []int, need []bool) logical.Node {
	var columns []int
	for i, needed := range need {
		if needed {
			columns = append(columns, mapping[i])
		}
	}
	if len(columns) == 0 {
		return n // a row count is all that is wanted
	}
	return logical.SelectColumns(n, columns)
}

// trimmed prunes and trims an input, and says where its columns went.
func trimmed(n logical.Node, need []bool) (logical.Node, []int) {
	in, mapping := prune(n, need)
	out := trim(in, mapping, need)
	if logical.OutputWidth(out) == logical.OutputWidth(in) {
		return out, mapping
	}
	return out, denseMapping(need)
}

// denseMapping numbers the kept columns consecutively, and maps the others to -1.
func denseMapping(keep []bool) []int {
	mapping := make([]int, len(keep))
	next := 0
	for i, k := range keep {
		mapping[i] = -1
		if k {
			mapping[i] = next
			next++
		}
	}
	return mapping
}

func pruneScan(n *logical.Scan, need []bool) (logical.Node, []int) {
	keep := append([]bool(nil), need...)
	logical.MarkColumns(n.Filter, keep)
	if !anyOf(keep) && len(keep) > 0 {
		keep[narrowestReadable(n)] = true // rows cannot be counted without a column
	}
	mapping := denseMapping(keep)
	out := &logical.Scan{Table: n.Table, Alias: n.Alias, Files: n.Files, Projection: make([]int, 0, len(n.Projection)), Filter: logical.Remap(n.Filter, mapping)}
	for i, k := range keep {
		if k {
			out.Projection = append(out.Projection, n.Projection[i])
		}
	}
	return out, mapping
}

// narrowest is the first column of the least width.
func narrowest(fields []arrow.Field) int {
	best := 0
	for i, f := range fields {
		if cost.TypeWidth(f.Type) < cost.TypeWidth(fields[best].Type) {
			best = i
		}
	}
	return best
}

func anyOf(set []bool) bool {
	for _, b := range set {
		if b {
			return true
		}
	}
	return false
}

func pruneProject(n *logical.Project, need []bool) (logical.Node, []int) {
	below := make([]bool, logical.OutputWidth(n.Input))
	need = append([]bool(nil), need...)
	for i, e := range n.Exprs {
		need[i] = need[i] || logical.HasEffect(e)
		if need[i] {
			logical.MarkColumns(e, below)
		}
	}
	in, moved := prune(n.Input, below)
	mapping := denseMapping(need)
	if !anyOf(need) {
		return in, mapping
	}
	var exprs []logical.Expr
	var names []string
	for i, e := range n.Exprs {
		if need[i] {
			exprs, names = append(exprs, logical.Remap(e, moved)), append(names, n.Names[i])
		}
	}
	return logical.NewProject(in, exprs, names), mapping
}

// pruneAggregate keeps all groups and, so that there is a column, one call of
// an aggregate that has no groups.
func pruneAggregate(n *logical.Aggregate, need []bool) (logical.Node, []int) {
	keep := append([]bool(nil), need...)
	below := make([]bool, logical.OutputWidth(n.Input))
	for i, g := range n.GroupBy {
		keep[i] = true
		below[g] = true
	}
	if !anyOf(keep) && len(keep) > 0 {
		keep[0] = true
	}
	var calls []logical.AggCall
	for i, c := range n.Calls {
		if !keep[len(n.GroupBy)+i] {
			continue
		}
		calls = append(calls, c)
		for _, column := range logical.CallColumns(&c) {
			below[column] = true
		}
	}
	in, moved := prune(n.Input, below)
	for i := range calls {
		calls[i] = logical.RemapCall(calls[i], moved)
	}
	groups := make([]int, len(n.GroupBy))
	for i, g := range n.GroupBy {
		groups[i] = moved[g]
	}
	return &logical.Aggregate{Input: in, GroupBy: groups, Calls: calls, Partial: n.Partial}, denseMapping(keep)
}

func pruneJoin(n *logical.Join, need []bool) (logical.Node, []int) {
	width := logical.OutputWidth(n.Left)
	if (n.Kind == logical.SingleJoin || n.Kind == logical.MarkJoin) && !anyOf(need[width:]) && !logical.HasEffectNode(n.Right) { // an unused subquery
		left, mapping := prune(n.Left, need[:width])
		return left, slices.Concat(mapping, denseMapping(need[width:]))
	}
	keep := make([]bool, width+logical.OutputWidth(n.Right))
	pairs := n.Kind != logical.SemiJoin && n.Kind != logical.AntiJoin && n.Kind != logical.MarkJoin
	if pairs {
		copy(keep, need)
	} else {
		copy(keep, need[:width])
	}
	logical.MarkColumns(n.Residual, keep)
	for _, k := range n.On {
		keep[k.Left], keep[width+k.Right] = true, true
	}
	for _, k := range n.Nearest {
		keep[width+k.Column] = true
	}
	left, fromLeft := trimmed(n.Left, keep[:width])
	right, fromRight := trimmed(n.Right, keep[width:])
	shifted := logical.OutputWidth(left)
	mapping := append([]int(nil), fromLeft...)
	for _, m := range fromRight {
		if m >= 0 {
			m += shifted
		}
		mapping = append(mapping, m)
	}
	on := make([]logical.JoinKey, len(n.On))
	for i, k := range n.On {
		on[i] = logical.JoinKey{Left: fromLeft[k.Left], Right: fromRight[k.Right], NullSafe: k.NullSafe}
	}
	out := &logical.Join{Kind: n.Kind, Left: left, Right: right, On: on, Residual: logical.Remap(n.Residual, mapping), Nearest: logical.RemapKeys(n.Nearest, fromRight)}
	switch {
	case n.Kind == logical.MarkJoin:
		mapping = append(mapping[:width:width], shifted)
	case !pairs:
		mapping = mapping[:width]
	}
	return out, mapping
}

func pruneSort(n *logical.Sort, need []bool) (logical.Node, []int) {
	keep := append([]bool(nil), need...)
	for _, k := range n.Keys {
		keep[k.Column] = true
	}
	in, mapping := trimmed(n.Input, keep)
	keys := make([]logical.SortKey, len(n.Keys))
	for i, k := range n.Keys {
		keys[i] = logical.SortKey{Column: mapping[k.Column], Descending: k.Descending, NullsFirst: k.NullsFirst}
	}
	return &logical.Sort{Input: in, Keys: keys, Limit: n.Limit}, mapping
}

// pruneUnion gives all branches the needed columns, and just these.
func pruneUnion(n *logical.Union, need []bool) (logical.Node, []int) {
	if !anyOf(need) && len(need) > 0 {
		need = append([]bool(nil), need...)
		need[0] = true
	}
	branches := make([]logical.Node, len(n.Branches))
	for i, b := range n.Branches {
		in, mapping := prune(b, need)
		branches[i] = trim(in, mapping, need)
	}
	return &logical.Union{Branches: branches}, denseMapping(need)
}

// pruneWindow drops unused calls, and the window itself if none is left.
func pruneWindow(n *logical.Window, need []bool) (logical.Node, []int) {
	width := logical.OutputWidth(n.Input)
	below := append([]bool(nil), need[:width]...)
	var calls []logical.WindowCall
	for i, c := range n.Calls {
		if need[width+i] {
			calls = append(calls, c)
		}
	}
	if len(calls) == 0 {
		in, mapping := prune(n.Input, below)
		for range n.Calls {
			mapping = append(mapping, -1)
		}
		return in, mapping
	}
	for _, c := range n.PartitionBy {
		below[c] = true
	}
	for _, k := range n.OrderBy {
		below[k.Column] = true
	}
	for _, c := range calls {
		for _, a := range c.Args {
			below[a] = true
		}
		for _, k := range c.OrderBy {
			below[k.Column] = true
		}
	}
	in, mapping := trimmed(n.Input, below)
	for i := range calls {
		calls[i].Args = logical.RemapColumns(calls[i].Args, mapping)
		calls[i].OrderBy = logical.RemapKeys(calls[i].OrderBy, mapping)
	}
	out := &logical.Window{Input: in, PartitionBy: logical.RemapColumns(n.PartitionBy, mapping), OrderBy: logical.RemapKeys(n.OrderBy, mapping), Calls: calls}
	at := logical.OutputWidth(in)
	mapping = append([]int(nil), mapping...)
	for i := range n.Calls {
		if need[width+i] {
			mapping = append(mapping, at)
			at++
		} else {
			mapping = append(mapping, -1)
		}
	}
	return out, mapping
}

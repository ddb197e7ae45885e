package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// Late materialization: wide columns that only pass through the joins and aggregates below a top-k
// are replaced by the tablet and row id of their row. A second scan, at the same snapshot, fetches them
// for the rows that remain.
//
// A top-k breaks ties by its other columns, which include the late ones. So the narrow rows are ranked,
// all that tie with the k-th are kept, and the top-k itself runs after the fetch.

// rescannedRowBytes is what the second scan of a row costs, in sent bytes.
const rescannedRowBytes = 8

// fetchLate applies late materialization to each top-k for which the estimates favour it.
func fetchLate(e *estimates, n logical.Node) logical.Node {
	if _, recursive := n.(*logical.Recursive); recursive || len(n.Inputs()) == 0 {
		return n
	}
	inputs := slices.Clone(n.Inputs())
	for i, in := range inputs {
		inputs[i] = fetchLate(e, in)
	}
	if !slices.Equal(inputs, n.Inputs()) {
		n = logical.WithInputs(n, inputs)
	}
	if top, ok := n.(*logical.Sort); ok && top.Limit > 0 {
		return lateTopK(e, top)
	}
	return n
}

// lateSource is a scan from which some columns of a top-k come unchanged and unread.
type lateSource struct {
	scan    *logical.Scan
	path    []lateStep // from the top-k's input down to the scan
	columns []int      // of the top-k
	scanned []int      // the same, as outputs of the scan
	ids     int        // the column of the ranked rows that has the tablet. The row id follows it.
}

// lateStep is a node, and the input from which it takes a column.
type lateStep struct {
	node  logical.Node
	input int
}

func lateTopK(e *estimates, top *logical.Sort) logical.Node {
	var rows logical.Node
	if keysOnly, rest := splitProjection(top); keysOnly == nil {
		rows = fetchedCandidates(e, top)
	} else if rows = fetchedCandidates(e, keysOnly); rows != nil {
		rows = &logical.Project{Input: rows, Exprs: rest.Exprs, Names: rest.Names}
	}
	if rows == nil {
		return top
	}
	return pruneColumns(&logical.Sort{Input: rows, Keys: top.Keys, Limit: top.Limit})
}

// splitProjection divides the projection between joins and a top-k, if it computes more than the keys. It returns a
// top-k whose input computes only those, and the expressions that turn its columns into the original ones.
func splitProjection(top *logical.Sort) (keysOnly *logical.Sort, rest *logical.Project) {
	p, ok := top.Input.(*logical.Project)
	if !ok || !hasNode(p, isJoin) || slices.ContainsFunc(p.Exprs, logical.IsVolatile) {
		return nil, nil
	}
	lower := &logical.Project{Input: p.Input}
	pass := func(e logical.Expr, name string) *logical.Column {
		at := indexOf(lower.Exprs, e)
		if at < 0 {
			at, lower.Exprs, lower.Names = len(lower.Exprs), append(lower.Exprs, e), append(lower.Names, name)
		}
		return &logical.Column{Index: at, Name: name, DataType: e.Type(), Null: e.Nullable()}
	}
	keysOnly = &logical.Sort{Input: lower, Keys: slices.Clone(top.Keys), Limit: top.Limit}
	rest = &logical.Project{Exprs: make([]logical.Expr, len(p.Exprs)), Names: p.Names}
	for i, key := range top.Keys {
		column := pass(p.Exprs[key.Column], p.Names[key.Column])
		keysOnly.Keys[i].Column, rest.Exprs[key.Column] = column.Index, column
	}
	computes := false
	for i, e := range p.Exprs {
		if rest.Exprs[i] == nil {
			_, isColumn := e.(*logical.Column)
			computes = computes || !isColumn
			rest.Exprs[i] = logical.MapColumns(e, func(c *logical.Column) logical.Expr { return pass(c, c.Name) })
		}
	}
	if !computes {
		return nil, nil
	}
	return keysOnly, rest
}

// fetchedCandidates returns the rows of a top-k's input that it may choose, or nil if no column is worth fetching late.
func fetchedCandidates(e *estimates, top *logical.Sort) logical.Node {
	in := top.Input
	var late []*lateSource
	for _, s := range lateSources(top) {
		if !s.worthwhile(e, top) {
			continue
		}
		if identified := withRowIDs(in, s.columns[0]); identified != nil {
			s.ids, in, late = logical.OutputWidth(in), identified, append(late, s)
		}
	}
	if late == nil {
		return nil
	}
	fields := logical.OutputFields(top.Input)
	from := sequence(0, len(fields)) // by column of the top-k: its position in the last join
	in = firstRanks(in, top)
	for _, s := range late {
		width, ids := logical.OutputWidth(in), len(s.scan.Projection)
		for i, c := range s.columns {
			from[c] = width + s.scanned[i]
		}
		in = &logical.Join{Kind: logical.InnerJoin, Left: in, Right: s.rescan(), On: []logical.JoinKey{
			{Left: s.ids + 1, Right: ids + 1}, {Left: s.ids, Right: ids},
		}}
	}
	restored := &logical.Project{Input: in}
	for i, f := range fields {
		column := logical.ColumnAt(logical.OutputFields(in), from[i])
		column.Null = f.Nullable
		restored.Exprs, restored.Names = append(restored.Exprs, column), append(restored.Names, f.Name)
	}
	return restored
}

// firstRanks keeps the rows that a top-k may choose, whichever way it breaks ties.
func firstRanks(in logical.Node, top *logical.Sort) logical.Node {
	rank := logical.WindowCall{Func: logical.Rank, Frame: logical.DefaultFrame(), DataType: catalog.BigInt, Name: "rank"}
	ranked := &logical.Window{Input: in, OrderBy: top.Keys, Calls: []logical.WindowCall{rank}}
	args := []logical.Expr{logical.ColumnAt(logical.OutputFields(ranked), logical.OutputWidth(in)), &logical.Literal{Value: top.Limit, DataType: catalog.BigInt}}
	return &logical.Filter{Input: ranked, Predicate: &logical.Call{Func: "<=", Args: args, DataType: catalog.Boolean}}
}

// lateSources groups the columns of a top-k that may be fetched late by their scans.
func lateSources(top *logical.Sort) (sources []*lateSource) {
	for c, field := range logical.OutputFields(top.Input) {
		if slices.ContainsFunc(top.Keys, func(k logical.SortKey) bool { return k.Column == c }) {
			continue
		}
		n, column, combined := top.Input, c, false
		var path []lateStep
		for {
			input, below, ok := passedUnread(n, column)
			if !ok {
				break
			}
			_, join := n.(*logical.Join)
			_, groups := n.(*logical.Aggregate)
			path, combined = append(path, lateStep{n, input}), combined || join || groups
			n, column = n.Inputs()[input], below
		}
		scan, ok := n.(*logical.Scan)
		if !ok || !combined || !hasRowIDs(scan) { // A top-k directly over a scan fetches its columns itself.
			continue
		}
		if stored := scan.Table.Columns[scan.Projection[column]]; !arrow.TypeEqual(logical.OutputFields(scan)[column].Type, field.Type) || stored.Nullable && !field.Nullable {
			continue
		}
		at := slices.IndexFunc(sources, func(s *lateSource) bool { return slices.Equal(s.path, path) })
		if at < 0 {
			at, sources = len(sources), append(sources, &lateSource{scan: scan, path: path})
		}
		sources[at].columns, sources[at].scanned = append(sources[at].columns, c), append(sources[at].scanned, column)
	}
	return sources
}

// hasRowIDs reports whether a scan reads the current rows of a stored table, and no hidden column yet.
func hasRowIDs(scan *logical.Scan) bool {
	t := scan.Table
	return scan.Files == nil && !t.System && !t.Draft && t.AsOf == 0 && t.ChangesAfter == 0 &&
		!slices.ContainsFunc(scan.Projection, func(ordinal int) bool { return ordinal < 0 })
}

// passedUnread returns the input and the column that an output of n repeats. It fails if n computes
// anything from that column, or may replace it with NULL.
func passedUnread(n logical.Node, column int) (input, below int, ok bool) {
	reads := func(e logical.Expr, column int) (found bool) {
		if e != nil {
			logical.Walk(e, func(x logical.Expr) {
				c, ok := x.(*logical.Column)
				found = found || ok && c.Index == column
			})
		}
		return found
	}
	switch n := n.(type) {
	case *logical.Filter:
		return 0, column, !reads(n.Predicate, column)
	case *logical.Project:
		c, ok := n.Exprs[column].(*logical.Column)
		if !ok {
			break
		}
		return 0, c.Index, !slices.ContainsFunc(n.Exprs, func(e logical.Expr) bool {
			_, passes := e.(*logical.Column)
			return !passes && reads(e, c.Index)
		})
	case *logical.Aggregate:
		if column < len(n.GroupBy) {
			break
		}
		call := &n.Calls[column-len(n.GroupBy)]
		return 0, call.Arg, call.Func == logical.AnyValue && len(logical.CallColumns(call)) == 1
	case *logical.Join:
		width := logical.OutputWidth(n.Left)
		if reads(n.Residual, column) {
			break
		}
		if column < width {
			return 0, column, keepsLeft(n.Kind) && !slices.ContainsFunc(n.On, func(k logical.JoinKey) bool { return k.Left == column })
		}
		keepsRight := n.Kind == logical.InnerJoin || n.Kind == logical.CrossJoin || n.Kind == logical.RightJoin
		return 1, column - width, keepsRight && !slices.ContainsFunc(n.On, func(k logical.JoinKey) bool { return k.Right == column-width })
	}
	return 0, 0, false
}

// withRowIDs appends to n's output the tablet and row id of the row from which a column comes. It
// returns nil if a group on the way may hold several rows of that table.
func withRowIDs(n logical.Node, column int) logical.Node {
	if scan, ok := n.(*logical.Scan); ok {
		return identifiedScan(scan)
	}
	input, below, ok := passedUnread(n, column)
	if !ok {
		return nil
	}
	in := withRowIDs(n.Inputs()[input], below)
	if in == nil {
		return nil
	}
	fields := logical.OutputFields(in)
	tablet, row := len(fields)-2, len(fields)-1
	switch n := n.(type) {
	case *logical.Project:
		exprs := append(slices.Clip(n.Exprs), logical.ColumnAt(fields, tablet), logical.ColumnAt(fields, row))
		return logical.NewProject(in, exprs, append(slices.Clip(n.Names), logical.TabletName, logical.RowIDName))
	case *logical.Aggregate:
		d := &dependencies{}
		if numbers := d.columns(in); !d.determined(picks(numbers, n.GroupBy), numbers[row]) {
			return nil
		}
		out := &logical.Aggregate{Input: in, GroupBy: n.GroupBy, Calls: slices.Clone(n.Calls)}
		for _, id := range []int{tablet, row} {
			out.Calls = append(out.Calls, logical.AggCall{Func: logical.AnyValue, Arg: id, DataType: catalog.BigInt, Name: fields[id].Name})
		}
		return out
	case *logical.Join:
		if input == 1 {
			return &logical.Join{Kind: n.Kind, Left: n.Left, Right: in, On: n.On, Residual: n.Residual}
		}
		moved := slices.Concat(sequence(0, tablet), sequence(len(fields), logical.OutputWidth(n.Right)))
		out := &logical.Join{Kind: n.Kind, Left: in, Right: n.Right, On: n.On, Residual: logical.Remap(n.Residual, moved)}
		others := sequence(len(fields), logical.OutputWidth(out)-len(fields))
		return logical.SelectColumns(out, slices.Concat(sequence(0, tablet), others, []int{tablet, row}))
	}
	return logical.WithInput(n, in)
}

func identifiedScan(n *logical.Scan) *logical.Scan {
	out := *n
	out.Projection = append(slices.Clip(n.Projection), logical.TabletColumn, logical.RowIDColumn)
	return &out
}

// rescan is the second scan. It repeats the conditions that are sure to hold again, because they may
// skip tablets and blocks. The first one that it leaves out may be a policy, so only leakproof ones follow.
func (s *lateSource) rescan() *logical.Scan {
	out := identifiedScan(s.scan)
	complete := true
	safe, _ := partition(logical.Conjuncts(out.Filter), func(e logical.Expr) bool {
		complete = complete && !logical.IsVolatile(e) && !logical.CanFail(e)
		return complete || logical.Leakproof(e)
	})
	out.Filter = nil
	if len(safe) > 0 {
		out.Filter = logical.And(safe...)
	}
	return out
}

// worthwhile reports whether the bytes that stay unread or out of exchanges outweigh the second scan and its join.
func (s *lateSource) worthwhile(e *estimates, top *logical.Sort) bool {
	var width float64
	var saved, spent uint64
	grouped := slices.ContainsFunc(s.path, func(step lateStep) bool { _, ok := step.node.(*logical.Aggregate); return ok })
	if workers := uint64(e.cluster.workers()); workers > 1 || !grouped {
		table := e.of(s.rescan())
		if e.err != nil {
			return false
		}
		for _, c := range s.scanned {
			width += table.Columns[c].SentWidth()
		}
		ranked := e.of(top.Input)
		if e.err != nil {
			return false
		}
		var rows uint64
		if !grouped { // Runtime filters spare the scan the other rows anyway.
			rows = min(table.Rows, ranked.Rows)
		}
		if workers > 1 {
			rows = max(rows, s.movedRows(e))
		}
		saved = cost.ToCount(width * float64(rows))
		kept := min(cost.SaturatingAdd(uint64(top.Limit), ranked.Ties(top.Keys)), ranked.Rows)
		spent = cost.ToCount(rescannedRowBytes*float64(e.scanned(s.scan)) + float64(kept)*(width+float64(workers*cost.RowOverhead)))
		if all := cost.ToCount(width * float64(table.Rows)); all <= threshold.BroadcastBytes.Uint() {
			spent = cost.SaturatingAdd(spent, all) // An input this small is sent whole.
		}
	}
	return width >= float64(threshold.LateColumnBytes.Uint()) && saved >= threshold.SharedBytes.Uint() && reduces(saved, spent, threshold.Reduction)
}

// movedRows estimates how many rows take the columns through exchanges and into hash tables.
func (s *lateSource) movedRows(e *estimates) (rows uint64) {
	for _, step := range s.path {
		switch n := step.node.(type) {
		case *logical.Aggregate:
			rows = cost.SaturatingAdd(rows, e.rows(n))
		case *logical.Join:
			own, other := e.of(n.Inputs()[step.input]), e.of(n.Inputs()[1-step.input])
			if own.HashedBytes() <= other.HashedBytes() {
				rows = cost.SaturatingAdd(rows, own.Rows)
			} else if other.SentBytes() > threshold.BroadcastBytes.Uint() {
				rows = cost.SaturatingAdd(rows, min(own.Rows, e.rows(n)))
			}
		}
	}
	return rows
}

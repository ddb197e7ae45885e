package rewrite

import (
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/planner/internal/logical"
)

// Surrogate keys: an aggregate that groups many joined rows by text columns of a small table groups
// them by one integer instead. A window numbers the distinct combinations of those columns in the table.
// The number stays in their place through the filters, projections, common tables and further aggregates
// above. A join with the table's dictionary then fetches the text, if anything reads it.

// dictionary has the combinations of some text columns of a table.
type dictionary struct {
	columns int
	// entries has one row for each number: the number, and then the columns.
	entries func() logical.Node
}

// surrogate is a column of numbers from a dictionary, which is nil for any other column.
type surrogate struct {
	at   int
	dict *dictionary
}

// codedColumn is a column itself, or a column of the entry that its surrogate numbers.
type codedColumn struct {
	surrogate
	entry int
}

// coded stands for a subtree with the given fields. Its columns are nil if node is that subtree.
type coded struct {
	node    logical.Node
	columns []codedColumn
	fields  []arrow.Field
}

// surrogates lists the distinct surrogates among some columns.
func surrogates(columns []codedColumn) (all []surrogate) {
	for _, c := range columns {
		if c.dict != nil && !slices.Contains(all, c.surrogate) {
			all = append(all, c.surrogate)
		}
	}
	return all
}

// decoded returns the subtree that c stands for.
func (c coded) decoded() logical.Node {
	if c.columns == nil {
		return c.node
	}
	n, first := c.node, make(map[surrogate]int)
	for _, s := range surrogates(c.columns) {
		first[s] = logical.OutputWidth(n) + 1
		n = &logical.Join{Kind: logical.InnerJoin, Left: n, Right: s.dict.entries(), On: []logical.JoinKey{{Left: s.at}}}
	}
	joined, exprs := logical.OutputFields(n), make([]logical.Expr, len(c.columns))
	for i, column := range c.columns {
		exprs[i] = logical.ColumnAt(joined, column.at)
		if column.dict != nil {
			exprs[i] = logical.ColumnAt(joined, first[column.surrogate]+column.entry)
		}
	}
	return projectedAs(n, exprs, c.fields)
}

// positions maps each column to the one of node that holds it or its surrogate.
func (c coded) positions() []int {
	at := make([]int, len(c.columns))
	for i := range at {
		at[i] = c.columns[i].at
	}
	return at
}

// computes reports whether c has surrogates, and e needs none of their text.
func (c coded) computes(e logical.Expr) bool {
	return c.columns != nil && !logical.Contains(e, func(x logical.Expr) bool {
		column, ok := x.(*logical.Column)
		return ok && c.columns[column.Index].dict != nil
	})
}

// surrogatePass introduces the surrogate keys of one tree.
type surrogatePass struct {
	sizes   *estimates
	next    logical.CommonID
	commons []*logical.Common
	coded   map[logical.CommonID]coded // by common table: its scan
}

// useSurrogateKeys applies surrogate keys.
func useSurrogateKeys(e *estimates, root logical.Node) logical.Node {
	w, ok := root.(*logical.With)
	if !ok {
		w = &logical.With{Main: root}
	}
	p := &surrogatePass{sizes: e, next: nextCommonID(root), coded: make(map[logical.CommonID]coded)}
	for _, c := range w.Commons {
		in, copied := p.visit(c.Input), *c
		copied.Input = in.node
		if p.add(&copied); in.columns != nil {
			in.node = copied.Scan()
			p.coded[c.ID] = in
		}
	}
	main := p.visit(w.Main).decoded()
	if len(p.commons) == len(w.Commons) {
		return root
	}
	out := pruneColumns(&logical.With{Commons: p.commons, Main: main})
	if e.err == nil {
		e.err = e.estimator.AddCTEs(out)
	}
	return out
}

func (p *surrogatePass) add(c *logical.Common) {
	p.commons = append(p.commons, c)
	p.sizes.estimator.SetCTE(c.ID, p.sizes.of(c.Input))
}

// share returns the scan of a new common table.
func (p *surrogatePass) share(n logical.Node) logical.Node {
	c := &logical.Common{ID: p.next, Input: n}
	p.next++
	p.add(c)
	return c.Scan()
}

func (p *surrogatePass) visit(n logical.Node) coded {
	switch n := n.(type) {
	case *logical.Recursive:
		return coded{node: logical.MapNodes(n, func(n logical.Node) logical.Node {
			if _, ok := n.(*logical.CommonScan); ok {
				return p.visit(n).decoded()
			}
			return n
		})}
	case *logical.CommonScan:
		all, ok := p.coded[n.ID]
		if !ok {
			break
		}
		out := coded{node: all.node, fields: logical.OutputFields(n)}
		for _, c := range n.Columns {
			out.columns = append(out.columns, all.columns[c])
		}
		return out
	case *logical.Filter:
		in := p.visit(n.Input)
		if !in.computes(n.Predicate) {
			return coded{node: over(n, in.decoded())}
		}
		in.node = &logical.Filter{Input: in.node, Predicate: logical.Remap(n.Predicate, in.positions())}
		return in
	case *logical.Project:
		return projectCoded(n, p.visit(n.Input))
	case *logical.Aggregate:
		in := p.visit(n.Input)
		if out, ok := groupCoded(n, in); ok {
			return out
		}
		a := over(n, in.decoded()).(*logical.Aggregate)
		if out, ok := groupCoded(a, p.encode(a)); ok {
			return out
		}
		return coded{node: a}
	}
	inputs := slices.Clone(n.Inputs())
	for i, in := range inputs {
		inputs[i] = p.visit(in).decoded()
	}
	return coded{node: over(n, inputs...)}
}

// over returns n with other inputs, or n itself if they are the same.
func over(n logical.Node, inputs ...logical.Node) logical.Node {
	if slices.Equal(inputs, n.Inputs()) {
		return n
	}
	return logical.WithInputs(n, inputs)
}

func projectCoded(n *logical.Project, in coded) coded {
	if in.columns == nil {
		return coded{node: over(n, in.node)}
	}
	below, positions := logical.OutputFields(in.node), in.positions()
	project := &logical.Project{Input: in.node, Exprs: columnExprs(below), Names: fieldNames(below)}
	out := coded{node: project, fields: logical.OutputFields(n)}
	for i, e := range n.Exprs {
		if c, ok := e.(*logical.Column); ok && in.columns[c.Index].dict != nil {
			out.columns = append(out.columns, in.columns[c.Index])
			continue
		}
		if !in.computes(e) {
			return coded{node: over(n, in.decoded())}
		}
		out.columns = append(out.columns, codedColumn{surrogate: surrogate{at: len(project.Exprs)}})
		project.Exprs, project.Names = append(project.Exprs, logical.Remap(e, positions)), append(project.Names, n.Names[i])
	}
	return out
}

// groupCoded aggregates an input with surrogates. It fails if a call reads their text, or if the keys
// have only some columns of a dictionary.
func groupCoded(a *logical.Aggregate, in coded) (_ coded, ok bool) {
	if in.columns == nil {
		return coded{}, false
	}
	grouped := &logical.Aggregate{Input: in.node, Partial: a.Partial}
	out := coded{node: grouped, fields: logical.OutputFields(a)}
	for _, g := range a.GroupBy {
		key := in.columns[g]
		if !slices.Contains(grouped.GroupBy, key.at) {
			grouped.GroupBy = append(grouped.GroupBy, key.at)
		}
		key.at = slices.Index(grouped.GroupBy, key.at)
		out.columns = append(out.columns, key)
	}
	for _, s := range surrogates(out.columns) {
		for entry := range s.dict.columns {
			if !slices.Contains(out.columns, codedColumn{s, entry}) {
				return coded{}, false
			}
		}
	}
	for i, call := range a.Calls {
		if slices.ContainsFunc(logical.CallColumns(&call), func(c int) bool { return in.columns[c].dict != nil }) {
			return coded{}, false
		}
		grouped.Calls = append(grouped.Calls, logical.RemapCall(call, in.positions()))
		out.columns = append(out.columns, codedColumn{surrogate: surrogate{at: len(grouped.GroupBy) + i}})
	}
	return out, true
}

// textSource is a table from which some text keys of an aggregate come unchanged.
type textSource struct {
	table   logical.Node
	path    []int // the input to take at each node, from the aggregate's input down
	keys    []int // columns of the aggregate's input
	columns []int // the same, of table
}

// encode returns the input of an aggregate, with surrogates for the text keys that are worth it.
func (p *surrogatePass) encode(a *logical.Aggregate) coded {
	out, fields := coded{node: a.Input}, logical.OutputFields(a.Input)
	sources := textSources(a, fields)
	if len(sources) == 0 {
		return out
	}
	rows := p.sizes.rows(a.Input)
	for _, s := range sources {
		if !large(rows) || !s.worthwhile(p.sizes, rows) {
			continue
		}
		if out.columns == nil {
			out.fields = fields
			for at := range fields {
				out.columns = append(out.columns, codedColumn{surrogate: surrogate{at: at}})
			}
		}
		table := p.share(numbered(s.table, s.columns))
		d := &dictionary{len(s.columns), sync.OnceValue(func() logical.Node { return p.share(entriesOf(table, s.columns)) })}
		_, _, path := joinedTable(out.node, s.keys[0]) // An earlier surrogate may have added projections.
		out.node = passNumber(out.node, path, table)
		for entry, key := range s.keys {
			out.columns[key] = codedColumn{surrogate{logical.OutputWidth(out.node) - 1, d}, entry}
		}
	}
	return out
}

// worthwhile reports whether numbering the table costs less than grouping so many rows by its text. One
// column with few values has a stored dictionary, whose codes serve as well.
func (s *textSource) worthwhile(e *estimates, rows uint64) bool {
	table := e.of(s.table)
	// One worker numbers the table, which can then no longer be joined where it is stored.
	if table.Rows > threshold.LocallyReadRows.Uint() && e.cluster.workers() > 1 {
		return false
	}
	return e.err == nil && reduces(rows, table.Rows, threshold.SurrogateReduction) && reduces(rows, e.scanned(s.table), threshold.Reduction) &&
		(len(s.columns) > 1 || table.KnownGroups(s.columns) > threshold.PoolEntries.Uint())
}

// textSources groups the text keys of an aggregate by the joined tables that they come from.
func textSources(a *logical.Aggregate, fields []arrow.Field) (sources []*textSource) {
	for i, key := range a.GroupBy {
		isArgument := func(c logical.AggCall) bool { return slices.Contains(logical.CallColumns(&c), key) }
		if fields[key].Type.ID() != arrow.STRING || slices.Contains(a.GroupBy[:i], key) || slices.ContainsFunc(a.Calls, isArgument) {
			continue
		}
		table, column, path := joinedTable(a.Input, key)
		if table == nil {
			continue
		}
		at := slices.IndexFunc(sources, func(s *textSource) bool { return slices.Equal(s.path, path) })
		if at < 0 {
			at, sources = len(sources), append(sources, &textSource{table: table, path: path})
		}
		sources[at].keys, sources[at].columns = append(sources[at].keys, key), append(sources[at].columns, column)
	}
	return sources
}

// joinedTable follows a column down to an input of a join that only reads a table. It returns nil if the column is
// computed or NULL-extended on the way.
func joinedTable(n logical.Node, column int) (table logical.Node, at int, path []int) {
	for {
		input := 0
		switch n := n.(type) {
		case *logical.Filter:
		case *logical.Project:
			c, ok := n.Exprs[column].(*logical.Column)
			if !ok {
				return nil, 0, nil
			}
			column = c.Index
		case *logical.Join:
			if width := logical.OutputWidth(n.Left); column >= width {
				input, column = 1, column-width
			}
			if n.Kind != logical.InnerJoin && (input == 1 || !keepsLeft(n.Kind)) {
				return nil, 0, nil
			}
			if in := n.Inputs()[input]; readsOneTable(in) {
				return in, column, append(path, input)
			}
		default:
			return nil, 0, nil
		}
		n, path = n.Inputs()[input], append(path, input)
	}
}

// readsOneTable reports whether n filters and projects a stored table, and cannot fail. A common table
// gets no runtime filters, so it meets more rows.
func readsOneTable(n logical.Node) bool {
	if slices.ContainsFunc(logical.NodeExprs(n), logical.CanFail) {
		return false
	}
	switch n := n.(type) {
	case *logical.Scan:
		return !n.Table.System
	case *logical.Filter, *logical.Project:
		return readsOneTable(n.Inputs()[0])
	}
	return false
}

// numbered appends to a table the dense rank of its rows by some columns. The constant partition keeps
// the window on the worker, where one without partitions would run on the gateway.
func numbered(table logical.Node, columns []int) logical.Node {
	in, constant := extended(table, "partition", []logical.Expr{bigint(0)})
	w := &logical.Window{Input: in, PartitionBy: constant, Calls: []logical.WindowCall{
		{Func: logical.DenseRank, Frame: logical.DefaultFrame(), DataType: catalog.BigInt, Name: "surrogate"},
	}}
	for _, c := range columns {
		w.OrderBy = append(w.OrderBy, logical.SortKey{Column: c})
	}
	return logical.SelectColumns(w, append(sequence(0, logical.OutputWidth(table)), logical.OutputWidth(in)))
}

// entriesOf returns the dictionary of a numbered table.
func entriesOf(table logical.Node, columns []int) logical.Node {
	fields := logical.OutputFields(table)
	out := &logical.Aggregate{Input: table, GroupBy: []int{len(fields) - 1}}
	for _, c := range columns {
		out.Calls = append(out.Calls, logical.AggCall{Func: logical.AnyValue, Arg: c, DataType: fields[c].Type, Name: fields[c].Name})
	}
	return out
}

// passNumber puts a table with a further last column at the end of a path, and makes that column the
// last one of n too.
func passNumber(n logical.Node, path []int, table logical.Node) logical.Node {
	if len(path) == 0 {
		return table
	}
	inputs := slices.Clone(n.Inputs())
	in := passNumber(inputs[path[0]], path[1:], table)
	fields := logical.OutputFields(in)
	last := len(fields) - 1
	inputs[path[0]] = in
	switch n := n.(type) {
	case *logical.Project:
		return &logical.Project{Input: in, Exprs: append(slices.Clip(n.Exprs), logical.ColumnAt(fields, last)), Names: append(slices.Clip(n.Names), fields[last].Name)}
	case *logical.Join:
		if path[0] == 0 {
			out := logical.Rebuild(n, inputs, logical.Optional(widenedLeft(n.Residual, last, last+1)))
			return logical.SelectColumns(out, slices.Concat(sequence(0, last), sequence(last+1, logical.OutputWidth(n)-last), []int{last}))
		}
	}
	return logical.Rebuild(n, inputs, logical.NodeExprs(n))
}

package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner/internal/logical"
)

// jsonReadName names the columns of the moved expressions.
const jsonReadName = "json_path"

// readJSONEarly moves the expressions that look into stored jsonb documents to a projection directly above their scan.
// A worker reads only their paths there, and the documents stay out of joins, sorts and exchanges.
func readJSONEarly(root logical.Node) logical.Node {
	if !hasNode(root, func(n logical.Node) bool { return slices.ContainsFunc(logical.NodeExprs(n), readsJSON) }) {
		return root
	}
	m := &jsonMover{commons: map[logical.CommonID]*movedCommon{}}
	with, ok := root.(*logical.With)
	if !ok {
		return pruneColumns(m.appended(root, nil))
	}
	for _, c := range with.Commons {
		common := &movedCommon{fields: logical.OutputFields(c.Input)}
		for column := range common.fields {
			common.origins = append(common.origins, m.origin(c.Input, column))
		}
		m.commons[c.ID] = common
	}
	inputs := with.Inputs()
	inputs[len(with.Commons)] = m.appended(with.Main, nil)
	for i, c := range slices.Backward(with.Commons) {
		inputs[i] = m.appended(c.Input, m.commons[c.ID].reads)
	}
	return pruneColumns(logical.MapNodes(logical.WithInputs(with, inputs), func(n logical.Node) logical.Node {
		if scan, ok := n.(*logical.CommonScan); ok {
			return m.commonScan(scan, nil)
		}
		return n
	}))
}

type jsonMover struct {
	commons map[logical.CommonID]*movedCommon
}

// movedCommon is a common table, which gains a column for each read of its scans.
type movedCommon struct {
	origins []jsonOrigin
	fields  []arrow.Field
	reads   []logical.Expr
}

// jsonOrigin says whether a column comes from a stored table by operators that reads can pass.
type jsonOrigin uint8

const (
	notStored jsonOrigin = iota
	storedInTable
	behindBarrier
)

func (m *jsonMover) origin(n logical.Node, column int) (origin jsonOrigin) {
	switch n := n.(type) {
	case *logical.Scan:
		if n.Files == nil && !n.Table.System {
			return storedInTable
		}
	case *logical.CommonScan:
		return m.commons[n.ID].origins[n.Columns[column]]
	case *logical.Project:
		if document := documentOf(n.Exprs[column]); document != nil {
			return m.origin(n.Input, document.Index)
		}
	case *logical.Union:
		for _, branch := range n.Branches {
			origin = max(origin, m.origin(branch, column))
		}
	case *logical.Barrier:
		if m.origin(n.Input, column) != notStored {
			return behindBarrier
		}
	default:
		if passesReads(n) {
			return m.inputOrigin(n, logical.PassedColumns(n)[column])
		}
	}
	return origin
}

func passesReads(n logical.Node) bool {
	switch n.(type) {
	case *logical.Filter, *logical.Limit, *logical.Barrier, *logical.Sort, *logical.Window, *logical.Unnest,
		*logical.Join, *logical.NearestJoin:
		return true
	}
	return false
}

// inputOrigin is origin for a column of all inputs of n together.
func (m *jsonMover) inputOrigin(n logical.Node, column int) jsonOrigin {
	for _, in := range n.Inputs() {
		width := logical.OutputWidth(in)
		if column >= 0 && column < width {
			return m.origin(in, column)
		}
		column -= width
	}
	return notStored
}

// appended rewrites a subtree. The result has exactly the columns of n, and then the wanted reads of them.
func (m *jsonMover) appended(n logical.Node, wanted []logical.Expr) logical.Node {
	out, positions := m.move(n, wanted)
	if slices.Equal(positions, sequence(0, logical.OutputWidth(out))) {
		return out
	}
	return logical.SelectColumns(out, positions)
}

// move is appended, but returns the positions of those columns among others. Distribute looks for pairs such as a
// limit over a sort, so no projection may come between operators.
func (m *jsonMover) move(n logical.Node, wanted []logical.Expr) (out logical.Node, positions []int) {
	switch node := n.(type) {
	case *logical.Project:
		out = m.project(node, wanted)
	case *logical.CommonScan:
		out = m.commonScan(node, wanted)
	case *logical.Union:
		out = logical.MapInputs(n, func(branch logical.Node) logical.Node { return m.appended(branch, wanted) })
	case *logical.Scan:
		if out = n; len(wanted) > 0 || readsJSON(node.Filter) { // The projection also drops a document that only the filter reads.
			out = withReads(n, wanted)
		}
	default:
		isComputed := func(read logical.Expr) bool {
			return logical.PassedColumns(n)[documentOf(read).Index] == logical.Computed
		}
		switch {
		case passesReads(n) && !slices.ContainsFunc(wanted, isComputed):
			return m.through(n, wanted)
		case len(wanted) > 0: // Another branch of a union has stored documents.
			out = withReads(m.appended(n, nil), wanted)
		default:
			out = logical.MapInputs(n, func(in logical.Node) logical.Node { return m.appended(in, nil) })
		}
	}
	return out, sequence(0, logical.OutputWidth(out))
}

func withReads(n logical.Node, reads []logical.Expr) logical.Node {
	fields := logical.OutputFields(n)
	p := &logical.Project{Input: n, Exprs: append(columnExprs(fields), reads...)}
	for _, f := range fields {
		p.Names = append(p.Names, f.Name)
	}
	p.Names = append(p.Names, slices.Repeat([]string{jsonReadName}, len(reads))...)
	return p
}

// readsOver returns an empty collection over the inputs of n.
func (m *jsonMover) readsOver(n logical.Node) *jsonReads {
	r := &jsonReads{movable: func(column int) jsonOrigin { return m.inputOrigin(n, column) }}
	for _, in := range n.Inputs() {
		r.width += logical.OutputWidth(in)
	}
	return r
}

func (m *jsonMover) project(n *logical.Project, wanted []logical.Expr) logical.Node {
	if slices.ContainsFunc(wanted, func(read logical.Expr) bool { return documentOf(n.Exprs[documentOf(read).Index]) == nil }) {
		return withReads(m.project(n, nil), wanted)
	}
	out := &logical.Project{Input: n.Input, Exprs: slices.Clone(n.Exprs), Names: slices.Clone(n.Names)}
	for _, read := range wanted {
		out.Exprs, out.Names = append(out.Exprs, logical.Substitute(read, n.Exprs)), append(out.Names, jsonReadName)
	}
	if _, arrived := n.Input.(*logical.Scan); arrived {
		return out
	}
	r := m.readsOver(n)
	for i, e := range out.Exprs {
		out.Exprs[i] = r.replace(e)
	}
	var positions []int
	out.Input, positions = m.move(n.Input, r.reads)
	for i, e := range out.Exprs {
		out.Exprs[i] = logical.Remap(e, positions)
	}
	return out
}

func (m *jsonMover) commonScan(n *logical.CommonScan, wanted []logical.Expr) logical.Node {
	c, out := m.commons[n.ID], *n
	for _, read := range wanted {
		read = logical.Remap(read, n.Columns)
		at := indexOfRead(c.reads, read)
		if at < 0 {
			at, c.reads = len(c.reads), append(c.reads, read)
		}
		out.Columns = append(slices.Clip(out.Columns), len(c.fields)+at)
	}
	added := logical.ProjectFields(c.reads, slices.Repeat([]string{jsonReadName}, len(c.reads)))
	out.Fields = arrow.NewSchema(append(n.Fields.Fields()[:len(c.fields)], added...), nil)
	return &out
}

// through is move for a node that passesReads.
func (m *jsonMover) through(n logical.Node, wanted []logical.Expr) (logical.Node, []int) {
	r, exprs := m.readsOver(n), slices.Clone(logical.NodeExprs(n))
	for i, e := range exprs {
		exprs[i] = r.replace(e)
	}
	sources := logical.PassedColumns(n)
	for _, read := range wanted { // A passed column has the same position in the inputs.
		sources = append(sources, r.column(read).(*logical.Column).Index)
	}
	inputs, moved := m.moveInputs(n, r)
	for i, e := range exprs {
		exprs[i] = logical.Remap(e, moved)
	}
	out := remapOrdinals(logical.Rebuild(n, inputs, exprs), logical.OutputWidth(n.Inputs()[0]), moved)
	grown := logical.OutputWidth(out) - logical.OutputWidth(n)
	for i, source := range sources {
		sources[i] = i + grown
		if source != logical.Computed { // The computed columns are the last ones.
			sources[i] = moved[source]
		}
	}
	return out, sources
}

// moveInputs gives each input of n its reads. It returns the new position, among all inputs, of each column of r.
func (m *jsonMover) moveInputs(n logical.Node, r *jsonReads) (inputs []logical.Node, moved []int) {
	moved = make([]int, r.width+len(r.reads))
	from, to := 0, 0
	for _, in := range n.Inputs() {
		width := logical.OutputWidth(in)
		columns, reads := sequence(from, width), []logical.Expr(nil)
		for i, read := range r.reads {
			if logical.ColumnsWithin(read, from, from+width) {
				columns, reads = append(columns, r.width+i), append(reads, logical.ShiftColumns(read, -from))
			}
		}
		out, positions := m.move(in, reads)
		if unnest, ok := n.(*logical.Unnest); ok {
			listsLast := slices.Concat(sequence(0, unnest.Passed()), sequence(width, len(reads)), sequence(unnest.Passed(), unnest.Lists))
			out = logical.SelectColumns(out, logical.RemapColumns(listsLast, positions))
			columns, positions = listsLast, sequence(0, len(positions))
		}
		for i, column := range columns {
			moved[column] = to + positions[i]
		}
		inputs, from, to = append(inputs, out), from+width, to+logical.OutputWidth(out)
	}
	return inputs, moved
}

// remapOrdinals adjusts the keys and calls of a new node to the moved columns of its inputs, of which the first had the given width.
func remapOrdinals(n logical.Node, width int, moved []int) logical.Node {
	switch n := n.(type) {
	case *logical.Sort:
		n.Keys = logical.RemapKeys(n.Keys, moved)
	case *logical.Window:
		n.PartitionBy, n.OrderBy = logical.RemapColumns(n.PartitionBy, moved), logical.RemapKeys(n.OrderBy, moved)
		n.Calls = slices.Clone(n.Calls)
		for i, c := range n.Calls {
			n.Calls[i].Args, n.Calls[i].OrderBy = logical.RemapColumns(c.Args, moved), logical.RemapKeys(c.OrderBy, moved)
		}
	case *logical.NearestJoin:
		remapOrdinals((*logical.Join)(n), width, moved)
	case *logical.Join:
		right, shift := slices.Clone(moved[width:]), logical.OutputWidth(n.Left)
		for i := range right {
			right[i] -= shift
		}
		n.On, n.Nearest = slices.Clone(n.On), logical.RemapKeys(n.Nearest, right)
		for i, k := range n.On {
			n.On[i].Left, n.On[i].Right = moved[k.Left], right[k.Right]
		}
	}
	return n
}

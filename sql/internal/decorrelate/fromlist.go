package decorrelate

import (
	"maps"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/rules"
	"skein/planner"
	"skein/sql/internal/ir"
)

// In "FROM a, b, LATERAL (...) t WHERE a.id = b.id", the subquery is bound over the cross join of a and b. The
// optimizer cannot move the condition into a domain, and cannot reorder joins across a projection or a left join. So
// the binder records how it builds FROM, and Where rebuilds FROM once all conditions are known. A LATERAL entry is then
// evaluated after the joins of the entries that it reads.

// fromStep records how a node of FROM was built from left.
type fromStep struct {
	left  planner.Node
	right planner.Node   // the right input of an inner join, or nil
	conds []planner.Expr // predicates on the result
	// extend is nil unless the step adds columns that depend on left. It repeats the step with another left input.
	extend   extender
	operands []planner.Expr // the operands of extend, which read the result's columns
	lateral  bool           // the step benefits from rebuilding FROM
	computes bool           // the operands are the added columns, and each row stays one row
	picks    []int          // the columns of left that the result has; nil for all
}

// An extender returns the columns of left followed by those of a FROM entry. Its operands are over the result.
type extender func(left planner.Node, operands []planner.Expr) (planner.Node, error)

// NoteJoin notes that out is a join of two FROM entries on conds.
func (d *Decorrelator) NoteJoin(out planner.Node, kind planner.JoinKind, left, right planner.Node, conds []planner.Expr) {
	switch {
	case slices.ContainsFunc(conds, planner.IsVolatile): // A volatile condition must be evaluated on exactly the rows of this join.
	case kind == planner.InnerJoin, kind == planner.CrossJoin:
		d.steps[out] = &fromStep{left: left, right: right, conds: conds}
	case kind == planner.LeftJoin:
		d.NoteDependent(out, left, conds, false, func(left planner.Node, conds []planner.Expr) (planner.Node, error) {
			return d.build.Join(kind, left, right, conds), nil
		})
	}
}

// NoteFilter notes that out is the rows of in, a part of FROM, that pass conds.
func (d *Decorrelator) NoteFilter(out, in planner.Node, conds []planner.Expr) {
	if !slices.ContainsFunc(conds, planner.IsVolatile) {
		d.steps[out] = &fromStep{left: in, conds: conds}
	}
}

// NoteDependent notes that out is the result of extend for left and operands. lateral asks Where to
// join the entries that the operands read before this one.
func (d *Decorrelator) NoteDependent(out, left planner.Node, operands []planner.Expr, lateral bool, extend extender) {
	d.steps[out] = &fromStep{left: left, operands: operands, lateral: lateral, extend: extend}
}

// NoteProjection records the select list of a subquery, so that its LATERAL entries can still benefit from the
// conditions of the outer query.
func (d *Decorrelator) NoteProjection(p *planner.Project) {
	if _, blocked := d.blocksJoins(p.Input); blocked && len(p.Exprs) > 0 && !slices.ContainsFunc(p.Exprs, planner.IsVolatile) {
		width := ir.Width(p.Input)
		d.steps[p] = &fromStep{left: d.withValues(planner.InnerJoin, p.Input, p.Exprs, p.Schema(), nil), picks: interval(width, width+len(p.Exprs))}
	}
}

// Where filters from, a whole FROM clause, as Filter does. cond may be nil.
func (d *Decorrelator) Where(from planner.Node, cond planner.Expr) (planner.Node, error) {
	var conds []planner.Expr
	if cond != nil {
		conds = planner.Conjuncts(cond)
	}
	if _, blocked := d.blocksJoins(from); blocked && d.on(rules.LateralAfterJoins) {
		l := &fromList{Decorrelator: d}
		columns := l.add(from)
		l.conds = append(l.conds, substituteColumns(conds, columns)...)
		if len(l.conds) > 0 {
			out, err := l.rebuild(from, columns)
			if err == nil {
				d.NoteFilter(out, from, conds)
			}
			return out, err
		}
	}
	if cond == nil {
		return from, nil
	}
	return d.Filter(from, cond)
}

// blocksJoins reports whether n has an inner join, and whether it has a LATERAL entry above such a join.
func (d *Decorrelator) blocksJoins(n planner.Node) (joins, blocked bool) {
	step := d.steps[n]
	if step == nil {
		return false, false
	}
	joins, blocked = d.blocksJoins(step.left)
	if step.right != nil {
		_, within := d.blocksJoins(step.right)
		return true, blocked || within
	}
	return joins, blocked || joins && step.lateral
}

// fromList is a FROM clause that has been split into its entries. Its expressions number the columns of all entries in
// one sequence.
type fromList struct {
	*Decorrelator
	parts      []*fromPart // in the order of the clause
	owners     []*fromPart // by column; nil until the entry is joined
	dependents []dependent
	conds      []planner.Expr // not yet applied
	rechecks   []planner.Expr // raise the errors that conditions suppressed when they were applied early
}

// fromPart is a group of entries that have been joined.
type fromPart struct {
	node    planner.Node
	columns []int // for each column of node, its number in the fromList
}

// dependent is an entry that reads other entries. Its own columns are [first, end).
type dependent struct {
	extend     extender
	operands   []planner.Expr
	first, end int
}

// add splits n into its entries and returns its columns. An entry without tables contributes its expressions in place
// of columns.
func (l *fromList) add(n planner.Node) (columns []planner.Expr) {
	step := l.steps[n]
	if step == nil {
		part := &fromPart{n, interval(len(l.owners), len(l.owners)+ir.Width(n))}
		l.parts = append(l.parts, part)
		return l.newColumns(n.Schema().Fields(), part)
	}
	if columns = l.add(step.left); step.right != nil {
		columns = append(columns, l.add(step.right)...)
	}
	var values []planner.Expr
	if step.computes {
		values = inlined(step.operands, columns)
	}
	switch first := len(l.owners); {
	case values != nil:
		columns = append(columns, values...)
	case step.extend != nil:
		columns = append(columns, l.newColumns(n.Schema().Fields()[len(columns):], nil)...)
		l.dependents = append(l.dependents, dependent{step.extend, substituteColumns(step.operands, columns), first, len(l.owners)})
	case step.picks != nil:
		for _, c := range step.picks {
			values = append(values, columns[c])
		}
		columns = values
	}
	l.conds = append(l.conds, substituteColumns(step.conds, columns)...)
	return columns
}

func (l *fromList) newColumns(fields []arrow.Field, owner *fromPart) (columns []planner.Expr) {
	for _, f := range fields {
		columns, l.owners = append(columns, ir.Column(len(l.owners), f)), append(l.owners, owner)
	}
	return columns
}

// substituteColumns returns exprs with each column i replaced by columns[i].
func substituteColumns(exprs, columns []planner.Expr) []planner.Expr {
	out := make([]planner.Expr, len(exprs))
	for i, e := range exprs {
		out[i] = planner.MapColumns(e, func(c *planner.Column) planner.Expr { return columns[c.Index] })
	}
	return out
}

// partSet is a set of parts. It has nil for an entry that is not joined yet.
type partSet map[*fromPart]bool

// partsOf returns the parts that e reads, except for the columns of own.
func (l *fromList) partsOf(e planner.Expr, own dependent) partSet {
	parts := partSet{}
	planner.ContainsExpr(e, func(x planner.Expr) bool {
		if c, ok := x.(*planner.Column); ok && (c.Index < own.first || c.Index >= own.end) {
			parts[l.owners[c.Index]] = true
		}
		return false
	})
	return parts
}

func (s partSet) count(test func(*fromPart) bool) (n int) {
	for p := range s {
		if test(p) {
			n++
		}
	}
	return n
}

func (s partSet) has(p *fromPart) bool { return s[p] }

// grow adds the parts that links connect with s, until done holds.
func (s partSet) grow(links []partSet, done func() bool) {
	for !done() {
		at := slices.IndexFunc(links, func(link partSet) bool { n := link.count(s.has); return n > 0 && n < len(link) })
		if at < 0 {
			return
		}
		maps.Copy(s, links[at])
	}
}

// connected reports whether links join all parts of s without any other.
func (s partSet) connected(links []partSet) bool {
	reached := partSet{}
	for p := range s {
		reached[p] = true
		break
	}
	within := slices.DeleteFunc(slices.Clone(links), func(link partSet) bool { return link.count(s.has) < len(link) })
	reached.grow(within, func() bool { return false })
	return len(reached) == len(s)
}

func isEquality(e planner.Expr) bool {
	c, ok := e.(*planner.Call)
	return ok && (c.Func == "=" || c.Func == "is not distinct from")
}

// movable reports whether a condition may filter rows before all entries are joined. A correlation that can fail may
// not, because pull-up would not recognize it inside planner.Tolerate.
func movable(cond planner.Expr) bool {
	return !HasSubquery(cond) && !planner.IsVolatile(cond) && !(HasOuter(cond) && planner.CanFail(cond))
}

// inputsOf chooses the parts to join before an entry. These are the parts that the entry reads, and the earlier parts
// that a condition links with them, except parts whose join key comes from the entry. Other parts are added only to
// avoid a cross join.
func (l *fromList) inputsOf(entry dependent) partSet {
	inputs, later := partSet{}, partSet{}
	for _, e := range entry.operands {
		maps.Copy(inputs, l.partsOf(e, entry))
	}
	if len(inputs) == 0 {
		inputs[l.parts[0]] = true
	}
	for _, p := range l.owners[entry.end:] {
		later[p] = true
	}
	var links, keys []partSet
	for _, c := range l.conds {
		switch parts := l.partsOf(c, dependent{}); {
		case !movable(c):
		case !parts[nil]:
			if links = append(links, parts); isEquality(c) {
				keys = append(keys, parts)
			}
		case isEquality(c) && !l.partsOf(c, entry)[nil]:
			maps.Copy(later, parts)
		}
	}
	links = slices.DeleteFunc(links, func(link partSet) bool {
		return link.count(func(p *fromPart) bool { return later[p] && !inputs[p] }) > 0
	})
	inputs.grow(links, func() bool { return false })
	wider := maps.Clone(inputs)
	if wider.grow(keys, func() bool { return wider.connected(keys) }); wider.connected(keys) {
		return wider
	}
	return inputs
}

// cross replaces the chosen parts with their cross join.
func (l *fromList) cross(chosen func(*fromPart) bool) *fromPart {
	out := l.parts[slices.IndexFunc(l.parts, chosen)]
	l.parts = slices.DeleteFunc(l.parts, func(p *fromPart) bool {
		if p == out || !chosen(p) {
			return false
		}
		out.node, out.columns = &planner.Join{Kind: planner.CrossJoin, Left: out.node, Right: p.node}, append(out.columns, p.columns...)
		return true
	})
	return out
}

// over rewrites expressions to read the columns of the part.
func (p *fromPart) over(exprs []planner.Expr) []planner.Expr {
	position := make(map[int]int, len(p.columns))
	for at, c := range p.columns {
		position[c] = at
	}
	out := make([]planner.Expr, len(exprs))
	for i, e := range exprs {
		out[i] = planner.MapColumns(e, func(c *planner.Column) planner.Expr { return planner.ShiftColumns(c, position[c.Index]-c.Index) })
	}
	return out
}

// join applies the conditions on an entry's inputs, and then joins the entry to those inputs.
func (l *fromList) join(entry dependent) (err error) {
	inputs := l.inputsOf(entry)
	part := l.cross(inputs.has)
	var early []planner.Expr
	l.conds = slices.DeleteFunc(l.conds, func(c planner.Expr) bool {
		parts := l.partsOf(c, dependent{})
		if !movable(c) || len(parts) == 0 || parts.count(inputs.has) < len(parts) {
			return false
		}
		// The error is deferred, because a later join may drop the rows for which the condition raises it.
		if early = append(early, planner.Tolerate(c)); planner.CanFail(c) {
			l.rechecks = append(l.rechecks, planner.Recheck(c))
		}
		return true
	})
	if err := l.filter(part, early); err != nil {
		return err
	}
	part.columns = append(part.columns, interval(entry.first, entry.end)...)
	for _, c := range part.columns {
		l.owners[c] = part
	}
	part.node, err = entry.extend(part.node, part.over(entry.operands))
	if err != nil {
		return err
	}
	return l.CheckSize(part.node)
}

func (l *fromList) filter(p *fromPart, conds []planner.Expr) (err error) {
	if len(conds) > 0 {
		p.node, err = l.Filter(p.node, planner.And(p.over(conds)...))
	}
	return err
}

// rebuild returns the filtered rows with the columns of from.
func (l *fromList) rebuild(from planner.Node, columns []planner.Expr) (planner.Node, error) {
	for _, entry := range l.dependents {
		if err := l.join(entry); err != nil {
			return nil, err
		}
	}
	all := l.cross(func(*fromPart) bool { return true })
	if err := l.filter(all, append(l.conds, l.rechecks...)); err != nil {
		return nil, err
	}
	out := ir.Identity(from)
	declared := out.Exprs
	out.Input, out.Exprs = all.node, all.over(columns)
	return nullableWhere(out, func(column int) bool { return declared[column].Nullable() }), nil
}

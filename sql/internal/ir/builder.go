package ir

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/eval"
	"skein/planner"
	"skein/sql/internal/syntax"
)

// Builder builds the conditions and joins of one statement, and holds its shared
// subplans.
type Builder struct {
	// LimitCopied, if not nil, is called for each Limit that replaces another.
	LimitCopied func(from, to *planner.Limit)

	folder    eval.Folder
	report    *syntax.Reporter
	commons   []*planner.Common // in the order of their creation
	commonIDs planner.CommonID  // the last one allocated
	locked    []*catalog.Table  // the results of queries that lock rows
	// originals maps the id of each variant to the subplan from which it was derived.
	originals   map[planner.CommonID]*planner.Common
	orders      orders
	packedBytes int // held by the statement's Packers
}

// NewBuilder returns a Builder that records the locations of new expressions in report.
func NewBuilder(report *syntax.Reporter) *Builder {
	return &Builder{report: report, orders: orders{
		subqueryJoins: map[*planner.Join]bool{}, declared: map[planner.Node]func(bool) *Order{}, commons: map[commonOrder]*Order{},
	}}
}

// Fold evaluates the constant parts of e. A part that fails is kept, so that it fails
// only if a row reaches it.
func (b *Builder) Fold(e planner.Expr) (planner.Expr, error) {
	folded, err := b.folder.Fold(e)
	if err != nil {
		return nil, b.report.WithLocation(err, b.report.LocationOf(e))
	}
	if folded != e {
		b.report.At(folded, b.report.LocationOf(e))
	}
	return folded, nil
}

// FoldConstant is like Fold for an expression without columns. It returns any other expression unchanged, because a
// grouping key may match one of its operands, but would not match a copy.
func (b *Builder) FoldConstant(e planner.Expr) (planner.Expr, error) {
	if HasColumn(e) {
		return e, nil
	}
	return b.Fold(e)
}

// Call builds a call without overload resolution. It folds a call on literals.
func (b *Builder) Call(name string, dt arrow.DataType, null bool, location int32, args ...planner.Expr) (planner.Expr, error) {
	e := b.report.At(&planner.Call{Func: name, Args: args, DataType: dt, Null: null}, location)
	for _, a := range args {
		if _, ok := a.(*planner.Literal); !ok {
			return e, nil
		}
	}
	return b.Fold(e)
}

// Predicate is Call for a boolean function.
func (b *Builder) Predicate(name string, location int32, null bool, args ...planner.Expr) (planner.Expr, error) {
	return b.Call(name, catalog.Boolean, null, location, args...)
}

// MaxChain is the longest left-deep chain of ANDs or ORs. Longer chains are balanced to
// bound recursion.
const MaxChain = 32

// Combine combines conditions with op, which is "and" or "or".
func (b *Builder) Combine(op string, conds []planner.Expr, location int32) planner.Expr {
	if len(conds) == 1 {
		return conds[0]
	}
	cut := len(conds) - 1
	if len(conds) > MaxChain {
		cut = len(conds) / 2
	}
	left, right := b.Combine(op, conds[:cut], location), b.Combine(op, conds[cut:], location)
	return b.report.At(&planner.Call{
		Func: op, Args: []planner.Expr{left, right}, DataType: catalog.Boolean,
		Null: left.Nullable() || right.Nullable(),
	}, location)
}

// WithinLimit returns the condition that a row number passes LIMIT and OFFSET. A
// negative limit means none.
func (b *Builder) WithinLimit(number planner.Expr, limit, offset int64) planner.Expr {
	kept := CompareInt(">", number, offset)
	if limit >= 0 {
		kept = b.Combine("and", []planner.Expr{kept, CompareInt("<=", number, SaturatingAdd(offset, limit))}, -1)
	}
	return kept
}

// NewCTE registers an uncorrelated node as a shared subplan.
func (b *Builder) NewCTE(name string, node planner.Node) *planner.Common {
	c := &planner.Common{ID: b.NewCTEID(), Name: name, Input: node}
	b.commons = append(b.commons, c)
	return c
}

// CTE returns a shared subplan.
func (b *Builder) CTE(id planner.CommonID) *planner.Common {
	return b.commons[slices.IndexFunc(b.commons, func(c *planner.Common) bool { return c.ID == id })]
}

// commonInput is what a scan of a common table reads.
func (b *Builder) commonInput(n *planner.CommonScan) planner.Node { return b.CTE(n.ID).Input }

// NewCTEID allocates the id of a shared subplan or a recursion.
func (b *Builder) NewCTEID() planner.CommonID {
	b.commonIDs++
	return b.commonIDs
}

// WithCTEs wraps the statement's plan in the definitions of its shared subplans.
func (b *Builder) WithCTEs(node planner.Node) planner.Node {
	if len(b.commons) == 0 {
		return node
	}
	b.sortCommons()
	return &planner.With{Commons: b.withoutRepeatedWork(node), Main: node}
}

// WithOwnCTEs wraps a part of the statement in the definitions of the shared subplans that it reads.
func (b *Builder) WithOwnCTEs(node planner.Node) planner.Node {
	if commons := b.readBy(node); len(commons) > 0 {
		return &planner.With{Commons: commons, Main: node}
	}
	return node
}

// sortCommons puts each shared subplan before those that read it, and otherwise keeps their order.
func (b *Builder) sortCommons() {
	scans := make([]planner.Node, len(b.commons))
	for i, c := range b.commons {
		scans[i] = &planner.CommonScan{ID: c.ID}
	}
	b.commons = b.readBy(scans...)
}

// readBy returns the shared subplans that some trees read, each before those that read it.
func (b *Builder) readBy(trees ...planner.Node) (sorted []*planner.Common) {
	seen := make(map[planner.CommonID]bool)
	var visit func(n planner.Node)
	visit = func(n planner.Node) {
		if scan, ok := n.(*planner.CommonScan); ok && !seen[scan.ID] {
			c := b.CTE(scan.ID)
			seen[c.ID] = true
			visit(c.Input)
			sorted = append(sorted, c)
		}
		for _, in := range n.Inputs() {
			visit(in)
		}
	}
	for _, n := range trees {
		visit(n)
	}
	return sorted
}

// ExactlyOneRow reports whether n is known to return exactly one row.
func (b *Builder) ExactlyOneRow(n planner.Node) bool {
	switch n := n.(type) {
	case *planner.Aggregate:
		return len(n.GroupBy) == 0
	case *planner.Project:
		return b.ExactlyOneRow(n.Input)
	case *planner.CommonScan:
		return b.ExactlyOneRow(b.commonInput(n))
	case *planner.Values:
		return len(n.Rows) == 1
	}
	return false
}

// NoteLockedRows notes that a table has the result of a query that locks rows.
func (b *Builder) NoteLockedRows(t *catalog.Table) { b.locked = append(b.locked, t) }

// IsLockedRows reports whether n returns such a result.
func (b *Builder) IsLockedRows(n planner.Node) bool {
	switch n := n.(type) {
	case *planner.Scan:
		return slices.Contains(b.locked, n.Table)
	case *planner.Project:
		return b.IsLockedRows(n.Input)
	case *planner.CommonScan:
		return b.IsLockedRows(b.commonInput(n))
	}
	return false
}

// AtMostOneRow reports whether n is known to return at most one row.
func (b *Builder) AtMostOneRow(n planner.Node) bool {
	switch n := n.(type) {
	case *planner.Filter:
		return b.AtMostOneRow(n.Input)
	case *planner.Project:
		return b.AtMostOneRow(n.Input)
	case *planner.Limit:
		return n.Limit == 0 || n.Limit == 1 || b.AtMostOneRow(n.Input)
	case *planner.Sort:
		return b.AtMostOneRow(n.Input)
	case *planner.CommonScan:
		return b.AtMostOneRow(b.commonInput(n))
	}
	return b.ExactlyOneRow(n)
}

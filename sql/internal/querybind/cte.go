package querybind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// WithBinder binds WITH clauses, and tracks which of their queries are visible. It also collects the queries that run
// separately from the main statement, because they change or lock rows.
type WithBinder struct {
	*syntax.Reporter
	types   *typecheck.Checker
	build   *ir.Builder
	names   *Resolver
	columns *ColumnResolver
	scalar  *ExprBinder
	queries queryBinder

	visible []*cte // innermost last
	steps   withSteps
}

// cte is one query of a WITH clause. It can refer to the WITH queries before it and, in WITH RECURSIVE, to all queries
// of its clause. It is normally bound once, to a shared subplan that each reference scans. It is bound again for each
// reference if the statement says NOT MATERIALIZED, or if it refers to an outer query.
type cte struct {
	name     string
	query    *pgquery.SelectStmt
	columns  []string // renames
	location int32
	mode     pgquery.CTEMaterialize
	outer    []*cte // the WITH queries that it can refer to
	frame    *frame // where it was defined

	search *pgquery.CTESearchClause // may be nil
	cycle  *pgquery.CTECycleClause  // may be nil

	recursive bool // it may name itself
	state     cteState
	common    *planner.Common    // set once it is bound, unless it is bound for each reference
	fields    []arrow.Field      // of common
	traits    []typecheck.Traits // of those fields
	readAt    *pgquery.RangeVar  // the last reference for which it was bound again
	working   *workingTable      // while the recursive term is bound

	// These serve a WITH clause that changes rows.
	stepwise   bool           // the query belongs to such a clause
	change     *pgquery.Node  // the statement that stands in place of query, or nil
	rows       *catalog.Table // the result of change; nil without RETURNING
	references int

	// These serve queries with a locking clause.
	locks  bool // the entry stands for such a query, and rows is its result
	within *cte // the WITH query that contains this one, or nil
}

type cteState int

const (
	cteUnbound cteState = iota
	cteBinding
	cteBound
)

// With makes the queries of a WITH clause visible until the returned function
// is called. Each is bound here, so that an unused one is checked too.
func (b *WithBinder) With(w *pgquery.WithClause) (restore func(), err error) {
	outer := b.visible
	restore = func() { b.visible = outer }
	if w == nil {
		return restore, nil
	}
	if err := b.OnlyFields(w, "ctes", "recursive"); err != nil {
		return restore, err
	}
	named := make(map[string]bool, len(w.Ctes))
	entries := make([]*cte, len(w.Ctes))
	for i, n := range w.Ctes {
		c := n.GetCommonTableExpr()
		if err := b.OnlyFields(c, "ctename", "aliascolnames", "ctequery", "ctematerialized", "cterecursive", "cterefcount", "search_clause", "cycle_clause"); err != nil {
			return restore, err
		}
		if named[c.Ctename] {
			return restore, b.ErrorAt(sqlstate.DuplicateAlias, c.Location, "the WITH query name %q is used more than once", c.Ctename)
		}
		named[c.Ctename] = true
		sel := c.Ctequery.GetSelectStmt()
		if sel == nil && w != b.steps.clause {
			return restore, b.Unsupported(c.Location, "a data-modifying WITH inside another statement").
				WithHint("Attach the WITH clause to the outermost SELECT, INSERT, UPDATE, DELETE or MERGE.")
		}
		entries[i] = &cte{
			name: c.Ctename, query: sel, columns: syntax.Strings(c.Aliascolnames), location: c.Location,
			mode: c.Ctematerialized, frame: b.columns.frame, recursive: w.Recursive, within: b.steps.binding,
			search: c.SearchClause, cycle: c.CycleClause,
		}
		if w == b.steps.clause {
			entries[i].stepwise, entries[i].mode = true, pgquery.CTEMaterialize_CTEMaterializeDefault
		}
		if sel == nil {
			entries[i].change = c.Ctequery
		}
	}
	visible := append(outer[:len(outer):len(outer)], entries...)
	for i, e := range entries {
		e.outer = visible[: len(outer)+i : len(outer)+i]
		if w.Recursive {
			e.outer = visible
		}
	}
	for i, e := range entries {
		b.visible = e.outer
		if err := b.bindCTE(e); err != nil {
			return restore, err
		}
		b.visible = visible[: len(outer)+i+1 : len(outer)+i+1]
	}
	b.visible = visible
	return restore, nil
}

// bindCTE binds a WITH query unless that has been done.
func (b *WithBinder) bindCTE(c *cte) error {
	if c.state != cteUnbound {
		return nil
	}
	out, err := b.cteQuery(c)
	if err != nil {
		return err
	}
	c.state = cteBound
	if c.stepwise {
		b.steps.bound = append(b.steps.bound, c)
	}
	if out.Node == nil { // a change without RETURNING
		return nil
	}
	_, recursive := out.Node.(*planner.Recursive)
	inlined := c.mode == pgquery.CTEMaterialize_CTEMaterializeNever && !recursive && !planner.IsVolatileNode(out.Node)
	if decorrelate.Correlated(out.Node) || readsOuterRecursion(out.Node) || inlined {
		return nil
	}
	c.common = b.build.NewCTE(c.name, ir.FirstColumns(out.Node, len(out.Fields)))
	c.common.Keep = c.mode == pgquery.CTEMaterialize_CTEMaterializeAlways || !recursive && planner.ChangesState(out.Node)
	c.fields, c.traits = out.Fields, out.traits
	return nil
}

// cteQuery binds the text of a WITH query.
func (b *WithBinder) cteQuery(c *cte) (*Output, error) {
	visible, frame, state, binding := b.visible, b.columns.frame, c.state, b.steps.binding
	b.visible, b.columns.frame, c.state, b.steps.binding = c.outer, c.frame, cteBinding, c
	defer func() { b.visible, b.columns.frame, c.state, b.steps.binding = visible, frame, state, binding }()
	if c.change != nil && c.search == nil && c.cycle == nil {
		return b.modifyingQuery(c)
	}
	var out *Output
	recursive, err := b.isRecursive(c)
	switch {
	case err != nil:
		return nil, err
	case recursive:
		out, err = b.recursion(c)
	case c.search != nil || c.cycle != nil:
		return nil, b.ErrorAt(sqlstate.SyntaxError, c.location, "SEARCH and CYCLE need a recursive query, but %q is not recursive", c.name)
	default:
		out, err = b.queries.SelectStmt(c.query, nil)
	}
	if err != nil {
		return nil, err
	}
	return out, b.renameFields(c, out.Fields)
}

// renameFields applies the column list of a WITH query.
func (b *WithBinder) renameFields(c *cte, fields []arrow.Field) error {
	if len(c.columns) > len(fields) {
		return b.ErrorAt(sqlstate.InvalidColumnReference, c.location,
			"%q has %d columns, but %d names are given", c.name, len(fields), len(c.columns))
	}
	for i, name := range c.columns {
		fields[i].Name = name
	}
	return nil
}

// cteReference makes a WITH query a FROM entry.
func (b *WithBinder) cteReference(c *cte, r *pgquery.RangeVar) (*Source, error) {
	rel := &Relation{Alias: c.name, Location: r.Location}
	if err := b.checkReadable(c, r.Location); err != nil {
		return nil, err
	}
	if c.state == cteBinding {
		if c.working == nil {
			return nil, b.Unsupported(r.Location, "mutual recursion between WITH queries")
		}
		from, err := b.names.subquery(c.working.scan(), rel, r.Alias)
		if err == nil && c.working.traversal != nil {
			c.working.traversal.expose(from.Scope)
		}
		return from, err
	}
	if err := b.bindCTE(c); err != nil {
		return nil, err
	}
	c.references++
	if c.common != nil {
		out := &Output{Node: c.common.Scan(), Fields: append([]arrow.Field(nil), c.fields...), traits: c.traits}
		return b.names.subquery(out, rel, r.Alias)
	}
	out, err := b.cteQuery(c)
	if err != nil {
		return nil, err
	}
	if first := c.readAt; c.mode != pgquery.CTEMaterialize_CTEMaterializeNever && first != nil && first != r && decorrelate.VolatilePerRow(out.Node) {
		return nil, decorrelate.RereadError(b.Reporter, r.Location)
	}
	c.readAt = r
	return b.names.subquery(out, rel, r.Alias)
}

// findCTE returns the WITH query that a FROM entry names, or nil. An exact match comes first.
func (b *WithBinder) findCTE(r *pgquery.RangeVar) (found *cte) {
	for i := len(b.visible) - 1; i >= 0 && r.Schemaname == ""; i-- {
		if b.visible[i].name == r.Relname {
			return b.visible[i]
		}
		if found == nil && syntax.SameName(b.Reporter, b.visible[i].name, r.Relname) {
			found = b.visible[i]
		}
	}
	return found
}

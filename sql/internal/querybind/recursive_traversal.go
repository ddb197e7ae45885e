package querybind

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// traversalAlias names the columns of SEARCH and CYCLE in the recursive term. No identifier has a NUL.
const traversalAlias = "\x00traversal"

// traversal computes the columns that SEARCH and CYCLE add to a recursive query: the sequence, the
// cycle mark and the path. The recursive term passes on those of the row that it extends.
type traversal struct {
	*WithBinder
	search *pgquery.CTESearchClause // may be nil
	cycle  *pgquery.CTECycleClause  // may be nil
	// own are the names of the query's own columns, of which searched and compared are ordinals.
	own                []string
	searched, compared []int
	marked, unmarked   planner.Expr
	names              []string
}

// traversal checks the SEARCH and CYCLE clauses of a query with some columns. It returns nil without them.
func (b *WithBinder) traversal(c *cte, fields []arrow.Field) (_ *traversal, err error) {
	if c.search == nil && c.cycle == nil {
		return nil, nil
	}
	if c.query.Rarg.Op != pgquery.SetOperation_SETOP_NONE {
		return nil, b.ErrorAt(sqlstate.SyntaxError, c.location, "with SEARCH or CYCLE, the right side of the UNION must be a SELECT")
	}
	t := &traversal{WithBinder: b, search: c.search, cycle: c.cycle}
	for _, f := range fields {
		t.own = append(t.own, f.Name)
	}
	if s := c.search; s != nil {
		t.names = append(t.names, s.SearchSeqColumn)
		t.searched, err = t.ordinals("search", s.SearchColList, s.Location)
		if err != nil {
			return nil, err
		}
	}
	if y := c.cycle; y != nil {
		t.names = append(t.names, y.CycleMarkColumn, y.CyclePathColumn)
		t.compared, err = t.ordinals("cycle", y.CycleColList, y.Location)
		if err = cmp.Or(err, t.bindMarks()); err != nil {
			return nil, err
		}
	}
	for i, name := range t.names {
		if slices.Contains(t.own, name) || slices.Contains(t.names[:i], name) {
			return nil, b.ErrorAt(sqlstate.SyntaxError, c.location, "SEARCH or CYCLE adds the column %q, which %q has already", name, c.name)
		}
	}
	return t, nil
}

func (t *traversal) ordinals(clause string, list []*pgquery.Node, location int32) (out []int, err error) {
	for _, name := range syntax.Strings(list) {
		if name, err = t.MatchColumn(name, -1, t.own); err != nil {
			return nil, t.WithLocation(err, location)
		}
		at := slices.Index(t.own, name)
		if at < 0 {
			return nil, t.ErrorAt(sqlstate.SyntaxError, location, "%s column %q is not a column of the WITH query", clause, name)
		}
		if slices.Contains(out, at) {
			return nil, t.ErrorAt(sqlstate.DuplicateColumn, location, "%s column %q is named more than once", clause, name)
		}
		out = append(out, at)
	}
	return out, nil
}

// bindMarks binds TO and DEFAULT, for which the grammar supplies true and false.
func (t *traversal) bindMarks() error {
	marks, err := t.scalar.Constants([]*pgquery.Node{t.cycle.CycleMarkValue, t.cycle.CycleMarkDefault}, "CYCLE")
	if err == nil {
		marks, _, err = t.types.Unify("CYCLE", marks)
	}
	if err == nil {
		t.marked, t.unmarked = marks[0], marks[1]
	}
	return err
}

// extend adds the columns to rows. Those of the recursive term end in the columns of their parent rows.
func (t *traversal) extend(rows planner.Node) (planner.Node, error) {
	p := ir.Identity(rows)
	own, parent := slices.Clip(p.Exprs[:len(t.own)]), p.Exprs[len(t.own):]
	p.Exprs, p.Names = own, slices.Concat(t.own, t.names)
	if t.search != nil {
		var previous planner.Expr
		if len(parent) > 0 {
			previous, parent = parent[0], parent[1:]
		}
		sequence, err := t.sequence(subset(own, t.searched), previous)
		if err != nil {
			return nil, err
		}
		p.Exprs = append(p.Exprs, sequence)
	}
	if t.cycle == nil {
		return p, nil
	}
	row, err := t.types.Row(subset(own, t.compared), subset(t.own, t.compared), t.cycle.Location)
	if err != nil {
		return nil, err
	}
	if len(parent) == 0 {
		path, err := t.appended(nil, row)
		p.Exprs = append(p.Exprs, t.unmarked, path)
		return p, err
	}
	open, openErr := t.types.Operators.Compare("<>", parent[0], t.marked, t.cycle.Location)
	position, positionErr := t.types.Call("array_position", []planner.Expr{parent[1], row}, t.cycle.Location)
	path, err := t.appended(parent[1], row)
	if err := cmp.Or(openErr, positionErr, err); err != nil {
		return nil, err
	}
	visited := &planner.Call{Func: "is not null", Args: []planner.Expr{position}, DataType: catalog.Boolean}
	mark := &planner.Case{Whens: []planner.When{{Cond: visited, Then: t.marked}}, Else: t.unmarked, DataType: t.marked.Type()}
	p.Input, p.Exprs = &planner.Filter{Input: rows, Predicate: open}, append(p.Exprs, mark, path)
	return p, nil
}

// sequence returns the value by which a row sorts in the search order. previous is nil in the first iteration.
func (t *traversal) sequence(keys []planner.Expr, previous planner.Expr) (planner.Expr, error) {
	if t.search.SearchBreadthFirst {
		depth := bigint(0)
		if previous != nil {
			depth = &planner.Call{Func: "+", Args: []planner.Expr{typecheck.Field(previous, 0), bigint(1)}, DataType: catalog.BigInt, Null: true}
		}
		return t.types.Row(slices.Insert(keys, 0, depth), slices.Insert(subset(t.own, t.searched), 0, "*DEPTH*"), t.search.Location)
	}
	row, err := t.types.Row(keys, subset(t.own, t.searched), t.search.Location)
	if err != nil {
		return nil, err
	}
	return t.appended(previous, row)
}

// appended returns a path, which may be nil, with one more row.
func (t *traversal) appended(path, row planner.Expr) (planner.Expr, error) {
	if path == nil {
		return t.types.Array([]planner.Expr{row}, -1)
	}
	return t.types.Call("array_append", []planner.Expr{path, row}, -1)
}

func subset[T any](columns []T, ordinals []int) []T {
	out := make([]T, len(ordinals))
	for i, at := range ordinals {
		out[i] = columns[at]
	}
	return out
}

// term returns the recursive term with the added columns of the working table as its last targets.
func (t *traversal) term(c *cte) (*pgquery.SelectStmt, error) {
	term := proto.CloneOf(c.query.Rarg)
	if !t.readsItself(term.FromClause) {
		return nil, t.Unsupported(c.location, "SEARCH or CYCLE with the recursive reference in a subquery")
	}
	for _, name := range t.names {
		ref := pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeStrNode(traversalAlias), pgquery.MakeStrNode(name)}, c.location)
		term.TargetList = append(term.TargetList, pgquery.MakeResTargetNodeWithVal(ref, c.location))
		if term.GroupClause != nil {
			term.GroupClause = append(term.GroupClause, ref)
		}
	}
	return term, nil
}

// expose lets the targets of term find the added columns in a scan of the working table.
func (t *traversal) expose(s *Scope) {
	rel := &Relation{Alias: traversalAlias, Location: -1, Columns: slices.Clone(s.Columns[len(t.own):]), restates: true}
	for i, name := range t.names {
		rel.Columns[i].Name = name
	}
	s.Relations = slices.Insert(s.Relations, 0, rel)
}

// withoutTraversal removes the columns that SEARCH and CYCLE add, which * omits in the recursive term.
func (s *Scope) withoutTraversal(columns []ScopeColumn) []ScopeColumn {
	for _, r := range s.Relations {
		if r.Alias == traversalAlias {
			columns = slices.DeleteFunc(slices.Clone(columns), func(c ScopeColumn) bool {
				return slices.ContainsFunc(r.Columns, func(added ScopeColumn) bool { return added.Index == c.Index })
			})
		}
	}
	return columns
}

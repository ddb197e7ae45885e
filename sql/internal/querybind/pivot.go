package querybind

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/planner"
	"skein/sql/internal/pivotbind"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// pivotBinder binds PIVOT and UNPIVOT, which derive their columns from those of their inputs.
type pivotBinder struct{ *Selection }

// pivot binds the query that stands for a PIVOT, whose FROM is bound.
func (s pivotBinder) pivot() (*Output, error) {
	clause, err := pivotbind.Read(s.Binder.Reporter, s.Stmt)
	if err != nil {
		return nil, err
	}
	keys, found, err := s.pivotKeys(clause)
	if err != nil {
		return nil, err
	}
	// Bind the aggregates first. The columns that they do not read are left for the groups.
	perKey := s.over(s.From)
	var values []planner.Expr
	for _, n := range clause.Aggregates() {
		e, err := perKey.pivotCell(pivotbind.Cell{Value: n, Conditions: clause.Present()})
		if err != nil {
			return nil, err
		}
		values = append(values, e)
	}
	read := slices.Clone(keys)
	for _, call := range perKey.Context.aggregates.calls {
		read = append(read, call.operands...)
	}
	groups, err := s.pivotGroups(clause, read)
	if err != nil {
		return nil, err
	}
	clause.Found(found)
	cells, err := clause.Cells()
	if err != nil {
		return nil, err
	}
	names, err := s.pivotNames(clause, groups, cells)
	if err != nil {
		return nil, err
	}
	wide := len(cells) > 0 && len(cells) >= len(values)*threshold.PivotEntries.Int()
	if wide {
		if out, err := s.over(s.From).scatter(clause, groups, values, cells, names); out != nil || err != nil {
			return out, err
		}
	}
	s = s.over(s.From)
	if wide && computesAllCells(clause, values) {
		if s, err = perKey.condense(clause, groups, keys, values); err != nil {
			return nil, err
		}
		if cells, err = clause.Cells(); err != nil {
			return nil, err
		}
	}
	s.check, err = s.pivotCheck(clause.Missed(), nil, clause.Location)
	if err != nil {
		return nil, err
	}
	s.groupByTargets(groups, clause.Location)
	for _, cell := range cells {
		e, err := s.pivotCell(cell)
		if err != nil {
			return nil, err
		}
		s.Targets = append(s.Targets, Target{Expr: e})
	}
	for i, name := range names {
		s.Targets[i].Name = name
	}
	return s.bind(nil)
}

// computesAllCells reports whether every row has a cell and the values are plain aggregates. Such a PIVOT also
// computes the cells that the query does not read.
func computesAllCells(clause *pivotbind.Clause, values []planner.Expr) bool {
	return clause.HasAllValues() && !slices.ContainsFunc(values, func(e planner.Expr) bool {
		a, ok := e.(*aggregateRef)
		return !ok || strings.HasSuffix(a.name, aggregate.TopSuffix) // max(x, n) behaves like the slice that it stands for.
	})
}

// pivotNames returns the names of the output columns.
func (s pivotBinder) pivotNames(clause *pivotbind.Clause, groups []Target, cells []pivotbind.Cell) (names []string, _ error) {
	for _, t := range groups {
		names = append(names, t.Name)
	}
	for _, cell := range cells {
		names = append(names, cell.Name)
	}
	switch {
	case len(names) > maxOutputColumns:
		return nil, s.Binder.ErrorAt(sqlstate.ProgramLimitExceeded, clause.Location, "PIVOT returns more than %d columns", maxOutputColumns)
	case len(names) == 0:
		return nil, s.Binder.Unsupported(clause.Location, "a PIVOT without values and without groups").WithHint("It has no columns. List its values with IN.")
	}
	clause.Deduplicate(names)
	return names, nil
}

// over returns a SELECT without clauses over some rows.
func (s pivotBinder) over(from *Source) pivotBinder {
	c := &ExprContext{Scope: from.Scope, aggregates: &aggregates{}, Clause: "SELECT", Subqueries: true}
	return pivotBinder{&Selection{Binder: s.Binder, Stmt: &pgquery.SelectStmt{FromClause: s.Stmt.FromClause}, From: from, Node: from.Node, Context: c}}
}

// groupByTargets begins the select list with the keys of its groups.
func (s pivotBinder) groupByTargets(keys []Target, location int32) {
	s.Targets = slices.Clone(keys)
	for i := range keys {
		s.Stmt.GroupClause = append(s.Stmt.GroupClause, pgquery.MakeAConstIntNode(int64(i+1), location))
	}
}

// pivotKeys binds the expressions of all keys. It also returns the values of each key that is searched.
func (s pivotBinder) pivotKeys(clause *pivotbind.Clause) (keys []planner.Expr, found [][]string, _ error) {
	found = make([][]string, len(clause.Keys))
	for i := range clause.Keys {
		key := &clause.Keys[i]
		exprs, err := s.Binder.Scalar.exprs(key.Exprs, &ExprContext{Scope: s.From.Scope, Clause: "a key of PIVOT"})
		if err != nil {
			return nil, nil, err
		}
		if slices.ContainsFunc(exprs, planner.IsVolatile) {
			return nil, nil, s.Binder.Unsupported(clause.Location, "a random value as the key of PIVOT").WithHint("Compute it in a subquery in FROM.")
		}
		if key.Searched {
			exprs[0], err = s.searchedKey(key, exprs[0], clause.Location)
			if err != nil {
				return nil, nil, err
			}
			found[i], err = s.pivotValues(clause, key, exprs[0])
			if err != nil {
				return nil, nil, err
			}
		}
		keys = append(keys, exprs...)
	}
	return keys, found, nil
}

// pivotGroups returns the columns of GROUP BY, or else those that the keys and the aggregates do not read.
func (s pivotBinder) pivotGroups(clause *pivotbind.Clause, read []planner.Expr) (groups []Target, _ error) {
	if len(s.Stmt.GroupClause) == 0 && len(clause.Keys) > 0 {
		return s.unreadColumns(read, clause.Location), nil
	}
	for _, n := range s.Stmt.GroupClause {
		if n = s.Binder.Scalar.keywordAsName(n, NamesOf(s.From.Scope.Columns)); n.GetColumnRef() == nil {
			return nil, s.Binder.ErrorAt(sqlstate.SyntaxError, syntax.Location(n), "the GROUP BY of PIVOT takes the names of columns")
		}
		e, err := s.Binder.Scalar.Expr(n, s.Context)
		if err != nil {
			return nil, err
		}
		groups = append(groups, Target{e, s.outputName(n, e)})
	}
	return groups, nil
}

func (s pivotBinder) pivotCell(cell pivotbind.Cell) (planner.Expr, error) {
	e, err := s.Binder.Scalar.Expr(cell.Value, &ExprContext{Scope: s.From.Scope, aggregates: s.Context.aggregates, Clause: "PIVOT", Subqueries: true, filters: cell.Conditions})
	if err == nil && !hasAggregate(e) {
		return nil, s.Binder.ErrorAt(sqlstate.GroupingError, syntax.Location(cell.Value), "PIVOT needs an aggregate function before FOR, or after USING")
	}
	return e, err
}

// condense pre-aggregates the source: it computes the values, which are aggregates of s, once for each group and
// combination of keys. It returns a SELECT over the resulting rows, and makes the clause and the groups read them. The
// conditions of the cells are then not tested for each row of the source.
func (s pivotBinder) condense(clause *pivotbind.Clause, groups []Target, keys, values []planner.Expr) (pivotBinder, error) {
	grouped := slices.Clone(groups)
	for _, e := range keys {
		grouped = append(grouped, Target{e, "key"})
	}
	s.groupByTargets(grouped, clause.Location)
	counts := make([]bool, len(values))
	for i, e := range values {
		s.Targets, counts[i] = append(s.Targets, Target{e, "value"}), !e.Nullable()
	}
	out, err := s.bind(nil)
	if err != nil {
		return s, err
	}
	scope := &Scope{}
	for i, f := range out.Fields {
		scope.Columns = append(scope.Columns, ScopeColumn{Name: strconv.Itoa(i), Index: i, Type: f.Type, Null: f.Nullable, traits: out.Traits(i)})
	}
	for i := range groups {
		groups[i].Expr = s.Binder.Types.Traits.Set(planner.ColumnOf(out.Node.Schema(), i), out.Traits(i))
	}
	clause.ReadCondensed(NamesOf(scope.Columns)[len(groups):], counts)
	return s.over(&Source{out.Node, scope, len(out.Fields)}), nil
}

// unreadColumns returns the columns of FROM that none of some expressions reads.
func (s pivotBinder) unreadColumns(exprs []planner.Expr, location int32) (unread []Target) {
	read := map[int]bool{}
	for _, e := range exprs {
		planner.ContainsExpr(e, func(e planner.Expr) bool {
			if c, ok := e.(*planner.Column); ok {
				read[c.Index] = true
			}
			return false
		})
	}
	s.Binder.Scalar.names.dependOn(s.From.Scope, s.From.Scope.Columns...)
	for _, c := range s.From.Scope.Columns {
		if !read[c.Index] {
			unread = append(unread, Target{s.Binder.Scalar.Columns.Column(c, location), c.Name})
		}
	}
	return unread
}

// unpivot binds the query that stands for an UNPIVOT, whose FROM is bound.
func (s pivotBinder) unpivot() (*Output, error) {
	clause, err := pivotbind.Read(s.Binder.Reporter, s.Stmt)
	if err != nil {
		return nil, err
	}
	var rows []pivotbind.Row
	for entries := clause.Keys[0].Entries; len(entries) > 0; {
		n := 1
		for n < len(entries) && s.starModifier(entries[n].GetResTarget()) != "" {
			n++
		}
		more, err := s.unpivotEntry(entries[:n])
		if err != nil {
			return nil, err
		}
		rows, entries = append(rows, more...), entries[n:]
	}
	var read []planner.Expr
	for _, row := range rows {
		read = append(read, row.Values...)
	}
	p := &planner.Project{Input: s.Node}
	var traits []typecheck.Traits
	for _, t := range s.unreadColumns(read, clause.Location) {
		p.Exprs, p.Names, traits = append(p.Exprs, t.Expr), append(p.Names, t.Name), append(traits, s.Binder.Types.Traits.Of(t.Expr))
	}
	node, err := clause.Unpivot(s.Binder.Types, p, rows)
	if err != nil {
		return nil, err
	}
	out := &Output{Node: node, Fields: node.Schema().Fields(), traits: append(traits, typecheck.Traits{})}
	for i := range len(out.Fields) - len(out.traits) {
		values := make([]planner.Expr, len(rows))
		for r, row := range rows {
			values[r] = row.Values[i]
		}
		out.traits = append(out.traits, s.Binder.Types.Traits.OneOf(values...))
	}
	return out, nil
}

// unpivotEntry binds one entry after IN, or a star with its modifiers.
func (s pivotBinder) unpivotEntry(entry []*pgquery.Node) (rows []pivotbind.Row, _ error) {
	t := entry[0].GetResTarget()
	c := &ExprContext{Scope: s.From.Scope, Clause: "UNPIVOT"}
	if calls, err := columnsBinder(s).columnsCalls(t.Val); err != nil {
		return nil, err
	} else if syntax.EndsInStar(t.Val) || calls != nil {
		star := &Selection{Binder: s.Binder, Stmt: &pgquery.SelectStmt{TargetList: entry}, From: s.From, Context: c}
		err := star.SelectList(nil)
		for _, column := range star.Targets {
			rows = append(rows, pivotbind.Row{Name: column.Name, Values: []planner.Expr{column.Expr}})
		}
		return rows, err
	}
	var names []string
	var values []planner.Expr
	for _, n := range pivotbind.Parts(t.Val) {
		if name := n.GetAConst().GetSval(); name != nil {
			n = pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeStrNode(name.Sval)}, syntax.Location(n))
		}
		e, err := s.Binder.Scalar.Expr(n, c)
		if err != nil {
			return nil, err
		}
		name := s.outputName(n, e)
		if n.GetColumnRef() == nil { // An expression is named after its first column.
			planner.ContainsExpr(e, func(e planner.Expr) bool {
				column, ok := e.(*planner.Column)
				if ok {
					name = column.Name
				}
				return ok
			})
		}
		names, values = append(names, name), append(values, e)
	}
	return []pivotbind.Row{{Name: cmp.Or(t.Name, strings.Join(names, "_")), Values: values}}, nil
}

package querybind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// Output is a bound query: its node and the columns it shows.
type Output struct {
	Node    planner.Node
	Fields  []arrow.Field
	places  []int              // the decimal places that each column needs in a UNION; nil if unknown
	untyped []int              // the columns that are text only for lack of a context
	traits  []typecheck.Traits // nil if unknown
}

// Target is one output column of a SELECT.
type Target struct {
	Expr planner.Expr
	Name string
}

// Selection is a SELECT while it is bound.
type Selection struct {
	location []Target // of the rows that FOR UPDATE locks

	Binder  *Binder
	Stmt    *pgquery.SelectStmt
	From    *Source
	Node    planner.Node
	Context *ExprContext // of the select list
	Targets []Target
	keys    []planner.SortKey  // over targets, hidden ones last
	visible int                // targets before the hidden ones
	places  []int              // see Output
	untyped []int              // see Output
	traits  []typecheck.Traits // see Output
	types   []arrow.DataType   // of the visible targets as they were bound
	on      []int              // targets of DISTINCT ON
	check   planner.Expr       // stands for the HAVING of a PIVOT, or is nil

	categories []catalog.Categories // of the keys that ORDER BY has written

	candidates bool // the caller picks among the columns of the stars
}

// SelectStmt binds a SELECT or VALUES. wanted has the types for untyped output columns, such as those of the target of
// INSERT ... SELECT. Nil and missing entries stand for text.
func (b *Binder) SelectStmt(stmt *pgquery.SelectStmt, wanted []arrow.DataType) (_ *Output, err error) {
	defer func() {
		if err == nil {
			err = b.Resolver.Denied()
		}
	}()
	if stmt.Op != pgquery.SetOperation_SETOP_NONE {
		if err := b.OnlyFields(stmt, "op", "all", "larg", "rarg", "target_list", "sort_clause", "limit_offset", "limit_count", "limit_option", "with_clause"); err != nil {
			return nil, err
		}
		return b.setOps.setOperation(stmt, wanted)
	}
	if len(stmt.LockingClause) > 0 && b.CTEs.steps.bindLock != nil {
		return b.CTEs.lockingSubquery(stmt, wanted)
	}
	if err := b.OnlyFields(stmt, "distinct_clause", "target_list", "from_clause", "where_clause", "group_clause", "group_distinct",
		"having_clause", "values_lists", "sort_clause", "limit_offset", "limit_count", "limit_option", "with_clause", "window_clause"); err != nil {
		return nil, err
	}
	restore, err := b.CTEs.With(stmt.WithClause)
	defer restore()
	if err != nil {
		return nil, err
	}
	if len(stmt.ValuesLists) > 0 {
		return b.values(stmt, wanted)
	}
	s := &Selection{Binder: b, Stmt: stmt}
	defer b.SkipCalls(b.Statement().Marker(stmt) == "describe")()
	s.From, err = b.from(stmt.FromClause)
	if err != nil {
		return nil, err
	}
	s.Node = s.From.Node
	s.Context = &ExprContext{Scope: s.From.Scope, aggregates: &aggregates{}, Clause: "SELECT", Sets: true, Subqueries: true, windows: true}
	for _, w := range stmt.WindowClause {
		s.Context.named = append(s.Context.named, w.GetWindowDef())
	}
	switch b.Statement().Marker(stmt) {
	case "pivot":
		return pivotBinder{s}.pivot()
	case "unpivot":
		return pivotBinder{s}.unpivot()
	case "summarize":
		return s.summarize()
	case "describe":
		return s.describe(), nil
	}
	return s.bind(wanted)
}

// exprSubquery binds the SELECT of a subquery in an expression.
func (b *Binder) exprSubquery(stmt *pgquery.SelectStmt, location int32) (*Output, error) {
	if !b.budget.take() {
		return nil, b.ErrorAt(sqlstate.ProgramLimitExceeded, location, "the statement has more than %d subqueries and table references", MaxTableRefs)
	}
	return b.SelectStmt(stmt, nil)
}

// bind binds the clauses in their logical order of evaluation.
func (s *Selection) bind(wanted []arrow.DataType) (*Output, error) {
	if err := s.FilterRows(); err != nil {
		return nil, err
	}
	s.expectSets()
	if err := s.SelectList(wanted); err != nil {
		return nil, err
	}
	s.Targets = append(s.Targets, s.location...)
	s.visible = len(s.Targets)
	for _, t := range s.Targets { // Record this now, because later steps copy the expressions, and the copies have no recorded digits or traits.
		s.places = append(s.places, s.Binder.Types.Decimals.NeededPlaces(t.Expr))
		s.types, s.traits = append(s.types, t.Expr.Type()), append(s.traits, s.Binder.Types.Traits.Of(t.Expr))
	}
	if err := s.orderBy(); err != nil {
		return nil, err
	}
	if s.location != nil && len(s.Context.aggregates.calls) > 0 {
		return nil, s.Binder.Unsupported(-1, "FOR UPDATE with aggregate functions")
	}
	if err := s.bindDistinctOn(); err != nil {
		return nil, err
	}
	qualified, err := s.bindQualify()
	if err != nil {
		return nil, err
	}
	if err := s.group(); err != nil {
		return nil, err
	}
	if err := s.planSubqueriesAndWindows(); err != nil {
		return nil, err
	}
	if qualified {
		if err := s.filterWindows(); err != nil {
			return nil, err
		}
	}
	if err := s.planSets(); err != nil {
		return nil, err
	}
	for i, t := range s.Targets {
		folded, err := s.Binder.Build.Fold(t.Expr)
		if err != nil {
			return nil, err
		}
		s.Targets[i].Expr = folded
		if i >= s.visible {
			s.Targets[i].Expr = sortableField(folded)
		}
	}
	distinct, err := s.distinct()
	if err != nil {
		return nil, err
	}
	if err := sortByCategories(s); err != nil {
		return nil, err
	}
	s.project()
	if distinct {
		s.Node = ir.Distinct(s.Node, len(s.Targets))
	}
	if err := s.distinctOn(); err != nil {
		return nil, err
	}
	return s.finish(s.visible)
}

// finish sorts, limits and drops hidden columns.
func (s *Selection) finish(visible int) (*Output, error) {
	if s.Stmt.LimitOption == pgquery.LimitOption_LIMIT_OPTION_WITH_TIES {
		if err := s.limitWithTies(); err != nil {
			return nil, err
		}
		s.Stmt = &pgquery.SelectStmt{}
	}
	if len(s.keys) > 0 {
		s.Node = sortRows(s.Node, s.keys)
	}
	var err error
	s.Node, err = s.Binder.Limits.limit(s.Stmt, s.limitScope(), s.Node)
	if err != nil {
		return nil, err
	}
	s.Node = effectsAfterLimit(s.Node)
	if err := s.Binder.Decorrelator.CheckSize(s.Node); err != nil {
		return nil, err
	}
	schema := s.Node.Schema()
	out := &Output{Node: s.Node, Fields: schema.Fields()[:visible:visible], places: s.places, untyped: s.untyped, traits: s.traits}
	if schema.NumFields() > visible {
		p := &planner.Project{Input: s.Node}
		for i := range visible {
			p.Exprs = append(p.Exprs, planner.ColumnOf(schema, i))
			p.Names = append(p.Names, schema.Field(i).Name)
		}
		out.Node = p
	}
	out.Fields = append([]arrow.Field(nil), out.Fields...)
	for i, dt := range s.types { // Folding and grouping do not distinguish alias types.
		if i < visible && !sqltype.SameAlias(dt, out.Fields[i].Type) {
			out.Fields[i].Type = dt
		}
	}
	return out, nil
}

// FilterRows binds the WHERE clause.
func (s *Selection) FilterRows() (err error) {
	var cond planner.Expr
	if s.Stmt.WhereClause != nil {
		cond, err = columnsBinder{s}.forAllColumns(s.Stmt.WhereClause, &ExprContext{Scope: s.From.Scope, Clause: "WHERE", Subqueries: true, aliases: s.Stmt.TargetList})
		if err != nil {
			return err
		}
		if cond, err = s.Binder.Types.ToBoolean(cond, "WHERE"); err != nil {
			return err
		}
	}
	s.Node, err = s.Binder.Decorrelator.Where(s.Node, cond)
	return err
}

// SelectList binds the output columns, expanding stars.
func (s *Selection) SelectList(wanted []arrow.DataType) error {
	first := 0 // of the targets of the last entry
	var star *pgquery.Node
	for i, n := range s.Stmt.TargetList {
		if len(s.Targets) > maxOutputColumns {
			break
		}
		t := n.GetResTarget()
		if err := s.Binder.OnlyFields(t, "name", "val"); err != nil {
			return err
		}
		s.Context.aliases = s.Stmt.TargetList[:i]
		if s.starModifier(t) != "" {
			if err := s.modifyStar(t, star, first, wanted); err != nil {
				return err
			}
			continue
		}
		first, star = len(s.Targets), t.Val
		if done, err := (columnsBinder{s}).selectColumns(t); err != nil {
			return err
		} else if done {
			continue
		}
		if done, err := s.selectFields(t.Val); err != nil {
			return err
		} else if done {
			continue
		}
		if done, err := selectUnnested(s, t); err != nil {
			return err
		} else if done {
			continue
		}
		if ref, ok := isStar(t.Val); ok {
			columns, err := s.Binder.Scalar.Columns.starTargets(ref, s.From.Scope)
			if err != nil {
				return err
			}
			if err := s.Binder.Scalar.step(len(columns)); err != nil {
				return err
			}
			s.Targets = append(s.Targets, columns...)
			continue
		}
		e, err := s.outputValue(t.Val, len(s.Targets), wanted)
		if err != nil {
			return err
		}
		name := t.Name
		if name == "" {
			name = s.outputName(t.Val, e)
		}
		s.Targets = append(s.Targets, Target{s.Binder.Scalar.Columns.groupingSets[s.From.Scope].output(t.Val, e), name})
	}
	if len(s.Targets) > maxOutputColumns {
		return s.Binder.ErrorAt(sqlstate.ProgramLimitExceeded, syntax.Location(s.Stmt.TargetList[0]), "the select list has more than %d columns", maxOutputColumns).
			WithHint("Select fewer columns.")
	}
	if list := s.Stmt.TargetList; len(s.Targets) == 0 && len(list) > 1 && s.starModifier(list[1].GetResTarget()) != "" {
		return s.Binder.ErrorAt(sqlstate.SyntaxError, syntax.Location(list[1]), "EXCLUDE leaves no columns")
	}
	s.Context.aliases = s.Stmt.TargetList
	for i := 0; i < len(s.Targets) && !s.candidates; i++ { // EXCLUDE and REPLACE have been applied.
		s.Binder.Resolver.read(s.Targets[i].Expr)
	}
	return nil
}

// outputValue binds the expression of the output column with an ordinal.
func (s *Selection) outputValue(n *pgquery.Node, at int, wanted []arrow.DataType) (planner.Expr, error) {
	e, err := s.Binder.Scalar.Expr(n, s.Context)
	if err != nil || !typecheck.IsUntyped(e) {
		return e, err
	}
	traits := s.Binder.Types.Traits.Of(e)
	if at < len(wanted) && wanted[at] != nil {
		e, err = s.Binder.Types.DuckDB.InferOrText(e, wanted[at])
	} else {
		s.untyped = append(s.untyped, at)
		e, err = s.Binder.Types.DefaultToText(e)
	}
	if err != nil {
		return nil, err
	}
	return s.Binder.Types.Traits.Set(e, traits), nil
}

// ordinal is the output column that an integer in GROUP BY or ORDER BY names.
func (s *Selection) ordinal(c *pgquery.A_Const, clause string) (*Target, error) {
	if c.Isnull || c.GetIval() == nil {
		return nil, s.Binder.ErrorAt(sqlstate.SyntaxError, c.Location, "a constant in %s must be the number of an output column", clause)
	}
	i := int(c.GetIval().Ival)
	if i < 1 || i > s.visible {
		return nil, s.Binder.ErrorAt(sqlstate.InvalidColumnReference, c.Location, "%s position %d is not in the select list", clause, i)
	}
	return &s.Targets[i-1], nil
}

// outputNamed is the visible output column of a name, -1 if there is none.
func (s *Selection) outputNamed(name string, location int32) (int, error) {
	name, err := s.outputSpelling(name, location)
	if err != nil {
		return -1, err
	}
	found := -1
	for i, t := range s.Targets[:s.visible] {
		if t.Name != name {
			continue
		}
		if found >= 0 && !s.sameOutput(s.Targets[found].Expr, t.Expr) {
			return -1, s.Binder.ErrorAt(sqlstate.AmbiguousColumn, location, "%q names several output columns", name)
		}
		if found < 0 {
			found = i
		}
	}
	return found, nil
}

// plainName is the name when a node is an unqualified column reference.
func plainName(n *pgquery.Node) (string, *pgquery.ColumnRef) {
	ref := n.GetColumnRef()
	if ref == nil || len(ref.Fields) != 1 || ref.Fields[0].GetString_() == nil {
		return "", nil
	}
	return ref.Fields[0].GetString_().Sval, ref
}

// project computes the targets, unless the node already has just them.
func (s *Selection) project() {
	if s.projected() {
		return
	}
	p := &planner.Project{Input: s.Node}
	for _, t := range s.Targets {
		p.Exprs = append(p.Exprs, t.Expr)
		p.Names = append(p.Names, t.Name)
	}
	if len(s.Stmt.FromClause) > 0 || s.Node != s.From.Node {
		s.Node = p
		s.Binder.Decorrelator.NoteProjection(p)
		return
	}
	// Without FROM, the targets become a single row of Values.
	fields := make([]arrow.Field, len(p.Exprs))
	for i, e := range p.Exprs {
		fields[i] = arrow.Field{Name: p.Names[i], Type: e.Type(), Nullable: e.Nullable()}
	}
	s.Node = &planner.Values{Fields: arrow.NewSchema(fields, nil), Rows: [][]planner.Expr{p.Exprs}}
}

// projected reports whether the targets are the node's columns as they are.
func (s *Selection) projected() bool {
	for i, t := range s.Targets {
		if c, ok := t.Expr.(*planner.Column); !ok || c.Index != i {
			return false
		}
	}
	schema := s.Node.Schema()
	if len(s.Targets) != schema.NumFields() {
		return false
	}
	for i, t := range s.Targets {
		if schema.Field(i).Name != t.Name {
			return false
		}
	}
	return true
}

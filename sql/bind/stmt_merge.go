package bind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

func init() {
	register((*binder).merge)
}

// The actions of a MERGE, as merge_action() returns them.
const (
	MergeInsert = "INSERT"
	MergeUpdate = "UPDATE"
	MergeDelete = "DELETE"
)

// Merge inserts, updates and deletes rows of Table. Source has one row per action,
// with these columns:
//
//   - the tablet and the id of the stored row, which are NULL for an insert;
//   - one value per column of the table: the new row, or the old row of a delete;
//   - the action;
//   - with Returning, the columns of USING;
//   - with Checks.Replaced, the stored row;
//   - the old values of the columns of ForeignKeys, and then of Referenced.
//
// Returning's columns are Source's after the first two.
type Merge struct {
	Table       *catalog.Table
	Source      planner.Node
	Returning   *Returning
	Referenced  []int // as in Update
	ForeignKeys []int // as in Update
	Checks      MergeChecks
}

func (*Merge) explainable() {}

func (m *Merge) substitute(s *substitution) (Statement, error) {
	out := *m
	var err error
	out.Source, err = s.node(m.Source)
	if err != nil {
		return nil, err
	}
	if err = s.rowChecks(&out.Checks.Inserted, &out.Checks.Updated, &out.Checks.Replaced, &out.Checks.Deleted); err != nil {
		return nil, err
	}
	out.Returning, err = s.returning(m.Returning)
	return &out, err
}

const (
	whenMatched    = pgquery.MergeMatchKind_MERGE_WHEN_MATCHED
	whenOnlyTarget = pgquery.MergeMatchKind_MERGE_WHEN_NOT_MATCHED_BY_SOURCE
	whenOnlySource = pgquery.MergeMatchKind_MERGE_WHEN_NOT_MATCHED_BY_TARGET
)

// merging is a MERGE while it is bound. It joins the target with the source, chooses a
// WHEN clause for each row, and computes each column with a CASE over that choice.
type merging struct {
	*binder
	stmt     *pgquery.MergeStmt
	table    *catalog.Table
	node     planner.Node
	policies targetPolicies
	targets  []*querybind.Relation // the table's columns in the clauses, and in RETURNING
	commands privilege.Set         // of the WHEN clauses
	// joined has the target's columns, tablet and row id, then the source's columns and a
	// marker that is NULL without a source row.
	joined *arrow.Schema
	scopes map[pgquery.MergeMatchKind]*querybind.Scope // the names that each kind of clause sees
	// skips are conditions that are true for the rows which do not reach the expression that is being bound.
	skips    []planner.Expr
	assigned assignedColumns
	// assigning has the numbers of the clauses that give each column a value.
	assigning map[int][]int64
}

// merge applies the SELECT policies to the target. For a PostgreSQL client, it does so only if the statement reads
// a column of the target. They filter the scan, which is bound before the clauses, so the statement may be bound twice.
func (b *binder) merge(stmt *pgquery.MergeStmt) (*Merge, error) {
	if err := b.OnlyFields(stmt, "relation", "source_relation", "join_condition", "merge_when_clauses", "returning_list", "with_clause"); err != nil {
		return nil, err
	}
	m, before := &merging{binder: b, stmt: stmt}, b.RowSecurity
	out, err := m.bind(true)
	if err != nil || !b.Semantics.Has(semantics.BlindMerge) || !m.policies.policies.Apply() || slices.ContainsFunc(m.targets, (*querybind.Relation).Read) {
		return out, err
	}
	b.RowSecurity = before
	return (&merging{binder: b, stmt: stmt}).bind(false)
}

// bind binds the statement, with or without the SELECT policies of the target.
func (m *merging) bind(selects bool) (*Merge, error) {
	if m.hasShortForms() {
		m.nameSource()
	}
	b, stmt := m.binder, m.stmt
	m.assigned, m.assigning = assignedColumns{}, map[int][]int64{}
	restore, err := b.CTEs.With(stmt.WithClause)
	defer restore()
	if err != nil {
		return nil, err
	}
	if err := m.joinSource(selects); err != nil {
		return nil, err
	}
	chosen, err := m.chooseClause()
	if err != nil {
		return nil, err
	}
	rows, err := m.actions(chosen)
	if err != nil {
		return nil, err
	}
	out := &Merge{Table: m.table}
	if len(stmt.ReturningList) > 0 {
		out.Returning, err = m.returned(rows)
		if err != nil {
			return nil, err
		}
	}
	out.Checks, err = m.policies.merge(m.commands, out.Returning != nil)
	if err != nil {
		return nil, err
	}
	var stored []int
	if out.Checks.Replaced != nil {
		_, stored = querybind.TableRelation(m.table, -1)
		out.Checks.StoredAt = len(rows.Exprs)
	}
	out.Referenced, out.ForeignKeys = b.referenced(m.table, nil), foreignKeyColumns(m.table, nil)
	for _, at := range slices.Concat(stored, out.ForeignKeys, out.Referenced) {
		rows.Exprs, rows.Names = append(rows.Exprs, planner.ColumnOf(m.joined, at)), append(rows.Names, m.table.Columns[at].Name)
	}
	out.Source = b.Build.WithCTEs(withPadding(m, rows, chosen))
	return out, nil
}

// withPadding restores the padding of the values that the chosen clause of each row assigns.
func withPadding(m *merging, rows *planner.Project, chosen planner.Expr) planner.Node {
	if len(m.assigned) == 0 {
		return rows
	}
	width := len(rows.Exprs)
	rows.Exprs, rows.Names = append(rows.Exprs, chosen), append(rows.Names, "when_clause")
	assigns := func(at int) planner.Expr {
		var clauses []planner.Expr
		for _, number := range m.assigning[at] {
			clauses = append(clauses, ir.CompareInt("=", planner.ColumnOf(rows.Schema(), width), number))
		}
		return planner.Or(clauses...)
	}
	padded := padding{b: m.binder, table: m.table, assigned: m.assigned, first: 2, assigns: assigns}.restore(rows)
	return ir.FirstColumns(padded, width)
}

// joinKind keeps the unmatched rows of a side only if a clause acts on them.
func (m *merging) joinKind() planner.JoinKind {
	acts := func(kind pgquery.MergeMatchKind) bool {
		return slices.ContainsFunc(m.stmt.MergeWhenClauses, func(n *pgquery.Node) bool {
			when := n.GetMergeWhenClause()
			return when.MatchKind == kind && when.CommandType != pgquery.CmdType_CMD_NOTHING
		})
	}
	switch {
	case acts(whenOnlyTarget) && acts(whenOnlySource):
		return planner.FullJoin
	case acts(whenOnlyTarget):
		return planner.LeftJoin
	case acts(whenOnlySource):
		return planner.RightJoin
	}
	return planner.InnerJoin
}

var mergePrivileges = map[pgquery.CmdType]privilege.Set{
	pgquery.CmdType_CMD_INSERT: privilege.Insert, pgquery.CmdType_CMD_UPDATE: privilege.Update, pgquery.CmdType_CMD_DELETE: privilege.Delete,
}

func (m *merging) joinSource(selects bool) error {
	for _, n := range m.stmt.MergeWhenClauses {
		m.commands |= mergePrivileges[n.GetMergeWhenClause().CommandType]
	}
	stored, table, err := m.targetScan(m.stmt.Relation, m.commands|privilege.Select)
	if err != nil {
		return err
	}
	m.policies, err = policiesOf(m.binder, table, m.stmt.Relation.Location, selects)
	if err != nil {
		return err
	}
	m.targets = append(m.targets, stored.Scope.Relations[0])
	if err := m.policies.restrict(stored, 0); err != nil {
		return err
	}
	using, err := m.FromItem(m.stmt.SourceRelation)
	if err != nil {
		return err
	}
	m.table = table
	if m.hasShortForms() {
		if err := m.spellOut(stored.Scope, using.Scope); err != nil {
			return err
		}
	}
	marked := ir.Identity(using.Node)
	marked.Exprs, marked.Names = append(marked.Exprs, planner.BoolLiteral(true)), append(marked.Names, "in_source")
	both, err := m.Joins.JoinOn(m.joinKind(), stored, &querybind.Source{Node: marked, Scope: using.Scope, Width: len(marked.Exprs)}, m.stmt.JoinCondition)
	if err != nil {
		return err
	}
	m.node = ir.FirstColumns(both.Node, both.Width)
	m.joined = m.node.Schema()
	all, n := both.Scope, len(table.Columns)
	m.scopes = map[pgquery.MergeMatchKind]*querybind.Scope{
		whenMatched:    all,
		whenOnlyTarget: {Relations: all.Relations[:1], Columns: all.Columns[:n]},
		whenOnlySource: {Relations: all.Relations[1:], Columns: all.Columns[n:]},
	}
	return nil
}

// chooseClause adds the number of each row's first applicable clause as a column, which
// it returns. It drops the rows that get no action.
func (m *merging) chooseClause() (planner.Expr, error) {
	number := func(n int) planner.Expr { return &planner.Literal{Value: int64(n), DataType: catalog.BigInt} }
	choice := &planner.Case{Else: number(0), DataType: catalog.BigInt}
	closed := map[pgquery.MergeMatchKind]bool{}
	for i, n := range m.stmt.MergeWhenClauses {
		when := n.GetMergeWhenClause()
		if closed[when.MatchKind] {
			return nil, m.ErrorAt(sqlstate.SyntaxError, -1, "WHEN clause %d is unreachable: it follows a clause of the same kind without a condition", i+1)
		}
		closed[when.MatchKind] = when.Condition == nil
		applies, err := m.applies(when, choice.Whens)
		if err != nil {
			return nil, err
		}
		then := number(i + 1)
		if when.CommandType == pgquery.CmdType_CMD_NOTHING {
			then = number(0)
		}
		choice.Whens = append(choice.Whens, planner.When{Cond: applies, Then: then})
	}
	p, at := ir.Identity(m.node), m.joined.NumFields()
	p.Exprs, p.Names = append(p.Exprs[:at], choice), append(p.Names[:at], "when_clause")
	chosen := planner.ColumnOf(p.Schema(), at)
	m.node = &planner.Filter{Input: p, Predicate: ir.CompareInt(">", chosen, 0)}
	return chosen, nil
}

// applies returns the condition under which a clause applies to a joined row.
func (m *merging) applies(when *pgquery.MergeWhenClause, earlier []planner.When) (planner.Expr, error) {
	test := func(name string, column int) planner.Expr {
		return &planner.Call{Func: name, Args: []planner.Expr{planner.ColumnOf(m.joined, column)}, DataType: catalog.Boolean}
	}
	rowID, marker := len(m.table.Columns)+1, m.joined.NumFields()-1
	kind := planner.And(test("is not null", rowID), test("is not null", marker))
	switch when.MatchKind {
	case whenOnlyTarget:
		kind = test("is null", marker)
	case whenOnlySource:
		kind = test("is null", rowID)
	}
	if when.Condition == nil {
		return kind, nil
	}
	m.skips = []planner.Expr{&planner.Call{Func: "not", Args: []planner.Expr{kind}, DataType: catalog.Boolean}}
	for _, w := range earlier {
		m.skips = append(m.skips, w.Cond)
	}
	cond, err := m.value(when, when.Condition)
	if err != nil {
		return nil, err
	}
	if cond, err = m.Types.ToBoolean(cond, "WHEN"); err != nil {
		return nil, err
	}
	// Unlike AND, a CASE keeps the condition from failing on rows of another kind.
	return &planner.Case{Whens: []planner.When{{Cond: kind, Then: cond}}, Else: planner.BoolLiteral(false), DataType: catalog.Boolean}, nil
}

// value binds an expression of a clause and joins its subqueries to the rows.
func (m *merging) value(when *pgquery.MergeWhenClause, n *pgquery.Node) (planner.Expr, error) {
	e, err := m.Scalar.Expr(n, &querybind.ExprContext{Scope: m.scopes[when.MatchKind], Clause: "MERGE", Subqueries: true})
	if err != nil {
		return nil, err
	}
	traits := m.Types.Traits.Of(e)
	m.node, e, err = m.Decorrelator.AttachUnless(m.node, e, m.skips)
	if err == nil && n.GetMultiAssignRef() != nil {
		m.node, e = asColumn(m.node, e, m.skips)
		m.Types.Traits.Set(e, traits)
	}
	return e, err
}

// actions computes the columns of Merge.Source, up to the action.
func (m *merging) actions(chosen planner.Expr) (*planner.Project, error) {
	n := len(m.table.Columns)
	branches := make([][]planner.When, n+1) // by column, then those of the action
	for i, clause := range m.stmt.MergeWhenClauses {
		m.skips = []planner.Expr{ir.CompareInt("<>", chosen, int64(i+1))}
		row, action, err := m.newRow(clause.GetMergeWhenClause())
		if err != nil {
			return nil, err
		}
		if row == nil {
			continue
		}
		for at, e := range append(row, textLiteral(action)) {
			if e != nil {
				m.assigning[at] = append(m.assigning[at], int64(i+1))
				branches[at] = append(branches[at], planner.When{Cond: ir.CompareInt("=", chosen, int64(i+1)), Then: e})
			}
		}
	}
	p := &planner.Project{Input: m.node}
	add := func(name string, e planner.Expr, whens []planner.When) {
		if len(whens) > 0 {
			e = &planner.Case{Whens: whens, Else: e, DataType: e.Type()}
		}
		p.Exprs, p.Names = append(p.Exprs, e), append(p.Names, name)
	}
	add(planner.TabletName, planner.ColumnOf(m.joined, n), nil)
	add(planner.RowIDName, planner.ColumnOf(m.joined, n+1), nil)
	for at, c := range m.table.Columns {
		add(c.Name, planner.ColumnOf(m.joined, at), branches[at])
	}
	add("merge_action", textLiteral(MergeDelete), branches[n])
	return p, nil
}

// newRow binds the values that a clause stores, with nil for a column that stays. The
// row is nil for DELETE and DO NOTHING.
func (m *merging) newRow(when *pgquery.MergeWhenClause) (row []planner.Expr, action string, err error) {
	switch when.CommandType {
	case pgquery.CmdType_CMD_UPDATE:
		row, err = m.assigner().noting(m.assigned).assignments(m.table, when.TargetList, func(n *pgquery.Node, _ arrow.DataType) (planner.Expr, error) {
			return m.value(when, n)
		})
		return row, MergeUpdate, err
	case pgquery.CmdType_CMD_INSERT:
		row, err = m.insertedRow(when)
		return row, MergeInsert, err
	}
	return nil, "", nil
}

func (m *merging) insertedRow(when *pgquery.MergeWhenClause) ([]planner.Expr, error) {
	into := &insertion{binder: m.binder, table: m.table, location: m.stmt.Relation.Location, override: when.Override, assigned: m.assigned}
	if err := into.namedColumns(when.TargetList); err != nil {
		return nil, err
	}
	location := int32(-1)
	if extra := len(into.columns); len(when.Values) > extra {
		location = syntax.Location(when.Values[extra])
	}
	if err := into.width(len(when.Values), location); err != nil {
		return nil, err
	}
	values := make([]planner.Expr, len(when.Values))
	for i, n := range when.Values {
		if n.GetSetToDefault() != nil {
			continue
		}
		var err error
		values[i], err = m.value(when, n)
		if err != nil {
			return nil, err
		}
	}
	return into.row(values)
}

// returned appends the source's columns to rows and binds RETURNING. There, * lists the
// source's columns before the target's.
func (m *merging) returned(rows *planner.Project) (*Returning, error) {
	n := len(m.table.Columns)
	for at := n + 2; at < m.joined.NumFields()-1; at++ {
		rows.Exprs, rows.Names = append(rows.Exprs, planner.ColumnOf(m.joined, at)), append(rows.Names, m.joined.Field(at).Name)
	}
	stored, _ := querybind.TargetRelation(m.table, m.stmt.Relation.Location)
	m.targets = append(m.targets, stored)
	if err := m.Resolver.ApplyAlias(stored, m.stmt.Relation.Alias); err != nil {
		return nil, err
	}
	// The action takes the place of the tablet and the row id, so the source moves by one.
	names, err := m.binder.Joins.Joined(&querybind.Scope{Relations: []*querybind.Relation{stored}}, m.scopes[whenOnlySource], -1)
	if err != nil {
		return nil, err
	}
	names.Columns = append(names.Columns, stored.Columns...)
	m.Scalar.MergeAction = &planner.Column{Index: n, Name: "merge_action", DataType: catalog.Text}
	defer func() { m.Scalar.MergeAction = nil }()
	return m.returning(m.stmt.ReturningList, names)
}

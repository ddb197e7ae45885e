package bind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
)

// change is an UPDATE or DELETE that is being bound. It is a selection over the target table and the tables of FROM or
// USING. The scan of the target also returns the tablet and the id of each row.
type change struct {
	*querybind.Selection
	binder   *binder
	table    *catalog.Table
	target   *querybind.Relation
	policies targetPolicies
}

// targetScan scans all columns of the table of an UPDATE or DELETE, and the tablet and id of each row, which the
// statement cannot name. The last arguments are passed to RequireTarget.
func (b *binder) targetScan(r *pgquery.RangeVar, wanted privilege.Set, clauses ...*pgquery.Node) (*querybind.Source, *catalog.Table, error) {
	if err := b.CheckTableRef(r, "alias"); err != nil {
		return nil, nil, err
	}
	t, err := b.Resolver.TargetTable(r)
	if err != nil {
		return nil, nil, err
	}
	if b.Resolver.Explaining { // The plan shows statistics of the table.
		wanted |= privilege.Select
	}
	if err := b.Resolver.RequireTarget(t, r, wanted, clauses...); err != nil {
		return nil, nil, err
	}
	rel, projection := querybind.TargetRelation(t, r.Location)
	if err := b.Resolver.ApplyAlias(rel, r.Alias); err != nil {
		return nil, nil, err
	}
	projection = append(projection, planner.TabletColumn, planner.RowIDColumn)
	scan := &planner.Scan{Table: t, Alias: rel.Alias, Projection: projection}
	return &querybind.Source{Node: scan, Scope: &querybind.Scope{Relations: []*querybind.Relation{rel}, Columns: rel.Columns}, Width: len(projection)}, t, nil
}

// change binds what UPDATE and DELETE share: the tables and the condition. action is UPDATE or DELETE, and lists has
// the statement's other expressions. selects says that the SELECT policies apply; see bindChange.
func (b *binder) change(r *pgquery.RangeVar, others []*pgquery.Node, where *pgquery.Node, action privilege.Set, lists []*pgquery.Node, selects bool) (*change, error) {
	from, t, err := b.targetScan(r, action, append(slices.Concat(lists, others), where)...)
	if err != nil {
		return nil, err
	}
	target := from.Scope.Relations[0]
	policies, err := policiesOf(b, t, r.Location, selects)
	if err == nil {
		err = policies.restrict(from, action)
	}
	if err != nil {
		return nil, err
	}
	for _, item := range others {
		right, err := b.FromItem(item)
		if err != nil {
			return nil, err
		}
		if from, err = b.Joins.Cross(from, right); err != nil {
			return nil, err
		}
	}
	s := &querybind.Selection{Binder: b.Binder, Stmt: &pgquery.SelectStmt{WhereClause: where}, From: from, Node: from.Node}
	s.Context = &querybind.ExprContext{Scope: from.Scope, Clause: action.String(), Subqueries: true}
	if err := s.FilterRows(); err != nil {
		return nil, err
	}
	return &change{s, b, t, target, policies}, nil
}

// location returns the tablet and the id of the changed row.
func (c *change) location() []querybind.Target { return locationAt(len(c.table.Columns)) }

// locationAt returns the tablet and the id of a row, which are in column n and the next one.
func locationAt(n int) []querybind.Target {
	return []querybind.Target{
		{Expr: &planner.Column{Index: n, Name: planner.TabletName, DataType: catalog.BigInt}, Name: planner.TabletName},
		{Expr: &planner.Column{Index: n + 1, Name: planner.RowIDName, DataType: catalog.BigInt}, Name: planner.RowIDName},
	}
}

// columns are the output columns of a FROM entry as they are.
func (c *change) columns(of []querybind.ScopeColumn) []querybind.Target {
	out := make([]querybind.Target, len(of))
	for i, col := range of {
		out[i] = querybind.Target{Expr: c.Binder.Scalar.Columns.Column(col.Unguarded(), -1), Name: col.Name}
	}
	return out
}

// oldValues are stored columns of the changed row.
func (c *change) oldValues(ordinals []int) (out []querybind.Target) {
	for _, at := range ordinals {
		out = append(out, querybind.Target{Expr: c.Binder.Scalar.Columns.Column(c.From.Scope.Relations[0].Columns[at].Unguarded(), -1), Name: c.table.Columns[at].Name})
	}
	return out
}

func (c *change) projectTargets(targets []querybind.Target) planner.Node {
	p := &planner.Project{Input: c.Node}
	for _, t := range targets {
		p.Exprs, p.Names = append(p.Exprs, t.Expr), append(p.Names, t.Name)
	}
	return p
}

// asColumn adds e to node as a column, so that its readers share one evaluation. The column is
// NULL where one of skips is true.
func asColumn(node planner.Node, e planner.Expr, skips []planner.Expr) (planner.Node, planner.Expr) {
	for _, skip := range skips {
		e = &planner.Case{Whens: []planner.When{{Cond: skip, Then: &planner.Literal{DataType: e.Type()}}}, Else: e, DataType: e.Type()}
	}
	p := ir.Identity(node)
	p.Exprs, p.Names = append(p.Exprs, e), append(p.Names, "row")
	return p, planner.ColumnOf(p.Schema(), len(p.Exprs)-1)
}

// referenced is catalog.Table.Referenced for all foreign keys.
func (b *binder) referenced(t *catalog.Table, assigned []int) []int {
	return t.Referenced(b.Env.Relations.ReferencesTo(t), assigned)
}

package querybind

import (
	"cmp"
	"errors"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/types/arrowtype"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
	"skein/sqlstate"
)

// This file is the one place that applies row-level security. Every scan of a stored table passes through
// RowPolicies.Restrict, and a statement with any other scan of a table that has policies is refused.

// RowSecurity is a Binder's state for the policies in its statement.
type RowSecurity struct {
	// Applies says that policies restrict a table of the statement.
	Applies bool
	// Failure is an error that a policy or a barrier view raises regardless of the row, or nil. Each execution must
	// return it at once. Otherwise the error would reveal that a hidden row has met the statement's conditions.
	Failure error

	binding []boundCondition // outermost first
}

// boundCondition is a condition of a policy that is being bound.
type boundCondition struct {
	table     catalog.TableID
	condition *catalog.View
	reader    *catalog.Table
	definer   *definer
}

// RowPolicies are the policies of one table for the role that reads it at one place of a statement.
type RowPolicies struct {
	b        *Binder
	table    *catalog.Table
	present  *catalog.Table // nil if the role sees all rows
	policies []catalog.Policy
	reader   *catalog.Table // the view whose owner is that role, or nil
	location int32
	// namesakes are the policies of the tables that have since taken the name of a historical table. Their columns are
	// matched by name.
	namesakes []*RowPolicies
	byName    bool
}

// PolicyClause chooses a condition of a policy.
type PolicyClause int

// The clauses. A policy without WITH CHECK checks its USING.
const (
	Using PolicyClause = iota
	WithCheck
)

// PolicyCondition is a condition that a row must meet.
type PolicyCondition struct {
	// Policy is the name of a restrictive policy, or "" for all permissive ones.
	Policy string
	// Holds may be NULL, which counts as false. It may contain subqueries.
	Holds planner.Expr
}

// Policies looks up the policies of a table. Beneath a view, they are those of the view's owner.
func (b *Binder) Policies(t *catalog.Table, location int32) (*RowPolicies, error) {
	p := &RowPolicies{b: b, table: t, location: location}
	if t.System || b.ReadsNoRows {
		return p, nil
	}
	tables := b.Env.Access.Policies
	if tables == nil {
		return p, CheckScan(&planner.Scan{Table: t})
	}
	if b.Resolver.view != nil {
		p.reader = b.Resolver.view.View
	}
	var err error
	p.present, p.policies, err = tables.Policies(t, p.reader)
	if err != nil {
		return nil, b.WithLocation(err, location)
	}
	if history := b.Env.Access.Namesakes; history != nil && t.AsOf != 0 {
		for _, namesake := range history.Namesakes(t) {
			other := &RowPolicies{b: b, table: t, location: location, byName: true}
			other.present, other.policies, err = tables.Policies(namesake, nil)
			if err != nil {
				return nil, b.WithLocation(err, location)
			} else if other.Apply() {
				p.namesakes = append(p.namesakes, other)
			}
		}
	}
	if p.Apply() && b.Session.NoRowSecurity {
		return nil, p.Refuse().WithHint("The setting row_security is off. Turn it on, or use a role with BYPASSRLS.")
	}
	hidden := p.present
	if hidden == nil && b.Resolver.Explaining && p.reader != nil { // The plan shows more of the table than the view does.
		hidden, _, err = tables.Policies(t, nil)
	}
	b.RowSecurity.Applies = b.RowSecurity.Applies || hidden != nil || p.Apply()
	return p, b.WithLocation(err, location)
}

// Apply reports whether the policies restrict the role.
func (p *RowPolicies) Apply() bool { return p.present != nil || len(p.namesakes) > 0 }

// Refuse returns the error of a statement that needs all rows of the table.
func (p *RowPolicies) Refuse() *sqlstate.Error {
	return p.b.ErrorAt(sqlstate.InsufficientPrivilege, p.location, "query would be affected by row-level security policy for table %q", p.table.Name)
}

// visibleRows returns the rows of a scan that its reader may select.
func (b *Binder) visibleRows(scan *planner.Scan, location int32) (planner.Node, error) {
	p, err := b.Policies(scan.Table, location)
	if err != nil {
		return nil, err
	}
	return p.Restrict(scan, privilege.Select)
}

// Restrict returns the rows of a scan that the policies of each of the commands allow. The result has the scan's
// columns. Conditions on the row alone become the scan's first predicates, which it tests before any that the optimizer
// adds. All other conditions are placed below a barrier.
func (p *RowPolicies) Restrict(scan *planner.Scan, commands privilege.Set) (planner.Node, error) {
	out := *scan
	if scan.Table.RowSecurity != nil { // CheckScan accepts this copy.
		cleared := *scan.Table
		cleared.RowSecurity, out.Table = nil, &cleared
	}
	if p.b.ReadsNoRows && (out.Table != scan.Table || scan.Table.AsOf != 0 || p.b.Resolver.skipsChecks()) { // A PIVOT still searches for its values.
		out.Filter = planner.BoolLiteral(false)
	}
	if !p.Apply() {
		return &out, nil
	}
	row := slices.Repeat([]ScopeColumn{{Index: -1}}, len(p.table.Columns))
	for i, at := range scan.Projection {
		if at >= 0 {
			row[at] = ScopeColumn{Index: i, Type: typecheck.ValueType(&p.table.Columns[at]), Null: p.table.Columns[at].Nullable}
			row[at].traits.ArrowType = arrowtype.Kept(p.table.Columns[at].ArrowType)
		}
	}
	var inScan, above []planner.Expr
	for _, command := range []privilege.Set{privilege.Update, privilege.Delete, privilege.Select} {
		if commands&command == 0 {
			continue
		}
		conditions, err := p.Conditions(command, Using, row)
		if err != nil {
			return nil, err
		}
		for _, c := range conditions {
			for _, e := range planner.Conjuncts(c.Holds) {
				if decorrelate.HasSubquery(e) || planner.IsVolatile(e) {
					above = append(above, e)
				} else {
					inScan = append(inScan, e)
				}
			}
		}
	}
	out.Filter = planner.And(append(inScan, scan.Filter)...)
	rows := planner.Node(&out)
	if len(above) > 0 {
		joined, err := p.b.Decorrelator.Filter(rows, planner.And(above...))
		if err != nil {
			return nil, p.explain(err)
		}
		rows = &planner.Barrier{Input: ir.FirstColumns(joined, len(scan.Projection))}
		p.b.Decorrelator.EvaluateOnce(rows)
	}
	p.b.RowSecurity.Failure = cmp.Or(p.b.RowSecurity.Failure, p.explain(constantFailure(p.b, rows)))
	return rows, nil
}

// CheckScan refuses a scan of a table with row-level security that does not come from Restrict.
func CheckScan(n planner.Node) error {
	if scan, ok := n.(*planner.Scan); ok && scan.Table.RowSecurity.OrEmpty().Enabled {
		return sqlstate.New(sqlstate.FeatureNotSupported, "this statement cannot apply the row-level security of table %s", scan.Table.QualifiedName())
	}
	for _, in := range n.Inputs() {
		if err := CheckScan(in); err != nil {
			return err
		}
	}
	return nil
}

// Conditions binds one clause of the policies for one command. row has the position of each column of the table in the
// input of the conditions. The result has the permissive policies first, and then each restrictive one.
func (p *RowPolicies) Conditions(command privilege.Set, clause PolicyClause, row []ScopeColumn) (all []PolicyCondition, _ error) {
	for _, one := range append([]*RowPolicies{p}, p.namesakes...) {
		conditions, err := one.ownConditions(command, clause, row)
		if err != nil {
			return nil, err
		}
		all = append(all, conditions...)
	}
	return all, nil
}

// IsBroken reports whether a part of a condition fails without reading the row, as the cast of a setting may.
// A CASE can use such a part to refuse only some rows.
func (p *RowPolicies) IsBroken(c PolicyCondition) bool {
	isCase := func(e planner.Expr) bool {
		_, ok := e.(*planner.Case)
		return ok
	}
	fails := func(e planner.Expr) bool { return failureOf(p.b, e) != nil }
	return !planner.ContainsExpr(c.Holds, isCase) && planner.ContainsExpr(c.Holds, fails)
}

// ownConditions is Conditions without those of namesakes.
func (p *RowPolicies) ownConditions(command privilege.Set, clause PolicyClause, row []ScopeColumn) ([]PolicyCondition, error) {
	if p.present == nil {
		return nil, nil
	}
	condition := func(policy catalog.Policy) *catalog.View {
		if clause == WithCheck && policy.Check != nil {
			return policy.Check
		}
		return policy.Using
	}
	chosen := slices.DeleteFunc(slices.Clone(p.policies), func(policy catalog.Policy) bool {
		return policy.Command != 0 && policy.Command != command || condition(policy) == nil
	})
	if !slices.ContainsFunc(chosen, func(policy catalog.Policy) bool { return !policy.Restrictive }) {
		return []PolicyCondition{{Holds: planner.BoolLiteral(false)}}, nil
	}
	var permissive []planner.Expr
	out := []PolicyCondition{{}}
	for _, policy := range chosen {
		e, err := p.bind(policy, condition(policy), row)
		switch {
		case err != nil:
			return nil, err
		case policy.Restrictive:
			out = append(out, PolicyCondition{Policy: policy.Name, Holds: e})
		default:
			permissive = append(permissive, e)
		}
	}
	var err error
	out[0].Holds, err = p.b.Build.Fold(planner.Or(permissive...))
	return out, p.explain(err)
}

// bind binds a condition, which cannot refer to the enclosing statement. Its subqueries run with the privileges of the
// role that reads the table.
func (p *RowPolicies) bind(policy catalog.Policy, condition *catalog.View, row []ScopeColumn) (planner.Expr, error) {
	b := p.b
	if p.recurses(policy, condition) {
		return nil, b.ErrorAt(sqlstate.InvalidObjectDefinition, p.location, "infinite recursion detected in policy for relation %q", p.table.Name).
			WithDetail("Policy %q reads a relation whose policies lead back to it.", policy.Name).
			WithHint("Let the policy read a view or call a SECURITY DEFINER function, which has the policies of its owner.")
	}
	scope, err := p.scope(policy, &condition.Sources[0], row)
	if err != nil {
		return nil, err
	}
	stmt, err := parseQuery(condition.Query)
	if err != nil {
		return nil, p.explain(err)
	}
	outer := b.RowSecurity.binding
	b.RowSecurity.binding = append(outer, boundCondition{p.table.ID, condition, p.reader, b.Resolver.definer})
	leave := b.enterStored(stmt, &ViewScope{Sources: condition.Sources, Objects: condition.Objects, Lakes: condition.Lakes, View: p.reader}, condition.NumericRules)
	b.Types.Dates.Varies = false
	s := &Selection{Binder: b, Stmt: stmt.Tree.GetSelectStmt(), From: &Source{Scope: scope}}
	e, err := columnsBinder{s}.forAllColumns(s.Stmt.WhereClause, &ExprContext{Scope: scope, Clause: "POLICY", Subqueries: true})
	if err == nil {
		e, err = b.Types.ToBoolean(e, "POLICY")
	}
	if err == nil {
		e, err = b.Build.Fold(e)
	}
	leave()
	b.RowSecurity.binding = outer
	return e, p.explain(err)
}

// explain moves an error in a policy's text to the position of the table in the statement. err may be nil.
func (p *RowPolicies) explain(err error) error {
	cause, ok := errors.AsType[*sqlstate.Error](err)
	if !ok {
		return err
	}
	if cause.Detail == "" {
		cause = cause.WithDetail("The error is in a policy of table %s.", p.table.QualifiedName())
	}
	return cause.At(p.b.Statement().Position(p.location)).Because(sqlstate.AnyRow, sqlstate.Object{})
}

// recurses reports whether binding a condition requires that same condition. As in PostgreSQL, a policy with a subquery
// also must not be needed within another such policy of its table, unless a SECURITY DEFINER function lies between them.
func (p *RowPolicies) recurses(policy catalog.Policy, condition *catalog.View) bool {
	return slices.ContainsFunc(p.b.RowSecurity.binding, func(outer boundCondition) bool {
		return outer.table == p.table.ID && (outer.condition == condition && sameReader(outer.reader, p.reader) ||
			outer.definer == p.b.Resolver.definer && hasSublink(outer.condition) && slices.ContainsFunc(policy.Conditions(), hasSublink))
	})
}

func sameReader(a, b *catalog.Table) bool { return a == b || a != nil && b != nil && a.ID == b.ID }

func hasSublink(condition *catalog.View) bool {
	stmt, err := parseQuery(condition.Query)
	return err == nil && len(parse.FindAll[*pgquery.SubLink](stmt.Tree)) > 0
}

// scope gives the columns of a row the names that they had when a policy was made. Reading them takes no privilege.
func (p *RowPolicies) scope(policy catalog.Policy, source *catalog.ViewSource, row []ScopeColumn) (*Scope, error) {
	rel := &Relation{Alias: source.Name, Schema: source.Schema, Location: -1}
	for _, c := range source.Columns {
		if at := p.ordinal(c); at >= 0 && row[at].Index >= 0 {
			rel.Columns = append(rel.Columns, ScopeColumn{Name: c.Name, Index: row[at].Index, Type: row[at].Type, Null: row[at].Null})
		} else if c.Used() {
			return nil, p.b.ErrorAt(sqlstate.InsufficientPrivilege, p.location, "policy %q of table %s reads column %q, which the table did not have at that time",
				policy.Name, p.present.QualifiedName(), c.Name).WithHint("The current policies also apply to historical reads. Read a later time, or as a role with BYPASSRLS.")
		}
	}
	return &Scope{Relations: []*Relation{rel}, Columns: rel.Columns}, nil
}

// ordinal returns the position of a policy's column in the table, or -1. In a table that the current one has replaced,
// the same id may belong to another column, so the name must match too.
func (p *RowPolicies) ordinal(c catalog.ViewColumn) int {
	at, now := c.Ordinal(p.table), c.Ordinal(p.present)
	if p.byName && now >= 0 {
		at = p.table.Column(p.present.Columns[now].Name)
	}
	if at < 0 || p.table == p.present {
		return at
	}
	if then := p.table.Columns[at]; now < 0 || catalog.TypeName(then.Type) != catalog.TypeName(p.present.Columns[now].Type) ||
		p.table.ID != p.present.ID && then.Name != p.present.Columns[now].Name {
		return -1
	}
	return at
}

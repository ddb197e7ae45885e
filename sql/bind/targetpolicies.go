package bind

import (
	"math"
	"slices"
	"strconv"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/querybind"
	"skein/sqlstate"
)

// targetPolicies binds the policies of the table that a statement changes.
type targetPolicies struct {
	query    *querybind.Binder
	table    *catalog.Table
	policies *querybind.RowPolicies
	// selects says that the statement reads the table's columns, so that the SELECT policies apply too.
	selects bool
}

func policiesOf(b *binder, t *catalog.Table, location int32, selects bool) (targetPolicies, error) {
	policies, err := b.Policies(t, location)
	return targetPolicies{query: b.Binder, table: t, policies: policies, selects: selects}, err
}

// bindChange binds an UPDATE or DELETE, with the SELECT policies if it reads a column of its table. Those policies
// filter the scan, which is bound before the clauses. So bindChange guesses whether they apply, and binds the statement
// again if the guess was wrong.
func bindChange[S Statement](b *binder, where *pgquery.Node, returning []*pgquery.Node, bind func(selects bool) (S, *change, error)) (S, error) {
	guess, before := where != nil || len(returning) > 0, b.RowSecurity
	bound, c, err := bind(guess)
	if err == nil && c.policies.policies.Apply() && c.target.Read() != guess {
		b.RowSecurity = before
		bound, _, err = bind(!guess)
	}
	return bound, err
}

// copiedRows binds the check of the rows that COPY or an ingest adds.
func copiedRows(b *binder, t *catalog.Table, location int32) (*RowCheck, error) {
	p, err := policiesOf(b, t, location, false)
	if err != nil {
		return nil, err
	}
	return p.newRows(privilege.Insert)
}

// insertChecks binds the checks of an INSERT.
func insertChecks(b *binder, out *Insert, location int32, selects bool) error {
	p, err := policiesOf(b, out.Table, location, selects)
	if err != nil {
		return err
	}
	out.Check, err = p.newRows(privilege.Insert)
	if err != nil {
		return err
	}
	return p.onConflict(out.Conflict)
}

// restrict filters a targetScan by the policies of a command.
func (p targetPolicies) restrict(from *querybind.Source, command privilege.Set) (err error) {
	if p.selects {
		command |= privilege.Select
	}
	from.Node, err = p.policies.Restrict(from.Node.(*planner.Scan), command)
	return err
}

// policyTest is one clause of the policies of one command.
type policyTest struct {
	command privilege.Set
	clause  querybind.PolicyClause
}

// withSelect adds the SELECT policies to a test, if they apply.
func (p targetPolicies) withSelect(test policyTest) []policyTest {
	if !p.selects {
		return []policyTest{test}
	}
	return []policyTest{test, {privilege.Select, querybind.Using}}
}

// newRows binds the check of the rows that an INSERT or an UPDATE stores.
func (p targetPolicies) newRows(command privilege.Set) (*RowCheck, error) {
	return p.check("new row", "", p.withSelect(policyTest{command, querybind.WithCheck})...)
}

// usingNote is what the error of a stored row adds to the policy's name.
const usingNote = " (USING expression)"

// mergedRows binds the check of the stored rows that a MERGE updates or deletes.
func (p targetPolicies) mergedRows(command privilege.Set) (*RowCheck, error) {
	return p.check("target row", usingNote, policyTest{command, querybind.Using})
}

// onConflict binds the checks of ON CONFLICT DO UPDATE.
func (p targetPolicies) onConflict(c *OnConflict) (err error) {
	if c == nil || c.Set == nil {
		return nil
	}
	// PostgreSQL's message calls the stored row "new row" here.
	c.StoredCheck, err = p.check("new row", usingNote, p.withSelect(policyTest{privilege.Update, querybind.Using})...)
	if err != nil {
		return err
	}
	width := len(p.table.Columns)
	if c.Where != nil && slices.ContainsFunc(planner.ColumnsOf(c.Where, 2*width), func(at int) bool { return at < width }) {
		c.VisibleCheck, err = p.check("new row", usingNote, policyTest{privilege.Select, querybind.Using})
		if err != nil {
			return err
		}
	}
	c.UpdatedCheck, err = p.newRows(privilege.Update)
	c.Replace = c.Replace && c.StoredCheck == nil && c.UpdatedCheck == nil
	return err
}

// check binds tests in their order. subject and note are parts of their error messages.
func (p targetPolicies) check(subject, note string, tests ...policyTest) (*RowCheck, error) {
	if !p.policies.Apply() {
		return nil, nil
	}
	c := &RowCheck{Table: p.table, Rows: &catalog.Table{ID: math.MaxInt64, Schema: "checked", Name: "rows", System: true}}
	for _, column := range p.table.Columns {
		c.Rows.Columns = append(c.Rows.Columns, catalog.Column{Name: column.Name, Type: column.Type, Nullable: true, MaxLength: column.MaxLength, Declared: column.Declared, ArrowType: column.ArrowType})
	}
	row, projection := querybind.TableRelation(c.Rows, -1)
	for _, test := range tests {
		conditions, err := p.policies.Conditions(test.command, test.clause, row.Columns)
		if err != nil {
			return nil, err
		}
		for _, condition := range conditions {
			if constant, ok := condition.Holds.(*planner.Literal); ok && constant.Value == true {
				continue
			}
			name := ""
			if condition.Policy != "" {
				name = " " + strconv.Quote(condition.Policy)
			}
			bound := RowTest{Holds: condition.Holds, Broken: p.policies.IsBroken(condition)}
			bound.Violation = sqlstate.New(sqlstate.InsufficientPrivilege, "%s violates row-level security policy%s%s for table %q", subject, name, note, p.table.Name).
				Because(sqlstate.FailedPolicy, sqlstate.Object{Table: p.table.Name})
			if decorrelate.HasSubquery(condition.Holds) {
				passing, err := p.query.Decorrelator.Filter(&planner.Scan{Table: c.Rows, Alias: p.table.Name, Projection: projection}, condition.Holds)
				if err != nil {
					return nil, err
				}
				passing = &planner.Project{Input: passing, Exprs: []planner.Expr{planner.BoolLiteral(true)}, Names: []string{"passes"}}
				bound.Holds, bound.Passing = nil, p.query.Build.WithOwnCTEs(passing)
			}
			c.Tests = append(c.Tests, bound)
		}
	}
	if len(c.Tests) == 0 {
		return nil, nil
	}
	return c, nil
}

// merge binds the checks of the actions that a MERGE has.
func (p targetPolicies) merge(actions privilege.Set, returning bool) (c MergeChecks, err error) {
	if actions&privilege.Update != 0 {
		c.Replaced, err = p.mergedRows(privilege.Update)
		if err == nil {
			c.Updated, err = p.newRows(privilege.Update)
		}
	}
	if err == nil && actions&privilege.Delete != 0 {
		c.Deleted, err = p.mergedRows(privilege.Delete)
	}
	if err == nil && actions&privilege.Insert != 0 {
		p.selects = p.selects && returning
		c.Inserted, err = p.newRows(privilege.Insert)
	}
	return c, err
}

// checkScans refuses a statement that scans a table without applying its row-level security.
func checkScans(s Statement) error {
	_, err := s.substitute(&substitution{check: querybind.CheckScan})
	return err
}

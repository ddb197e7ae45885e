package bind

import (
	"cmp"
	"context"
	"slices"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/parse"
	"skein/sqlstate"
)

// RowCheck holds the policies that rows must pass, or else their statement fails. A nil RowCheck
// passes all rows.
type RowCheck struct {
	// Table is the table of the rows.
	Table *catalog.Table
	// Rows has the columns of Table, all nullable. It is marked as a system table, because only the
	// gateway has its rows.
	Rows *catalog.Table
	// Tests are in the order in which they run.
	Tests []RowTest
}

// RowTest is one condition of a RowCheck. It has either Holds or Passing.
type RowTest struct {
	// Holds is the condition over one of the Rows, if it has no subquery.
	Holds planner.Expr
	// Passing scans Rows, and returns one row for each row that meets the condition. A query for the failing rows would
	// read all rows of a subquery, because no key could filter its scans.
	Passing planner.Node
	// Violation is the error for a row that fails.
	Violation error
	// Broken says that an error in the condition does not depend on the row.
	Broken bool
}

// HasQuery reports whether a test of the check has a subquery.
func (c *RowCheck) HasQuery() bool {
	return c != nil && slices.ContainsFunc(c.Tests, func(t RowTest) bool { return t.Passing != nil })
}

// Columns returns the ordinals of the columns that the check may read, with repetitions.
func (c *RowCheck) Columns() (ordinals []int) {
	if c.HasQuery() {
		_, ordinals = querybind.TableRelation(c.Table, -1)
	} else if c != nil {
		for _, t := range c.Tests {
			ordinals = append(ordinals, planner.ColumnsOf(t.Holds, len(c.Table.Columns))...)
		}
	}
	return ordinals
}

// ReadsTable reports whether a subquery of the check reads the table of the rows.
func (c *RowCheck) ReadsTable() bool {
	var reads func(n planner.Node) bool
	reads = func(n planner.Node) bool {
		scan, ok := n.(*planner.Scan)
		return ok && scan.Table.ID == c.Table.ID || slices.ContainsFunc(n.Inputs(), reads)
	}
	return c != nil && slices.ContainsFunc(c.Tests, func(t RowTest) bool { return t.Passing != nil && reads(t.Passing) })
}

// ChecksReadTable reports whether one of the statement's checks ReadsTable.
func (i *Insert) ChecksReadTable() bool {
	c := i.Conflict
	return i.Check.ReadsTable() || c != nil && (c.StoredCheck.ReadsTable() || c.UpdatedCheck.ReadsTable())
}

// MergeChecks are the checks of a MERGE, by action.
type MergeChecks struct {
	// Inserted and Updated are for the new rows.
	Inserted, Updated *RowCheck
	// Replaced and Deleted are for the stored rows.
	Replaced, Deleted *RowCheck
	// StoredAt is the column of the statement's Source at which the stored row begins, if Replaced is not nil.
	StoredAt int
}

// rowChecks replaces checks by copies without parameters.
func (s *substitution) rowChecks(checks ...**RowCheck) (err error) {
	for _, at := range checks {
		if *at == nil {
			continue
		}
		c := new(**at)
		*at, c.Tests = c, slices.Clone(c.Tests)
		for i := range c.Tests {
			if t := &c.Tests[i]; t.Holds != nil {
				t.Holds, err = s.expr(t.Holds)
			} else {
				t.Passing, err = s.node(t.Passing)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// IngestCheck returns the check of the rows that a session adds to a table without a statement.
func IngestCheck(ctx context.Context, session Session, tables Catalog, t *catalog.Table) (*RowCheck, error) {
	statements, err := parse.Parse("SELECT")
	if err != nil {
		return nil, err
	}
	b := newBinder(ctx, statements[0], session, tables, nil)
	check, err := copiedRows(b, t, -1)
	if err = cmp.Or(err, b.Resolver.Denied(), sqlstate.ForAnyRow(b.RowSecurity.Failure)); err != nil {
		return nil, err
	}
	now := &substitution{zone: session.Zone, now: querybind.ClockIn(ctx)}
	err = now.rowChecks(&check)
	return check, err
}

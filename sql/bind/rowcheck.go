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
	// Verdict is a BIGINT over one of Rows. It is 0 if the row passes, and otherwise the argument for
	// Violation. It is nil if a policy has a subquery.
	Verdict planner.Expr
	// Query replaces a nil Verdict. It scans Rows, and returns the verdicts that are not 0.
	Query planner.Node

	violations []*sqlstate.Error
}

// Violation returns the error for a verdict.
func (c *RowCheck) Violation(verdict int64) error { return c.violations[verdict-1] }

// Columns returns the ordinals of the columns that the check may read.
func (c *RowCheck) Columns() []int {
	switch {
	case c == nil:
		return nil
	case c.Verdict != nil:
		return planner.ColumnsOf(c.Verdict, len(c.Table.Columns))
	}
	_, all := querybind.TableRelation(c.Table, -1)
	return all
}

// ReadsTable reports whether a subquery of the check reads the table of the rows.
func (c *RowCheck) ReadsTable() bool {
	var reads func(n planner.Node) bool
	reads = func(n planner.Node) bool {
		scan, ok := n.(*planner.Scan)
		return ok && scan.Table.ID == c.Table.ID || slices.ContainsFunc(n.Inputs(), reads)
	}
	return c != nil && c.Query != nil && reads(c.Query)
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
	// StoredAt is the column of the statement's Source from which it has the stored row, if Replaced is not nil.
	StoredAt int
}

// rowChecks replaces checks by copies without parameters.
func (s *substitution) rowChecks(checks ...**RowCheck) (err error) {
	for _, at := range checks {
		if *at == nil {
			continue
		}
		c := new(**at)
		if *at = c; c.Verdict != nil {
			c.Verdict, err = s.expr(c.Verdict)
		} else {
			c.Query, err = s.node(c.Query)
		}
		if err != nil {
			return err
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
	if err = cmp.Or(err, b.Denied()); err != nil {
		return nil, err
	}
	now := &substitution{zone: session.Zone, now: querybind.NewClock(querybind.TransactionTime(ctx), nil)}
	err = now.rowChecks(&check)
	return check, err
}

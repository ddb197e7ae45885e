package mirror

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

// Rows beyond these sizes are not spooled. They could exceed the limits of a table or a sort in Skein.
const (
	mostSpooledBytes   = 256 << 10
	mostSpooledColumns = 1000
)

// spool is a temporary table in Skein that collects one table's changes in a large transaction.
// A batch with scattered keys costs a scan of the mirrored table. A spool costs one scan for all its batches.
//
// It has the table's columns and a step. A batch's rows to delete have an even step, and its rows
// to insert have the next one. It exists only in the open transaction.
type spool struct {
	name  client.Table
	table table  // with the step as its last column
	step  string // the quoted name of that column
	steps int

	deletes, inserts int64
}

func (s *spool) String() string { return quoted(s.name) }

// spoolable reports whether a spool can take the changes. Changes that read stored values need an up-to-date table
// instead.
func (c *changes) spoolable() bool {
	if c.truncated || c.replaceAll || c.spoolDenied || len(c.table.Columns) > mostSpooledColumns {
		return false
	}
	return !slices.ContainsFunc(c.arrived, func(p *pendingRow) bool {
		size := 0
		for _, value := range p.values {
			size += len(value.text)
		}
		return p.origin != nil || size > mostSpooledBytes
	})
}

// beginSpool gives a table a spool, or warns that the user may not create one.
func (s *session) beginSpool(ctx context.Context, c *changes) error {
	name := "_spool_" + newID()
	created := &spool{name: client.Table{Schema: "pg_temp", Name: name}, table: *c.table, step: sqllex.QuoteName(name)}
	created.table.Columns = append(slices.Clip(c.table.Columns), column{Name: name})
	switch err := s.target.exec(ctx, "CREATE TABLE %s (%s, %s integer)", created, columnDefinitions(c.table.Columns), created.step); {
	case err == nil:
		c.spool = created
	case sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege:
		c.spoolDenied = true
		s.warnf("large transactions on %s are slower without the privilege TEMPORARY in Skein: %v", c.table, err)
	default:
		return fmt.Errorf("creating a temporary table for the changes of %s: %w", c.table, err)
	}
	return nil
}

// spoolBatch writes the changes in memory to the spool.
func (s *session) spoolBatch(ctx context.Context, c *changes) error {
	to, deleted := c.spool, c.deleted
	for _, p := range c.pending(func(p *pendingRow) bool { return p.count < 0 }) {
		deleted = append(deleted, slices.Repeat([]row{p.values.pick(c.match)}, -p.count)...)
	}
	inserted, err := s.newRows(ctx, c)
	if err != nil || len(deleted)+len(inserted) == 0 {
		return err
	}
	deleting, inserting := cell{strconv.Itoa(to.steps), present}, cell{strconv.Itoa(to.steps + 1), present}
	to.steps, to.deletes = to.steps+2, to.deletes+int64(len(deleted))
	values := make(row, len(c.table.Columns), len(to.table.Columns))
	return s.target.ingest(ctx, to.name, newRowReader(&to.table, func() (row, error) {
		switch {
		case len(deleted) > 0:
			for i, at := range c.match {
				values[at] = deleted[0][i]
			}
			deleted = deleted[1:]
			return append(values, deleting), nil
		case len(inserted) > 0:
			copy(values, inserted.next())
			to.inserts++
			return append(values, inserting), nil
		}
		return nil, nil
	}))
}

// endSpool writes the net effect of the spool, if there is one, to the table. It then drops the spool.
func (s *session) endSpool(ctx context.Context, c *changes) (err error) {
	from := c.spool
	c.spool, c.sent = nil, 0
	if from == nil {
		return nil
	}
	statements := from.byKey
	if !c.keyed {
		statements = from.byValue
	}
	deletion, insertion := statements(c, s.target.nameOf(c.table))
	var deleted, inserted int64
	if from.deletes > 0 {
		deleted, err = s.target.Exec(ctx, deletion)
	}
	if err == nil {
		inserted, err = s.target.Exec(ctx, insertion)
	}
	// Each row to delete must have matched a stored row, or cancelled a spooled insert.
	switch code, found := sqlstate.CodeOf(err), deleted+from.inserts-inserted; {
	case code == sqlstate.UniqueViolation:
		return diverged(c.table, err.Error())
	case code == sqlstate.ProgramLimitExceeded:
		return needsCopy("a transaction or one of its rows is too large: %v", err)
	case err != nil:
		return fmt.Errorf("writing a large transaction to %s: %w", c.table, err)
	case found != from.deletes:
		return diverged(c.table, fmt.Sprintf("it has %d of %d rows that PostgreSQL has updated or deleted", found, from.deletes))
	}
	return s.target.exec(ctx, "DROP TABLE %s", from)
}

// byKey returns the statements for a table with a key. A row is inserted unless a later step deletes its key.
// The order gives the new segments disjoint key ranges, which Skein need not compare with each other.
func (s *spool) byKey(c *changes, target string) (deletion, insertion string) {
	key, equal := c.eachMatch("t.%[1]s", ", "), c.eachMatch("t.%[1]s = d.%[1]s", " AND ")
	return fmt.Sprintf("DELETE FROM %s t WHERE EXISTS (SELECT FROM %s d WHERE d.%s %% 2 = 0 AND %s)", target, s, s.step, equal),
		fmt.Sprintf(`INSERT INTO %[1]s (%[2]s) SELECT %[2]s FROM %[3]s t WHERE t.%[4]s %% 2 = 1 AND NOT EXISTS (
			SELECT FROM (SELECT %[5]s, max(t.%[4]s) AS %[4]s FROM %[3]s t WHERE t.%[4]s %% 2 = 0 GROUP BY %[5]s) d WHERE %[6]s AND d.%[4]s > t.%[4]s) ORDER BY %[5]s`,
			target, columnList(c.table.Columns), s, s.step, key, equal)
}

// byValue returns the statements for a table without a key. As in deleteRows, rows are compared as text and all
// duplicates are deleted. The deleted rows move to the spool, where a running sum over equal rows, deletes first, is
// positive for the rows to insert.
func (s *spool) byValue(c *changes, target string) (deletion, insertion string) {
	if s.deletes == 0 {
		return "", fmt.Sprintf("INSERT INTO %s (%s) SELECT %[2]s FROM %s ORDER BY %s", target, columnList(c.table.Columns), s, s.step)
	}
	text := "ROW(" + c.eachMatch("%[4]s", ", ") + ")::text"
	return fmt.Sprintf(`WITH d AS (DELETE FROM %[1]s t WHERE %[5]s IN (SELECT %[5]s FROM %[3]s t WHERE t.%[4]s %% 2 = 0) RETURNING %[2]s)
			INSERT INTO %[3]s SELECT *, 1 FROM d`, target, columnList(c.table.Columns), s, s.step, text),
		fmt.Sprintf(`INSERT INTO %[1]s (%[2]s) SELECT %[2]s FROM (SELECT %[2]s,
			sum(t.%[4]s %% 2 * 2 - 1) OVER (PARTITION BY %[5]s ORDER BY t.%[4]s %% 2 ROWS UNBOUNDED PRECEDING) AS %[4]s FROM %[3]s t) t WHERE %[4]s > 0`,
			target, columnList(c.table.Columns), s, s.step, text)
}

package mirror

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/jackc/pglogrepl"

	"skein/internal/base/sqllex"
	"skein/internal/base/threshold"
	"skein/sqlstate"
)

const (
	// The stream omits unchanged TOAST values, so they are read back from Skein. Such a row counts as
	// initialReadBackBytes of a batch until the first read, and then as the largest row of the last read, but at least
	// minReadBackBytes.
	initialReadBackBytes = 1 << 20
	minReadBackBytes     = 16 << 10
	// maxReadBackBytes bounds the values read back for several rows. A larger batch is replayed in smaller parts.
	maxReadBackBytes = 4 * batchBytes
)

// largeRows records that a batch has exceeded maxReadBackBytes.
type largeRows struct {
	bytes int           // of its largest row
	until pglogrepl.LSN // the end of its last whole transaction
}

// apply writes a table's changes in the open transaction, and resets them. If more is set, it may leave them in a
// spool, and the caller must call it again without more before the commit.
func (s *session) apply(ctx context.Context, c *changes, more bool) (err error) {
	defer c.reset()
	if !s.target.finalized || !c.spoolable() {
		if err := s.endSpool(ctx, c); err != nil {
			return err
		}
		return s.applyBatch(ctx, c)
	}
	c.sent += max(len(c.rows), len(c.deleted))
	if c.spool == nil && c.sent >= threshold.SpooledRows.Int() {
		if err := s.beginSpool(ctx, c); err != nil {
			return err
		}
	}
	if c.spool == nil {
		err = s.applyBatch(ctx, c)
	} else {
		err = s.spoolBatch(ctx, c)
	}
	if err != nil || more {
		return err
	}
	return s.endSpool(ctx, c)
}

// applyBatch writes the buffered changes to the table. Deletes come after the read of unchanged values, which needs the
// old rows, and before the inserts, which may reuse their keys. A missing row means that the table has diverged, and
// needs a new copy.
func (s *session) applyBatch(ctx context.Context, c *changes) error {
	if c.truncated {
		if err := s.target.exec(ctx, "TRUNCATE %s", s.target.nameOf(c.table)); err != nil {
			return fmt.Errorf("truncating the mirror of %s: %w", c.table, err)
		}
	}
	var err error
	if !c.keyed {
		err = s.deleteRows(ctx, c)
	} else if err = s.readUnchanged(ctx, c); err == nil {
		err = s.deleteKeys(ctx, c)
	}
	if err != nil {
		return err
	}
	return s.insertRows(ctx, c)
}

// pending returns the rows for which a condition holds, in the order of their arrival.
func (c *changes) pending(wanted func(*pendingRow) bool) (rows []*pendingRow) {
	for _, p := range c.arrived {
		if (p.count != 0 || c.replaceAll) && wanted(p) {
			rows = append(rows, p)
		}
	}
	return rows
}

// eachMatch formats and joins the match columns. The format's arguments are the quoted name, the type, the number
// from 1, and the value in the table t.
func (c *changes) eachMatch(format, separator string) string {
	return join(c.match, separator, func(i, at int) string {
		column := c.table.Columns[at]
		return fmt.Sprintf(format, sqllex.QuoteName(column.Name), column.Target.Name, i+1, column.stored())
	})
}

// listed is a FROM item s that has the rows of parameterLists, with the columns c1, c2, ... and their number n.
func (c *changes) listed() string {
	return "unnest(" + c.eachMatch("$%[3]d::text[]", ", ") + ") WITH ORDINALITY s (" + c.eachMatch("c%[3]d", ", ") + ", n)"
}

// hasListedKey joins the table t with listed. The conditions with ANY let the scan skip to the keys.
func (c *changes) hasListedKey() string {
	return c.eachMatch("t.%[1]s = s.c%[3]d::%[2]s AND t.%[1]s = ANY ($%[3]d::text[]::%[2]s[])", " AND ")
}

// readUnchanged reads from Skein the unchanged TOAST values that the stream has omitted.
func (s *session) readUnchanged(ctx context.Context, c *changes) error {
	rows := c.pending(func(p *pendingRow) bool { return p.origin != nil })
	if len(rows) == 0 {
		return nil
	}
	var columns []int
	for i := range c.table.Columns {
		if slices.ContainsFunc(rows, func(p *pendingRow) bool { return p.values[i].kind == unchanged }) {
			columns = append(columns, i)
		}
	}
	keys := make([]row, len(rows))
	for i, p := range rows {
		keys[i] = p.origin
	}
	var found, total int
	c.readBackBytes = minReadBackBytes
	tooLarge := func() bool { return total > maxReadBackBytes && len(rows) > 1 }
	err := s.target.eachRow(ctx, fmt.Sprintf("SELECT s.n, %s FROM %s t, %s WHERE %s",
		join(columns, ", ", func(_, i int) string { return "t." + sqllex.QuoteName(c.table.Columns[i].Name) + "::text" }), s.target.nameOf(c.table),
		c.listed(), c.hasListedKey()), parameterLists(keys), func(stored row) {
		n, _ := strconv.Atoi(stored[0].text) // a BIGINT
		values, size := rows[n-1].values, 0
		for j, i := range columns {
			if values[i].kind == unchanged {
				if size += len(stored[j+1].text); !tooLarge() {
					values[i] = stored[j+1]
				}
			}
		}
		found, total, c.readBackBytes = found+1, total+size, max(c.readBackBytes, size)
	})
	if err != nil {
		return fmt.Errorf("reading unchanged values of %s: %w", c.table, err)
	}
	if found != len(rows) {
		return diverged(c.table, fmt.Sprintf("it has %d of %d rows that PostgreSQL has updated", found, len(rows)))
	}
	if tooLarge() {
		return errReplay
	}
	return nil
}

func (s *session) deleteKeys(ctx context.Context, c *changes) error {
	if len(c.deleted) == 0 {
		return nil
	}
	n, err := s.target.ExecWith(ctx, fmt.Sprintf("DELETE FROM %s t USING %s WHERE %s", s.target.nameOf(c.table), c.listed(), c.hasListedKey()), parameterLists(c.deleted))
	if err != nil {
		return fmt.Errorf("deleting rows of %s: %w", c.table, err)
	}
	if n != int64(len(c.deleted)) {
		return diverged(c.table, fmt.Sprintf("it has %d of %d rows that PostgreSQL has updated or deleted", n, len(c.deleted)))
	}
	return nil
}

// deleteRows deletes from a table without a key. SQL cannot distinguish equal rows, so it deletes all duplicates, and
// insertRows restores the surplus. Rows are compared as text, because JSON has no equality operator and 0 equals -0.
func (s *session) deleteRows(ctx context.Context, c *changes) error {
	rows := c.pending(func(p *pendingRow) bool { return p.count < 0 || c.replaceAll })
	if len(rows) == 0 {
		return nil
	}
	values := make([]row, len(rows))
	for i, p := range rows {
		values[i] = p.values.pick(c.match)
	}
	counts, err := s.target.query(ctx, fmt.Sprintf(
		"WITH d AS (DELETE FROM %s t USING %s WHERE ROW(%s)::text = ROW(%s)::text RETURNING s.n) SELECT n, count(*) FROM d GROUP BY n",
		s.target.nameOf(c.table), c.listed(), c.eachMatch("%[4]s", ", "), c.eachMatch("s.c%[3]d::%[2]s", ", ")), parameterLists(values))
	if sqlstate.CodeOf(err) == sqlstate.ProgramLimitExceeded {
		return needsCopy("a row is too large to be found without a primary key: %v", err)
	}
	if err != nil {
		return fmt.Errorf("deleting rows of %s: %w", c.table, err)
	}
	for _, r := range counts {
		n, _ := strconv.Atoi(r[0].text) // both are BIGINTs
		deleted, _ := strconv.Atoi(r[1].text)
		rows[n-1].count += deleted
	}
	if slices.ContainsFunc(rows, func(p *pendingRow) bool { return p.count < 0 }) {
		return diverged(c.table, "it lacks a row that PostgreSQL has updated or deleted")
	}
	return nil
}

func (s *session) insertRows(ctx context.Context, c *changes) error {
	rows, err := s.newRows(ctx, c)
	if err != nil || len(rows) == 0 {
		return err
	}
	return s.target.ingest(ctx, s.target.tableOf(c.table), newRowReader(c.table, func() (row, error) { return rows.next(), nil }))
}

// newRows returns the rows to insert, with their generated values.
func (s *session) newRows(ctx context.Context, c *changes) (rowQueue, error) {
	rows := c.pending(func(p *pendingRow) bool { return p.count > 0 })
	if len(rows) == 0 {
		return nil, nil
	}
	values := make([]row, len(rows))
	for i, p := range rows {
		values[i] = p.values
	}
	return rows, s.source.generate(ctx, c.table, values)
}

type rowQueue []*pendingRow

// next takes one copy of the first row, or returns nil.
func (q *rowQueue) next() row {
	if len(*q) == 0 {
		return nil
	}
	p := (*q)[0]
	p.count--
	if p.count == 0 {
		*q = (*q)[1:]
	}
	return p.values
}

package load

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/internal/cli/client"
	"skein/internal/files/reader"
	"skein/sqlstate"
)

// earlierRows is the temporary table with the rows that a journal counts as stored.
var earlierRows = client.Table{Schema: "pg_temp", Name: "skein_load_earlier_rows"}

// checkResumed fails unless the table still has the rows that earlier runs have stored.
// It compares values, because other writers may append rows and so hide a loss from a count.
func (l *loader) checkResumed(ctx context.Context, c *client.Client) error {
	if err := l.resolveWrites(ctx); err != nil || len(l.journal.writes) == 0 {
		return err
	}
	missing, err := l.countMissing(ctx, c)
	switch {
	case sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege:
		l.notice("the rows of the earlier runs were not checked, so the table lacks any that were deleted since: " + err.Error())
	case err != nil:
		return fmt.Errorf("checking the rows that the journal %s counts as stored: %w", l.Journal, err)
	case missing > 0:
		return sqlstate.New(sqlstate.ObjectNotInState, "table %s lacks %d rows that the journal %s counts as stored", l.Table, missing, l.Journal).
			WithDetail("The table or the files were changed after the earlier run.").
			WithHint("Delete the load's other rows from the table, remove the journal, and load again.")
	}
	return nil
}

// resolveWrites resolves the ambiguous writes of an earlier run, by repeating them without rows. Writes that stored
// nothing are removed from the journal, and start again.
func (l *loader) resolveWrites(ctx context.Context) error {
	for number, last := range l.journal.writes {
		if last.Stored != nil {
			continue
		}
		retry := client.Retry{Elapsed: l.Retry, Last: last.Attempt, Begin: func(w client.Write) error {
			return l.journal.note(journalEntry{Write: number, Attempt: &w})
		}}
		n, err := client.IngestOnce(ctx, l.Dial, l.target.Table, l.OnConflict, retry, func() (array.RecordReader, error) {
			return NewRecords(ctx, nil, l.dataset, reader.ReadOptions{}), nil
		})
		if err != nil {
			return err
		}
		if n == 0 {
			delete(l.journal.writes, number)
			continue
		}
		l.journal.writes[number] = journalEntry{Write: number, Stored: &n}
		if err := l.journal.note(l.journal.writes[number]); err != nil {
			return err
		}
	}
	return nil
}

// countMissing returns how many rows of the stored writes the table lacks.
func (l *loader) countMissing(ctx context.Context, c *client.Client) (int64, error) {
	schema, found, err := c.TableSchema(ctx, l.target.qualified())
	if err != nil || !found {
		return l.journal.storedRows(), err
	}
	var columns []string
	for _, name := range fieldNames(l.dataset.Schema) {
		at := columnNamed(schema, name)
		if at < 0 {
			return 0, sqlstate.New(sqlstate.UndefinedColumn, "table %s has no column %q any more", l.Table, name)
		}
		columns = append(columns, schema.Field(at).Name)
	}
	key, err := c.PrimaryKey(ctx, l.target.qualified())
	if err != nil {
		return 0, err
	}
	table, earlier := l.target.sqlName(), earlierRows.Schema+"."+earlierRows.Name
	if _, err := c.Exec(ctx, fmt.Sprintf("CREATE TEMPORARY TABLE %s AS SELECT %s FROM %s LIMIT 0", earlierRows.Name, identifiers(columns), table)); err != nil {
		return 0, err
	}
	defer func() { _, _ = c.Exec(ctx, "DROP TABLE "+earlier) }() // The table is also dropped with the session.
	if err := l.sendEarlierRows(ctx, c); err != nil {
		return 0, err
	}
	hash, keyHash := hashOf(columns), hashOf(key)
	var lacking string
	switch {
	case l.OnConflict == client.FailOnConflict || len(key) == 0 || slices.ContainsFunc(key, func(k string) bool { return !slices.Contains(columns, k) }):
		lacking = fmt.Sprintf("SELECT %[1]s FROM %[2]s EXCEPT ALL SELECT %[1]s FROM %[3]s", hash, earlier, table)
	case l.OnConflict == client.IgnoreOnConflict:
		lacking = fmt.Sprintf("SELECT %[1]s FROM %[2]s EXCEPT SELECT %[1]s FROM %[3]s", keyHash, earlier, table)
	default: // Each key has one of the rows that were loaded for it.
		lacking = fmt.Sprintf("SELECT %[4]s FROM %[2]s EXCEPT SELECT %[4]s FROM %[3]s WHERE %[1]s IN (SELECT %[1]s FROM %[2]s)", hash, earlier, table, keyHash)
	}
	count, err := firstValue(ctx, c, "SELECT count(*) FROM ("+lacking+") lacking")
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(count, 10, 64)
}

// maxHashArguments bounds the arguments of one call of skein_hash.
const maxHashArguments = 90

// hashOf returns the SQL for a hash of columns.
func hashOf(columns []string) string {
	var parts []string
	for part := range slices.Chunk(columns, maxHashArguments) {
		parts = append(parts, "skein_hash("+identifiers(part)+")")
	}
	return "skein_hash(" + strings.Join(parts, ", ") + ")"
}

// sendEarlierRows fills the temporary table.
func (l *loader) sendEarlierRows(ctx context.Context, c *client.Client) error {
	o := reader.ReadOptions{Parallelism: runtime.GOMAXPROCS(0), Notice: l.notice}
	if l.rejects != nil {
		o.Reject = func(reader.Rejected) error { return nil }
	}
	l.inputs.read.Store(0)
	rows := NewRecords(ctx, l.inputs.files, l.dataset, o)
	defer rows.Release()
	if l.Workers == 0 {
		_, err := c.Ingest(ctx, earlierRows, client.Append, rows)
		return err
	}
	cutting, stop := context.WithCancel(ctx)
	writes, ended := make(chan numberedWrite), make(chan struct{})
	var cutErr error
	go func() {
		defer close(ended)
		defer close(writes)
		cutErr = l.cut(cutting, rows, writes)
	}()
	defer func() { stop(); <-ended }()
	left := len(l.journal.writes)
	for w := range writes {
		if _, stored := l.journal.writes[w.number]; !stored {
			releaseAll(w.batches)
			continue
		}
		batches, err := array.NewRecordReader(rows.Schema(), w.batches)
		releaseAll(w.batches)
		if err != nil {
			return err
		}
		_, err = c.Ingest(ctx, earlierRows, client.Append, batches)
		batches.Release()
		if left--; err != nil || left == 0 {
			return err
		}
	}
	if cutErr != nil {
		return cutErr
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "the files have fewer rows than in the earlier run")
}

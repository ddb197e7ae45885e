package sink

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/cmd/skein/internal/records"
	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

// maxKeys keeps a delete or update within its timeout, even where the server runs it key by key.
const maxKeys = 4096

// maxUpserts is the server's limit of parameter sets in one execution.
const maxUpserts = 100_000

const equalsParameter = "%[1]s = $%[2]d"

// runStep changes the target table in the open transaction.
func (w *Writer) runStep(ctx context.Context, all []records.Record, step records.Step) error {
	s := w.session
	step, err := s.fillGaps(ctx, step)
	if err != nil {
		return err
	}
	switch step.Action {
	case records.Insert:
		return s.ingest(ctx, step)
	case records.Truncate:
		return s.truncate(ctx)
	case records.MoveIn:
		return w.moveIn(ctx, step)
	case records.Copy:
		return w.saveMoved(ctx, all, step)
	case records.MoveOut:
		if err := w.saveMoved(ctx, all, step); err != nil {
			return err
		}
	}
	statement := w.definition.statement(quoted(s.table), step)
	for _, rows := range parameterSets(step) {
		changed, err := s.client.ExecWith(ctx, statement, rows)
		if err != nil {
			return err
		}
		if step.Action == records.Update && changed < rows.NumRows() {
			return records.ErrNoRow
		}
		if deletes := step.Action == records.Delete || step.Action == records.MoveOut; deletes && changed < rows.NumRows() {
			if err := w.checkDeleted(ctx, step, rows); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkDeleted fails if a policy has kept some rows from a DELETE, which the server does not report.
// Only a write takes a batch of keys, so it counts the rows with an update that changes nothing.
func (w *Writer) checkDeleted(ctx context.Context, step records.Step, keys arrow.RecordBatch) error {
	d := w.definition
	if !d.restricted {
		return nil
	}
	assignable := slices.Concat(d.replacedColumns(nil), d.Key)[0] // An update of a key runs row by row.
	statement := fmt.Sprintf("UPDATE %s SET %s = %[2]s WHERE %s", quoted(w.session.table), sqllex.QuoteName(assignable),
		eachName(fieldNames(step.Schema), 1, equalsParameter, " AND "))
	left, err := w.session.client.ExecWith(ctx, statement, keys)
	if err == nil && left > 0 {
		return errNotDeleted
	}
	return err
}

var errNotDeleted = sqlstate.New(sqlstate.InsufficientPrivilege, "the table's policies do not let the consumer delete the row").
	WithHint("Add a policy FOR DELETE, and retry the rejects.")

// parameterSets divides a step's rows among statements.
func parameterSets(step records.Step) (sets []arrow.RecordBatch) {
	size := int64(maxKeys)
	if step.Action == records.Upsert {
		size = maxUpserts
	}
	for _, rows := range step.Rows {
		for from := int64(0); from < rows.NumRows(); from += size {
			sets = append(sets, rows.NewSlice(from, min(from+size, rows.NumRows())))
		}
	}
	return sets
}

// truncate empties the table, unless it has the rows of other partitions or topics.
func (s *Session) truncate(ctx context.Context) error {
	rows, err := s.query(ctx, "SELECT 1 FROM "+quoted(s.offsets)+" LIMIT 2")
	if err != nil {
		return err
	}
	if len(rows) > 1 {
		return records.ErrUnorderedTruncate
	}
	// No smaller batch makes this statement quicker.
	if err := s.setTimeout(ctx, "SET LOCAL statement_timeout = 0"); err != nil {
		return err
	}
	return s.exec(ctx, "DELETE FROM "+quoted(s.table))
}

func (s *Session) ingest(ctx context.Context, step records.Step) error {
	reader, err := array.NewRecordReader(step.Schema, step.Rows)
	if err != nil {
		return err
	}
	defer reader.Release()
	_, err = s.client.Ingest(ctx, s.table, client.Append, reader)
	return err
}

// statement returns the SQL of a delete, update or upsert. Its parameters are the step's columns.
func (d definition) statement(table string, step records.Step) string {
	sent, hasKey := fieldNames(step.Schema), eachName(d.Key, 1, equalsParameter, " AND ")
	stored := sqllex.QuoteName(step.Partial.Column)
	values := d.values(step, unchangedFields(stored, step.Partial))
	switch step.Action {
	case records.Delete, records.MoveOut:
		return fmt.Sprintf("DELETE FROM %s WHERE %s", table, hasKey)
	case records.Update:
		first := len(d.Key)
		if first == len(sent) { // Nothing changes, but the row must exist.
			first = 0
		}
		for i, name := range sent {
			values[i] = sqllex.QuoteName(name) + " = " + values[i]
		}
		if step.Partial.Column != "" {
			hasKey += " AND " + hasFields(stored, step.Partial)
		}
		return fmt.Sprintf("UPDATE %s SET %s WHERE %s", table, strings.Join(values[first:], ", "), hasKey)
	}
	return d.upsert(table, sent, values)
}

func parameterList(columns []string) string { return eachName(columns, 1, "$%[2]d", ", ") }

func (d definition) upsert(table string, sent, values []string) string {
	action := "NOTHING"
	if replaced := d.replacedColumns(sent); len(replaced) > 0 {
		action = "UPDATE SET " + eachName(replaced, 1, "%[1]s = excluded.%[1]s", ", ")
	}
	return fmt.Sprintf("INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE VALUES (%s) ON CONFLICT (%s) DO %s",
		table, nameList(sent), strings.Join(values, ", "), nameList(d.Key), action)
}

// replacedColumns returns the columns that an upsert assigns. A row keeps the numbers that it has drawn from sequences.
func (d definition) replacedColumns(sent []string) []string {
	return slices.DeleteFunc(fieldNames(d.Schema), func(name string) bool {
		keepsNumber := slices.Contains(d.drawn, name) && !slices.Contains(sent, name)
		return keepsNumber || slices.Contains(d.Key, name) || slices.Contains(d.Generated, name)
	})
}

func fieldNames(schema *arrow.Schema) (names []string) {
	for _, f := range schema.Fields() {
		names = append(names, f.Name)
	}
	return names
}

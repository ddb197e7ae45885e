package sink

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
	"skein/cmd/skein/internal/load"
	"skein/cmd/skein/internal/records"
	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
)

// movedDefinition holds the rows whose keys have changed, as text. old_values is NULL if the table lacked the row.
// partition, record_offset and key_hash describe the record of the deletion. See kindCopy for the other rows.
const movedDefinition = ` (topic text, move_id text, kind text NOT NULL DEFAULT '` + kindCopy + `', column_names text[], old_values text[],
	partition int NOT NULL, record_offset bigint NOT NULL, key_hash text, record_ms bigint, change_number bigint,
	moved_at timestamptz NOT NULL DEFAULT now(), PRIMARY KEY (topic, move_id))`

const expiryInterval = 10 * time.Minute

// saveMoved copies the rows that a step is about to delete or overwrite. If Debezium or a replay repeats a change, the first copy
// stays, because the old key may have no row by now, or another. See forgetRewritten for the exception.
func (w *Writer) saveMoved(ctx context.Context, all []records.Record, step records.Step) error {
	s, key, columns := w.session, w.definition.Key, fieldNames(w.definition.Schema)
	var partitions, offsets, hashes []string
	for _, i := range step.Records {
		partitions, offsets, hashes = append(partitions, fmt.Sprint(all[i].Partition)), append(offsets, fmt.Sprint(all[i].Offset)), append(hashes, keyHash(all[i]))
	}
	statement := fmt.Sprintf(`INSERT INTO %s (topic, move_id, partition, record_offset, key_hash, column_names, old_values)
		VALUES (%s, $%d, $%d::text::int, $%d::text::bigint, $%d, ARRAY[%s], (SELECT ARRAY[%s] FROM %s WHERE %s)) ON CONFLICT DO NOTHING`,
		quoted(s.moved), sqllex.QuoteString(s.topic), len(key)+1, len(key)+2, len(key)+3, len(key)+4, stringList(columns...),
		eachName(columns, 1, "%[1]s::text", ", "), quoted(s.table), eachName(key, 1, equalsParameter, " AND "))
	return s.execMoves(ctx, step, statement, step.Moves, partitions, offsets, hashes)
}

// moveIn upserts rows, and takes their unavailable values from the copies.
func (w *Writer) moveIn(ctx context.Context, step records.Step) error {
	s, sent := w.session, fieldNames(step.Schema)
	if err := s.requireMoved(ctx, step); err != nil {
		return err
	}
	id := len(sent) + 1
	fromCopy := func(expression string) string {
		return fmt.Sprintf("(SELECT %s FROM %s WHERE %s AND move_id = $%d)", expression, quoted(s.moved), s.ofTopic(), id)
	}
	values := w.definition.values(step, fromCopy(unchangedFields(copiedValue(step.Partial.Column), step.Partial)))
	if len(step.Unavailable) > 0 {
		types, err := s.query(ctx, fmt.Sprintf(`SELECT attname, format_type(atttypid, atttypmod) FROM pg_catalog.pg_attribute
			WHERE attrelid = to_regclass(%s) AND attname IN (%s)`, sqllex.QuoteString(quoted(s.table)), stringList(step.Unavailable...)))
		if err != nil {
			return err
		}
		for _, column := range types {
			sent, values = append(sent, column[0]), append(values, fromCopy(copiedValue(column[0]))+"::"+w.definition.castType(column[0], column[1]))
		}
	}
	return s.execMoves(ctx, step, w.definition.upsert(quoted(s.table), sent, values), step.Moves)
}

// copiedValue returns the expression for a column's text in a copy.
func copiedValue(column string) string {
	return "(old_values[array_position(column_names, " + sqllex.QuoteString(column) + ")])"
}

// castType corrects what format_type says of a column in a Flight session: "record" for a struct, and a fixed scale for a numeric.
func (d definition) castType(column, formatted string) string {
	for _, f := range load.SQLColumns(d.Schema).Fields() {
		switch leaf, dimensions := coltype.Leaf(f.Type); {
		case f.Name != column:
		case coltype.IsNumeric(leaf):
			return "numeric" + strings.Repeat("[]", dimensions)
		case leaf.ID() == arrow.STRUCT:
			members := strings.TrimSuffix(strings.TrimPrefix(catalog.TypeName(leaf), "struct<"), ">")
			return "struct(" + sqllex.QuoteString(members) + ")" + strings.Repeat("[]", dimensions)
		}
	}
	return formatted
}

// requireMoved fails with records.ErrNoRow unless the copies have all values that a step lacks.
func (s *Session) requireMoved(ctx context.Context, step records.Step) error {
	complete := "column_names @> ARRAY[" + stringList(step.Unavailable...) + "]"
	if step.Partial.Column != "" {
		complete = hasFields(copiedValue(step.Partial.Column), step.Partial)
	}
	for ids := range slices.Chunk(slices.Compact(slices.Sorted(slices.Values(step.Moves))), maxKeys) {
		rows, err := s.query(ctx, fmt.Sprintf("SELECT 1 FROM %s WHERE %s AND move_id IN (%s) AND old_values IS NOT NULL AND %s FOR SHARE",
			quoted(s.moved), s.ofTopic(), stringList(ids...), complete))
		if err != nil {
			return err
		}
		if len(rows) < len(ids) {
			return records.ErrNoRow
		}
	}
	return nil
}

// execMoves runs a statement whose parameters are a step's columns, and then some columns of text.
func (s *Session) execMoves(ctx context.Context, step records.Step, statement string, texts ...[]string) error {
	b, done := array.NewStringBuilder(memory.NewGoAllocator()), int64(0)
	defer b.Release()
	for _, rows := range parameterSets(step) {
		fields, columns := step.Schema.Fields(), slices.Clip(rows.Columns())
		for i, text := range texts {
			b.AppendValues(text[done:done+rows.NumRows()], nil)
			fields, columns = append(fields, arrow.Field{Name: fmt.Sprint("move_", i), Type: b.Type()}), append(columns, b.NewArray())
		}
		done += rows.NumRows()
		if _, err := s.client.ExecWith(ctx, statement, array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, rows.NumRows())); err != nil {
			return err
		}
	}
	return nil
}

// MovedOut returns those of some key changes whose first half is committed, and is not due for a replay.
func (s *Session) MovedOut(ctx context.Context, ids ...string) (map[string]bool, error) {
	rows, err := s.query(ctx, fmt.Sprintf("SELECT move_id FROM %s JOIN %s USING (topic, partition) WHERE %s AND move_id IN (%s) AND record_offset < next_offset",
		quoted(s.moved), quoted(s.offsets), s.ofTopic(), stringList(ids...)))
	found := map[string]bool{}
	for _, r := range rows {
		found[r[0]] = true
	}
	return found, err
}

// ExpireMoved now and then deletes the copies that all partitions have passed by a day. It runs between transactions.
// The halves last longer, so that the id of a remaining copy is never given out again.
func (w *Writer) ExpireMoved(ctx context.Context) error {
	if time.Since(w.expired) < expiryInterval {
		return nil
	}
	w.expired = time.Now()
	s := w.session
	return s.forgetMoved(ctx, fmt.Sprintf(`moved_at + CASE kind WHEN '%s' THEN interval '1 day' ELSE interval '2 days' END
		< (SELECT min(coalesce(current_as_of, 'epoch')) FROM %s WHERE %s) AND %[4]s NOT IN (SELECT %[4]s FROM %[5]s WHERE %[3]s AND kind = '%[6]s')`,
		kindCopy, quoted(s.offsets), s.ofTopic(), moveHash, quoted(s.moved), kindReject))
}

func (s *Session) forgetMoved(ctx context.Context, condition string) error {
	if s.moved.Name == "" {
		return nil
	}
	return s.exec(ctx, fmt.Sprintf("DELETE FROM %s WHERE %s AND %s", quoted(s.moved), s.ofTopic(), condition))
}

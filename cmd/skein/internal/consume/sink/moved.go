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
	"skein/internal/base/coltype"
	"skein/internal/base/sqllex"
)

// movedDefinition holds the rows whose keys have changed, as text. old_values is NULL if the table lacked the row.
// An entry describes one change in the source, so it stays true if the target is restored without it.
const movedDefinition = ` (topic text, move_id text, column_names text[] NOT NULL, old_values text[],
	moved_at timestamptz NOT NULL DEFAULT now(), PRIMARY KEY (topic, move_id))`

const expiryInterval = 10 * time.Minute

// saveMoved copies the rows that a step is about to delete. If Debezium repeats a change, the first copy stays.
func (w *Writer) saveMoved(ctx context.Context, step records.Step) error {
	s, key, columns := w.session, w.definition.Key, fieldNames(w.definition.Schema)
	return s.execMoves(ctx, step, fmt.Sprintf(`INSERT INTO %s (topic, move_id, column_names, old_values)
		VALUES (%s, $%d, ARRAY[%s], (SELECT ARRAY[%s] FROM %s WHERE %s)) ON CONFLICT DO NOTHING`,
		quoted(s.moved), sqllex.QuoteString(s.topic), len(key)+1, stringList(columns...),
		eachName(columns, 1, "%[1]s::text", ", "), quoted(s.table), eachName(key, 1, equalsParameter, " AND ")))
}

// moveIn upserts rows, and takes their unavailable values from the copies.
func (w *Writer) moveIn(ctx context.Context, step records.Step) error {
	s, sent := w.session, fieldNames(step.Schema)
	if err := s.requireMoved(ctx, step); err != nil {
		return err
	}
	types, err := s.query(ctx, fmt.Sprintf("SELECT attname, format_type(atttypid, atttypmod) FROM pg_catalog.pg_attribute WHERE attrelid = to_regclass(%s) AND attname IN (%s)",
		sqllex.QuoteString(quoted(s.table)), stringList(step.Unavailable...)))
	if err != nil {
		return err
	}
	values, id := parameterList(sent), len(sent)+1
	for _, column := range types {
		sent = append(sent, column[0])
		values += fmt.Sprintf(", (SELECT old_values[array_position(column_names, %s)] FROM %s WHERE %s AND move_id = $%d)::%s",
			sqllex.QuoteString(column[0]), quoted(s.moved), s.ofTopic(), id, w.definition.castType(column[0], column[1]))
	}
	return s.execMoves(ctx, step, w.definition.upsert(quoted(s.table), sent, values))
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
	for ids := range slices.Chunk(slices.Compact(slices.Sorted(slices.Values(step.Moves))), maxKeys) {
		rows, err := s.query(ctx, fmt.Sprintf("SELECT 1 FROM %s WHERE %s AND move_id IN (%s) AND old_values IS NOT NULL AND column_names @> ARRAY[%s] FOR SHARE",
			quoted(s.moved), s.ofTopic(), stringList(ids...), stringList(step.Unavailable...)))
		if err != nil {
			return err
		}
		if len(rows) < len(ids) {
			return records.ErrNoRow
		}
	}
	return nil
}

// execMoves runs a statement whose parameters are a step's columns, and then the id of the move.
func (s *Session) execMoves(ctx context.Context, step records.Step, statement string) error {
	schema := arrow.NewSchema(append(step.Schema.Fields(), arrow.Field{Name: "move_id", Type: arrow.BinaryTypes.String}), nil)
	ids, rest := array.NewStringBuilder(memory.NewGoAllocator()), step.Moves
	defer ids.Release()
	for _, rows := range parameterSets(step) {
		ids.AppendValues(rest[:rows.NumRows()], nil)
		rest = rest[rows.NumRows():]
		if _, err := s.client.ExecWith(ctx, statement, array.NewRecordBatch(schema, append(slices.Clip(rows.Columns()), ids.NewArray()), rows.NumRows())); err != nil {
			return err
		}
	}
	return nil
}

// MovedOut reports whether the first half of a key change is committed.
func (s *Session) MovedOut(ctx context.Context, id string) (bool, error) {
	rows, err := s.query(ctx, fmt.Sprintf("SELECT 1 FROM %s WHERE %s AND move_id = %s", quoted(s.moved), s.ofTopic(), sqllex.QuoteString(id)))
	return len(rows) > 0, err
}

// ExpireMoved now and then deletes the copies that all partitions have passed by a day. It runs between transactions.
func (w *Writer) ExpireMoved(ctx context.Context) error {
	if time.Since(w.expired) < expiryInterval {
		return nil
	}
	w.expired = time.Now()
	s := w.session
	return s.forgetMoved(ctx, fmt.Sprintf("moved_at + interval '1 day' < (SELECT min(coalesce(current_as_of, 'epoch')) FROM %s WHERE %s)", quoted(s.offsets), s.ofTopic()))
}

func (s *Session) forgetMoved(ctx context.Context, condition string) error {
	if s.moved.Name == "" {
		return nil
	}
	return s.exec(ctx, fmt.Sprintf("DELETE FROM %s WHERE %s AND %s", quoted(s.moved), s.ofTopic(), condition))
}

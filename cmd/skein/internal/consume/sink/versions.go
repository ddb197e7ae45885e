package sink

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/cmd/skein/internal/records"
	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// The table of versions has a records.KeyVersion for each key, with the record that it comes from.
//
// A version counts only if the offsets have passed its record. So the versions need not go back with the table and its
// offsets, after a restore or a seek: a record that lies ahead hides nothing, and overwrites the older ones when it comes again.
//
// Two consumers can change one key. Each writes the versions before the rows, on the condition that they still have the
// revisions that it has read. The loser fails with ErrStale, and decides again.
const versionsDefinition = ` (key_hash bytea PRIMARY KEY, version bytea, deleted boolean NOT NULL, unchanged text, partition int NOT NULL,
	record_offset bigint NOT NULL, record_ms bigint NOT NULL, revision bigint NOT NULL, topic text NOT NULL, topic_id text NOT NULL,
	version_by text NOT NULL, format int NOT NULL, updated_at timestamptz NOT NULL DEFAULT now())`

const (
	// versionsFormat is the version of a row of that table.
	versionsFormat = 1
	// versionsPerStatement is below the server's limit of parameter sets.
	versionsPerStatement = 32768
)

// versionsSchema has the columns that differ between the versions of one consumer.
var versionsSchema = arrow.NewSchema([]arrow.Field{
	{Name: "key_hash", Type: arrow.BinaryTypes.Binary},
	{Name: "version", Type: arrow.BinaryTypes.Binary, Nullable: true},
	{Name: "deleted", Type: arrow.FixedWidthTypes.Boolean},
	{Name: "unchanged", Type: arrow.BinaryTypes.String, Nullable: true},
	{Name: "partition", Type: arrow.PrimitiveTypes.Int32},
	{Name: "record_offset", Type: arrow.PrimitiveTypes.Int64},
	{Name: "record_ms", Type: arrow.PrimitiveTypes.Int64},
	{Name: "revision", Type: arrow.PrimitiveTypes.Int64},
}, nil)

// storedVersions is what the table of versions has for some keys.
type storedVersions struct {
	// valid has the versions that count, and revisions has an entry for the others too.
	valid     map[records.KeyHash]records.KeyVersion
	revisions map[records.KeyHash]int64
}

// paddedKeys returns the columns of the primary key that have the type char(n). The catalog of a Flight session calls that
// type varchar(n), so the query tries whether a trailing space counts.
func (s *Session) paddedKeys(ctx context.Context, d definition) (padded []string, _ error) {
	for _, f := range d.Schema.Fields() {
		if !s.hashesKeys || f.Type.ID() != arrow.STRING || !slices.Contains(d.Key, f.Name) {
			continue
		}
		rows, err := s.query(ctx, fmt.Sprintf("SELECT coalesce(t.%s, '') = ' ' FROM (SELECT) one LEFT JOIN %s t ON false", sqllex.QuoteName(f.Name), quoted(s.table)))
		if sqlstate.CodeOf(err) == sqlstate.InvalidText { // The type is only sent as text, as an address is.
			continue
		}
		if err != nil {
			return nil, err
		}
		if rows[0][0] == "true" {
			padded = append(padded, f.Name)
		}
	}
	return padded, nil
}

// Plan gives a batch with versions its steps, for the next Apply.
func (w *Writer) Plan(ctx context.Context, rows *records.Batch) error {
	stored, err := w.versionsOf(ctx, rows.VersionedKeys())
	if err != nil {
		return err
	}
	w.revisions = stored.revisions
	return rows.Plan(stored.valid)
}

// Versions returns the versions of those of some keys that have one.
func (w *Writer) Versions(ctx context.Context, keys []records.KeyHash) (map[records.KeyHash]records.KeyVersion, error) {
	stored, err := w.versionsOf(ctx, keys)
	return stored.valid, err
}

func (w *Writer) versionsOf(ctx context.Context, keys []records.KeyHash) (storedVersions, error) {
	stored := storedVersions{valid: map[records.KeyHash]records.KeyVersion{}, revisions: map[records.KeyHash]int64{}}
	if w.session.versionBy == "" {
		return stored, nil
	}
	for some := range slices.Chunk(keys, versionsPerStatement) {
		if err := w.readVersions(ctx, some, stored); err != nil {
			return stored, w.explain(ctx, fmt.Errorf("reading %s: %w", quoted(w.session.versions), err))
		}
	}
	return stored, nil
}

func (w *Writer) readVersions(ctx context.Context, keys []records.KeyHash, into storedVersions) error {
	s := w.session
	query := fmt.Sprintf(`SELECT %s, v.topic = %s, v.version_by = %s AND v.topic_id IS NOT DISTINCT FROM o.topic_id,
		coalesce(v.record_offset < o.next_offset, false), v.format FROM %s v LEFT JOIN %s o ON o.topic = v.topic AND o.partition = v.partition
		WHERE v.key_hash = ANY ($1)`, eachName(fieldNames(versionsSchema), 1, "v.%[1]s", ", "),
		sqllex.QuoteString(s.topic), sqllex.QuoteString(s.versionBy), quoted(s.versions), quoted(s.offsets))
	var invalid error
	err := s.client.QueryWith(ctx, query, keyList(keys), func(batch arrow.RecordBatch) {
		if invalid == nil {
			invalid = w.scanVersions(batch, into)
		}
	})
	if err != nil {
		return err
	}
	return invalid
}

// keyList returns one parameter with a list of keys.
func keyList(keys []records.KeyHash) arrow.RecordBatch {
	b := array.NewRecordBuilder(memory.NewGoAllocator(), arrow.NewSchema([]arrow.Field{{Name: "keys", Type: arrow.ListOf(arrow.BinaryTypes.Binary)}}, nil))
	defer b.Release()
	list := b.Field(0).(*array.ListBuilder)
	list.Append(true)
	for i := range keys {
		list.ValueBuilder().(*array.BinaryBuilder).Append(keys[i][:])
	}
	return b.NewRecordBatch()
}

var errDamagedVersions = sqlstate.New(sqlstate.DataCorrupted, "the versions are damaged, or from a newer release").
	WithHint("Use that release, or drop the table of versions while the consumers have no backlog.")

// scanVersions reads a batch of the result of readVersions.
func (w *Writer) scanVersions(batch arrow.RecordBatch, into storedVersions) error {
	c := &columnReader{batch: batch}
	key, version := nextColumn[*array.Binary](c), nextColumn[*array.Binary](c)
	deleted, unchanged := nextColumn[*array.Boolean](c), nextColumn[*array.String](c)
	partition, offset := nextColumn[*array.Int32](c), nextColumn[*array.Int64](c)
	millis, revision := nextColumn[*array.Int64](c), nextColumn[*array.Int64](c)
	ownTopic, comparable, passed := nextColumn[*array.Boolean](c), nextColumn[*array.Boolean](c), nextColumn[*array.Boolean](c)
	format := nextColumn[*array.Int32](c)
	if c.mismatch {
		return errDamagedVersions
	}
	batch.Retain() // The versions share its memory, which the garbage collector frees.
	for i := range int(batch.NumRows()) {
		if format.Value(i) != versionsFormat || key.ValueLen(i) != len(records.KeyHash{}) {
			return errDamagedVersions
		}
		v := records.KeyVersion{Key: records.KeyHash(key.Value(i)), Deleted: deleted.Value(i)}
		into.revisions[v.Key] = revision.Value(i)
		if applied := passed.Value(i) || w.versioned[v.Key]; !applied || !comparable.Value(i) {
			continue
		}
		v.Stamp = records.Stamp{Partition: partition.Value(i), Offset: offset.Value(i), Millis: millis.Value(i)}
		if version.IsValid(i) {
			v.Version = version.Value(i)
		}
		if unchanged.IsValid(i) && json.Unmarshal([]byte(unchanged.Value(i)), &v.Unchanged) != nil {
			return errDamagedVersions
		}
		if !ownTopic.Value(i) {
			v = v.InOtherTopic()
		}
		into.valid[v.Key] = v
	}
	return nil
}

// columnReader takes the columns of a batch in order.
type columnReader struct {
	batch    arrow.RecordBatch
	next     int
	mismatch bool // a column has had another type
}

func nextColumn[T arrow.Array](c *columnReader) T {
	column, ok := c.batch.Column(c.next).(T)
	c.next++
	c.mismatch = c.mismatch || !ok
	return column
}

// writeVersions is the compare-and-set of the versions.
func (w *Writer) writeVersions(ctx context.Context, versions []records.KeyVersion, revisions map[records.KeyHash]int64) error {
	s, sent := w.session, fieldNames(versionsSchema)
	columns := slices.Concat(sent, strings.Fields("topic topic_id version_by format"))
	statement := fmt.Sprintf(`INSERT INTO %s AS v (%s) VALUES (%s, %s, %d) ON CONFLICT (key_hash) DO UPDATE SET %s, updated_at = excluded.updated_at
		WHERE v.revision = excluded.revision - 1`, quoted(s.versions), nameList(columns), parameterList(sent),
		stringList(s.topic, w.stored.TopicID, s.versionBy), versionsFormat, eachName(columns[1:], 1, "%[1]s = excluded.%[1]s", ", "))
	for some := range slices.Chunk(versions, versionsPerStatement) {
		rows, err := versionRows(some, revisions)
		if err != nil {
			return err
		}
		written, err := s.client.ExecWith(ctx, statement, rows)
		if err != nil {
			return fmt.Errorf("storing versions in %s: %w", quoted(s.versions), err)
		}
		if written != rows.NumRows() {
			return ErrStale
		}
	}
	return nil
}

func versionRows(versions []records.KeyVersion, revisions map[records.KeyHash]int64) (arrow.RecordBatch, error) {
	b := array.NewRecordBuilder(memory.NewGoAllocator(), versionsSchema)
	defer b.Release()
	for i := range versions {
		v := &versions[i]
		b.Field(0).(*array.BinaryBuilder).Append(v.Key[:])
		if v.Version == nil {
			b.Field(1).AppendNull()
		} else {
			b.Field(1).(*array.BinaryBuilder).Append(v.Version)
		}
		b.Field(2).(*array.BooleanBuilder).Append(v.Deleted)
		if len(v.Unchanged) == 0 {
			b.Field(3).AppendNull()
		} else if text, err := json.Marshal(v.Unchanged); err != nil {
			return nil, err
		} else {
			b.Field(3).(*array.StringBuilder).BinaryBuilder.Append(text)
		}
		b.Field(4).(*array.Int32Builder).Append(v.Partition)
		b.Field(5).(*array.Int64Builder).Append(v.Offset)
		b.Field(6).(*array.Int64Builder).Append(v.Millis)
		b.Field(7).(*array.Int64Builder).Append(revisions[v.Key] + 1)
	}
	return b.NewRecordBatch(), nil
}

package records

import (
	"context"

	"skein/internal/base/jsondoc"
)

// event is what a record asks for. It is valid until the next record is read.
type event struct {
	*Record
	action Action
	after  document // the new row
	before document // the old row, if Debezium has sent it
	marked document // the row that a condition has made a deletion
	source document // where Debezium has read the change
	move   string   // the id of a key change
	isNew  bool     // Debezium says that the row did not exist
	// isSnapshot says that Debezium has read the row from its table, and not from the log.
	isSnapshot bool
}

// eventReader finds the events of records.
type eventReader struct {
	options      *Options
	keys, values *messageParser
	deletions    deleteConditions
	splitter     jsondoc.Parser
	elements     [][]byte // of the current message
}

func newEventReader(o *Options) *eventReader {
	levels := 1
	if o.Debezium {
		levels = 2
	}
	r := &eventReader{options: o, deletions: parseDeleteConditions(o.DeleteWhen)}
	r.keys, r.values = newMessageParser(o.Registry, 1), newMessageParser(o.Registry, levels)
	return r
}

// beginBatch forgets the schemas that were missing, because the registry may have them now.
func (r *eventReader) beginBatch() {
	clear(r.keys.unusable)
	clear(r.values.unusable)
}

func (r *eventReader) key(ctx context.Context, record *Record) (document, error) {
	key, err := r.keys.key(ctx, record.Key)
	return key, placed(err, "the record's key")
}

// read finds the event of a record that has a single one.
func (r *eventReader) read(ctx context.Context, record *Record, e *event) error {
	value, err := r.value(ctx, record)
	if err != nil {
		*e = event{Record: record}
		return err
	}
	return r.interpret(record, value, e)
}

// value parses a record's value. That of a tombstone does not exist.
func (r *eventReader) value(ctx context.Context, record *Record) (document, error) {
	if record.Value == nil {
		return document{}, nil
	}
	return r.values.value(ctx, record.Value)
}

// interpret finds the event of one value of a record.
func (r *eventReader) interpret(record *Record, value document, e *event) error {
	o := r.options
	*e = event{Record: record, action: Insert, after: value}
	// Kafka Connect writes a deletion that still has a schema as null. Only --value-column could store a null without one.
	nullDeletes := o.upserts() && (o.ValueColumn == "" || value.typ != nil)
	switch tombstone := !value.Exists() || nullDeletes && value.isNull(); {
	case tombstone && !o.upserts():
		return malformed("the record is a tombstone").WithHint("With --upsert, a tombstone deletes the row of its key.")
	case tombstone && o.Debezium && record.Key == nil: // The event before it has deleted the row.
		e.action = none
	case tombstone:
		e.action = Delete
	case o.Debezium:
		if err := e.openEnvelope(value); err != nil {
			return err
		}
	case o.ValueColumn == "" && !value.is(jsondoc.Object):
		return malformed("the value is a JSON %s, not an object", value.Kind()).WithHint("--value-column stores any value.")
	case o.Upsert:
		e.action = Upsert
	}
	if e.action == Upsert && r.deletions.match(e.after) {
		e.action, e.marked = Delete, e.after
	}
	return nil
}

// openEnvelope reads a change event of Debezium.
func (e *event) openEnvelope(envelope document) error {
	op := envelope.field([]byte("op"))
	if !op.is(jsondoc.String) {
		return malformed(`the value is not a change event of Debezium: it has no "op"`).
			WithHint("If the connector flattens its events, give --upsert in place of --debezium.")
	}
	e.before, e.after = envelope.field([]byte("before")), envelope.field([]byte("after"))
	e.source = envelope.field([]byte("source"))
	switch string(op.Raw()) {
	case `"c"`, `"r"`:
		e.action, e.isNew, e.before = Upsert, true, document{}
		e.isSnapshot = string(op.Raw()) == `"r"`
	case `"u"`:
		e.action = Upsert
	case `"d"`:
		e.action = Delete
	case `"t"`:
		e.action = Truncate
	default:
		return malformed("Debezium's operation %.20s does not change a table", op.Raw())
	}
	if e.action == Upsert && !e.after.is(jsondoc.Object) {
		return malformed(`the change event has no object in "after"`)
	}
	return nil
}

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
	source document // where Debezium has read the change; only for a key change
	move   string   // the id of a key change
	isNew  bool     // Debezium says that the row did not exist
}

// eventReader finds the events of records.
type eventReader struct {
	options      *Options
	keys, values *messageParser
}

func newEventReader(o *Options) *eventReader {
	levels := 1
	if o.Debezium {
		levels = 2
	}
	return &eventReader{o, newMessageParser(o.Registry, 1), newMessageParser(o.Registry, levels)}
}

// beginBatch forgets the schemas that were missing, because the registry may have them now.
func (r *eventReader) beginBatch() {
	clear(r.keys.unusable)
	clear(r.values.unusable)
}

func (r *eventReader) key(ctx context.Context, record *Record) (document, error) {
	key, err := r.ownKey(ctx, record)
	return key, placed(err, "the record's key")
}

func (r *eventReader) read(ctx context.Context, record *Record, e *event) (err error) {
	o := r.options
	*e = event{Record: record, action: Insert}
	if record.Value != nil {
		if e.after, err = r.value(ctx, record); err != nil {
			return err
		}
	}
	switch tombstone := record.Value == nil || o.Debezium && e.after.isNull(); {
	case tombstone && !o.upserts():
		return malformed("the record is a tombstone").WithHint("With --upsert, a tombstone deletes the row of its key.")
	case tombstone && o.Debezium && record.Key == nil: // The event before it has deleted the row.
		e.action = none
	case tombstone:
		e.action = Delete
	case o.Debezium:
		return e.openEnvelope(e.after)
	case o.ValueColumn == "" && !e.after.is(jsondoc.Object):
		return malformed("the value is a JSON %s, not an object", e.after.Kind()).WithHint("--value-column stores any value.")
	case o.Upsert:
		e.action = Upsert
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
	if e.KeyChange != nil {
		e.source = envelope.field([]byte("source"))
	}
	switch string(op.Raw()) {
	case `"c"`, `"r"`:
		e.action, e.isNew, e.before = Upsert, true, document{}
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

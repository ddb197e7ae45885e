package frames

import (
	"errors"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/assign"
	"skein/internal/types/arrowtype"
	"skein/sqlstate"
)

// batches implements source.Batches for a range of rows.
type batches struct {
	reply   *reply // nil without fields
	fields  []arrow.Field
	missing int64 // rows of the range that have not arrived
	record  columnar.Batch
	done    int // rows of record that were returned
}

// checkTypes compares the stream's columns with those that the statement was bound to. Their encodings may differ.
func (b *batches) checkTypes() error {
	sent := b.reply.records.Schema()
	if sent.NumFields() != len(b.fields) {
		return malformed("it has %d columns where %d were requested", sent.NumFields(), len(b.fields))
	}
	for i, f := range b.fields {
		if dt, err := arrowtype.SQL(sent.Field(i).Type); err != nil || catalog.TypeName(dt) != catalog.TypeName(f.Type) {
			return malformed("column %q of type %s has arrived as %s", f.Name, catalog.TypeName(f.Type), sent.Field(i).Type)
		}
	}
	return nil
}

// Next fails unless the client sends exactly the rows of the range.
func (b *batches) Next() (*columnar.Batch, error) {
	for b.done == b.record.Len {
		if more, err := b.nextRecord(); !more {
			return nil, err
		}
	}
	from := b.done
	b.done = min(from+columnar.BatchRows, b.record.Len)
	out := &columnar.Batch{Len: b.done - from, Cols: make([]*columnar.Vector, len(b.fields))}
	for i, v := range b.record.Cols {
		out.Cols[i] = v.Slice(from, b.done)
	}
	return out, nil
}

// nextRecord replaces the current record, and reports whether there was another.
func (b *batches) nextRecord() (_ bool, err error) {
	b.record, b.done = columnar.Batch{}, 0
	if b.reply == nil { // Rows without columns need no client.
		b.record.Len, b.missing = int(b.missing), 0
		return b.record.Len > 0, nil
	}
	defer recoverDamage(&err)
	record, err := b.reply.next()
	switch {
	case err != nil:
		return false, err
	case record == nil && b.missing > 0:
		return false, malformed("%d rows are missing", b.missing)
	case record == nil:
		return false, nil
	case record.NumRows() < 0 || record.NumRows() > b.missing:
		return false, malformed("it has more rows than were requested")
	}
	record = record.NewSlice(0, record.NumRows()) // A column may be longer than its record.
	columns := make([]*columnar.Vector, len(b.fields))
	for i, f := range b.fields {
		columns[i], err = importColumn(record.Column(i), f)
		if err != nil {
			return false, inColumn(f.Name, err)
		}
		arrowtype.SplitDays(record.Schema().Field(i), columns[i])
	}
	b.record, b.missing = columnar.Batch{Len: int(record.NumRows()), Cols: columns}, b.missing-record.NumRows()
	return true, nil
}

func importColumn(values arrow.Array, f arrow.Field) (*columnar.Vector, error) {
	v, err := assign.Import(values, catalog.PhysicalType(f.Type))
	if err != nil || f.Nullable || v.Valid == nil {
		return v, err
	}
	for row := range v.Len {
		if v.IsNull(row) { // The optimizer has relied on the declaration.
			return nil, sqlstate.New(sqlstate.NotNullViolation, "it has a null value, but the frame's schema declares it as not nullable").
				About(sqlstate.Object{Column: f.Name})
		}
	}
	return v, nil
}

func inColumn(name string, err error) error {
	cause, ok := errors.AsType[*sqlstate.Error](err)
	if !ok {
		return malformed("column %q: %v", name, err)
	}
	named := *cause
	named.Message = fmt.Sprintf("column %q: %s", name, cause.Message)
	return &named
}

// Close hangs up, which also stops a client that has more to send.
func (b *batches) Close() error {
	if b.reply != nil {
		b.reply.close()
	}
	return nil
}

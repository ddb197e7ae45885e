package records

import (
	"bytes"
	"context"

	"skein/internal/base/jsondoc"
	"skein/sqlstate"
)

// maxRecordCells bounds the rows of one record, times the columns of the table. A short row takes memory for each column.
const maxRecordCells = 8 << 20

var errTooManyRows = sqlstate.New(sqlstate.ProgramLimitExceeded, "the message has too many rows: together they may have %d columns", maxRecordCells).
	WithHint("Send fewer rows in a message.")

const jsonSpace = " \t\r\n"

// each sets e to each event of a record in turn, and calls visit. A message has several events if it is an array of objects,
// or a sequence of objects such as JSON Lines.
func (r *eventReader) each(ctx context.Context, record *Record, e *event, visit func() error) error {
	*e = event{Record: record}
	value, err := r.value(ctx, record)
	one := func(value document) error {
		if err := r.interpret(record, value, e); err != nil {
			return err
		}
		return visit()
	}
	switch {
	case record.KeyChange != nil: // It describes one row.
	case err != nil && r.isSequence(record.Value):
		return r.eachOfSequence(ctx, record.Value, one)
	case err == nil && r.options.ValueColumn == "" && value.is(jsondoc.Array):
		return r.eachElement(ctx, value, one)
	}
	if err != nil {
		return err
	}
	return one(value)
}

// isSequence reports whether a message that is no single value begins with two objects.
func (r *eventReader) isSequence(message []byte) bool {
	if r.options.HasAvroValues() || len(message) > maxMessageBytes {
		return false
	}
	_, message = cutPrefix(message)
	first, rest := r.cutValue(message)
	if !bytes.HasPrefix(first, []byte("{")) || !bytes.HasPrefix(rest, []byte("{")) {
		return false
	}
	_, err := r.values.parseJSON(first)
	return err == nil
}

// cutValue splits a text after its first value. What is not strict JSON, such as an object with NaN, ends with its line.
func (r *eventReader) cutValue(text []byte) (first, rest []byte) {
	text = bytes.TrimLeft(bytes.TrimPrefix(text, []byte("\uFEFF")), jsonSpace)
	if end := r.splitter.ValueEnd(text, 0); end >= 0 {
		first, rest = text[:end], text[end:]
	} else {
		first, rest, _ = bytes.Cut(text, []byte("\n"))
	}
	return first, bytes.TrimLeft(rest, jsonSpace)
}

func (r *eventReader) eachOfSequence(ctx context.Context, message []byte, visit func(document) error) error {
	_, rest := cutPrefix(message)
	for n := 1; len(rest) > 0; n++ {
		var text []byte
		text, rest = r.cutValue(rest)
		value, err := r.values.parseJSON(text)
		if err == nil {
			err = visitRow(ctx, value, visit)
		}
		if err != nil {
			return placed(err, "row %d", n)
		}
	}
	return nil
}

func (r *eventReader) eachElement(ctx context.Context, array document, visit func(document) error) error {
	r.elements = r.elements[:0]
	for element := array.First(); element.Exists(); element = element.Next() { // Parsing an element ends the array's index.
		r.elements = append(r.elements, element.Raw())
	}
	defer clear(r.elements)
	for i, text := range r.elements {
		value, err := r.values.parse(text, array.typ.Element())
		if err == nil {
			err = visitRow(ctx, value, visit)
		}
		if err != nil {
			return placed(err, "row %d", i+1)
		}
	}
	return nil
}

// visitRow visits one of several values of a message.
func visitRow(ctx context.Context, value document, visit func(document) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if !value.is(jsondoc.Object) {
		return malformed("the value is a JSON %s, not an object", value.Kind()).WithHint("--value-column stores any single value.")
	}
	return visit(value)
}

// dropRecord forgets the fields of a record's earlier rows, after a later one has failed.
func (u *unknownFields) dropRecord(index int32) {
	for len(u.records) > 0 && u.records[len(u.records)-1].index == index {
		u.current = u.records[len(u.records)-1]
		u.records = u.records[:len(u.records)-1]
		u.endRecord(index, false)
	}
}

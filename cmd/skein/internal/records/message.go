package records

import (
	"bytes"
	"context"
	"fmt"

	"skein/cmd/skein/internal/records/connect"
	"skein/cmd/skein/internal/records/registry"
	"skein/internal/base/jsondoc"
	"skein/internal/files/avroread"
	"skein/internal/files/textenc"
	"skein/internal/files/textrows"
	"skein/sqlstate"
)

const (
	maxMessageBytes       = 64 << 20 // also as JSON; it keeps a row within the range of a cell, and of a Flight message
	maxConnectSchemaBytes = 4 << 20  // of all that a parser remembers
)

var errTooLarge = sqlstate.New(sqlstate.ProgramLimitExceeded, "the message has more than %d MiB", maxMessageBytes>>20)

// document is a JSON value, which may not exist, with its type.
type document struct {
	jsondoc.Value
	typ *connect.Type
}

func (d document) is(kind jsondoc.Kind) bool { return d.Exists() && d.Kind() == kind }

func (d document) isNull() bool { return !d.Exists() || d.Kind() == jsondoc.Null }

// needsColumn reports whether a field shows the type of its column.
func (d document) needsColumn() bool { return !d.isNull() || d.typ != nil }

// hasFields reports whether a document is an object, and not only a value with the name of its union's branch.
func (d document) hasFields() bool {
	return d.is(jsondoc.Object) && (d.typ == nil || !d.typ.Wrapped || !d.Field([]byte(avroread.ValueMember)).Exists())
}

func (d document) field(name []byte) document {
	if !d.is(jsondoc.Object) {
		return document{}
	}
	return document{d.Field(name), d.typ.Field(name)}
}

// messageParser parses keys or values. A document is valid until the next call.
type messageParser struct {
	registry *registry.Client
	levels   int // how many to index

	parser       jsondoc.Parser
	text         []byte
	avro         map[schemaRef]*avroReader
	unusable     map[schemaRef]error // the ids without a schema in this batch
	connect      map[string]*connect.Type
	connectBytes int

	sawAmbiguousKey bool // see ambiguousKeyNotice
}

type avroReader struct {
	*avroread.Transcoder
	typ *connect.Type
}

func newMessageParser(r *registry.Client, levels int) *messageParser {
	return &messageParser{registry: r, levels: levels,
		avro: map[schemaRef]*avroReader{}, unusable: map[schemaRef]error{}, connect: map[string]*connect.Type{}}
}

// value parses a record's value. That of a tombstone does not exist.
func (r *eventReader) value(ctx context.Context, record *Record) (document, error) {
	switch isAvro := r.options.HasAvroValues(); {
	case record.Value == nil:
		return document{}, nil
	case len(record.Value) > maxMessageBytes:
		return document{}, errTooLarge
	case len(record.Value) == 0 && (!isAvro || record.ValueSchema == nil):
		return document{}, malformed("the value is empty")
	case isAvro:
		return r.values.avroMessage(ctx, record.Value, record.ValueSchema)
	}
	d, err := r.values.json(record.Value)
	if err == nil {
		return d, nil
	}
	if schema, _ := cutPrefix(record.Value); schema.exists() || record.ValueSchema != nil {
		return d, withState(err).WithHint("The message has a schema id. If it is Avro, give --format avro and --schema-registry.")
	}
	return d, err
}

// json parses a message, which starts with a schema id if it is from the serializer for JSON Schema.
func (p *messageParser) json(message []byte) (document, error) {
	_, text := cutPrefix(message)
	_, text = cutPrefix(text) // Record.Framed may have added another.
	return p.parseJSON(text)
}

// avroMessage parses a message whose schema is named by a header, which may be nil, or else by its first bytes.
func (p *messageParser) avroMessage(ctx context.Context, message, header []byte) (document, error) {
	schema := headerSchema(header)
	if !schema.exists() {
		schema, message = cutPrefix(message)
	}
	if !schema.exists() {
		return document{}, errNoSchema
	}
	d, err := p.parseAvro(ctx, schema, message)
	// A program that writes prefixes may also pass on the headers of the records that it has read.
	if own, rest := cutPrefix(message); err != nil && !isOutage(err) && own.exists() {
		if d, ownErr := p.parseAvro(ctx, own, rest); ownErr == nil || isOutage(ownErr) {
			return d, ownErr
		}
	}
	return d, err
}

var errNoSchema = malformed("the message has no valid schema id, which Avro with a schema registry has in its first bytes or in a header")

func (p *messageParser) parse(text []byte, typ *connect.Type) (document, error) {
	v, err := p.parser.ParseLevels(text, p.levels)
	return document{v, typ}, err
}

func (p *messageParser) parseJSON(text []byte) (document, error) {
	if at := textenc.FirstInvalid(text); at >= 0 {
		return document{}, sqlstate.New(sqlstate.InvalidByteSequence, "the message is not JSON: byte %d is NUL or not valid UTF-8", at+1)
	}
	d, err := p.parse(text, nil)
	if err != nil {
		p.text = textrows.QuoteNonFinite(p.text[:0], bytes.TrimPrefix(text, []byte("\uFEFF")))
		if d, err = p.parse(p.text, nil); err != nil {
			return d, err
		}
	}
	return p.unwrap(d)
}

// unwrap returns the payload of Kafka Connect's {"schema": ..., "payload": ...}, and any other document as it is.
func (p *messageParser) unwrap(d document) (document, error) {
	if !d.is(jsondoc.Object) || !d.First().Exists() {
		return d, nil
	}
	if first := d.First().Raw(); string(first) != `"schema"` && string(first) != `"payload"` {
		return d, nil
	}
	schema, payload := d.field([]byte("schema")), d.field([]byte("payload"))
	switch {
	case !payload.Exists() || d.Len() != 2:
		return d, nil
	case schema.is(jsondoc.Null):
		return p.parse(payload.Raw(), nil)
	case !schema.is(jsondoc.Object) || !bytes.Contains(schema.Raw(), []byte(`"type"`)):
		return d, nil
	}
	typ, err := p.connectType(schema.Raw())
	if err != nil {
		return d, err
	}
	return p.parse(payload.Raw(), typ)
}

func (p *messageParser) connectType(schema []byte) (*connect.Type, error) {
	if typ := p.connect[string(schema)]; typ != nil {
		return typ, nil
	}
	typ, err := connect.ParseSchema(schema)
	if err != nil {
		return nil, err
	}
	p.connectBytes += len(schema)
	if p.connectBytes > maxConnectSchemaBytes {
		clear(p.connect)
		p.connectBytes = len(schema)
	}
	p.connect[string(schema)] = typ
	return typ, nil
}

func (p *messageParser) parseAvro(ctx context.Context, id schemaRef, message []byte) (document, error) {
	r, err := p.avroReader(ctx, id)
	if err != nil {
		return document{}, err
	}
	p.text, err = r.AppendJSON(p.text[:0], message)
	if err != nil {
		return document{}, fmt.Errorf("the message does not match the Avro schema %s: %w", id, err)
	}
	if len(p.text) > maxMessageBytes {
		return document{}, errTooLarge
	}
	return p.parse(p.text, r.typ)
}

func (p *messageParser) avroReader(ctx context.Context, id schemaRef) (*avroReader, error) {
	if r, err := p.avro[id], p.unusable[id]; r != nil || err != nil {
		return r, err
	}
	schema, err := id.fetch(ctx, p.registry)
	if err != nil {
		p.unusable[id] = err
		return nil, err
	}
	if len(p.avro) >= registry.CachedSchemas {
		clear(p.avro)
	}
	p.avro[id] = &avroReader{avroread.NewTranscoder(schema), connect.FromAvro(schema.Describe())}
	return p.avro[id], nil
}

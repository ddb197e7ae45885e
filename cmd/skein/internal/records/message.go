package records

import (
	"bytes"
	"context"
	"encoding/binary"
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
	headerBytes           = 5        // of Confluent's wire format: a zero, and the id of a schema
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

// needsColumn reports whether a column that is added later would show another value.
func (d document) needsColumn() bool { return !d.isNull() || d.typ != nil && d.typ.Default != "" }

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
	avro         map[uint32]*avroReader
	unusable     map[uint32]error // the ids without a schema in this batch
	connect      map[string]*connect.Type
	connectBytes int
}

type avroReader struct {
	*avroread.Transcoder
	typ *connect.Type
}

func newMessageParser(r *registry.Client, levels int) *messageParser {
	return &messageParser{registry: r, levels: levels,
		avro: map[uint32]*avroReader{}, unusable: map[uint32]error{}, connect: map[string]*connect.Type{}}
}

// schemaID returns the id in a message's header, or 0 if it has none.
func schemaID(message []byte) uint32 {
	if len(message) < headerBytes || message[0] != 0 || message[1] >= 0x80 { // An id is a positive int32.
		return 0
	}
	return binary.BigEndian.Uint32(message[1:])
}

func (p *messageParser) value(ctx context.Context, message []byte) (document, error) {
	switch framed := schemaID(message) != 0; {
	case len(message) == 0:
		return document{}, malformed("the value is empty")
	case len(message) > maxMessageBytes:
		return document{}, errTooLarge
	case p.registry != nil && framed:
		return p.parseAvro(ctx, message)
	case p.registry != nil:
		return document{}, malformed("the value does not start with a zero byte and a schema id, as Avro with a schema registry does")
	case framed: // as the serializer for JSON Schema writes it
		d, err := p.parseJSON(message[headerBytes:])
		if err != nil {
			return d, withState(err).WithHint("The message starts with a schema id. If it is Avro, give --format avro and --schema-registry.")
		}
		return d, nil
	}
	return p.parseJSON(message)
}

// key parses a key. One that is neither Avro, a JSON object nor a JSON string is plain text.
func (p *messageParser) key(ctx context.Context, message []byte) (document, error) {
	switch {
	case message == nil:
		return document{}, nil
	case len(message) > maxMessageBytes:
		return document{}, errTooLarge
	case schemaID(message) != 0 && (p.registry != nil || startsDocument(message[headerBytes:])):
		return p.value(ctx, message)
	case textenc.FirstInvalid(message) >= 0:
		return document{}, sqlstate.New(sqlstate.InvalidByteSequence, "%.40q is not text", message).
			WithHint("A bytea column that --key-column names holds any key.")
	case startsDocument(message):
		if d, err := p.parseJSON(message); err == nil {
			return d, nil
		}
	}
	p.text = jsondoc.AppendString(p.text[:0], message)
	return p.parse(p.text, nil)
}

func startsDocument(text []byte) bool {
	kind := jsondoc.KindOf(text)
	return kind == jsondoc.Object || kind == jsondoc.String
}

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
	if p.connectBytes += len(schema); p.connectBytes > maxConnectSchemaBytes {
		clear(p.connect)
		p.connectBytes = len(schema)
	}
	p.connect[string(schema)] = typ
	return typ, nil
}

func (p *messageParser) parseAvro(ctx context.Context, message []byte) (document, error) {
	id := schemaID(message)
	r, err := p.avroReader(ctx, id)
	if err != nil {
		return document{}, err
	}
	if p.text, err = r.AppendJSON(p.text[:0], message[headerBytes:]); err != nil {
		return document{}, fmt.Errorf("the message does not match the Avro schema %d: %w", id, err)
	}
	if len(p.text) > maxMessageBytes {
		return document{}, errTooLarge
	}
	return p.parse(p.text, r.typ)
}

func (p *messageParser) avroReader(ctx context.Context, id uint32) (*avroReader, error) {
	if r, err := p.avro[id], p.unusable[id]; r != nil || err != nil {
		return r, err
	}
	schema, err := p.registry.Schema(ctx, id)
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

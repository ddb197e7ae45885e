package records

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/cmd/skein/internal/records/connect"
	"skein/internal/base/jsondoc"
	"skein/internal/files/textenc"
	"skein/sqlstate"
)

// The formats of keys, besides the binaryKeys.
const (
	AutoKeys = "auto"
	AvroKeys = "avro"
	jsonKeys = "json"
	textKeys = "text"
)

const ambiguousKeyNotice = "a key of 2, 4 or 8 bytes was read as text, but could be a binary number, such as one from Java's IntegerSerializer; say which with --key-format"

// binaryKey is a format of Kafka's own serializers. Its numbers are big-endian.
type binaryKey struct {
	size       int // or 0 for any
	typ        *connect.Type
	appendJSON func(dst, key []byte) []byte
}

var binaryKeys = map[string]*binaryKey{
	"int16": {2, &connect.Type{SQL: catalog.SmallInt}, appendIntegerKey},
	"int32": {4, &connect.Type{SQL: catalog.Integer}, appendIntegerKey},
	"int64": {8, &connect.Type{SQL: catalog.BigInt}, appendIntegerKey},
	"float": {4, &connect.Type{SQL: catalog.Real}, func(dst, key []byte) []byte {
		return appendFloatKey(dst, float64(math.Float32frombits(binary.BigEndian.Uint32(key))), 32)
	}},
	"double": {8, &connect.Type{SQL: catalog.Double}, func(dst, key []byte) []byte {
		return appendFloatKey(dst, math.Float64frombits(binary.BigEndian.Uint64(key)), 64)
	}},
	"uuid": {16, &connect.Type{SQL: catalog.UUID}, func(dst, key []byte) []byte {
		return strconv.AppendQuote(dst, uuid.UUID(key).String())
	}},
	"bytes": {0, &connect.Type{SQL: catalog.Bytea}, func(dst, key []byte) []byte {
		return append(hex.AppendEncode(append(dst, `"\\x`...), key), '"')
	}},
}

func appendIntegerKey(dst, key []byte) []byte {
	n := int64(int8(key[0]))
	for _, b := range key[1:] {
		n = n<<8 | int64(b)
	}
	return strconv.AppendInt(dst, n, 10)
}

func appendFloatKey(dst []byte, x float64, bits int) []byte {
	switch {
	case math.IsNaN(x):
		return append(dst, `"NaN"`...)
	case math.IsInf(x, 1):
		return append(dst, `"Infinity"`...)
	case math.IsInf(x, -1):
		return append(dst, `"-Infinity"`...)
	}
	return strconv.AppendFloat(dst, x, 'g', -1, bits)
}

// KeyFormats lists the values of Options.KeyFormat.
func KeyFormats() []string {
	return append([]string{AutoKeys, textKeys, jsonKeys, AvroKeys}, slices.Sorted(maps.Keys(binaryKeys))...)
}

func (o *Options) guessesKeys() bool { return o.KeyFormat == "" || o.KeyFormat == AutoKeys }

func (o *Options) checkKeyFormat() error {
	switch all := KeyFormats(); {
	case o.KeyFormat != "" && !slices.Contains(all, o.KeyFormat):
		return fmt.Errorf("--key-format must be one of %s, not %q", strings.Join(all, ", "), o.KeyFormat)
	case o.KeyFormat == AvroKeys && o.Registry == nil:
		return fmt.Errorf("--key-format %s needs --schema-registry", AvroKeys)
	}
	return nil
}

// ownKey parses a record's key.
func (r *eventReader) ownKey(ctx context.Context, record *Record) (document, error) {
	p, key := r.keys, record.Key
	switch format := r.options.KeyFormat; {
	case key == nil:
		return document{}, nil
	case len(key) > maxMessageBytes:
		return document{}, errTooLarge
	case r.options.guessesKeys():
		return p.anyKey(ctx, key, record.KeySchema)
	case format == textKeys:
		return p.textKey(key)
	case format == jsonKeys:
		return p.json(key)
	case format == AvroKeys:
		return p.avroMessage(ctx, key, record.KeySchema)
	default:
		return p.binaryKey(key, format)
	}
}

// changedKey parses the old or the new key of a key change. The one in a header has the format of the connector's headers.
func (r *eventReader) changedKey(ctx context.Context, record *Record, old bool) (document, error) {
	switch change := record.KeyChange; {
	case old != change.Creates:
		return r.ownKey(ctx, record)
	case change.OtherKey == nil:
		return document{}, nil
	case len(change.OtherKey) > maxMessageBytes:
		return document{}, errTooLarge
	default:
		return r.keys.anyKey(ctx, change.OtherKey, nil)
	}
}

// anyKey guesses a key's format. One that is neither Avro, a JSON object nor a JSON string is plain text.
func (p *messageParser) anyKey(ctx context.Context, key, header []byte) (document, error) {
	switch schema, rest := cutPrefix(key); {
	case p.registry != nil && (headerSchema(header).exists() || schema.exists()):
		return p.avroMessage(ctx, key, header)
	case schema.id != 0 && startsDocument(rest):
		return p.json(key)
	case schema.exists() && schema.id == 0, startsDocument(key):
		if d, err := p.json(key); err == nil {
			return d, nil
		}
	}
	d, err := p.textKey(key)
	if size := len(key); err == nil && (size == 2 || size == 4 || size == 8) {
		p.sawAmbiguousKey = true
	}
	return d, err
}

func startsDocument(text []byte) bool {
	kind := jsondoc.KindOf(text)
	return kind == jsondoc.Object || kind == jsondoc.String
}

func (p *messageParser) textKey(key []byte) (document, error) {
	if textenc.FirstInvalid(key) >= 0 {
		return document{}, sqlstate.New(sqlstate.InvalidByteSequence, "%.40q is not text", key).
			WithHint("Name its format with --key-format. A bytea column that --key-column names holds any key.")
	}
	p.text = jsondoc.AppendString(p.text[:0], key)
	return p.parse(p.text, nil)
}

func (p *messageParser) binaryKey(key []byte, name string) (document, error) {
	const uuidTextBytes = 36
	format := binaryKeys[name]
	if name == "uuid" && len(key) == uuidTextBytes { // as Java's UUIDSerializer writes it
		id, err := uuid.ParseBytes(key)
		if err != nil {
			return document{}, sqlstate.New(sqlstate.InvalidText, "%q is not a UUID", key)
		}
		key = id[:]
	}
	if format.size != 0 && len(key) != format.size {
		return document{}, malformed("it has %d bytes, and --key-format %s needs %d", len(key), name, format.size).
			WithHint("Check the key serializer of the producer.")
	}
	p.text = format.appendJSON(p.text[:0], key)
	return p.parse(p.text, format.typ)
}

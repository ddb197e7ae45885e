package records

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"skein/cmd/skein/internal/records/registry"
	"skein/internal/files/avroread"
)

// Confluent's wire format names a schema by a magic byte and then an id or a GUID. That prefix starts a message, or is in a header.
const (
	idMagic, idBytes     = 0, 1 + 4
	guidMagic, guidBytes = 1, 1 + 16
)

// schemaRef names a schema in a registry. The zero value names none.
type schemaRef struct {
	id   uint32
	guid uuid.UUID
}

func (s schemaRef) exists() bool { return s != schemaRef{} }

func (s schemaRef) String() string {
	if s.id == 0 {
		return s.guid.String()
	}
	return fmt.Sprint(s.id)
}

func (s schemaRef) fetch(ctx context.Context, from *registry.Client) (*avroread.Schema, error) {
	if s.id == 0 {
		return from.SchemaByGUID(ctx, s.guid)
	}
	return from.Schema(ctx, s.id)
}

// cutPrefix returns the schema that starts a message, if any, and the rest.
func cutPrefix(message []byte) (_ schemaRef, rest []byte) {
	var schema schemaRef
	switch {
	case len(message) >= idBytes && message[0] == idMagic && message[1] < 0x80: // An id is a positive int32.
		schema.id, rest = binary.BigEndian.Uint32(message[1:]), message[idBytes:]
	case len(message) >= guidBytes && message[0] == guidMagic:
		schema.guid, rest = uuid.UUID(message[1:guidBytes]), message[guidBytes:]
	}
	if !schema.exists() {
		return schema, message
	}
	return schema, rest
}

// headerSchema returns the schema that a header names, if the header is valid.
func headerSchema(header []byte) schemaRef {
	if schema, rest := cutPrefix(header); len(rest) == 0 {
		return schema
	}
	return schemaRef{}
}

// Framed returns the key and the value, each preceded by the schema id from its header. They then decode without the headers.
func (r *Record) Framed() (key, value []byte) {
	return framed(r.KeySchema, r.Key), framed(r.ValueSchema, r.Value)
}

func framed(header, message []byte) []byte {
	if message == nil || !headerSchema(header).exists() {
		return message
	}
	return slices.Concat(header, message)
}

// Unframed undoes Framed. Bytes that look like a schema id may be a part of the message, so isOriginal chooses among the
// possible records. If it accepts none, the record stays as it is.
func (r Record) Unframed(isOriginal func(Record) bool) Record {
	_, key := cutPrefix(r.Key)
	_, value := cutPrefix(r.Value)
	for _, keyStart := range slices.Compact([]int{len(r.Key) - len(key), 0}) {
		for _, valueStart := range slices.Compact([]int{len(r.Value) - len(value), 0}) {
			candidate := r
			candidate.KeySchema, candidate.Key = cutHeader(r.Key, keyStart)
			candidate.ValueSchema, candidate.Value = cutHeader(r.Value, valueStart)
			if keyStart+valueStart > 0 && isOriginal(candidate) {
				return candidate
			}
		}
	}
	return r
}

func cutHeader(framed []byte, length int) (header, message []byte) {
	if length == 0 {
		return nil, framed
	}
	return framed[:length], framed[length:]
}

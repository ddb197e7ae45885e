package flightproto

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	pb "google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// codec is gRPC's protobuf codec with a fast path for FlightData, which carries all rows. A body is sent by reference,
// and received with one copy out of the transport's buffers. The bytes on the wire are the same.
type codec struct{ encoding.CodecV2 }

func newCodec() encoding.CodecV2 { return codec{encoding.GetCodecV2(proto.Name)} }

// Fields of FlightData.
const (
	fieldDescriptor = 1
	fieldHeader     = 2
	fieldMetadata   = 3
	fieldBody       = 1000
)

// outgoing is a FlightData whose body is sent without a copy. The transport reads the body after SendMsg has returned,
// so it must not change. Pooled memory returns to its pool once it is sent. An outgoing serves one SendMsg. A plain
// FlightData is copied instead, because its sender may reuse it.
type outgoing struct {
	flight.FlightData // without a body
	body              *[]byte
	pool              mem.BufferPool // nil for a small body, which is copied, and for a given one
	given             bool           // a receiver in this process keeps the body without copying it
	// pieces, if not nil, replace body. pool is given the last one when all are sent.
	pieces [][]byte
}

// whole returns the body in one piece.
func (o *outgoing) whole() []byte {
	if o.pieces != nil {
		return bytes.Join(o.pieces, nil)
	}
	return *o.body
}

// givenBody is the last buffer of a message whose sender has transferred ownership of the body.
type givenBody struct{ mem.SliceBuffer }

// ProtoReflect serves codecs that do not know this type.
func (o *outgoing) ProtoReflect() protoreflect.Message {
	return (&flight.FlightData{
		FlightDescriptor: o.FlightDescriptor, DataHeader: o.DataHeader, AppMetadata: o.AppMetadata, DataBody: o.whole(),
	}).ProtoReflect()
}

// Marshal implements encoding.CodecV2.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	if p, ok := v.(*rawMessage); ok {
		data := p.data
		p.data = nil // the transport now owns the references
		return data, nil
	}
	m, ok := v.(*outgoing)
	if !ok {
		return c.CodecV2.Marshal(v)
	}
	size := 0
	for _, piece := range m.pieces {
		size += len(piece)
	}
	if m.pieces == nil {
		size = len(*m.body)
	}
	inside := 0 // of a body that goes into the message
	if m.pool == nil && !m.given {
		inside = size
	}
	head := make([]byte, 0, len(m.DataHeader)+len(m.AppMetadata)+32+inside)
	if m.FlightDescriptor != nil {
		raw, err := pb.Marshal(m.FlightDescriptor)
		if err != nil {
			return nil, fmt.Errorf("encoding a flight descriptor: %w", err)
		}
		head = appendField(head, fieldDescriptor, raw)
	}
	if len(m.DataHeader) > 0 {
		head = appendField(head, fieldHeader, m.DataHeader)
	}
	if len(m.AppMetadata) > 0 {
		head = appendField(head, fieldMetadata, m.AppMetadata)
	}
	if size == 0 {
		return mem.BufferSlice{mem.SliceBuffer(head)}, nil
	}
	head = protowire.AppendTag(head, fieldBody, protowire.BytesType)
	head = protowire.AppendVarint(head, uint64(size))
	if last := len(m.pieces) - 1; last >= 0 {
		// The transport frees buffers in order, and none before it has read it.
		data := append(make(mem.BufferSlice, 0, last+2), mem.SliceBuffer(head))
		for _, piece := range m.pieces[:last] {
			data = append(data, mem.SliceBuffer(piece))
		}
		return append(data, mem.NewBuffer(&m.pieces[last], m.pool)), nil
	}
	if m.given {
		return mem.BufferSlice{mem.SliceBuffer(head), givenBody{*m.body}}, nil
	}
	if m.pool == nil {
		return mem.BufferSlice{mem.SliceBuffer(append(head, *m.body...))}, nil
	}
	return mem.BufferSlice{mem.SliceBuffer(head), mem.NewBuffer(m.body, m.pool)}, nil
}

func appendField(b []byte, field protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, field, protowire.BytesType), value)
}

// minShared is the smallest message that is decoded field by field.
const minShared = 4 << 10

// Unmarshal implements encoding.CodecV2.
func (c codec) Unmarshal(data mem.BufferSlice, v any) error {
	if p, ok := v.(*rawMessage); ok {
		data.Ref()
		p.data = append(mem.BufferSlice(nil), data...)
		return nil
	}
	m, ok := v.(*flight.FlightData)
	wrapped, pooled := v.(*pooledData)
	if pooled {
		m, ok = wrapped.FlightData, true
	}
	if !ok || data.Len() < minShared {
		return c.CodecV2.Unmarshal(data, v)
	}
	given, _ := data[len(data)-1].(givenBody)
	m.Reset()
	r := data.Reader()
	defer func() { _ = r.Close() }() // only releases the references
	for r.Remaining() > 0 {
		if err := unmarshalField(r, m, pooled, given.SliceBuffer); err != nil {
			return fmt.Errorf("decoding a FlightData: %w", err)
		}
	}
	return nil
}

var errOverrun = errors.New("a field is longer than its message")

// nextField reads the tag and length of the next bytes field. It skips a field of another type, and returns it as an
// empty field 0.
func nextField(r *mem.Reader) (field protowire.Number, size int, err error) {
	tag, err := binary.ReadUvarint(r)
	if err != nil {
		return 0, 0, err
	}
	field, kind := protowire.DecodeTag(tag)
	if !field.IsValid() {
		return 0, 0, fmt.Errorf("field number %d", field)
	}
	if kind != protowire.BytesType {
		return 0, 0, skipField(r, kind)
	}
	long, err := binary.ReadUvarint(r)
	if err != nil {
		return 0, 0, err
	}
	if long > uint64(r.Remaining()) {
		return 0, 0, errOverrun
	}
	return field, int(long), nil
}

// readField copies the next bytes of a message to new memory that is aligned for any value.
func readField(r *mem.Reader, size int) ([]byte, error) {
	if size < minShared {
		value := make([]byte, size)
		_, err := io.ReadFull(r, value)
		return value, err
	}
	pieces, err := r.Peek(size, nil)
	if err != nil {
		return nil, err
	}
	value := bytes.Join(pieces, nil) // Unlike make, Join does not clear the memory first.
	_, err = r.Discard(size)
	return value, err
}

// unmarshalField reads the next field into m. given is the body, if the sender has transferred its ownership. The body
// goes to pooled memory if pooled is set, or if the message is packed, which a preceding descriptor indicates (see
// countingReader).
func unmarshalField(r *mem.Reader, m *flight.FlightData, pooled bool, given []byte) error {
	field, size, err := nextField(r)
	if err != nil {
		return err
	}
	switch field {
	case fieldDescriptor, fieldHeader, fieldMetadata, fieldBody:
	default:
		_, err := r.Discard(size)
		return err
	}
	var value []byte
	switch {
	case field == fieldBody && given != nil:
		value = given
		_, err = r.Discard(size)
	case field == fieldBody && (pooled || m.FlightDescriptor != nil):
		value = *bodyPool.Get(size)
		_, err = io.ReadFull(r, value)
	default:
		value, err = readField(r, size)
	}
	if err != nil {
		return err
	}
	switch field {
	case fieldDescriptor:
		if m.FlightDescriptor == nil {
			m.FlightDescriptor = &flight.FlightDescriptor{}
		}
		return pb.UnmarshalOptions{Merge: true}.Unmarshal(value, m.FlightDescriptor) // protobuf merges a repeated message field
	case fieldHeader:
		m.DataHeader = value
	case fieldMetadata:
		m.AppMetadata = value
	case fieldBody:
		m.DataBody = value
	}
	return nil
}

// skipField passes over a field that this release does not know.
func skipField(r *mem.Reader, kind protowire.Type) error {
	switch kind {
	case protowire.VarintType:
		_, err := binary.ReadUvarint(r)
		return err
	case protowire.Fixed32Type, protowire.Fixed64Type:
		size := 4
		if kind == protowire.Fixed64Type {
			size = 8
		}
		if size > r.Remaining() {
			return errOverrun
		}
		_, err := r.Discard(size)
		return err
	}
	return fmt.Errorf("a field of wire type %d", kind)
}

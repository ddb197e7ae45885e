package flightproto

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"skein/flightproto/internal/arrowipc"
	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
)

// Message is one encoded record batch on its way from one stream to another. It
// holds memory of the transport until it is forwarded or released.
type Message struct {
	Rows int64
	raw  *rawMessage
}

// Release gives up a message that is not forwarded.
func (m *Message) Release() { m.raw.free() }

// Copy returns the message's IPC header and body. The body uses the memory of buffer if that is large enough.
func (m *Message) Copy(buffer []byte) (header, body []byte, err error) {
	r := m.raw.data.Reader()
	defer func() { _ = r.Close() }() // only releases the references
	for r.Remaining() > 0 {
		field, size, err := nextField(r)
		switch {
		case err != nil:
		case field == fieldHeader:
			header = make([]byte, size)
			_, err = io.ReadFull(r, header)
		case field == fieldBody:
			body = slices.Grow(buffer[:0], size)[:size]
			_, err = io.ReadFull(r, body)
		default:
			_, err = r.Discard(size)
		}
		if err != nil {
			return nil, nil, wire.Malformed("a FlightData: %v", err)
		}
	}
	return header, body, nil
}

// rawMessage is an encoded FlightData that is forwarded unchanged. It references the transport's buffers without
// copying them, and serves one SendMsg.
type rawMessage struct{ data mem.BufferSlice }

func (p *rawMessage) free() {
	p.data.Free()
	p.data = nil
}

// ProtoReflect serves codecs that do not know this type.
func (p *rawMessage) ProtoReflect() protoreflect.Message {
	m, err := p.decoded()
	if err != nil {
		m = nil // an invalid message, which no codec encodes
	}
	return m.ProtoReflect()
}

// splitMetadata returns copies of the app_metadata and of the rest of the message, and frees the message.
func (p *rawMessage) splitMetadata() (rest *rawMessage, metadata []byte, err error) {
	r := p.data.Reader()
	defer p.free()
	defer func() { _ = r.Close() }() // only releases the references
	out := make([]byte, 0, r.Remaining())
	for r.Remaining() > 0 {
		field, size, err := nextField(r)
		if err != nil {
			return &rawMessage{}, nil, wire.Malformed("a FlightData: %v", err)
		}
		switch field {
		case fieldMetadata:
			metadata = make([]byte, size)
			_, err = io.ReadFull(r, metadata)
		case fieldHeader, fieldBody:
			out = protowire.AppendTag(out, field, protowire.BytesType)
			out = protowire.AppendVarint(out, uint64(size))
			at := len(out)
			out = append(out, make([]byte, size)...)
			_, err = io.ReadFull(r, out[at:])
		default:
			_, err = r.Discard(size)
		}
		if err != nil {
			return &rawMessage{}, nil, wire.Malformed("a FlightData: %v", err)
		}
	}
	return &rawMessage{data: mem.BufferSlice{mem.SliceBuffer(out)}}, metadata, nil
}

// header returns the message's DataHeader, nil for none, and the sizes of its
// body and its metadata.
func (p *rawMessage) header() (header []byte, body, appMetadata int, err error) {
	r := p.data.Reader()
	defer func() { _ = r.Close() }() // only releases the references
	for r.Remaining() > 0 {
		field, size, err := nextField(r)
		if err != nil {
			return nil, 0, 0, wire.Malformed("a FlightData: %v", err)
		}
		switch field {
		case fieldHeader:
			header = make([]byte, size)
			if _, err := io.ReadFull(r, header); err != nil {
				return nil, 0, 0, wire.Malformed("a FlightData: %v", err)
			}
			continue
		case fieldBody:
			body = size
		case fieldMetadata:
			appMetadata = size
		}
		if _, err := r.Discard(size); err != nil {
			return nil, 0, 0, wire.Malformed("a FlightData: %v", err)
		}
	}
	return header, body, appMetadata, nil
}

// decoded decodes the message, for streams that cannot send it encoded.
func (p *rawMessage) decoded() (*flight.FlightData, error) {
	m := &flight.FlightData{}
	if err := proto.Unmarshal(p.data.Materialize(), m); err != nil {
		return nil, wire.Malformed("a FlightData: %v", err)
	}
	return m, nil
}

// Forwarder is the consuming end of an exchange whose batches are passed on as
// they are, without being decoded. It is used by one goroutine.
type Forwarder struct {
	conn   *Conn
	cancel context.CancelFunc
	get    flight.FlightService_DoGetClient
	schema *StreamSchema
	opened bool
	came   tally
}

// Forward is Fetch for batches that are passed on; schema is the exchange's.
func (c *Conn) Forward(ctx context.Context, ticket *pb.Ticket, schema *StreamSchema) (*Forwarder, error) {
	get, cancel, err := c.get(ctx, ticket)
	if err != nil {
		return nil, err
	}
	return &Forwarder{conn: c, cancel: cancel, get: get, schema: schema}, nil
}

// Next returns the next batch with rows, or nil at the end, like Stream.Next. The caller must forward or release it.
func (f *Forwarder) Next() (*Message, error) {
	for {
		raw := &rawMessage{}
		err := f.get.RecvMsg(raw)
		switch {
		case errors.Is(err, io.EOF):
			if err := f.came.check(f.conn.address, f.get.Trailer()); err != nil || f.opened {
				return nil, err
			}
			return nil, wire.Malformed("worker %s sent a stream without a schema", f.conn.address)
		case err != nil:
			return nil, f.conn.failed(err)
		}
		rows, err := f.accept(raw)
		if err == nil && rows > 0 {
			return &Message{Rows: rows, raw: raw}, nil
		}
		raw.free()
		if err != nil {
			return nil, err
		}
	}
}

// accept checks a message and returns the rows it has.
func (f *Forwarder) accept(raw *rawMessage) (int64, error) {
	header, body, appMetadata, err := raw.header()
	if err != nil {
		return 0, err
	}
	f.came.add(header, body, appMetadata)
	if len(header) == 0 { // metadata only
		return 0, nil
	}
	if !f.opened {
		f.opened = true
		return 0, f.open(header)
	}
	kind, rows, err := arrowipc.ReadHeader(header)
	if err == nil && kind != arrowipc.KindRecordBatch {
		err = wire.Malformed("worker %s sent a message of kind %d where rows were expected", f.conn.address, kind)
	}
	return rows, err
}

// open checks the stream's first message, its schema.
func (f *Forwarder) open(header []byte) error {
	if bytes.Equal(header, f.schema.header) {
		return f.schema.expect.check(f.schema.schema) // the usual case: the same bytes as the local encoding
	}
	schema, err := schemaOf(header)
	if err != nil {
		return wire.Malformed("worker %s began a stream without a schema: %v", f.conn.address, err)
	}
	if err := f.schema.expect.check(schema); err != nil {
		return err
	}
	return checkSchema(schema, f.schema.schema)
}

// Clock is the worker's clock at the end of the stream, 0 before.
func (f *Forwarder) Clock() uint64 { return clockOf(f.get.Trailer()) }

// Close ends the stream. It may be called more than once.
func (f *Forwarder) Close() { f.cancel() }

// single is a stream of one message.
type single struct{ data *flight.FlightData }

func (s *single) Recv() (*flight.FlightData, error) {
	if data := s.data; data != nil {
		s.data = nil
		return data, nil
	}
	return nil, io.EOF
}

// Forward sends an encoded batch that has the writer's types, and takes ownership of it.
func (w *BatchWriter) Forward(m *Message) error {
	if err := errors.Join(w.flush(), w.payloads.sendSchema()); err != nil {
		m.Release()
		return err
	}
	if w.payloads.raw != nil {
		return w.payloads.raw.SendMsg(m.raw)
	}
	data, err := m.raw.decoded()
	m.Release()
	if err != nil {
		return err
	}
	return w.payloads.to.Send(data)
}

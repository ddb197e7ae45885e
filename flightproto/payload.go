package flightproto

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/bits"
	"sync"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/flightproto/internal/arrowipc"
	"skein/internal/base/fingerprint"
	"skein/internal/types/coltype"
	"skein/planner"
)

// messageSender is what gRPC streams have besides Send.
type messageSender interface{ SendMsg(m any) error }

// StreamSchema is the schema of a stream with its encoding, which is the same for
// every stream. It is immutable.
type StreamSchema struct {
	schema *arrow.Schema
	header []byte
	expect expectation // set for the schema of an exchange
	// private says that only nodes read the stream. In any other stream, the bytes under NULLs are cleared.
	private bool
}

// expectation is the fingerprint that a receiver's plan gives for an exchange.
// The zero value accepts every schema.
type expectation struct {
	exchange    planner.ExchangeID
	fingerprint uint64
}

func (e expectation) check(received *arrow.Schema) error {
	return fingerprint.Check(uint32(e.exchange), e.fingerprint, received)
}

// NewStreamSchema encodes a schema, of physical types or of public ones.
func NewStreamSchema(schema *arrow.Schema) *StreamSchema {
	p := ipc.GetSchemaPayload(coltype.StorageSchema(schema), memory.DefaultAllocator)
	defer p.Release()
	meta := p.Meta()
	defer meta.Release()
	return &StreamSchema{schema: schema, header: bytes.Clone(meta.Bytes())}
}

// NewExchangeSchema encodes the schema of an exchange's stream. A receiver that is given the result checks the
// exchange's fingerprint.
func NewExchangeSchema(x *planner.Exchange) *StreamSchema {
	schema := x.Schema
	if !x.Public {
		schema = PhysicalSchema(schema)
	}
	s := NewStreamSchema(schema)
	s.expect, s.private = expectation{x.ID, x.Fingerprint}, !x.Public
	return s
}

// Schema is the schema of the batches as they travel.
func (s *StreamSchema) Schema() *arrow.Schema { return s.schema }

// payloadWriter sends IPC messages as FlightData. It copies a body once, into
// pooled memory that the transport gives back.
type payloadWriter struct {
	to          flight.DataStreamWriter
	raw         messageSender // the same stream; nil if it has no SendMsg
	bodies      *bodies
	descriptor  *flight.FlightDescriptor // sent with the next message
	schema      *StreamSchema
	schemaSent  bool
	sent        tally
	packs       bool           // it is worth trying to send integers in fewer bytes
	ready       []packedColumn // of the next record
	placeholder []byte         // stands in for the buffers of ready
	// gives says that the receiver is in this process and keeps the bodies.
	gives bool
	// zeroCopy, if not nil, holds the buffers of the next record. Sending them without a copy sets it to nil.
	zeroCopy *flatColumns
	// holds says that the last message with rows is held back until the next message or the end.
	holds   bool
	held    *outgoing
	sending sync.Mutex // orders send and BatchWriter.AcknowledgePull
}

// bodies pools buffers whose sizes are powers of two from 16 KiB to 32 MiB, which covers nearly all messages. gRPC's
// own pools either clear their buffers, or have no sizes between 32 KiB and 1 MiB, where most batches are.
type bodies struct{ sizes [12]sync.Pool }

const smallestBody = 14 // as a power of two

// smallMessage is the largest body that is copied into the message. The pools have no buffers that small.
const smallMessage = 2 << 10

// Get implements mem.BufferPool.
func (p *bodies) Get(length int) *[]byte {
	class := max(bits.Len(uint(max(length, 1)-1)), smallestBody) - smallestBody
	if class >= len(p.sizes) {
		b := make([]byte, length)
		return &b
	}
	if b, ok := p.sizes[class].Get().(*[]byte); ok {
		*b = (*b)[:length]
		return b
	}
	b := make([]byte, length, 1<<(class+smallestBody))
	return &b
}

// Put implements mem.BufferPool.
func (p *bodies) Put(b *[]byte) {
	size := bits.Len(uint(cap(*b))) - 1
	if class := size - smallestBody; class >= 0 && class < len(p.sizes) && cap(*b) == 1<<size {
		p.sizes[class].Put(b)
	}
}

func newPayloadWriter(to flight.DataStreamWriter, schema *StreamSchema, descriptor *flight.FlightDescriptor) *payloadWriter {
	raw, _ := to.(messageSender)
	return &payloadWriter{to: to, raw: raw, bodies: &bodyPool, schema: schema, descriptor: descriptor}
}

// bodyPool is shared by all streams of the process, like gRPC's own pool. It has no observable state.
var bodyPool bodies

// sendSchema sends the schema unless it was sent.
func (w *payloadWriter) sendSchema() error {
	if w.schemaSent {
		return nil
	}
	w.schemaSent = true
	message := &flight.FlightData{FlightDescriptor: w.descriptor, DataHeader: w.schema.header}
	w.descriptor = nil
	w.sent.addData(message)
	return w.to.Send(message)
}

// sendRecord sends a record, behind the schema, with app_metadata if not nil.
func (w *payloadWriter) sendRecord(record arrow.RecordBatch, metadata []byte) error {
	if err := w.sendSchema(); err != nil {
		return err
	}
	p, err := ipc.GetRecordBatchPayload(record, ipc.WithAllocator(memory.DefaultAllocator))
	if err != nil {
		return fmt.Errorf("encoding a record batch: %w", err)
	}
	defer p.Release()
	return w.send(&p, metadata)
}

func (w *payloadWriter) send(p *ipc.Payload, metadata []byte) error {
	w.sending.Lock()
	defer w.sending.Unlock()
	meta := p.Meta()
	defer meta.Release()
	message := &outgoing{pool: w.bodies}
	message.FlightDescriptor, w.descriptor = w.descriptor, nil
	message.DataHeader = meta.Bytes()
	message.AppMetadata = metadata
	var size counter
	if err := p.SerializeBody(&size); err != nil {
		return err
	}
	if w.raw != nil && (w.packs && size >= minPackedBytes || len(w.ready) > 0) {
		if kind, _, err := arrowipc.ReadHeader(message.DataHeader); err != nil {
			return err
		} else if kind == arrowipc.KindRecordBatch {
			return w.sendPacked(p, message, int(size))
		}
	}
	w.sent.add(message.DataHeader, int(size), len(message.AppMetadata))
	if size == 0 || w.raw == nil {
		if err := w.release(); err != nil {
			return err
		}
		body := make(filler, 0, size)
		if err := p.SerializeBody(&body); err != nil {
			return err
		}
		message.DataBody = body
		return w.to.Send(&message.FlightData)
	}
	if w.gives && size >= minShared {
		var body references
		if err := p.SerializeBody(&body); err != nil {
			return err
		}
		message.pool, message.body, message.given = nil, new(bytes.Join(body, nil)), true
		return w.raw.SendMsg(message)
	}
	if w.zeroCopy != nil && size >= minZeroCopyBytes && !w.holds {
		var body references
		if err := p.SerializeBody(&body); err != nil {
			return err
		}
		message.pieces, message.pool, w.zeroCopy = w.zeroCopy.seal(body), w.zeroCopy, nil
		return w.raw.SendMsg(message)
	}
	if size <= smallMessage {
		message.pool, message.body = nil, new([]byte)
		*message.body = make([]byte, size)
	} else {
		message.body = w.bodies.Get(int(size))
	}
	body := filler((*message.body)[:0])
	if err := p.SerializeBody(&body); err != nil {
		return err
	}
	if !w.holds {
		return w.raw.SendMsg(message)
	}
	err := w.release()
	w.held = message
	return err
}

// sendPacked sends a message of size bytes with its integers packed. If that saves little, later messages are sent
// unpacked.
func (w *payloadWriter) sendPacked(p *ipc.Payload, message *outgoing, size int) error {
	most := size + size/8
	for _, c := range w.ready {
		most -= len(c.packed) * (c.size/c.packing.Width - 1)
	}
	message.body = w.bodies.Get(most)
	packed := packer{body: (*message.body)[:0], tries: w.packs, ready: w.ready, placeholder: unsafe.SliceData(w.placeholder)}
	if err := p.SerializeBody(&packed); err != nil {
		return err
	}
	*message.body = packed.body // which may have outgrown it
	message.FlightDescriptor = &flight.FlightDescriptor{Cmd: binary.AppendUvarint(nil, uint64(size))}
	w.packs = w.packs && len(packed.body) <= size-size/4
	w.sent.add(message.DataHeader, len(packed.body), len(message.AppMetadata))
	return w.raw.SendMsg(message)
}

// release sends the message that was held.
func (w *payloadWriter) release() error {
	message := w.held
	if message == nil {
		return nil
	}
	w.held = nil
	return w.raw.SendMsg(message)
}

// counter counts what is written to it.
type counter int

func (c *counter) Write(p []byte) (int, error) {
	*c += counter(len(p))
	return len(p), nil
}

// references is a writer that keeps the slices written to it without copying. A payload's buffers do not change until
// it is released.
type references [][]byte

func (s *references) Write(p []byte) (int, error) {
	*s = append(*s, p)
	return len(p), nil
}

// filler appends what is written to it.
type filler []byte

func (f *filler) Write(p []byte) (int, error) {
	*f = append(*f, p...)
	return len(p), nil
}

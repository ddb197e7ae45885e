package sentrows

import (
	"fmt"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/columnar"
	"skein/flightproto"
	"skein/internal/types/coltype"
)

// encoded is the copy of a forwarded message.
type encoded struct{ header, body []byte }

// decoder reads the forwarded messages of one result in place.
type decoder struct {
	public, physical *arrow.Schema
	source           messageSlot
	reader           *ipc.Reader // nil before the first message
}

// decode returns a batch that is valid until the next call.
func (d *decoder) decode(m encoded) (_ *columnar.Batch, err error) {
	if d.reader == nil {
		schema := ipc.GetSchemaPayload(coltype.StorageSchema(d.public), memory.DefaultAllocator)
		d.physical, d.source.next = flightproto.PhysicalSchema(d.public), encoded{header: schema.Meta().Bytes()}
		d.reader, err = ipc.NewReaderFromMessageReader(&d.source)
		if err != nil {
			return nil, fmt.Errorf("decoding the schema of a result: %w", err)
		}
	}
	d.source.next = m
	record, err := d.reader.Read()
	if err != nil {
		return nil, fmt.Errorf("decoding the rows of a worker: %w", err)
	}
	return columnar.FromRecord(record, d.physical)
}

// messageSlot is an ipc.MessageReader of one message at a time. The garbage collector frees their memory.
type messageSlot struct{ next encoded }

func (s *messageSlot) Message() (*ipc.Message, error) {
	m := s.next
	s.next = (encoded{})
	if m.header == nil {
		return nil, io.ErrUnexpectedEOF
	}
	return ipc.NewMessage(memory.NewBufferBytes(m.header), memory.NewBufferBytes(m.body)), nil
}

func (s *messageSlot) Retain()  {}
func (s *messageSlot) Release() {}

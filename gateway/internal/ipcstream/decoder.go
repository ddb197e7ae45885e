package ipcstream

import (
	"fmt"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/columnar"
	"skein/flightproto"
)

// Decoder turns the messages that a statement.Forwarder gets into batches. A protocol without Arrow thereby uses the
// plans and the streams that Flight uses.
type Decoder struct {
	physical *arrow.Schema
	writer   *flightproto.BatchWriter
	queue    queue
	reader   *ipc.Reader // nil before the first message
}

// NewDecoder returns the Decoder of one result.
func NewDecoder(schema *flightproto.StreamSchema) *Decoder {
	d := &Decoder{physical: flightproto.PhysicalSchema(schema.Schema())}
	d.writer = flightproto.NewStreamWriter(&d.queue, schema, nil)
	return d
}

// Decode takes ownership of a message. The caller may keep the batch.
func (d *Decoder) Decode(m *flightproto.Message) (*columnar.Batch, error) {
	err := d.writer.Forward(m)
	if err == nil && d.reader == nil {
		d.reader, err = ipc.NewReaderFromMessageReader(&d.queue)
	}
	var record arrow.RecordBatch
	if err == nil {
		record, err = d.reader.Read()
	}
	if err != nil {
		return nil, fmt.Errorf("decoding the rows of a worker: %w", err)
	}
	return columnar.FromRecord(record, d.physical)
}

// queue passes messages from a Flight writer to an IPC reader. The garbage collector frees their memory.
type queue []*flight.FlightData

func (q *queue) Send(m *flight.FlightData) error {
	*q = append(*q, m)
	return nil
}

func (q *queue) Message() (*ipc.Message, error) {
	if len(*q) == 0 {
		return nil, io.ErrUnexpectedEOF
	}
	m := (*q)[0]
	(*q)[0], *q = nil, (*q)[1:]
	return ipc.NewMessage(memory.NewBufferBytes(m.DataHeader), memory.NewBufferBytes(m.DataBody)), nil
}

func (q *queue) Retain()  {}
func (q *queue) Release() {}

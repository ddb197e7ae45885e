package gatewaytest

import (
	"fmt"
	"io"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"google.golang.org/protobuf/proto"
)

// Stream is an in-memory Flight stream.
type Stream struct {
	// Messages are sent but not yet received.
	Messages []*flight.FlightData
}

// Send appends a copy of a message.
func (s *Stream) Send(m *flight.FlightData) error {
	s.Messages = append(s.Messages, proto.Clone(m).(*flight.FlightData))
	return nil
}

// Recv removes the oldest message. It returns io.EOF if there is none.
func (s *Stream) Recv() (*flight.FlightData, error) {
	if len(s.Messages) == 0 {
		return nil, io.EOF
	}
	m := s.Messages[0]
	s.Messages = s.Messages[1:]
	return m, nil
}

// ParameterStream encodes batches of one parameter of type dt. A negative value
// stands for NULL.
func ParameterStream(t *testing.T, name string, dt arrow.DataType, batches ...[]int64) *Stream {
	t.Helper()
	schema := arrow.NewSchema([]arrow.Field{{Name: name, Type: dt, Nullable: true}}, nil)
	to := &Stream{}
	w := flight.NewRecordWriter(to, ipc.WithSchema(schema))
	for _, values := range batches {
		b := array.NewRecordBuilder(memory.DefaultAllocator, schema)
		for _, v := range values {
			if v < 0 {
				b.Field(0).AppendNull()
			} else if err := b.Field(0).AppendValueFromString(fmt.Sprint(v)); err != nil {
				t.Fatal(err)
			}
		}
		record := b.NewRecordBatch()
		b.Release()
		if err := w.Write(record); err != nil {
			t.Fatal(err)
		}
		record.Release()
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return to
}

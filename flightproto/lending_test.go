package flightproto

import (
	"fmt"
	"io"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	pb "google.golang.org/protobuf/proto"
)

// encodedStream holds messages as the transport does.
type encodedStream struct{ messages [][]byte }

func (s *encodedStream) Send(m *flight.FlightData) error {
	raw, err := pb.Marshal(m)
	s.messages = append(s.messages, raw)
	return err
}

func (s *encodedStream) RecvMsg(m any) error {
	if len(s.messages) == 0 {
		return io.EOF
	}
	raw := s.messages[0]
	s.messages = s.messages[1:]
	return newCodec().Unmarshal(pieces(raw, 1000), m)
}

func TestLendingReceiverKeepsDictionaries(t *testing.T) {
	const rows, batches = 1200, 4 // The dictionary and the codes fit one size of buffer.
	dt := &arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int64, ValueType: arrow.BinaryTypes.String}
	codes := array.NewDictionaryBuilder(memory.DefaultAllocator, dt).(*array.BinaryDictionaryBuilder)
	for i := range rows {
		if err := codes.AppendString(fmt.Sprint(i)); err != nil {
			t.Fatal(err)
		}
	}
	schema := arrow.NewSchema([]arrow.Field{{Name: "a", Type: dt}}, nil)
	want := array.NewRecordBatch(schema, []arrow.Array{codes.NewArray()}, rows)
	stream := &encodedStream{}
	w := flight.NewRecordWriter(stream, ipc.WithSchema(schema))
	for range batches {
		if err := w.Write(want); err != nil {
			t.Fatal(err)
		}
	}
	r, err := flight.NewRecordReader(&LendingReceiver{Stream: stream})
	if err != nil {
		t.Fatal(err)
	}
	for i := range batches {
		if !r.Next() || !array.RecordEqual(r.RecordBatch(), want) {
			t.Fatalf("batch %d differs: %v", i, r.Err())
		}
	}
}

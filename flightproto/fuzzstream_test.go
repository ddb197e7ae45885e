package flightproto

import (
	"bytes"
	"errors"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/internal/wiretest"
	"skein/planner"
)

// mostAllocated bounds the memory for reading a small message, whatever sizes it declares.
const mostAllocated = 64 << 20

// FuzzExchangeStream feeds arbitrary schemas to a worker that is to send rows in them:
// it takes those of the right types, and little memory for any.
func FuzzExchangeStream(f *testing.F) {
	field := arrow.Field{Name: "v", Type: &arrow.Decimal128Type{Precision: 12, Scale: 2}, Nullable: true, Metadata: arrow.NewMetadata([]string{"k"}, []string{"v"})}
	x := &planner.Exchange{ID: 5, Schema: arrow.NewSchema([]arrow.Field{field}, nil), Public: true}
	sound := flight.SerializeSchema(x.Schema, memory.DefaultAllocator)
	f.Add(sound)
	damaged := bytes.Clone(sound)
	damaged[7] = 0x7f // of the length
	f.Add(damaged)
	f.Fuzz(func(t *testing.T, sent []byte) {
		start := wiretest.Allocated()
		stream, err := ExchangeStream(x, sent)
		if took := wiretest.Allocated() - start; took > mostAllocated {
			t.Fatalf("a schema of %d bytes took %d", len(sent), took)
		}
		if err == nil && !arrow.TypeEqual(stream.Schema().Field(0).Type, field.Type) {
			t.Fatalf("a stream of %s is taken", stream.Schema())
		}
	})
}

// packedStream are the messages of a stream that is packed and has a dictionary.
func packedStream(t testing.TB, schema *arrow.Schema) []*flight.FlightData {
	t.Helper()
	to := &messageStream{}
	out := NewBatchWriter(to, schema, nil)
	out.SendDictionaries()
	out.Pack()
	const rows = 1000
	texts := &columnar.Vector{Type: catalog.Text, Len: 2, Offsets: []int32{0, 3, 8}, Data: []byte("onetwo..")}
	b := numbers(0, rows)
	b.Cols = append(b.Cols, &columnar.Vector{Type: catalog.Text, Len: rows, Dict: texts, Codes: make([]int32, rows)})
	if err := errors.Join(out.Write(b), out.Close()); err != nil {
		t.Fatal(err)
	}
	return to.sent
}

// FuzzBatchReader feeds arbitrary messages to the reader of packed streams: first, after the schema, and after the
// dictionary. It may reject or decode them, but must use little memory.
func FuzzBatchReader(f *testing.F) {
	schema := arrow.NewSchema([]arrow.Field{{Name: "a", Type: arrow.PrimitiveTypes.Int64}, {Name: "b", Type: arrow.BinaryTypes.String}}, nil)
	sound := packedStream(f, schema)
	if len(sound) != 3 || sound[2].FlightDescriptor == nil {
		f.Fatalf("%d messages, or nothing is packed", len(sound))
	}
	for _, m := range sound {
		f.Add(m.DataHeader, m.DataBody, m.GetFlightDescriptor().GetCmd())
	}
	for _, m := range wiretest.WithLength(sound[0], 2, 1<<22, 4) { // a schema of two fields that says there are millions
		f.Add(m.DataHeader, m.DataBody, []byte(nil))
	}
	f.Fuzz(func(t *testing.T, header, body, size []byte) {
		for before := range sound {
			from := &forwardStream{}
			for _, m := range sound[:before] {
				from.sent = append(from.sent, proto.Clone(m).(*flight.FlightData)) // readers keep the bodies
			}
			m := &flight.FlightData{DataHeader: header, DataBody: bytes.Clone(body)}
			if len(size) > 0 {
				m.FlightDescriptor = &flight.FlightDescriptor{Cmd: size}
			}
			from.sent = append(from.sent, m)
			start := wiretest.Allocated()
			in := NewBatchReader(from, schema)
			in.from.unpacks = true
			for b, err := in.Next(); b != nil && err == nil; b, err = in.Next() {
				continue
			}
			in.Close()
			if took := wiretest.Allocated() - start; took > mostAllocated {
				t.Fatalf("a message of %d and %d bytes took %d", len(header), len(body), took)
			}
		}
	})
}

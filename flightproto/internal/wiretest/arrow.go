package wiretest

import (
	"encoding/binary"
	"io"
	"runtime/metrics"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// Stream keeps what is written to it.
type Stream struct{ Sent []*flight.FlightData }

// Send appends a copy of the header and the body.
func (s *Stream) Send(d *flight.FlightData) error {
	s.Sent = append(s.Sent, &flight.FlightData{
		DataHeader: append([]byte(nil), d.DataHeader...), DataBody: append([]byte(nil), d.DataBody...)})
	return nil
}

// Recv removes and returns the oldest message, or io.EOF.
func (s *Stream) Recv() (*flight.FlightData, error) {
	if len(s.Sent) == 0 {
		return nil, io.EOF
	}
	d := s.Sent[0]
	s.Sent = s.Sent[1:]
	return d, nil
}

// ManyTypes returns the messages of a stream with nested, union and dictionary types.
func ManyTypes(t testing.TB, options ...ipc.Option) []*flight.FlightData {
	t.Helper()
	md := arrow.NewMetadata([]string{"k"}, []string{"v"})
	schema := arrow.NewSchema([]arrow.Field{
		{Name: "n", Type: arrow.PrimitiveTypes.Int64, Nullable: true, Metadata: md},
		{Name: "t", Type: arrow.BinaryTypes.String, Nullable: true},
		{Name: "v", Type: arrow.BinaryTypes.StringView, Nullable: true},
		{Name: "l", Type: arrow.ListOf(arrow.StructOf(arrow.Field{Name: "a", Type: arrow.PrimitiveTypes.Int32, Nullable: true})), Nullable: true},
		{Name: "d", Type: &arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int8, ValueType: arrow.BinaryTypes.String}, Nullable: true},
		{Name: "u", Type: arrow.DenseUnionOf([]arrow.Field{{Name: "x", Type: arrow.PrimitiveTypes.Int32}, {Name: "y", Type: arrow.BinaryTypes.String}}, []int8{0, 1})},
		{Name: "z", Type: arrow.Null, Nullable: true},
	}, &md)
	rec, _, err := array.RecordFromJSON(memory.DefaultAllocator, schema, strings.NewReader(`[
		{"n": 1, "t": "text", "v": "a longer text than twelve bytes", "l": [{"a": 1}, {"a": null}], "d": "x", "u": [0, 5], "z": null},
		{"n": null, "t": null, "v": null, "l": null, "d": null, "u": [1, "y"], "z": null}]`))
	if err != nil {
		t.Fatal(err)
	}
	defer rec.Release()
	rec = array.NewRecordBatchWithMetadata(schema, rec.Columns(), rec.NumRows(), md)
	defer rec.Release()
	var to Stream
	w := flight.NewRecordWriter(&to, append(options, ipc.WithSchema(schema))...)
	if err := w.Write(rec); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return to.Sent
}

// WithLength returns one copy of d for each header word that equals old, with
// that word replaced. A word has width bytes.
func WithLength(d *flight.FlightData, old, replaced uint64, width int) []*flight.FlightData {
	var out []*flight.FlightData
	for at := 0; at+width <= len(d.DataHeader); at += 4 {
		read, write := uint64(0), append([]byte(nil), d.DataHeader...)
		if width == 4 {
			read = uint64(binary.LittleEndian.Uint32(write[at:]))
			binary.LittleEndian.PutUint32(write[at:], uint32(replaced))
		} else {
			read = binary.LittleEndian.Uint64(write[at:])
			binary.LittleEndian.PutUint64(write[at:], replaced)
		}
		if read == old {
			out = append(out, &flight.FlightData{DataHeader: write, DataBody: d.DataBody})
		}
	}
	return out
}

// Allocated returns how many bytes this process has allocated so far.
func Allocated() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

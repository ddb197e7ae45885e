package arrowipc

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/flightproto/internal/wiretest"
)

// readRecord is what Arrow's reader makes of the last of some messages, nil for nothing.
func readRecord(sent ...*flight.FlightData) arrow.RecordBatch {
	reader, err := flight.NewRecordReader(&wiretest.Stream{Sent: sent}, ipc.WithAllocator(memory.DefaultAllocator))
	if err != nil {
		return nil
	}
	defer reader.Release()
	record, err := reader.Read()
	if err != nil {
		return nil
	}
	record.Retain()
	return record
}

// FuzzCheckData feeds arbitrary messages to DataCheck, before and after a schema. An accepted message may still be
// invalid, but Arrow's reader must detect that with little memory.
func FuzzCheckData(f *testing.F) {
	schema := wiretest.ManyTypes(f)[0]
	for _, options := range [][]ipc.Option{nil, {ipc.WithLZ4()}, {ipc.WithZstd()}} {
		for _, m := range wiretest.ManyTypes(f, options...) {
			f.Add(m.DataHeader, m.DataBody)
		}
	}
	const limit, most = 1 << 20, 32 << 20
	f.Fuzz(func(t *testing.T, header, body []byte) {
		m := &flight.FlightData{DataHeader: header, DataBody: body}
		for _, before := range [][]*flight.FlightData{nil, {schema}} {
			if checkBehind(before, m, limit) != nil {
				continue
			}
			start := wiretest.Allocated()
			readRecord(append(before, m)...)
			if took := wiretest.Allocated() - start; took > most {
				t.Fatalf("a message of %d and %d bytes took %d", len(header), len(body), took)
			}
		}
	})
}

// FuzzFixedRecord feeds arbitrary messages to FixedRecord. Its result must equal that of Arrow's reader, if that
// accepts the message.
func FuzzFixedRecord(f *testing.F) {
	record := parameters(f, memory.DefaultAllocator)
	sent := written(f, record)
	f.Add(sent[1].DataHeader, sent[1].DataBody)
	f.Fuzz(func(t *testing.T, header, body []byte) {
		m := &flight.FlightData{DataHeader: header, DataBody: body}
		got := FixedRecord(record.Schema(), m)
		if got == nil {
			return
		}
		if want := readRecord(sent[0], m); want != nil && !array.RecordEqual(got, want) {
			t.Fatalf("%v is decoded instead of %v", got, want)
		}
	})
}

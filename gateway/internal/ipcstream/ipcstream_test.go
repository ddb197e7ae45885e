package ipcstream

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/columnar"
	"skein/flightproto"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/stmtstate"
)

// bodySizes counts the bytes of the bodies that are sent to it.
type bodySizes struct{ largest, total int }

func (s *bodySizes) Send(m *flight.FlightData) error {
	s.largest, s.total = max(s.largest, len(m.DataBody)), s.total+len(m.DataBody)
	return nil
}

// A NULL takes four bytes as BYTEA, and the whole width as a binary of fixed size.
func TestConvertedRowsFitTheMessagesOfClients(t *testing.T) {
	const width, batches, grpcLimit = 64, 80, 4 << 20
	schemaOf := func(dt arrow.DataType) *arrow.Schema {
		return arrow.NewSchema([]arrow.Field{{Name: "digest", Type: dt, Nullable: true}}, nil)
	}
	var sent bodySizes
	w := New(&sent)
	err := w.Begin(t.Context(), stmtstate.None, &coordinator.ResultSchema{
		Stream:   flightproto.NewStreamSchema(schemaOf(arrow.BinaryTypes.Binary)),
		Ingested: schemaOf(&arrow.FixedSizeBinaryType{ByteWidth: width}),
	})
	nulls := &columnar.Batch{Len: columnar.BatchRows, Cols: []*columnar.Vector{columnar.NewNull(arrow.BinaryTypes.Binary, columnar.BatchRows)}}
	for i := 0; i < batches && err == nil; i++ {
		err = w.Write(nulls)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil || sent.largest >= grpcLimit || sent.total < batches*columnar.BatchRows*width {
		t.Errorf("the largest message has %d bytes of %d: %v", sent.largest, sent.total, err)
	}
}

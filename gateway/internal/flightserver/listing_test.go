package flightserver

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

func TestLargeListingsAreSplit(t *testing.T) {
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{{Name: "table_schema", Type: arrow.BinaryTypes.Binary}}, nil))
	defer b.Release()
	for range 1000 {
		b.Field(0).(*array.BinaryBuilder).Append(make([]byte, 10_000))
	}
	_, chunks, err := oneBatch(b.NewRecordBatch())
	if err != nil {
		t.Fatal(err)
	}
	var rows int64
	for chunk := range chunks {
		rows += chunk.Data.NumRows()
		if size := len(chunk.Data.Column(0).(*array.Binary).ValueBytes()); size >= 4<<20 {
			t.Errorf("a message has %d bytes", size)
		}
		chunk.Data.Release()
	}
	if rows != 1000 {
		t.Errorf("the listing has %d rows", rows)
	}
}

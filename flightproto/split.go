package flightproto

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
)

const (
	// targetMessageBytes bounds a message of several rows. It leaves room for the framing
	// below gRPC's default limit of 4 MiB. Streams between nodes obey it too, because
	// gateways forward their messages to clients.
	targetMessageBytes = 4<<20 - 64<<10
	// arrayOverhead bounds an array's entries in a message's header and its padding.
	arrayOverhead = 128
)

// SplitRecord cuts a record into parts that each fit into a message of gRPC's default
// size. Only a part with one row can be larger. The caller releases the parts.
func SplitRecord(record arrow.RecordBatch) []arrow.RecordBatch {
	rows := record.NumRows()
	if rows <= 1 || recordBytes(record) <= targetMessageBytes {
		record.Retain()
		return []arrow.RecordBatch{record}
	}
	// Halving also works for rows of very different sizes.
	first, second := record.NewSlice(0, rows/2), record.NewSlice(rows/2, rows)
	defer first.Release()
	defer second.Release()
	return append(SplitRecord(first), SplitRecord(second)...)
}

// recordBytes is an upper bound of a record's encoded size, without dictionaries.
func recordBytes(record arrow.RecordBatch) int64 {
	var total int64
	for _, column := range record.Columns() {
		total += arrayBytes(column)
	}
	return total
}

func arrayBytes(a arrow.Array) int64 {
	n := int64(a.Len())
	total := arrayOverhead + n/8 // with the validity bitmap
	if n == 0 {
		return total
	}
	switch a := a.(type) {
	case array.ExtensionArray:
		return arrayBytes(a.Storage())
	case *array.String:
		return total + 4*n + int64(len(a.ValueBytes()))
	case *array.Binary:
		return total + 4*n + int64(len(a.ValueBytes()))
	case array.ListLike:
		from, _ := a.ValueOffsets(0)
		_, to := a.ValueOffsets(a.Len() - 1)
		values := array.NewSlice(a.ListValues(), from, to)
		defer values.Release()
		return total + 4*n + arrayBytes(values)
	case *array.Struct:
		for i := range a.NumField() {
			total += arrayBytes(a.Field(i))
		}
		return total
	}
	if fixed, ok := a.DataType().(arrow.FixedWidthDataType); ok {
		return total + n*int64(fixed.BitWidth())/8
	}
	return total + n
}

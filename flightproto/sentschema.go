package flightproto

import (
	"encoding/binary"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/flightproto/internal/arrowipc"
	"skein/flightproto/internal/wire"
)

// ReadSchema decodes a schema as serialized in a FlightInfo, which is the first message of an IPC stream. Arrow's own
// reader would allocate up to 2 GiB for damaged bytes.
func ReadSchema(sent []byte) (*arrow.Schema, error) {
	const mark, prefix = 0xffffffff, 8
	if len(sent) < prefix || binary.LittleEndian.Uint32(sent) != mark {
		return nil, wire.Malformed("a schema does not begin as an Arrow stream does")
	}
	size := binary.LittleEndian.Uint32(sent[4:])
	if uint64(size) > uint64(len(sent)-prefix) {
		return nil, wire.Malformed("a schema declares %d bytes, but has %d", size, len(sent)-prefix)
	}
	return schemaOf(sent[prefix : prefix+size])
}

// schemaOf is the schema of a stream that begins with a message with this header.
func schemaOf(header []byte) (*arrow.Schema, error) {
	first := &flight.FlightData{DataHeader: header}
	if err := arrowipc.NewDataCheck(wire.MaxMessageBytes).Check(first); err != nil {
		return nil, err
	}
	reader, err := flight.NewRecordReader(&single{first}, ipc.WithAllocator(memory.DefaultAllocator))
	if err != nil {
		return nil, err
	}
	defer reader.Release()
	return reader.Schema(), nil
}

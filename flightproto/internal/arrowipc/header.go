package arrowipc

import (
	"encoding/binary"

	"skein/flightproto/internal/wire"
)

// KindRecordBatch is the kind of an IPC message that holds a record batch.
const KindRecordBatch = 3

// ReadHeader returns the kind of an IPC message. For a record batch it also
// returns the row count.
func ReadHeader(raw []byte) (kind byte, rows int64, err error) {
	message, ok := rootTable(raw)
	if !ok {
		return 0, 0, wire.Malformed("the header of an Arrow message is damaged")
	}
	const headerType, header, length = 1, 2, 0
	kindAt, ok := message.field(headerType, 1)
	if !ok {
		return 0, 0, wire.Malformed("an Arrow message has no kind")
	}
	kind = raw[kindAt]
	if kind != KindRecordBatch {
		return kind, 0, nil
	}
	at, ok := message.field(header, 4)
	if !ok {
		return 0, 0, wire.Malformed("an Arrow message has no header")
	}
	batch, ok := tableAt(raw, at)
	if !ok {
		return 0, 0, wire.Malformed("the header of an Arrow record batch is damaged")
	}
	if at, ok = batch.field(length, 8); ok { // absent means 0
		rows = int64(binary.LittleEndian.Uint64(raw[at:]))
	}
	return kind, rows, nil
}

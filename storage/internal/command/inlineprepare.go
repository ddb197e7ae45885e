package command

import (
	"encoding/binary"

	"skein/internal/base/wire"
)

// InlinePrepare is a Stage, a StageDelete and a Prepare in one log entry, for a small write. It leaves the same state
// as those three. It needs command version 9.
type InlinePrepare struct {
	// Prepare counts Segment and Rows among its Segments and Deletes.
	Prepare
	// Segment, unless it is empty, is the only part of segment 0.
	Segment    []byte
	OnConflict ConflictMode
	// Rows, unless it is empty, is list 0 of the rows to delete. They were read at Snapshot.
	Rows     []uint64
	Snapshot uint64
}

func (InlinePrepare) kind() commandKind { return kindInlinePrepare }

func (c InlinePrepare) append(dst []byte) []byte {
	dst = appendTrailer(c.Prepare.append(dst), c.Prepare)
	dst = append(wire.AppendBytes(dst, c.Segment), byte(c.OnConflict))
	return binary.LittleEndian.AppendUint64(AppendRowIDs(dst, c.Rows), c.Snapshot)
}

func readInlinePrepare(r *wire.Reader, version byte) Command {
	prepare := readTrailer(r, readCommand(r, version, kindPrepare)).(Prepare)
	return InlinePrepare{Prepare: prepare, Segment: r.Bytes(), OnConflict: ConflictMode(r.Byte()), Rows: ReadRowIDs(r), Snapshot: r.Uint64()}
}

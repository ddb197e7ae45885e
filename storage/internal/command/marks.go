package command

import (
	"encoding/binary"

	"skein/catalog"
	"skein/internal/base/wire"
	"skein/internal/schema/roworigin"
)

// AddMarks stores marks of backups. A sealed tablet answers Sealed, because its successors would lack them. Otherwise the
// outcome is Committed. It needs the gate compat.RowOrigins.
type AddMarks struct{ Marks []roworigin.Mark }

func (AddMarks) kind() commandKind { return kindAddMarks }

func (AddMarks) txn() string { return "" }

func (c AddMarks) append(dst []byte) []byte { return AppendMarks(dst, c.Marks) }

// AppendMarks appends a list of marks.
func AppendMarks(dst []byte, marks []roworigin.Mark) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(marks)))
	for _, m := range marks {
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(m.Tablet)), m.Time)
	}
	return dst
}

// ReadMarks reverses AppendMarks.
func ReadMarks(r *wire.Reader) (marks []roworigin.Mark) {
	for range r.Count(uint64(r.Len())) {
		marks = append(marks, roworigin.Mark{Tablet: catalog.TabletID(r.Uvarint()), Time: r.Uvarint()})
	}
	return marks
}

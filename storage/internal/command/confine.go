package command

import (
	"encoding/binary"
	"math"

	"skein/catalog"
	"skein/internal/base/wire"
)

// Confine gives a tablet bounds. From then on it answers Confined to a command with rows that may lie outside them, and to
// a Seal. It needs the gate compat.TabletBounds.
//
// Confine does nothing if the tablet is confined or sealed, has an unfinished transaction, has had bounds of this Number or
// a later one, or has got rows since the proposer computed the bounds.
type Confine struct {
	// Number, From and Columns are those of catalog.TabletBounds.
	Number, From uint64
	Columns      []catalog.ColumnBounds
	// NextRow is the tablet's next row id at the time when the bounds were computed.
	NextRow uint64
}

// Lift ends the bounds up to a Number. All later commits lie above After. It needs the gate compat.TabletBounds.
type Lift struct {
	Number, After uint64
}

func (Confine) kind() commandKind { return kindConfine }
func (Lift) kind() commandKind    { return kindLift }

func (Confine) txn() string { return "" }
func (Lift) txn() string    { return "" }

func (c Confine) append(dst []byte) []byte {
	for _, n := range []uint64{c.Number, c.From, c.NextRow} {
		dst = binary.AppendUvarint(dst, n)
	}
	return AppendColumnBounds(dst, c.Columns)
}

func (c Lift) append(dst []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(dst, c.Number), c.After)
}

// readConfinement reads a Confine or a Lift.
func readConfinement(r *wire.Reader, kind commandKind) Command {
	r.Uint64() // the epoch
	if kind == kindLift {
		return Lift{Number: r.Uvarint(), After: r.Uvarint()}
	}
	return Confine{Number: r.Uvarint(), From: r.Uvarint(), NextRow: r.Uvarint(), Columns: ReadColumnBounds(r)}
}

// AppendColumnBounds appends the bounds of some columns.
func AppendColumnBounds(dst []byte, columns []catalog.ColumnBounds) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(columns)))
	for _, c := range columns {
		dst = binary.AppendUvarint(dst, uint64(c.Column))
		dst = appendFlag(wire.AppendBytes(wire.AppendBytes(dst, c.Min), c.Max), c.Fixed)
	}
	return dst
}

// ReadColumnBounds reverses AppendColumnBounds. The result does not alias the input.
func ReadColumnBounds(r *wire.Reader) (columns []catalog.ColumnBounds) {
	for range r.Count(uint64(r.Len())) {
		columns = append(columns, catalog.ColumnBounds{Column: r.Count(math.MaxInt32), Min: []byte(r.Text()), Max: []byte(r.Text()), Fixed: r.Byte() == 1})
	}
	return columns
}

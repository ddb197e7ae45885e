package command

import (
	"encoding/binary"

	"skein/internal/base/wire"
)

// Begin makes a transaction known to the tablet before it stages anything. A
// tablet that is to be split or merged lets those finish that it knows, and
// refuses others: whoever cannot repeat its rows begins before it sends them.
type Begin struct{ Txn string }

// Seal ends a tablet's life as one that is written to: other tablets take its
// rows over. From then on it refuses transactions that it does not know, with
// the outcome Sealed, and once those that it knows are over nothing in it ever
// changes. Readers above the timestamp of the seal are refused, for the tablets
// that follow commit above it.
//
// The answer has the outcome Sealed, the timestamp of the seal, and as its Rows
// the number of transactions that are not over.
type Seal struct {
	// Job and Number give Seals an order; one that comes before another that was
	// applied is refused with 40001, so that a late repetition does no harm.
	Job, Number uint64
	// Timestamp is the least that the seal has. It gets one above all that has
	// been read or committed.
	Timestamp uint64
	// Release opens the tablet again, which is as if it had not been sealed.
	Release bool
	Bounds
}

func (Begin) kind() commandKind { return kindBegin }

func (Seal) kind() commandKind { return kindSeal }

func (c Begin) txn() string { return c.Txn }

func (Seal) txn() string { return "" }

func (c Begin) append(dst []byte) []byte { return wire.AppendString(dst, c.Txn) }

func (c Seal) append(dst []byte) []byte {
	for _, v := range []uint64{c.Job, c.Number, c.Timestamp} {
		dst = binary.LittleEndian.AppendUint64(dst, v)
	}
	dst = append(dst, flagByte(c.Release))
	return c.Bounds.append(dst)
}

func flagByte(set bool) byte {
	if set {
		return 1
	}
	return 0
}

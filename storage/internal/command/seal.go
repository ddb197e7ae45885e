package command

import (
	"encoding/binary"

	"skein/internal/base/wire"
)

// Begin registers a transaction before it stages anything. A sealed tablet lets only registered transactions finish, so
// a writer that cannot resend its rows begins first.
type Begin struct{ Txn string }

// Seal stops new writes to a tablet for the cutover of a split or merge. The tablet then rejects new transactions with
// the outcome Sealed, and its rows are final once the open transactions finish. It also rejects reads above the seal's
// timestamp, because its successors commit there.
//
// The result has the outcome Sealed, the seal's timestamp, and the number of open transactions in Rows.
type Seal struct {
	// Job and Number order the Seals. One that is older than the last applied is refused with 40001, so a delayed
	// duplicate is harmless.
	Job, Number uint64
	// Timestamp is a lower bound. The tablet raises it to cover every read and commit.
	Timestamp uint64
	// Release unseals the tablet.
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

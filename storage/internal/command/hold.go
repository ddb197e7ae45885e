package command

import "encoding/binary"

// Bounds constrain a command's timestamp. The proposer sets them, and the tablet raises the timestamp as necessary.
type Bounds struct {
	// Session identifies the proposer as a holder of the read lease, or is 0. See Hold.
	Session uint64
	// After is a timestamp that the command's must exceed: the greatest at which
	// the proposer has served a read.
	After uint64
	// Ordered says that the timestamp must also exceed that of the tablet's last commit. A write
	// that has read nothing may depend on that commit, for example on the delete of its key.
	// Entries from before command version 6 lack it, and replay as they did.
	Ordered bool
}

func (b Bounds) ordered() bool { return b.Ordered }

func (b Bounds) append(dst []byte) []byte {
	return binary.AppendUvarint(binary.LittleEndian.AppendUint64(dst, b.Session), b.After)
}

// Hold grants a read lease and advances the closed timestamp. No other session commits at or below Until, and no
// session at all commits at or below Closed. A new holder closes the previous holder's whole range, so reads served
// under that lease stay valid. An Until of 0 does not change the holder. With Release, the holder shortens its lease to
// Until. It must not have read above Until, and must not use the session again.
//
// A prepared transaction is exempt, because reads above its floor wait for its outcome. The limits apply to its floor
// instead.
type Hold struct {
	Session uint64
	Until   uint64
	Closed  uint64
	Release bool
}

func (c Hold) append(dst []byte) []byte {
	for _, v := range []uint64{c.Session, c.Until, c.Closed} {
		dst = binary.LittleEndian.AppendUint64(dst, v)
	}
	if c.Release {
		return append(dst, 1)
	}
	return append(dst, 0)
}

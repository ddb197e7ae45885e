package command

import "encoding/binary"

// Bounds say from where a timestamp may be taken. Whoever proposes a command
// fills them in; the tablet moves the timestamp up where they ask for it.
type Bounds struct {
	// Session names the proposer's reads, 0 for none. See Hold.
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

// Hold promises to a session of reads that no command of others commits at or
// below Until, and to everybody that no command at all commits at or below
// Closed. The promise of an earlier session is not broken by a new one: Closed
// rises to what that was promised. An Until of 0 leaves the holder alone. With
// Release the holder, which has read nothing above Until and is not to come back,
// gives the rest of its promise up.
//
// A transaction that is prepared is not bound: readers above its floor wait for
// its outcome. Its floor is bound.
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

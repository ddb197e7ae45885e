package ledger

import (
	"encoding/binary"
	"fmt"

	"skein/internal/base/wire"
	"skein/internal/proto/consistency"
	"skein/storage"
)

// Record is what a node remembers about the checks of one replica.
type Record struct {
	Replica uint64 // its Raft id
	Since   int64  // when the record was made, in Unix milliseconds
	consistency.Findings
	// Diverged says that a comparison has found the Damage, so a scrub cannot disprove it.
	Diverged  bool
	LastVoter uint64 // see consistency.Reply
	// StoresPartialCommit is set once the gate compat.OutcomeChecks is open. Until then, PartialCommit is only in memory.
	StoresPartialCommit bool
	// Position is how far an unfinished scrub has come.
	Position storage.VerifyPosition
}

const (
	recordVersion = 1
	// partialCommitVersion is used for a record that stores a PartialCommit.
	partialCommitVersion = 2
)

func (r Record) encode() []byte {
	b := []byte{recordVersion, 0}
	if r.Diverged {
		b[1] = 1
	}
	numbers := []uint64{r.Replica, r.LastVoter, uint64(r.Since), uint64(r.Scrubbed), uint64(r.Compared), r.Position.Row, r.Position.History}
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	b = wire.AppendString(wire.AppendString(b, r.Damage), r.Conflict)
	if r.StoresPartialCommit {
		b[0] = partialCommitVersion
		b = binary.AppendUvarint(b, r.PartialCommit)
	}
	return b
}

func decode(value []byte) (Record, error) {
	in := wire.NewReader(value)
	version := in.Byte()
	if version < recordVersion || version > partialCommitVersion {
		return Record{}, fmt.Errorf("record version %d, this release reads up to %d", version, partialCommitVersion)
	}
	r := Record{Diverged: in.Byte() == 1, Replica: in.Uvarint(), LastVoter: in.Uvarint(), Since: int64(in.Uvarint())}
	r.Scrubbed, r.Compared = int64(in.Uvarint()), int64(in.Uvarint())
	r.Position = storage.VerifyPosition{Row: in.Uvarint(), History: in.Uvarint()}
	r.Damage, r.Conflict = in.Text(), in.Text()
	if version == partialCommitVersion {
		r.StoresPartialCommit, r.PartialCommit = true, in.Uvarint()
	}
	return r, in.Done()
}

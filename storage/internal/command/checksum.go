package command

import "encoding/binary"

// Checksum marks the log index at which the replicas compare their rows. It changes nothing. It needs the gate
// compat.ConsistencyChecks.
type Checksum struct {
	Check uint64 // identifies the comparison
}

func (Checksum) kind() commandKind { return kindChecksum }

func (Checksum) txn() string { return "" }

func (c Checksum) append(dst []byte) []byte { return binary.LittleEndian.AppendUint64(dst, c.Check) }

// IsChecksum reports whether an encoded command is a Checksum.
func IsChecksum(b []byte) bool {
	b = unwrap(b)
	return len(b) > 1 && commandKind(b[1]) == kindChecksum
}

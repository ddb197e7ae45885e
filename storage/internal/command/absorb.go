package command

import (
	"encoding/binary"
	"slices"

	"skein/internal/base/wire"
	"skein/internal/types/rowid"
)

// Subtransaction is a transaction that only stages segments, for another one to absorb.
type Subtransaction struct {
	Txn      string
	Segments uint32
}

// Absorb moves the segments of subtransactions into a transaction that has none of its own,
// numbered in order. It aborts the transaction with error 40001 if one is missing.
type Absorb struct {
	Txn             string
	Subtransactions []Subtransaction
}

func (Absorb) kind() commandKind { return kindAbsorb }

func (c Absorb) txn() string { return c.Txn }

func (c Absorb) append(dst []byte) []byte {
	dst = binary.AppendUvarint(wire.AppendString(dst, c.Txn), uint64(len(c.Subtransactions)))
	for _, s := range c.Subtransactions {
		dst = binary.LittleEndian.AppendUint32(wire.AppendString(dst, s.Txn), s.Segments)
	}
	return dst
}

func readAbsorb(r *wire.Reader) Absorb {
	c := Absorb{Txn: r.Text()}
	for range r.Count(rowid.MaxSegments) {
		c.Subtransactions = append(c.Subtransactions, Subtransaction{r.Text(), r.Uint32()})
	}
	return c
}

// needsVersion5 reports whether an earlier release would misread a command.
func needsVersion5(c Command) bool {
	flagged := func(id uint64) bool { return id >= rowid.Locked }
	switch c := c.(type) {
	case Absorb:
		return true
	case StageDelete:
		return slices.ContainsFunc(c.Rows, flagged)
	case Commit:
		return slices.ContainsFunc(c.InlineDelete, flagged)
	}
	return false
}

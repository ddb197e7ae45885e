package storage

import (
	"encoding/binary"

	"skein/catalog"
	"skein/internal/base/wire"
	"skein/storage/internal/command"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// Confine makes a tablet refuse rows outside some bounds, and Lift ends that. See [command.Confine].
type (
	Confine = command.Confine
	Lift    = command.Lift
)

// Confined is the outcome of a command that the tablet's bounds forbid. It has changed nothing.
const Confined = command.Confined

// confinement is the 'b' record, the replicated state of Confine and Lift. The zero value is that of a tablet that has never
// had bounds.
//
// Invariant: while it is in force, every row that a read at or above from can see lies within the bounds, and so does every
// staged row. That is true at the Confine, and each later segment is checked by the zone maps in its log entry.
type confinement struct {
	number, from uint64
	columns      []catalog.ColumnBounds // immutable, and kept after a Lift
	inForce      bool
}

func (c *confinement) encode() []byte {
	b := binary.BigEndian.AppendUint64(append([]byte{manifest.VersionHistory}, wire.BigEndian64(c.number)...), c.from)
	if b = append(b, 0); c.inForce {
		b[len(b)-1] = 1
	}
	return manifest.AppendChecksum(command.AppendColumnBounds(b, c.columns))
}

func (c *confinement) load(_, value []byte) error {
	r, _, err := manifest.OpenRecord(value, "tablet bounds")
	if err != nil {
		return err
	}
	*c = confinement{number: r.BigEndian64(), from: r.BigEndian64(), inForce: r.Byte() == 1, columns: command.ReadColumnBounds(r)}
	return r.Done()
}

// Confinement returns the last bounds that the tablet has had. They have no columns if they are not in force.
func (t *Tablet) Confinement() catalog.TabletBounds {
	c := &t.views.current().confinement
	bounds := catalog.TabletBounds{Tablet: t.id, Number: c.number}
	if c.inForce {
		bounds.From, bounds.Columns = c.from, c.columns
	}
	return bounds
}

func (a *applier) confine(c command.Confine) (command.Result, error) {
	rs := a.replicated
	unchanged := rs.counters.nextRow == c.NextRow && !rs.hasStoredTransaction()
	if !unchanged || rs.counters.sealed != 0 || rs.confinement.inForce || c.Number <= rs.confinement.number || len(c.Columns) == 0 {
		return command.Result{}, nil
	}
	rs.confinement = confinement{number: c.Number, from: c.From, columns: c.Columns, inForce: true}
	return command.Result{}, a.set([]byte{keyConfinement}, rs.confinement.encode())
}

// hasStoredTransaction reports whether an unfinished transaction has a record. An empty one is only in memory, so a replica
// that has restarted lacks it.
func (rs *replicatedState) hasStoredTransaction() bool {
	for _, tx := range rs.txns {
		if tx.prepared || len(tx.segments) > 0 || len(tx.deletes) > 0 {
			return true
		}
	}
	return false
}

func (a *applier) lift(c command.Lift) (command.Result, error) {
	rs := a.replicated
	rs.counters.closed = max(rs.counters.closed, c.After)
	if c.Number < rs.confinement.number {
		return command.Result{}, nil
	}
	rs.confinement.number, rs.confinement.inForce = c.Number, false
	return command.Result{}, a.set([]byte{keyConfinement}, rs.confinement.encode())
}

// forbids reports whether a command must wait until the bounds are lifted. A Seal must, because the successors of a tablet
// have no bounds.
func (c *confinement) forbids(cmd command.Command) bool {
	if !c.inForce {
		return false
	}
	if seal, ok := cmd.(command.Seal); ok {
		return !seal.Release
	}
	head, isPatch := segmentHead(cmd)
	if len(head) == 0 {
		return false
	}
	meta, err := segment.DecodeSummary(head)
	if err != nil { // The command aborts its transaction.
		return false
	}
	for i := range c.columns {
		at := meta.ColumnIndex(c.columns[i].Column)
		switch {
		case at < 0 && isPatch: // The rows keep their values.
		case at < 0: // They get a default.
			return true
		case meta.Columns[at].Nulls < meta.Rows && !c.columns[i].Encloses(meta.Columns[at].Zone.Keys()):
			return true
		}
	}
	return false
}

// AddsRows reports whether a command begins a segment.
func AddsRows(c Command) bool {
	head, _ := segmentHead(c)
	return len(head) > 0
}

// segmentHead returns the first part of a segment, which has its zone maps, if a command carries one.
func segmentHead(c command.Command) (head []byte, isPatch bool) {
	switch c := c.(type) {
	case command.Stage:
		if c.Part == 0 {
			return c.Data, len(c.Patch) > 0
		}
	case command.Commit:
		return c.Inline, false
	case command.InlinePrepare:
		return c.Segment, false
	case command.Adopt:
		return c.Inline, false
	}
	return nil, false
}

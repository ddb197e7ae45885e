package storage

import (
	"encoding/binary"

	"skein/catalog"
	"skein/storage/internal/command"
	"skein/storage/internal/manifest"
)

// holdCounters are what Holds have promised. They are replicated.
type holdCounters struct {
	holder uint64 // session
	until  uint64
	closed uint64
}

func (h *holdCounters) hold(c command.Hold) {
	if c.Release {
		if c.Session == h.holder {
			h.until = min(h.until, c.Until)
		}
		return
	}
	if c.Until > 0 && c.Session != h.holder {
		h.closed = max(h.closed, h.until)
		h.holder, h.until = c.Session, 0
	}
	if c.Until > 0 {
		h.until = max(h.until, c.Until)
	}
	h.closed = max(h.closed, c.Closed)
}

// floor is what a timestamp with some bounds must exceed.
func (h *holdCounters) floor(b command.Bounds) uint64 {
	floor := max(h.closed, b.After)
	if b.Session != h.holder {
		floor = max(floor, h.until)
	}
	return floor
}

// commitFloor is what the timestamp of a commit with some bounds must exceed.
func (c *counters) commitFloor(b command.Bounds) uint64 {
	if b.Ordered {
		return max(c.floor(b), c.lastTS)
	}
	return c.floor(b)
}

// Promised returns the greatest timestamp at or below which nothing commits any
// more that could be missing here: to anybody, and to a session.
func (t *Tablet) Promised(session uint64) (closed, own uint64) {
	h := &t.view.Load().hold
	if session == h.holder {
		return h.closed, max(h.closed, h.until)
	}
	return h.closed, h.closed
}

// counters is the 'a' record: where the log stands and the numbers it gives out.
type counters struct {
	applied     uint64
	nextSegment uint64
	nextRow     uint64
	finished    uint64 // number of the next finished transaction
	table       catalog.TableID
	lastTS      uint64 // greatest of a commit
	fence       uint64 // least write epoch that may commit
	hasHistory  bool   // history segments were written
	holdCounters
	sealCounters
}

func (c counters) encode() []byte {
	b := []byte{manifest.VersionSeals}
	for _, v := range []uint64{c.applied, c.nextSegment, c.nextRow, c.finished, uint64(c.table), c.lastTS, c.holder, c.until, c.closed,
		c.sealJob, c.sealNumber, c.sealed} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	if c.fence != 0 || c.hasHistory {
		if b[0] = manifest.VersionFences; c.hasHistory {
			b[0] = manifest.VersionHistory
		}
		b = binary.BigEndian.AppendUint64(b, c.fence)
	}
	return manifest.AppendChecksum(b)
}

func decodeCounters(value []byte) (counters, error) {
	r, version, err := manifest.OpenRecord(value, "tablet counters")
	if err != nil {
		return counters{}, err
	}
	c := counters{applied: r.BigEndian64(), nextSegment: r.BigEndian64(), nextRow: r.BigEndian64(), finished: r.BigEndian64()}
	c.table = catalog.TableID(r.BigEndian64())
	if version > manifest.VersionInitial {
		c.lastTS = r.BigEndian64()
	}
	if version > manifest.VersionDeletes {
		c.holder, c.until, c.closed = r.BigEndian64(), r.BigEndian64(), r.BigEndian64()
	}
	if version > manifest.VersionLeases {
		c.sealJob, c.sealNumber, c.sealed = r.BigEndian64(), r.BigEndian64(), r.BigEndian64()
	}
	if version > manifest.VersionSeals {
		c.fence = r.BigEndian64()
	}
	c.hasHistory = version >= manifest.VersionHistory
	return c, r.Done()
}

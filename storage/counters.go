package storage

import (
	"encoding/binary"

	"skein/catalog"
	"skein/storage/internal/manifest"
)

// counters is the 'a' record: the applied index, the id counters, and the other replicated numbers of a tablet.
type counters struct {
	applied     uint64
	nextSegment uint64
	nextRow     uint64
	finished    uint64 // number of the next finished transaction
	table       catalog.TableID
	lastTS      uint64 // greatest commit timestamp
	fence       uint64 // least write epoch that may commit
	holdCounters
	sealCounters
}

// encode returns the record. Its format version also stores localState.hasHistory.
func (c counters) encode(hasHistory bool) []byte {
	b := []byte{manifest.VersionSeals}
	for _, v := range []uint64{c.applied, c.nextSegment, c.nextRow, c.finished, uint64(c.table), c.lastTS, c.holder, c.until, c.closed,
		c.sealJob, c.sealNumber, c.sealed} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	if c.fence != 0 || hasHistory {
		b[0] = manifest.VersionFences
		if hasHistory {
			b[0] = manifest.VersionHistory
		}
		b = binary.BigEndian.AppendUint64(b, c.fence)
	}
	return manifest.AppendChecksum(b)
}

func decodeCounters(value []byte) (_ counters, hasHistory bool, _ error) {
	if string(value) == lostMark {
		return counters{}, false, errLost
	}
	r, version, err := manifest.OpenRecord(value, "tablet counters")
	if err != nil {
		return counters{}, false, err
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
	return c, version >= manifest.VersionHistory, r.Done()
}

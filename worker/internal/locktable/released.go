package locktable

import (
	"skein/catalog"
)

const (
	// keptReleases is the capacity of the release log.
	keptReleases = 4096
	// maxReleaseBytes bounds the row sets of a logged release. A larger release is treated as covering its whole
	// tablet.
	maxReleaseBytes = 1024
)

// release records that one owner released its row locks in a tablet.
type release struct {
	at     uint64
	tablet catalog.TabletID
	whole  bool
	rows   rowLocks
}

// releaseLog is a ring of the latest releases.
type releaseLog struct {
	entries     []release
	next        int    // the oldest entry, once the ring is full
	evictedUpTo uint64 // releases up to this timestamp may be missing from the ring
}

func (l *releaseLog) add(at uint64, id catalog.TabletID, rows *rowLocks) {
	bytes := uint64(0)
	for mode := range rows {
		bytes += rows[mode].GetSizeInBytes()
	}
	r := release{at: at, tablet: id, whole: bytes > maxReleaseBytes}
	if !r.whole {
		r.rows = *rows
	}
	if len(l.entries) < keptReleases {
		l.entries = append(l.entries, r)
		return
	}
	l.evictedUpTo, l.entries[l.next], l.next = l.entries[l.next].at, r, (l.next+1)%keptReleases
}

// ReleasedSince reports whether a lock that conflicts with the rows of a request may have been released after a
// timestamp. It conservatively reports true if the release log does not reach back that far.
func (t *Table) ReleasedSince(r *Request, timestamp uint64) bool {
	if r.Rows.IsEmpty() {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	l := &t.released
	for i := len(l.entries) - 1; i >= 0; i-- {
		switch e := &l.entries[(l.next+i)%len(l.entries)]; {
		case e.at <= timestamp:
			return false
		case e.tablet == r.Tablet && (e.whole || e.rows.block(r)):
			return true
		}
	}
	return timestamp < l.evictedUpTo
}

package storage

import (
	"sync/atomic"
	"time"

	"skein/catalog"
)

// Retention says how much history a table's tablets keep.
type Retention struct {
	// Period is how long deleted rows and commit timestamps stay. Options.DeletedHistory
	// and Options.History apply where they are longer.
	Period time.Duration
	// Columns are the dropped columns that historical reads may still request.
	Columns []catalog.DroppedColumn
	// Defined is a timestamp by which all other dropped columns had been dropped.
	Defined uint64
	// Retired is the timestamp at which the whole table became history, or 0.
	Retired uint64
	// Held is a timestamp from which history stays in spite of Period and VACUUM, or 0.
	Held uint64
	// Unarchived is a timestamp from which an archive lacks the history, or 0. That history yields only to Space.Danger.
	Unarchived uint64
	// Origins says that a split or merge stores where each row came from, so that a backup recognizes it.
	Origins bool
}

// SetRetention sets the function that looks up a table's retention. Call it before opening tablets, because the default
// is no retention. A table is not compacted while the function returns false.
func (s *Store) SetRetention(of func(*catalog.Table) (Retention, bool)) { s.retention.Store(&of) }

func (s *Store) retentionOf(table *catalog.Table) (Retention, bool) {
	if of := s.retention.Load(); of != nil {
		return (*of)(table)
	}
	return Retention{}, true
}

// Retired reports whether the tablet's table is only kept for its history.
func (t *Tablet) Retired() bool {
	r, _ := t.store.retentionOf(t.Table())
	return r.Retired != 0
}

// NoteRetired evicts the tablet's columns from the cache, once for each timestamp at which its table was retired.
func (t *Tablet) NoteRetired(at uint64) {
	if t.retiredAt.Swap(at) != at {
		t.store.cache.DropInstance(t.views.current().instance)
	}
}

// HistoryStart returns the timestamp from which the tablet has to keep its history.
func (t *Tablet) HistoryStart() uint64 {
	c, _ := t.expiry.cutoffs(t.Table())
	return c.expired
}

// ForgetHistory lets compaction discard the rows deleted at or before ts, regardless of the retention. RetainHistory
// takes precedence.
func (t *Tablet) ForgetHistory(ts uint64) { raise(&t.expiry.vacuumed, ts) }

// RetainHistory keeps what readers at a timestamp and later need, beyond any retention. It
// replaces the previous request. Neither 0 nor a future time keeps anything.
func (s *Store) RetainHistory(ts uint64) { s.retained.Store(ts) }

// capToRetained returns the lesser of ts and the timestamp of RetainHistory, if one is set.
func (s *Store) capToRetained(ts uint64) uint64 {
	if retained := s.retained.Load(); retained != 0 {
		return min(retained, ts)
	}
	return ts
}

func timestampOf(t time.Time) uint64 { return uint64(max(t.UnixMicro(), 0)) << logicalBits }

// raise atomically sets v to the maximum of v and to.
func raise(v *atomic.Uint64, to uint64) {
	for old := v.Load(); old < to && !v.CompareAndSwap(old, to); {
		old = v.Load()
	}
}

package storage

import (
	"slices"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/storage/internal/manifest"
)

// Retention says how much of a table's past its tablets keep.
type Retention struct {
	// Period is how long deleted rows and commit timestamps stay. Options.DeletedHistory
	// and Options.History apply where they are longer.
	Period time.Duration
	// Columns are the dropped columns that reads of the past may still ask for.
	Columns []catalog.DroppedColumn
	// Defined is a timestamp by which all other dropped columns were gone.
	Defined uint64
	// Retired is the timestamp at which the whole table became history, or 0.
	Retired uint64
}

// idleShare: after one part in so many of Options.QuietAfter without writes, deleted
// rows move to history segments without waiting for Options.DeletedHistory.
const idleShare = 6

// cutoffs are what a tablet may forget at one moment.
type cutoffs struct {
	// moved is the timestamp up to which deleted rows leave the manifest's segments.
	moved uint64
	// expired is the one up to which they are discarded. It is not above moved.
	expired uint64
	// times is the one up to which commit timestamps may be rounded up.
	times uint64
	// short says that lack of space, and not age, has set expired.
	short bool
	// table has the table's columns, followed by the dropped ones that must stay.
	table *catalog.Table
	// columns is the least timestamp at which no other column is read.
	columns uint64
}

// cutoffs returns false while the retention of the tablet's table is unknown.
func (t *Tablet) cutoffs() (c cutoffs, known bool) {
	opts, now := &t.store.opts, t.store.opts.Now()
	c.table = t.Table()
	r, known := t.store.retentionOf(c.table)
	if !known {
		return c, false
	}
	before := func(d time.Duration) uint64 { return t.store.spared(timestampOf(now.Add(-d))) }
	vacuumed, aged := t.store.spared(t.vacuumed.Load()), before(max(r.Period, opts.DeletedHistory))
	c.moved = max(before(opts.DeletedHistory), vacuumed)
	c.expired = min(c.moved, max(aged, vacuumed, t.shed.Load()))
	c.short = c.expired > max(aged, vacuumed)
	c.times = min(before(opts.History), c.expired)
	if c.expired < c.moved && t.idleFor(opts.QuietAfter/idleShare) {
		c.moved = before(0) // The rows get there anyway, and scans gain at once.
	}
	c.columns = r.Defined
	for _, d := range r.Columns {
		if d.Dropped <= c.expired {
			c.columns = max(c.columns, d.Dropped)
			continue
		}
		wider := *c.table
		wider.Columns = append(slices.Clip(wider.Columns), d.Column)
		c.table = &wider
	}
	return c, true
}

// lost returns the least timestamp that can be read once segments have only the columns that must stay.
func (c *cutoffs) lost(segments ...*manifest.Entry) uint64 {
	for _, s := range segments {
		for i := range s.Meta.Columns {
			if c.table.ColumnByID(s.Meta.Columns[i].ID) < 0 {
				return c.columns
			}
		}
	}
	return 0
}

// SetRetention tells the store where to look up a table's retention. Call it before tablets are
// opened: until then tables have none. A table is not compacted while the answer is false.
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

// HistoryStart returns the timestamp from which the tablet has to keep its history.
func (t *Tablet) HistoryStart() uint64 {
	c, _ := t.cutoffs()
	return c.expired
}

// ForgetHistory lets compaction discard the rows that were deleted at or before a timestamp,
// whatever the retention. What RetainHistory asks for stays.
func (t *Tablet) ForgetHistory(ts uint64) { raise(&t.vacuumed, ts) }

// RetainHistory keeps what readers at a timestamp and later need, beyond any retention. It
// replaces the previous request. Neither 0 nor a future time keeps anything.
func (s *Store) RetainHistory(ts uint64) { s.retained.Store(ts) }

// spared lowers a timestamp to the retained one.
func (s *Store) spared(ts uint64) uint64 {
	if retained := s.retained.Load(); retained != 0 {
		return min(retained, ts)
	}
	return ts
}

// idleFor reports whether nobody has written to the tablet for so long.
func (t *Tablet) idleFor(d time.Duration) bool {
	return t.store.opts.Now().UnixNano()-t.written.Load() >= int64(d)
}

func timestampOf(t time.Time) uint64 { return uint64(max(t.UnixMicro(), 0)) << logicalBits }

// raise stores a value unless a greater one is there.
func raise(v *atomic.Uint64, to uint64) {
	for old := v.Load(); old < to && !v.CompareAndSwap(old, to); {
		old = v.Load()
	}
}

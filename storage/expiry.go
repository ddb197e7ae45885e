package storage

import (
	"cmp"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/internal/schema/roworigin"
	"skein/storage/internal/manifest"
)

// After Options.QuietAfter/idleShare without writes, deleted rows move to history segments without waiting for
// Options.DeletedHistory.
const idleShare = 6

// cutoffs are the garbage collection thresholds of a tablet at one moment.
type cutoffs struct {
	// moved is the timestamp up to which deleted rows leave the manifest's segments.
	moved uint64
	// expired is the timestamp up to which deleted rows are discarded. It is at most moved.
	expired uint64
	// times is the timestamp up to which commit timestamps may be rounded up.
	times uint64
	// short is set if disk pressure, rather than age, determined expired.
	short bool
	// retired is set for a retired table, which has no current reads that a rewrite would speed up.
	retired bool
	// origins is Retention.Origins.
	origins bool
	// table has the table's columns, followed by the dropped ones that must stay, and by those of package roworigin.
	table *catalog.Table
	// columns is the oldest timestamp at which reads need only the columns of table.
	columns uint64
	// sortBelow is the row id from which no sorting merge starts. It lets a VACUUM end under steady writes.
	sortBelow uint64
}

// limitTo lowers the timestamps to those of later cutoffs, which a longer retention or a hold may have lowered.
func (c *cutoffs) limitTo(later *cutoffs) {
	c.moved, c.expired, c.times = min(c.moved, later.moved), min(c.expired, later.expired), min(c.times, later.times)
}

// horizonAfterRewrite returns the oldest readable timestamp once the segments have lost their expired columns.
func (c *cutoffs) horizonAfterRewrite(segments ...*manifest.Entry) uint64 {
	for _, s := range segments {
		for i := range s.Meta.Columns {
			if c.table.ColumnByID(s.Meta.Columns[i].ID) < 0 {
				return c.columns
			}
		}
	}
	return 0
}

// expiry decides how much history a tablet may discard. Rows expire by their table's retention, by VACUUM, or under
// disk pressure. It is safe for concurrent use.
type expiry struct {
	store    *Store
	written  atomic.Int64  // when, in nanoseconds, rows were last committed or the tablet was opened
	vacuumed atomic.Uint64 // see Tablet.ForgetHistory
	shed     atomic.Uint64 // history up to this timestamp was discarded under disk pressure
}

// cutoffs returns false while the retention of the tablet's table is unknown.
func (e *expiry) cutoffs(table *catalog.Table) (c cutoffs, known bool) {
	opts, now := &e.store.opts, e.store.opts.Now()
	c.table, c.sortBelow = table, math.MaxUint64
	r, known := e.store.retentionOf(c.table)
	if !known {
		return c, false
	}
	before := func(d time.Duration) uint64 { return e.store.capToRetained(timestampOf(now.Add(-d))) }
	vacuumed, aged := e.store.capToRetained(e.vacuumed.Load()), before(max(r.Period, opts.DeletedHistory))
	c.moved = max(before(opts.DeletedHistory), vacuumed)
	held := cmp.Or(r.Held, math.MaxUint64)
	unneeded := min(max(aged, vacuumed), held)
	c.expired = min(c.moved, max(unneeded, e.shed.Load()))
	c.short = c.expired > unneeded
	c.times = min(before(opts.History), c.expired)
	c.retired = r.Retired != 0
	if c.retired {
		c.moved = c.expired
	} else if c.expired < c.moved && e.idleFor(opts.QuietAfter/idleShare) {
		c.moved = before(0) // The rows would move to history segments anyway, and moving them now speeds up scans.
	}
	if table.Keyless() && table.Replicas <= 1 { // In a history segment, a row loses its place in the row order.
		c.moved = min(c.moved, max(held, c.expired))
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
	c.table, c.origins = roworigin.With(c.table), r.Origins
	return c, true
}

// wrote records the time of a commit.
func (e *expiry) wrote() { e.written.Store(e.store.opts.Now().UnixNano()) }

// idleFor reports whether the tablet has had no writes for d.
func (e *expiry) idleFor(d time.Duration) bool {
	return e.store.opts.Now().UnixNano()-e.written.Load() >= int64(d)
}

package expiry

import (
	"bytes"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/metastore"
	"skein/internal/metastore/jobs"
)

const (
	// The interval between two passes is a tenth of the TTL, within these bounds.
	minInterval, usualInterval = time.Second, 5 * time.Second
	// longestRetry bounds the exponential backoff after failures.
	longestRetry = 15 * time.Second
	// quietTime is the interval for a table that does not change, and has no row that expires within it.
	quietTime = time.Minute
	// intervalPerScan makes the interval a multiple of a scan's duration, which bounds the fraction of time spent
	// scanning.
	intervalPerScan = 10
)

// schedule says when a gateway next tries a pass over one version of a table.
type schedule struct {
	version  uint64
	running  bool
	size     size      // at the start of the last pass
	next     time.Time // if the table has changed since
	quiet    time.Time // if it has not
	planned  time.Time // when those two were chosen
	began    int64     // see takeOverTime; of the last pass
	failures int       // of passes in a row
	seen     int64     // when the job was last updated, as known at the start of the last pass
}

// needsCleanup reports whether a job that admits a pass needs one even if no row has expired, because its gateway has
// died or it shows an error. The gateway's copy of the job may be stale, so each state of the job counts only once.
func (s *schedule) needsCleanup(job *metastore.Job) bool {
	return job != nil && job.UpdatedUnixMS != s.seen && (job.State == metastore.JobRunning || job.Phase == jobs.PhaseFailed)
}

// size changes with nearly every write to a table.
type size struct{ rows, bytes, history uint64 }

func (s *schedule) due(now time.Time, current size) bool {
	wentBack := now.Before(s.planned.Add(-maxJobLead))
	isTime := !now.Before(s.next) && (current != s.size || !now.Before(s.quiet))
	return !s.running && (isTime || wentBack)
}

// outcome is the result of a pass, as far as scheduling needs it.
type outcome struct {
	failed   bool
	quiet    bool
	found    int
	removed  int64
	scanTime time.Duration
}

// after plans the next pass, and returns the least time until then.
func (s *schedule) after(now time.Time, ttl *catalog.TTL, o outcome) time.Duration {
	interval := usualInterval
	if ttl != nil && ttl.Months == 0 && ttl.Days == 0 {
		interval = min(max(time.Duration(ttl.Nanos)/10, minInterval), usualInterval)
	}
	interval = max(interval, intervalPerScan*o.scanTime)
	failures := 0
	switch {
	case o.failed:
		interval, failures = min(minInterval<<min(s.failures, 4), longestRetry), s.failures+1
	case o.found == passRows && o.removed > 0: // More rows wait.
		interval = 0
	}
	s.running, s.failures, s.next, s.quiet = false, failures, now.Add(interval), now
	s.planned = now
	if o.quiet {
		s.quiet = now.Add(quietTime - o.scanTime)
	}
	return interval
}

// survey returns the size of a table, and whether it may have expired rows. It judges by the
// workers' last reports, so a table without old rows costs no request.
func survey(t *catalog.Table, reportOf func(catalog.TabletID) *flightproto.TabletStatus, now time.Time) (total size, mayExpire bool) {
	at := t.ColumnByID(t.TTL.Column)
	limit, err := cutoff(t.TTL, t.Columns[at].Type, now)
	if err != nil {
		return total, true // The pass reports it.
	}
	key, _ := catalog.AppendKeyValue(nil, t.Columns[at].Type, limit) // Dates and timestamps are integers.
	for i := range t.Tablets {
		r := reportOf(t.Tablets[i].ID)
		if r == nil {
			mayExpire = !metastore.IsInternal(t.ID) // Its readers skip expired rows, so it can wait for a report.
			continue
		}
		total = size{total.rows + r.Rows, total.bytes + r.Bytes, total.history + r.HistoryBytes}
		// An unknown minimum is empty, and so below every key.
		mayExpire = mayExpire || r.Rows > 0 && (len(r.Columns) != len(t.Columns) || bytes.Compare(r.Columns[at].Min, key) < 0)
	}
	return total, mayExpire
}

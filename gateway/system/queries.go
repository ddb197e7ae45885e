package system

import (
	"cmp"
	"slices"
	"time"

	"skein/internal/base/usage"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// fillQueries has a row per statement that runs on this gateway, the oldest first.
func fillQueries(s *State, r *rows) {
	running := slices.SortedFunc(slices.Values(s.Queries), func(a, b Query) int {
		return cmp.Or(a.Started.Compare(b.Started), cmp.Compare(a.ID, b.ID))
	})
	for _, q := range running {
		r.row().set("query_id", q.ID).set("started", q.Started).set("statement", q.Text).set("user_name", q.User)
	}
}

// RecentQuery is a statement that has ended.
type RecentQuery struct {
	ID, User, Kind string
	Text           string
	Started        time.Time
	Took           time.Duration
	Rows           int64
	Code           sqlstate.Code
	Error          string
	Used           usage.Totals
	// HidesSizes is the result of HidesStatementSizes for the reader.
	HidesSizes bool
}

// fillRecentQueries has a row per statement that has recently ended on this gateway.
func fillRecentQueries(s *State, r *rows) {
	if s.Recent == nil {
		return
	}
	for _, q := range s.Recent() {
		r.row().set("query_id", q.ID).set("started", q.Started).set("statement", q.Text).set("user_name", q.User).set("kind", q.Kind).
			set("duration_us", q.Took.Microseconds()).set("row_count", q.Rows).set("sqlstate", string(q.Code)).set("error", unlessZero(q.Error)).
			set("cpu_us", q.Used.CPU.Microseconds())
		if !q.HidesSizes {
			r.set("peak_memory_bytes", q.Used.Memory).set("scanned_bytes", q.Used.Scanned).set("fetched_bytes", q.Used.Fetched)
		}
	}
}

// HidesStatementSizes reports whether a user must not see the memory and the bytes of its own statements. Those count the rows
// before any filter, so they would reveal what policies hide. A dropped table counts for as long as it can be read.
func HidesStatementSizes(meta *metastore.MetaSnapshot, user string) bool {
	access := meta.AccessOf(user)
	hidesRetired := func(r metastore.RetiredTable) bool { return access.HidesRows(r.Table) }
	return slices.ContainsFunc(metastore.TablesWith(meta, metastore.HasRowSecurity), access.HidesRows) || slices.ContainsFunc(meta.Retired, hidesRetired)
}

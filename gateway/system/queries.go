package system

import (
	"cmp"
	"slices"
	"time"

	"skein/internal/base/usage"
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
}

// fillRecentQueries has a row per statement that has recently ended on this gateway.
func fillRecentQueries(s *State, r *rows) {
	if s.Recent == nil {
		return
	}
	for _, q := range s.Recent() {
		r.row().set("query_id", q.ID).set("started", q.Started).set("statement", q.Text).set("user_name", q.User).set("kind", q.Kind).
			set("duration_us", q.Took.Microseconds()).set("row_count", q.Rows).set("sqlstate", string(q.Code)).set("error", unlessZero(q.Error)).
			set("cpu_us", q.Used.CPU.Microseconds()).set("peak_memory_bytes", q.Used.Memory).set("scanned_bytes", q.Used.Scanned).set("fetched_bytes", q.Used.Fetched)
	}
}

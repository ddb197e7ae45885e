package system

import (
	"cmp"
	"slices"
	"time"

	"skein/sqlstate"
)

// queriesTable has a row per statement that runs on this gateway, the oldest
// first.
var queriesTable = define("queries", fillQueries, text("query_id"), moment("started"), text("statement"), text("user_name"))

func fillQueries(s *State, r *rows) {
	running := slices.SortedFunc(slices.Values(s.Queries), func(a, b Query) int {
		return cmp.Or(a.Started.Compare(b.Started), cmp.Compare(a.ID, b.ID))
	})
	for _, q := range running {
		r.add(q.ID, q.Started, q.Text, q.User)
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
}

// recentQueriesTable has a row per statement that has lately ended on this gateway.
var recentQueriesTable = define("recent_queries", fillRecentQueries, text("query_id"), moment("started"), text("statement"), text("user_name"),
	text("kind"), number("duration_us"), number("row_count"), text("sqlstate"), text("error"))

func fillRecentQueries(s *State, r *rows) {
	if s.Recent == nil {
		return
	}
	for _, q := range s.Recent() {
		r.add(q.ID, q.Started, q.Text, q.User, q.Kind, q.Took.Microseconds(), q.Rows, string(q.Code), orNull(q.Error))
	}
}

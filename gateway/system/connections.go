package system

import (
	"cmp"
	"slices"
	"time"
)

// Connection is a session of any gateway. What the reader may not see is zero.
type Connection struct {
	PID                uint32
	User, Application  string
	Host               string
	Port               int
	TLSVersion, Cipher string
	State              string
	Query              string // the last one
	QueryID            string // of the running statement of a Flight session
	WaitEvent          string // the type of the lock that it waits for, or ""

	Started, TransactionStarted, QueryStarted, Changed time.Time
}

// fillActivity has a row for each Connection, and one without a pid for each other running Flight statement.
// A Flight session sees a row for each running statement instead, without its user.
func fillActivity(s *State, r *rows) {
	if !s.PostgreSQL {
		for _, q := range slices.SortedFunc(slices.Values(s.Queries), func(a, b Query) int { return cmp.Compare(a.ID, b.ID) }) {
			r.row().set("state", "active").set("query_id", q.ID).set("query", q.Text).set("query_start", q.Started)
		}
		return
	}
	list := connectionsOf(s)
	for _, q := range s.Queries {
		if !q.PostgreSQL && !slices.ContainsFunc(list, func(c Connection) bool { return c.QueryID != "" && c.QueryID == q.ID }) {
			list = append(list, Connection{User: q.User, State: "active", Query: q.Text, QueryStarted: q.Started, Changed: q.Started})
		}
	}
	slices.SortFunc(list, func(a, b Connection) int { return cmp.Compare(a.PID, b.PID) })
	for _, c := range list {
		r.row().set("datid", DatabaseOIDFor(s.PostgreSQL)).set("pid", unlessZero(c.PID)).set("usesysid", roleOID(c.User)).set("usename", c.User).
			set("application_name", c.Application).set("client_addr", unlessZero(c.Host)).set("client_port", unlessZero(c.Port)).
			set("backend_type", "client backend").set("backend_start", unlessZero(c.Started)).set("xact_start", unlessZero(c.TransactionStarted)).
			set("query", c.Query).set("query_start", unlessZero(c.QueryStarted)).set("state", unlessZero(c.State)).set("state_change", unlessZero(c.Changed))
		if c.WaitEvent != "" {
			r.set("wait_event_type", "Lock").set("wait_event", c.WaitEvent)
		}
	}
}

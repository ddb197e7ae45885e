package system

import (
	"cmp"
	"slices"
	"time"
)

// Connection is a PostgreSQL client of this gateway. What the reader may not see is zero.
type Connection struct {
	PID               uint32
	User, Application string
	Host              string
	Port              int
	State             string
	Query             string // the last one

	Started, TransactionStarted, QueryStarted, Changed time.Time
}

// fillConnections has a row for each PostgreSQL client, and one without a pid for each running statement of Flight.
func fillConnections(s *State, r *rows) {
	var list []Connection
	if s.Connections != nil {
		list = s.Connections()
	}
	for _, q := range s.Queries {
		if !q.PostgreSQL {
			list = append(list, Connection{User: q.User, State: "active", Query: q.Text, QueryStarted: q.Started, Changed: q.Started})
		}
	}
	slices.SortFunc(list, func(a, b Connection) int { return cmp.Compare(a.PID, b.PID) })
	for _, c := range list {
		r.add(databaseOID, Catalog, unlessZero(c.PID), nil, roleOID(c.User), c.User, c.Application, orNull(c.Host), nil, unlessZero(c.Port),
			unlessZero(c.Started), unlessZero(c.TransactionStarted), unlessZero(c.QueryStarted), unlessZero(c.Changed), nil, nil, orNull(c.State))
		r.set("query", c.Query)
		r.set("backend_type", "client backend")
	}
}

// unlessZero is a value, NULL for the zero one.
func unlessZero[T comparable](v T) any {
	var zero T
	if v == zero {
		return nil
	}
	return v
}

// Package soak runs a consumer, a mirror, views, an archive, sorted and cold tables, cached dashboards, procedures,
// serializable transactions, DDL and faults at once, on three workers. At the end, each copy must agree with its source,
// and no process may still grow.
//
// The load is paced, and the live data is bounded, so growth means a leak. `make test-soak` runs it.
package soak

// Package cluster is the gateway's client of the workers and the meta group.
//
// A Client caches metadata, tablet leaders and statistics in immutable snapshots.
// A caller takes one Snapshot per attempt and so sees one metadata version. The
// Client also tracks node liveness, chooses replicas, signs authorization
// envelopes and keeps the gateway's hybrid logical clock. It knows nothing of SQL
// or sessions.
package cluster

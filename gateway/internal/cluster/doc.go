// Package cluster is the gateway's client of the workers and the meta group.
//
// A Client caches metadata, tablet leaders and statistics in immutable snapshots. A caller takes one Snapshot per
// attempt, and so sees one metadata version. The Client's parts are the Monitor, which tracks the workers, the Lease,
// which confirms the metadata, the Signer of authorization envelopes, and the Clock. The package does not deal with SQL
// or sessions.
package cluster

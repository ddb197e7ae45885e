// Package generation detects data directories that were copied or rolled back.
//
// Raft assumes that a node never loses a vote or an acknowledged log entry. A directory that is restored from a volume
// snapshot has lost both, and nothing in the directory shows that. So each node advances a durable counter, its
// generation, and its peers store the value. A peer that has a later generation than the node itself proves a rollback.
// Each process starts a new Run of the counter, so two copies of one directory have histories that diverge.
//
// The detection relies on three invariants:
//
//   - A node makes a generation durable before it sends it. Otherwise an ordinary crash would look like a rollback.
//   - A process advances the counter only after it has reached a quorum of the meta group. Otherwise a stale directory
//     could catch up by running alone.
//   - A node ignores all generations from a peer whose vector contradicts its own. Otherwise a copy could make the
//     original look stale.
//
// These generations are unrelated to the generation of a tablet's descriptor.
package generation

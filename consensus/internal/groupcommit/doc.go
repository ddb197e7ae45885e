// Package groupcommit lets all Raft groups of a worker share one sync.
//
// dragonboat keeps its logs in several Pebble stores, and syncs a store for each of its writes. [LogDB] instead appends
// small writes to one shared write-ahead log (WAL), syncs that, and writes the stores without a sync. After a crash it
// replays what the stores have lost. Large writes bypass the WAL, so that they are not written twice.
//
// # Invariants
//
//   - A write is durable when it returns, unless it is deferred. Only a new commit index, which Raft learns again from
//     a quorum, and entries of [DeferredClient] are deferred. They are durable after the next sync of the WAL.
//   - A write that is not deferred reaches its store only when all earlier writes of the worker are durable. No crash
//     can therefore keep it and lose a deferred write that had returned before it.
//   - Each store has a marker with the last record that it has received, so a replay never undoes a later write.
//   - The WAL is emptied only when all stores are synced. A closed directory has no WAL.
//   - A write that is durable when it returns is in the [SyncRecord] by then, so that the next start notices its loss.
package groupcommit

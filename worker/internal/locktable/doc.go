// Package locktable holds a worker's row, key and table locks in memory.
//
// # Locks are advisory
//
// Locks make conflicting writers queue instead of failing at commit. Isolation never depends on them: every replica
// checks each Prepare and Commit entry for conflicts when it applies the entry. Locks therefore need no replication,
// and losing one is safe. That happens when the worker restarts, when it loses an election, and when the owner's
// heartbeats stop (Expire). Two transactions may then change the same row, and the second to commit fails. Code that
// skipped a commit-time check because a lock is held would turn each of these events into a lost update.
//
// Within one Table, a request is granted completely or not at all, and no two owners hold conflicting modes. The Table
// does not detect deadlocks, because a cycle can span workers. It exports its edges of the wait-for graph (Waits), and
// the gateways search the combined graph.
//
// # Intents
//
// A write outside a transaction locks no keys. It has an Intent instead, from its last check of the locks until its
// outcome is applied. The write first publishes the intent and then looks at the locks, whereas a transaction first
// takes its locks and then looks at the intents. At least one of the two therefore sees the other. A load that has
// finished its upload waits only briefly for the locks that it sees, and then commits in spite of them.
package locktable

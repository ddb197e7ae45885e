// Package lockmove has the messages by which the locks of open transactions follow their tablet to a new leader, or to
// the targets of a split or merge. All of them need the gate compat.ReroutedWrites.
//
// A tablet's locks are only in the memory of its leader. Another leader would not know them, and would let a second writer
// pass, so that one of the two fails at its commit. A split or merge does more harm: it gives every row a new id in a new
// tablet, while a transaction's gateway remembers the rows to delete by their old ids. Without this package, a tablet could
// move or split only by waiting for its open transactions, or by failing them.
//
// # Terms
//
//   - The owner of a lock is a transaction. A Grant is what one owner has locked in one tablet under one savepoint.
//   - A split or merge replaces its source tablets with targets. The worker that runs it is the driver.
//   - The cutover is its last phase. The driver seals the sources, which then accept no new writes. It waits for the
//     transactions that have staged rows there, because only locks can move. It then copies the last changes, and publishes
//     the targets in the metadata.
//   - Locks move by being copied. The originals stay, because the owner's gateway sends its releases to the workers that have
//     granted its locks. Those pass each release on.
//
// # A split or merge
//
// The Mover is lockMover in package worker, and a worker's locks are a locktable.Table.
//
//  1. When the rows of the sealed sources are final, the driver calls Mover.ToTargets. That sends Export to each source's
//     leader, which returns its grants and notes that they have copies (Table.Export).
//  2. lockMover.distribute gives each locked row to its target, under its new id (Source.Locate). Every target gets all
//     locks on keys. The driver keeps the old and new ids of each owner's rows, as MovedRows.
//  3. The driver sends Install to the leader of each target, and then publishes the targets.
//  4. At its next statement or its commit, the gateway finds that a tablet of its transaction was replaced. It asks all
//     workers for the MovedRows, and translates its row ids (LockSet.reroute in package txn). It needs no others,
//     because a transaction has locked every row that it deletes.
//  5. The commit frees the locks in the targets that take part in it. A worker that frees originals sends Release to all
//     workers, because the copies may have moved again (lockMover.releaseCopies). A rollback frees the originals, and so
//     reaches the copies without step 4.
//
// A transfer of the leadership needs less, because the ids stay. Before it, the old leader exports its own locks and installs
// them on its successor (Mover.ToLeader). Releases follow as in step 5.
//
// # Example
//
// Transaction "a" has deleted the rows 5 and 8 of tablet 1, and has locked the key "k" for an insert. Tablet 1 is split into 2
// and 3. The copy has made row 5 the row 3 of tablet 2, and row 8 the row 4 of tablet 3.
//
//	After step   Locks of "a"                                       The gateway will delete
//	             tablet 1         tablet 2       tablet 3
//	1            rows 5, 8, "k"                                     rows 5 and 8 of tablet 1
//	3            rows 5, 8, "k"   row 3, "k"     row 4, "k"         rows 5 and 8 of tablet 1
//	4            rows 5, 8, "k"   row 3, "k"     row 4, "k"         row 3 of tablet 2, row 4 of tablet 3
//	5            none             none           none
//
// From step 2 on, the driver has the MovedRows {Source 1, Target 2, 5: 3} and {Source 1, Target 3, 8: 4}. From step 3 on, a
// second transaction waits for row 3 of tablet 2, although the gateway of "a" has not heard of the split. Row 4 of that tablet
// is another row, and is free. TestLockMoveExample in package worker runs the workers' side, and the test of the same name in
// package txn the gateway's.
//
// # Failures
//
//   - A lock request overlaps an export, which may have missed it. Its reply is held back (lockMover.awaitSettled). If the
//     tablet then has a new leader or was replaced, the gateway repeats the request there.
//   - A Release overtakes its Install. The worker remembers its last releases, and leaves out the grants that they cover.
//     If a Release is lost, the copies expire once the gateway's heartbeats, which go to all workers, no longer name the owner.
//   - One export takes up to 65,536 row locks and 2 MiB of keys, and prefers the owners with few row locks. An owner whose keys
//     do not fit loses its locks on them. One whose rows do not fit loses all its locks in the tablet.
//   - If the row locks of an open transaction do not fit, or an Export or Install fails, the driver unseals the sources and
//     tries the cutover again later. The tenth such failure no longer stops it. A transfer goes on after any failure,
//     but the move of a replica first waits a limited time for locks that do not fit (awaitsLocks in package consensus).
//   - The gateway gets no new id for one of its rows, because the lock was left behind or the driver is unreachable. The
//     transaction fails with 40001. If the running statement has yet to lock that row, only the statement must run again.
//   - A commit meets a replaced tablet. The gateway aborts it, translates, and commits under a new id (CommitID). The
//     transaction keeps its locks in between.
//   - After an election no locks have moved, and all are lost.
//
// # Invariants
//
//   - Isolation does not depend on locks, because each tablet checks a commit for conflicts. A lost message can thus fail a
//     transaction or delay another, but cannot break isolation.
//   - MovedRows must be exact, because a commit deletes rows by those ids. A driver that starts over gets new targets. The
//     gateway ignores the MovedRows whose target was never published, and fails rather than leave out a row.
//   - A lock that a gateway has been granted is seen by every later export of that leader.
package lockmove

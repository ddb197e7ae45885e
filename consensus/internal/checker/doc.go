// Package checker compares the replicas of a Raft group at one log index.
//
// Any node with a replica can coordinate a [Comparison]:
//
//  1. Begin: each replica pins its state (see [Pins]), and returns its applied index.
//  2. If the indexes differ, the coordinator proposes a log entry, at which each replica pins its state again. An idle
//     group needs no entry, so it stays asleep.
//  3. Sum: each replica computes the checksum of its pinned state, while it goes on applying entries.
//  4. Judge: the coordinator tells each replica whether it agrees with the majority.
//
// A wrong verdict would delete a good replica. A difference therefore counts only if all of these hold:
//
//   - The checksums are of the same log index.
//   - They are of the table's current definition, according to a linearizable read after the last of them. No replica can
//     then have discarded one of its columns.
//   - A second round, with new pins, gives each replica the same verdict.
//
// A majority is more than half of the group's members, whether they answer or not. A replica that was added
// after a difference was seen has no vote until the replicas agree again.
//
// An [OutcomeComparison] compares different groups instead. It finds transactions whose participants disagree.
package checker

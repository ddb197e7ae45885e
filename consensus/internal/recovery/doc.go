// Package recovery restores a quorum to Raft groups that have permanently lost theirs. It runs offline, on the data
// directories of the surviving workers.
//
// For each such group it takes the most recent surviving log, appends entries that remove the lost members, and marks
// the whole log as committed. The workers apply those entries at their next start, like any others. A Journal in each
// directory makes the change restartable, and carries the matching change of the metadata to the meta group.
//
// A recovery gives up Raft's main guarantee: entries that only the lost nodes had are gone, even if they were
// acknowledged, and uncommitted entries of the surviving log take effect. It keeps the survivors consistent with each
// other, by these invariants:
//
//   - The directory of every surviving replica of a recovered group is locked and read (plan.checkRecoverable).
//     Otherwise a replica that was left out could hold committed entries that the chosen log lacks.
//   - The new entries have a higher term than any survivor has seen (plan.extend). The chosen log therefore wins the
//     next election, and Raft overwrites any conflicting entries of the others.
//   - No worker starts while the logs are being changed (Pending), and none starts its tablets before the meta group
//     has recorded the recovery. Until then, the metadata contradicts the logs.
//   - The survivors refuse the lost nodes permanently (transport.AddressBook.MarkLost). Those nodes still have the old
//     membership, and may form a quorum of it.
package recovery

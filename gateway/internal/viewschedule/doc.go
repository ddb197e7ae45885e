// Package viewschedule refreshes the materialized views that have the option refresh_every.
//
// Every gateway runs a Scheduler. While such views exist, the gateways queue for one advisory lock, and its holder
// refreshes them all. The holder stores nothing, so its successor starts from the views' checkpoints.
//
// Invariants:
//   - The lock only avoids duplicate work. Of two concurrent refreshes, the checkpoint lets one commit.
//   - A view counts as idle only if its query has the checkpoint's digest, and the leader of each tablet that it
//     reads has recently reported no commit above the checkpoint. These are states and not events, so a lost or late
//     report cannot lose a change.
package viewschedule

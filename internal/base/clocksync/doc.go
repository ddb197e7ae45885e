// Package clocksync keeps the wall clock of any one machine out of a cluster's timestamps.
//
// # The problem
//
// A timestamp orders commits and reads, and also stands for a time: history ends by it, and users name it in AS OF SYSTEM
// TIME. No node may drop a peer's timestamp, or it would order a later event before an earlier one. One node whose clock
// is a year ahead would thus move all timestamps by a year, for good.
//
// # The cluster's time
//
// Workers exchange a [Reading] of their clocks in their pings. The cluster's time of day is the median of their wall
// clocks. A worker's [Clock] counts from that median with its monotonic clock, so a step of its own wall clock changes
// nothing. A worker that has just started is not set: it issues timestamps only by counting up from those that it has
// stored or received. A gateway takes all its times from the workers.
//
// Timestamps cannot go back, but the median can, if most clocks were ahead and are then corrected. Timestamps then have a
// lead, and advance at half speed until the time of day has caught up. A [Course] describes both cases.
//
// # Fresh reads
//
// A read must lie above every commit that was acknowledged or read before, without a message of its own. [Peers] keeps
// bounds on the workers' clocks for that. A read takes a time that a majority has not passed, and a commit becomes known
// only when a majority has passed it. Two majorities share a worker.
//
// A bound is extrapolated from the last ping, so it fails if the worker has changed its course since. A worker therefore
// announces each change for the duration [Validity] before it relies on it, and nobody uses a reading for longer.
//
// For example, all wall clocks jump from 10:00:00 to 11:00:00. Gateway A pings just before, and gateway B just after.
// B now reads and commits at 11:00:00, but the workers tell it that they have only passed 10:00:00, so it acknowledges
// nothing yet. A still reads at 10:00:00, and rightly misses B's commits. After three seconds A's readings have expired,
// the workers say that they have passed 11:00:03, and B acknowledges its commits.
//
// What remains to assume is that the monotonic clocks run at the same rate, to one part in DriftShare.
package clocksync

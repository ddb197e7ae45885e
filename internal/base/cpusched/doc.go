// Package cpusched keeps long computations from delaying short queries, Raft and heartbeats.
//
// Go's runtime treats all goroutines alike, and a busy processor does not poll the network. A Task therefore calls
// Yield between batches. After each quantum its goroutine waits in a multilevel feedback queue. The dispatcher resumes
// the best waiting goroutine whenever a processor has run everything else and has polled the network.
//
// The invariants are:
//
//   - A running goroutine holds no scheduler resource. It may block or end at any time, and its processor then goes to
//     a waiting goroutine. The scheduler thus cannot cause a deadlock.
//   - Work without a task never waits here, and neither does a query within its grace period.
//   - A wait ends at once when its context ends or the scheduler closes.
//   - A level with waiting goroutines gets a fixed part of the time that the levels above it use. Within a level, tasks
//     share the time by weight.
//   - No goroutine waits while a processor is idle, except until the dispatcher runs.
//
// A goroutine must not yield while it holds a lock that Raft or another query needs.
package cpusched

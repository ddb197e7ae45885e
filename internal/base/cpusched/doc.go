// Package cpusched shares the processors among users, and keeps long computations from delaying short queries, Raft and
// heartbeats.
//
// Go's runtime treats all goroutines alike, and a busy processor does not poll the network. A Task therefore calls
// Yield between batches. After each quantum its goroutine waits in a queue. The dispatcher resumes the best waiting
// goroutine whenever a processor has run everything else and has polled the network. The queue first chooses a user, by
// stride scheduling. It then chooses among that user's tasks, as a multilevel feedback queue.
//
// The invariants are:
//
//   - A running goroutine holds no scheduler resource. It may block or end at any time, and its processor then goes to
//     a waiting goroutine. The scheduler thus cannot cause a deadlock.
//   - Work without a task never waits here. Neither does a query within its grace period, unless its user has overdrawn
//     its share.
//   - A wait ends at once when its context ends or the scheduler closes.
//   - Users with waiting goroutines share the time by weight, however many tasks they have. A user is ahead of its
//     share by at most its credit, its overdraft and the quanta that are running.
//   - A level with waiting goroutines gets a fixed part of the time that the levels above it use. Within a level, tasks
//     share the time equally.
//   - No goroutine waits while a processor is idle, except until the dispatcher runs.
//
// A goroutine must not yield while it holds a lock that Raft or another query needs.
package cpusched

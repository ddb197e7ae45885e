// Package txn coordinates write transactions.
//
// A Writer routes rows to tablets and streams them to a worker with a replica,
// which stages them. A write to one tablet commits in one Raft entry. A write to
// several tablets uses two-phase commit. The commit record on the first tablet,
// the primary, decides the outcome.
//
// A Writer can also delegate the staging to the workers that run a query. A Group
// commits the Writers of several tables together.
//
// A Transaction spans several statements. It collects what their Writers would have
// committed, lets later statements read that, and commits it all as one Group.
//
// Every step is idempotent under the transaction id, so it can be repeated on
// another replica. If the outcome cannot be determined, the error has SQLSTATE
// 40003.
package txn

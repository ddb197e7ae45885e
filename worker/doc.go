// Package worker is the Flight service of a node that hosts tablets. It runs query fragments next to the data, stages
// and commits rows, and forwards metadata requests to the meta group.
//
// It owns the fragment registry, the fan-out of repartition and broadcast exchanges, the adapter from tablet snapshots
// to exec's table reader, the staging of writes and the resolution of in-doubt transactions. It may import flightproto,
// exec, planner, consensus, storage and everything below them. It must not depend on SQL text, sessions or package
// gateway.
//
// Server only admits and dispatches calls. The fragmentService runs queries, and the writeService stages and commits
// rows. The invariants of the write path are described in resolve.go (transaction recovery), release.go (commit
// records) and package locktable (row locks).
//
// # Life of a fragment
//
// skein.start registers fragments, and each ticket, in a DoGet or a fetch session, claims one output of one fragment. A
// fragment with a single consumer runs in that consumer's call, so gRPC's flow control provides backpressure. A fragment
// with several consumers is started by the first of them. It runs in its own goroutine, which feeds one bounded queue per
// consumer. A fragment leaves the registry when it finishes, fails, is cancelled, loses all its consumers, or its lease
// expires.
//
// A consumer that disconnects early closes only its own output, because a LIMIT above it may simply have enough rows.
// Errors and cancellation end the whole query.
package worker

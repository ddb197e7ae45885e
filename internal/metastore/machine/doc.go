// Package machine is the replicated state machine of the cluster's metadata. It owns the log entries, the dispatch of
// commands, the recorded answers, the outcomes of transactions, the settings and the tablets. It is the host of the
// packages definitions, membership and jobs.
//
// State applies commands and yields changed records and immutable snapshots. It does no I/O. Every replica must reach
// the same state, so a command must not depend on a local clock, random numbers or map order. Time comes from the log
// entry. An upgraded replica also replays old entries, so their results must never change: new behaviour needs a gate
// or a new field. There is no undo, so a command validates its request before it changes anything.
//
// # Adding a command
//
// A change of the catalog belongs in package definitions. For another command, declare the request in package
// metastore, and pass its handler to register; see keys.go. Package consensus serves a command with the remote flag
// without further code.
package machine

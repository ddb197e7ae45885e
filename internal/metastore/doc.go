// Package metastore is the cluster's metadata as its clients see it: MetaSnapshot, the requests of the
// meta group's commands, and their replies. Gateways and the command line need nothing below but the
// requests of jobs and membership.
//
// # Sub-packages
//
// The replicated state machine is built on this package. Imports point down this list.
//
//	machine      log entries, dispatch, recorded answers, outcomes, nodes and tablets
//	definitions  schemas, relations, sequences, functions, types, roles and their history
//	tableset     the records of tables and views, and their name space
//	journal      the counters, and the records that a command has changed
//
// This package aliases the types of those below it.
//
//	jobs        the steps of splits, merges, moves and repairs
//	membership  nodes, heartbeats, join tokens and placement
//	access      what a role may do
//	sequences   the options and positions of sequences
//	spread      the number of tablets for a table's size
//	tablecheck  validation of names and table descriptors
//
// # Adding a command
//
// Declare the request here, with a field RequestID and the method Command; see schema.go. Register its
// handler in package definitions if it changes the catalog, and in package machine otherwise.
//
// The released request and snapshot types are public through aliases in package consensus. Helpers for
// internal use are therefore functions and not methods.
package metastore

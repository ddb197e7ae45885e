// Package command defines the entries of a tablet's Raft log, their results, and the
// encoding of both.
//
// The commands are the steps of two-phase commit, read leases (Hold), and the steps
// of a split or merge (Seal, Adopt). The encoding is part of the wire and disk
// formats: Decode accepts every earlier version. Package storage applies the
// commands.
package command

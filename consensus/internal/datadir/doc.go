// Package datadir guards a node's data directory. An identity file binds the directory to one node of one cluster, and
// a lock binds it to one process.
//
// Raft assumes that a node keeps its votes and its log. A node that restarted under its old id without them could vote
// twice in a term, or help to elect a leader that lacks committed entries. So a directory that is foreign, damaged or
// partly deleted is refused, and is never initialized again.
package datadir

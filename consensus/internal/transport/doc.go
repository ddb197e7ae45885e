// Package transport carries Raft messages and snapshots between nodes over TCP,
// optionally with mutual TLS. It also maps replicas to network addresses. Messages
// to an unreachable node are dropped; Raft retransmits them.
package transport

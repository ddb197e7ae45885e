// Package transport carries Raft messages and snapshots between nodes over TCP, optionally with mutual TLS. It also
// maps replicas to network addresses.
//
// Delivery is best effort. Messages may be dropped, delayed or duplicated, all of which Raft tolerates. Raft does not
// tolerate a message from the wrong sender, which it would count as a member's vote or acknowledgement. So no message
// is delivered before the hellos have shown the same cluster and a compatible version, and Registry drops messages that
// use a member's replica id from another node.
package transport

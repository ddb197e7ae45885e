// Package faultproxy stands between processes in tests. A Proxy, between gRPC peers,
// spoils what passes: it loses, holds up, cuts and repeats chosen messages, or breaks a
// stream off. Links carry all connections between processes, and lose, slow down or
// break those from one to another. They know nothing of the messages but their
// bytes. No program links it.
package faultproxy

// Package faultproxy injects network faults between processes in tests. A Proxy sits between gRPC peers: it drops,
// delays, truncates or duplicates chosen messages, or resets a stream. Links carry all TCP connections between
// processes, and partition, slow or break them by direction. Neither interprets the messages. No program links this
// package.
package faultproxy

// Package embedded ties a server's life to that of its clients on the same machine. It has both
// ends of the protocol that docs/internals/embedded.md describes, and knows nothing of SQL.
//
// A server claims a data directory, and hands out leases on a Unix socket. A lease is an open
// connection, so the kernel ends it when its client dies. The server stops with the last lease.
package embedded

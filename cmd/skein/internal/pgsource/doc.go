// Package pgsource reads from a PostgreSQL server without making its other clients wait.
//
//   - A statement on a table does not wait for a lock, so it takes no part in a deadlock.
//   - The server stores a range of rows and unlocks the table before it sends them, so a slow receiver holds no lock.
//   - A snapshot ends when another session waits for it, or when this process stops answering.
//   - A replication stream closes with its context, so it cannot delay a shutdown.
package pgsource

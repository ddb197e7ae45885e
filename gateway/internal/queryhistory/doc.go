// Package queryhistory keeps the statements that have ended, and their totals by fingerprint, in internal tables.
// It serves the system tables that show them.
//
// Every gateway runs a Recorder, which buffers statements and writes them in batches. Package expiry removes old rows.
// The meta group drops the tables when the history is turned off.
//
// Invariants:
//   - Record does no I/O and waits for no write. What does not fit the buffer is dropped and counted.
//   - Reads take nothing from the bounds of writes, and one user never takes all of a bound.
//   - Each row has one writer, and a write replaces the row. Writing a batch is thus idempotent.
//   - No text reaches a table before secrets.go has checked it.
//   - A reader's expression that could fail is never evaluated on other users' rows, so its error cannot reveal them.
package queryhistory

// Package rowstore keeps rows in memory, in columnar form, after their batches are gone.
// A store reserves memory from its account before it allocates. A store has one writer,
// and must not be read while it changes.
package rowstore

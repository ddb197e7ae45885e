// Package kv is the key-value layer of a store. It adds to Badger atomic batches of
// any size, checksums on large values, key spaces that a snapshot can replace
// atomically, and garbage collection of the value log.
//
// Commits are not synced. They survive a crash of the process. After a power failure
// the database returns to its state at the last Sync. Values must not be empty.
package kv

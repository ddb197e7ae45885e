// Package kv is the key-value layer of a store. It adds to Badger atomic batches of
// any size, checksums on large values, key spaces that a snapshot can replace
// atomically, and garbage collection of the value log.
//
// Commits are not synced. After any unclean stop, even a crash of the process alone, the
// database returns to its last checkpoint: see Sync and disk.Recover. Values must not be empty.
package kv

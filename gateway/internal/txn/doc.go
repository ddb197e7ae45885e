// Package txn runs multi-statement transactions.
//
// A Transaction collects what the Writers of its statements would otherwise have committed. It acquires their locks,
// lets later statements read their rows, and commits everything as one tablewrite.Group. Its parts are the Snapshot,
// the CatalogChanges, the WriteSet and the LockSet. The Manager lists the open transactions, sends their heartbeats to
// the workers and breaks deadlocks. Package lockmode defines the lock modes and their conflicts.
//
// No context holds a Transaction. A function that depends on one takes it as an argument, which is nil outside a
// transaction.
package txn

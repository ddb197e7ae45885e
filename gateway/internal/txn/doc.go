// Package txn runs transactions of several statements.
//
// A Transaction collects what the Writers of its statements would have committed. It takes their
// locks, lets later statements read their rows, and commits everything as one tablewrite.Group.
// Its parts are the Snapshot, the CatalogChanges, the WriteSet and the LockSet.
// The Manager lists the open transactions, keeps them alive on the workers and resolves deadlocks.
// Package lockmode has the modes of the locks, and their conflicts.
//
// No context holds a Transaction. A function that depends on one takes it as an argument, which is nil
// outside a transaction.
package txn

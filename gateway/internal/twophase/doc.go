// Package twophase is the gateway's half of the commit protocol. It commits what was staged
// on tablets, and knows nothing of rows or statements. [Commit] lists the steps and their
// invariants.
//
// Every step is idempotent under the transaction id, so it can be repeated on another replica.
// If the outcome cannot be determined, the error has SQLSTATE 40003.
package twophase

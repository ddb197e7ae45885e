// Package twophase is the gateway's half of the commit protocol. It commits what was staged on tablets, and does not
// deal with rows or statements. [Commit] describes the steps and their invariants.
//
// Every step is idempotent under the transaction id, so it can be retried on another replica. If the outcome cannot be
// determined, the error has SQLSTATE 40003.
package twophase

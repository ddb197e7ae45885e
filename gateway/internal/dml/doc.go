// Package dml executes INSERT, UPDATE, DELETE, MERGE, data-modifying WITH and TRUNCATE.
//
// An attempt reads at one snapshot through the coordinator and writes in one
// transaction. After a write conflict or a change of the table, the statement runs
// again, up to a limit. Work that may have committed is never repeated.
package dml

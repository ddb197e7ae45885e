// Package constraint checks unique indexes and foreign keys.
//
// A write notes its keys in a Pending. The Checker validates them between the prepare and the
// commit, which alone keeps the constraints. The package takes no locks. It also builds the
// queries that find rows by a key, duplicates and orphans.
package constraint

// Package constraint checks unique indexes and foreign keys.
//
// A write records its keys in a Pending, and the Checker validates them between the prepare and the commit. That
// validation alone enforces the constraints (see [Checker.Validate]), and the package takes no locks. It also builds
// the queries that find rows by a key, duplicates and orphans.
package constraint

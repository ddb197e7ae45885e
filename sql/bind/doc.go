// Package bind gives parsed SQL its meaning. It resolves names against the catalog, types and coerces expressions by
// PostgreSQL's rules, and builds the logical plans of queries (the "lite IR" of EXPLAIN) and the descriptions of data
// definition statements.
//
// Nothing in a statement is silently ignored. An unsupported construct is refused by name, with FeatureNotSupported.
//
// binder binds statements that contain queries, and ddlBinder binds definitions. Both use sql/internal/querybind for
// queries and expressions, and reach the catalog through sql/internal/bindenv. The columns and constraints of a table
// are bound by sql/internal/tabledef. A statement has its bound type, its binding and its call of register in one file
// (stmt_*.go).
//
// The package may import parse, exec (for the function registry and constant folding), planner, catalog and sqlstate.
// It must not depend on the network or on how tables are stored.
package bind

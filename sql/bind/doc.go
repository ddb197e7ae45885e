// Package bind gives parsed SQL its meaning: it resolves names against the
// catalog, types and coerces expressions by PostgreSQL's rules, and builds the
// lite IR of queries and the descriptions of data definition statements.
//
// Nothing in a statement is silently ignored: what the language does not have
// is refused with FeatureNotSupported and the name of the construct.
//
// binder binds statements that contain queries, and ddlBinder binds definitions. Both
// use sql/internal/querybind for queries and expressions. The columns and constraints of
// a table are bound by sql/internal/tabledef. A statement has its bound type, its binding
// and its call of register in one file (stmt_*.go).
//
// It may import parse, exec (for the function registry and constant folding),
// planner, catalog and sqlstate; it must never know of the network or of how
// tables are stored.
package bind

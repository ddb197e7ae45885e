// Package querybind binds queries and scalar expressions to the lite IR. The two share
// a package because each can contain the other.
//
// Binder binds SELECT, VALUES, set operations, WITH and the queries of views. ExprBinder
// binds expressions (expr*.go) over a Scope of column names. Package bind builds
// statements on both, and supplies a ChangeBinder for the data changes in a WITH clause.
//
// ExprBinder itself binds what needs the scope: columns, subqueries, aggregates, windows
// and sets. It passes other constructs to opbind, funcbind, jsonbind, infobind and
// windowframe.
package querybind

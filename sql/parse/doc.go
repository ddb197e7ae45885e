// Package parse turns SQL text into PostgreSQL syntax trees.
//
// The grammar is PostgreSQL's own, from libpg_query. It runs through cgo where there is a C compiler, and otherwise as
// WebAssembly. Both yield the same protobuf messages. The package adds what a server needs around the grammar: `?`
// placeholders, the syntax of package dialect, names that begin with the database, error positions in characters of the
// client's text, and limits on size and nesting, so that no text can exhaust a stack. The grammar reads a long text
// in parts of a bounded size.
//
// It may import sqlstate, sqllex and dialect. It must not depend on tables, types or plans.
package parse

// Package jsonbind binds the SQL standard's JSON syntax, and the JSON functions that are
// not plain calls of the registry.
//
// The package resolves no names. The caller binds every argument, through Operands. A JSON
// aggregate becomes array_agg followed by a scalar function, so it has all clauses of an
// aggregate.
package jsonbind

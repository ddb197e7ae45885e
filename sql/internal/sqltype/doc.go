// Package sqltype holds the rules of the SQL type system: type names and modifiers,
// common types, implicit and assignment casts, and the types of literals.
//
// The rules follow PostgreSQL. The package has no state.
package sqltype

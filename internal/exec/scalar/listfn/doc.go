// Package listfn registers DuckDB's list functions.
//
// They take the same values as the functions of arrayfn. Unlike those, they treat the inner
// lists of a nested list as its elements, and count negative positions from the end.
package listfn

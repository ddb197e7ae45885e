// Package plpgsql parses the bodies of routines. It finds the language's own statements and what their names mean,
// and leaves the SQL within them as text, whose syntax it only checks.
//
// pg_query has a parser for PL/pgSQL too, but that one works without a catalog and was made for inspection. Its tree does not
// say which block declares a variable, and it refuses an assignment to a field of a table's row.
package plpgsql

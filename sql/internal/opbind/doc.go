// Package opbind binds operator syntax: prefix and infix operators, LIKE, BETWEEN, IN, ANY
// and ALL, comparisons of rows, and ARRAY[...].
//
// The package resolves no names. The caller binds every operand, through Operands. A
// construct that uses an operand several times is lowered to plain comparisons where
// that is cheap, because scans and rewrites recognize those.
package opbind

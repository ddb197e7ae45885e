// Package arrayfn implements the functions, operators and casts of arrays and rows, and
// the functions that generate series.
//
// An array is an Arrow list, and a row is an Arrow struct. An array of n dimensions is n
// nested lists. Its leaves are the values in the innermost lists. Every lower bound is 1.
// Values are compared by their key encoding, so the kernels work for every element type.
package arrayfn

// Package sorting implements the operators that order rows: external sort, merge, top-k,
// and both ends of a distributed top-k.
//
// Rows are compared by normalized keys, byte strings that KeyEncoder produces. Package
// merge decides the merge order and the refills; this package applies it to batches.
package sorting

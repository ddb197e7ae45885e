// Package sentrows remembers which rows of a result a client has, so that a second run of the query can send only the
// others.
//
// Rows are compared by their values, as a multiset. The runs may therefore differ in their plans, tablets, segments and
// order. A row has a hash of 128 bits with a random seed. One half is stored, and finds the row. The other half goes
// into a sum, which reveals at the end if one row was taken for another.
package sentrows

// Package rangeindex finds the stored rows that satisfy inequalities with a probe row.
//
// An Index sorts the rows by group, such as an equality key, and then by the operand of its
// first bound. A binary search gives the run of rows that satisfy this bound, with the row
// nearest to the probe value last. A tree of minima over that order answers the other bounds.
// A directory of buckets tells the binary search where to begin.
// With two bounds, a search takes logarithmic time for each row that it finds.
//
// Values of every type become 64-bit words, and every bound becomes word <= limit.
//
// An operand that raises a data error satisfies its bound. The search is then not exact, and the
// caller must test the whole condition, which raises the error unless it rejects the pair.
package rangeindex

// Package replay computes the rows that a table had at a moment, from a copy of the table and its later changes.
//
// The rows are those of the copy, plus the inserts, minus the deletes, as multisets. Rows are matched by a 128-bit hash
// of their stored values in the columns of that moment, so nothing depends on keys, on SQL's equality, or on
// the order of the changes within a file. A delete removes the earliest of the equal rows, and the others keep their order.
//
// Memory does not grow with the rows. What exceeds the budget goes to temporary files, which have no name and
// hold no value: only randomly seeded hashes, row numbers, and lists of files.
package replay

// Package rewrite is the logical optimizer: predicate pushdown, join ordering, column
// pruning and subplan sharing.
//
// Optimize applies the rules in a fixed order. It preserves the rows and the output
// schema, and does not modify its input.
package rewrite

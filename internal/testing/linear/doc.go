// Package linear checks what clients of a store have seen against what a store
// may do, for tests that let a cluster suffer.
package linear

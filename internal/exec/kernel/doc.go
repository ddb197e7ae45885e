// Package kernel defines the calling convention of vectorized scalar functions, and
// implements the basic kernels: arithmetic, comparison, LIKE and IN.
//
// A kernel is a Func that computes one result vector from the argument vectors in a
// Frame. PerRow, PerRow2, PerText and UnaryLoop turn plain Go functions into kernels.
// The package knows physical types only; package scalar maps SQL names and types to
// kernels.
package kernel

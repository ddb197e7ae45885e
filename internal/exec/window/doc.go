// Package window implements window functions. The operator sorts its input by partition
// and order keys, and computes the functions one batch or one partition at a time. A
// partition that exceeds the memory budget overflows to mapped files.
package window

// Package vectortest builds tables, vectors and batches for the tests of the storage
// packages.
package vectortest

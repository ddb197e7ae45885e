// Package vectest generates vectors and batches for tests, and converts them to
// comparable Go values.
package vectest

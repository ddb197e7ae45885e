// Package syncutil has small synchronization primitives that the standard library
// lacks.
package syncutil

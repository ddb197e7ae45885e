// Package exectest provides in-memory inputs, plan helpers and reference implementations
// for operator tests.
package exectest

// Package doctest checks the manual against the repository: links must resolve,
// and the list of dependencies must match go.mod. It holds only tests.
package doctest

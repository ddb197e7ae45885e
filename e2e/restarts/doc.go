// Package restarts tests that exports, loads and the tickets of direct endpoints outlast the workers that serve them.
package restarts

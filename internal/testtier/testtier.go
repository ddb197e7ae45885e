// Package testtier divides the tests between `make test` and `make test-long`.
//
// `make test` runs with -short. `make test-long` runs all tests without it,
// and then runs the concurrent packages with -race -short. A test that only
// needs smaller inputs in the short runs reads testing.Short itself.
package testtier

import (
	"runtime/debug"
	"slices"
	"testing"
)

// Long skips the test in `make test`. Both runs of `make test-long` include it.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() && !raceEnabled() {
		t.Skip("long test: run it without -short, or with `make test-long`")
	}
}

// LongSequential is Long for a test without concurrency of its own. The race run skips it too.
func LongSequential(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("long test: run it without -short, or with `make test-long`")
	}
}

func raceEnabled() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

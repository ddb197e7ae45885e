// Package testtier divides the tests between `make test` and `make test-long`.
//
// `make test` and `make test-e2e` run with -short. `make test-long` runs all tests without it,
// and then runs the concurrent packages with -race -short. A test that only
// needs smaller inputs in the short runs calls Reduced.
package testtier

import (
	"flag"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Long skips the test in `make test`. Both runs of `make test-long` include it.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() && !Race() {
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

// Sequential skips a quick test without concurrency of its own in the race run.
func Sequential(t testing.TB) {
	t.Helper()
	if testing.Short() && Race() {
		t.Skip("sequential test: run it without -race")
	}
}

// ReducedMark is in the log of a test that has done less than it can.
const ReducedMark = "reduced test: run it without -short for the full size"

// Reduced reports whether a test should do less, and then marks it in the log. The slow suites
// of .ci repeat only the tests that were skipped or marked.
func Reduced(t testing.TB) bool {
	t.Helper()
	if testing.Short() {
		t.Log(ReducedMark)
	}
	return testing.Short()
}

// Unsupported skips a test that this machine or checkout cannot run. The test fails instead if
// TEST_STRICT is set, as it is in .ci, so that a passing run has omitted nothing unnoticed.
func Unsupported(t testing.TB, format string, args ...any) {
	t.Helper()
	if os.Getenv("TEST_STRICT") != "" {
		t.Fatalf(format+"\nTo skip such tests, add unsupported to CI_SKIP.", args...)
	}
	t.Skipf(format, args...)
}

// SetParallel sets the default of -parallel. TestMain calls it where tests wait more than they compute.
func SetParallel(tests int) {
	if flag.Parsed() {
		panic("SetParallel would override the command line")
	}
	if err := flag.Set("test.parallel", strconv.Itoa(tests)); err != nil {
		panic(err) // the flag is package testing's
	}
}

// LimitShortRun makes the named tests the default of -run in a short run. TestMain calls it last, because
// it parses the flags. Without names it does nothing.
func LimitShortRun(tests []string) {
	flag.Parse()
	if run := flag.Lookup("test.run").Value; len(tests) > 0 && testing.Short() && run.String() == "" {
		if err := run.Set("^(" + strings.Join(tests, "|") + ")$"); err != nil {
			panic(err) // the flag is package testing's
		}
	}
}

// Race reports whether the test was built with the race detector.
func Race() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

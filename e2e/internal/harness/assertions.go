package harness

import (
	"runtime/debug"
	"strings"
	"testing"

	"skein/internal/base/invariants"
)

// buildTags returns the test's own build tags, so that the program shares its compiled packages, and the tag for assertions.
func buildTags() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, setting := range info.Settings {
			if setting.Key == "-tags" {
				return setting.Value + ",assertions"
			}
		}
	}
	return "assertions"
}

// CheckInvariants fails the test if the log of a process reports a violated invariant. The test might otherwise pass,
// because a cluster outlives a node, and because many tests expect a process to fail.
func CheckInvariants(t testing.TB, log string) {
	t.Helper()
	if at := strings.Index(log, invariants.Prefix); at >= 0 {
		t.Errorf("%.8000s", log[at:])
	}
}

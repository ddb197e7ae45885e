// Package invariantstest tests that an assertion fires.
package invariantstest

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"skein/internal/base/invariants"
)

// childVariable is set in the process that is to violate an invariant.
const childVariable = "SKEIN_TEST_VIOLATION"

// Expect checks that violate ends the process with a violation whose message contains want. It runs the calling test
// again in a child process, so a test may call it only once.
func Expect(t *testing.T, want string, violate func()) {
	t.Helper()
	if !invariants.Enabled {
		t.Skip("needs the build tag assertions")
	}
	if os.Getenv(childVariable) != "" {
		violate()
		return
	}
	only := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run="+only)
	child.Env = append(os.Environ(), childVariable+"=1", "TMPDIR="+t.TempDir()) // The child cannot clean up.
	out, err := child.CombinedOutput()
	_, report, _ := strings.Cut(string(out), invariants.Prefix)
	if message, _, _ := strings.Cut(report, "\n"); err == nil || !strings.Contains(message, want) {
		t.Errorf("want a violation with %q, but the process ended with %v:\n%s", want, err, out)
	}
}

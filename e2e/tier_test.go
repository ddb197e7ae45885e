package e2e

import (
	"flag"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// reduced reports whether a test should do less, as it does in the quick run. Tests use it in
// place of testing.Short, so that the long run repeats them.
func reduced(t *testing.T) bool {
	if testing.Short() {
		t.Logf("--- REDUCED: %s", t.Name())
	}
	return testing.Short()
}

// passedInFull lists the tests of a verbose log that have passed with nothing left out.
func passedInFull(log string) (names []string) {
	partial := map[string]bool{}
	for _, m := range regexp.MustCompile(`--- (?:SKIP|REDUCED): (\w+)`).FindAllStringSubmatch(log, -1) {
		partial[m[1]] = true
	}
	for _, m := range regexp.MustCompile(`(?m)^--- PASS: (\w+) `).FindAllStringSubmatch(log, -1) {
		if !partial[m[1]] {
			names = append(names, m[1])
		}
	}
	return names
}

// skipPassed leaves out the tests that the quick run has passed in full, if E2E_QUICK_LOG names its output.
func skipPassed() error {
	path := os.Getenv("E2E_QUICK_LOG")
	if path == "" {
		return nil
	}
	log, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	flag.Parse()
	return flag.Set("test.skip", "^("+strings.Join(passedInFull(string(log)), "|")+")$")
}

func TestPassedInFull(t *testing.T) {
	log := `
--- PASS: TestWhole (1s)
--- PASS: TestPart (1s)
    --- SKIP: TestPart/long (0s)
    a_test.go:1: --- REDUCED: TestSmall/one
--- PASS: TestSmall (1s)
--- SKIP: TestLong (0s)
--- FAIL: TestBroken (1s)`
	if got := passedInFull(log); !slices.Equal(got, []string{"TestWhole"}) {
		t.Errorf("got %q", got)
	}
}

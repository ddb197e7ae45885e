package e2e

import (
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

func TestShellReportsRolledBackTransaction(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, "CREATE TABLE t (a int)")
	for _, tc := range []struct {
		script string
		code   int
		warns  bool
	}{
		{"BEGIN; INSERT INTO t VALUES (1)", 0, true},
		{"/* a */ start transaction; INSERT INTO t VALUES (2); SAVEPOINT s; ROLLBACK TO s;\n\\q", 0, true},
		{"BEGIN; INSERT INTO t VALUES (3); SELECT 1 / 0; COMMIT", 1, true},
		{"BEGIN; INSERT INTO t VALUES (4); ROLLBACK", 0, false},
		{"BEGIN; INSERT INTO t VALUES (5); COMMIT /* a */ WORK", 0, false},
	} {
		for stdin, args := range map[string][]string{"": {"-c", tc.script}, tc.script: nil} {
			_, stderr, code := harness.Command(t, stdin, append([]string{"sql", "--addr", server.Flight}, args...)...)
			if code != tc.code || strings.Contains(stderr, "was rolled back") != tc.warns {
				t.Errorf("%q: code %d, %s", tc.script, code, stderr)
			}
		}
	}
	harness.ExpectRows(t, c, "SELECT a FROM t", "5", "5")
}

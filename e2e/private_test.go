package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

func TestDataAndMistypedPasswordsStayPrivate(t *testing.T) {
	t.Parallel()
	data := filepath.Join(t.TempDir(), "new")
	server := harness.StartDev(t, data, "--log-level", "debug")
	for _, dir := range []string{"", "worker", "worker/store", "worker/raft"} {
		info, err := os.Stat(filepath.Join(data, dir))
		harness.NoError(t, err)
		if info.Mode().Perm() != 0o700 {
			t.Errorf("directory %q has mode %v", dir, info.Mode())
		}
	}

	conn := harness.Dial(t, server.Flight)
	mistyped := []string{
		"CREATE USER u IDENTIFIED BY 'hunter2'",
		"CREATE USER u IDENTIFIED BY hunter2",
		"create user u hunter2",
		"CREATE USER u 'hunter2'",
		"CREATE /* new */ USER u WITH PASWORD 'hunter2",
		"ALTER USER u SET password = 'hunter2'",
		"SET PASSWORD = 'hunter2'",
		"SET PASSWORD FOR u = 'hunter2'",
		"GRANT ALL ON t TO u IDENTIFIED BY 'hunter2'",
		"CREATE USER MAPPING FOR u SERVER s OPTIONS (password 'hunter2')",
		"CRAETE UESR u PASSWROD 'hunter2'",
		"CREATE UESR u PASSWROD $$hunter2$$",
		"SELECT 1; CREATE USER u IDENTIFIED BY 'hunter2'",
		"SELECT 1; CREATE USER u hunter2",
	}
	for _, statement := range mistyped {
		if _, err := conn.Exec(harness.Context(t), statement); err == nil {
			t.Errorf("%s has succeeded", statement)
		}
	}
	harness.Refused(t, conn, "SELECT secret FORM t WHERE", "42601")
	harness.Refused(t, conn, "SELECT 'kept' FROM nowhere", "42P01")
	history, err := harness.Query(harness.Context(t), conn, "SELECT statement, error FROM skein.recent_queries")
	harness.NoError(t, err)
	if text := strings.Join(history, "\n"); len(history) < len(mistyped) || strings.Contains(text, "hunter2") || !strings.Contains(text, "'kept'") {
		t.Errorf("the history is:\n%s", text)
	}
	if log := server.Stderr.String(); strings.Contains(log, "hunter2") {
		t.Errorf("the log is:\n%s", log)
	}
}

package postgres

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"skein/e2e/internal/harness"
)

// TestToolDjango takes a project through two migrations, its own tests and back, and compares what Django prints with the
// same run on PostgreSQL.
func TestToolDjango(t *testing.T) {
	t.Parallel()
	required(t, "E2E_THOROUGH")
	want, got := runDjango(t, startPostgreSQL(t)), runDjango(t, start(t))
	// inspectdb reports that Skein orders text by its bytes.
	got = strings.NewReplacer(", db_collation='C'", "", "db_collation='C', ", "", "db_collation='C'", "").Replace(got)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("Django's output (-PostgreSQL +Skein):\n%s", diff)
	}
}

func runDjango(t *testing.T, s *server) string {
	project := t.TempDir()
	harness.NoError(t, os.CopyFS(project, os.DirFS("djangosite")))
	var printed strings.Builder
	manage := func(line string, env ...string) {
		cmd := s.command(t, required(t, "E2E_PYTHON"), strings.Fields("-m django "+line+" --settings settings")...)
		var stderr strings.Builder
		cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = project, append(cmd.Env, env...), &printed, &stderr
		if err := cmd.Run(); err != nil {
			t.Fatalf("%s: %v\n%s%s", line, err, &printed, &stderr)
		}
	}
	for _, line := range []string{"makemigrations library", "migrate", "loaddata books.json"} {
		manage(line, "FIRST_EDITION=1")
	}
	for _, line := range []string{
		"makemigrations library --noinput --name second", "migrate", "makemigrations --check", "dumpdata library --indent 1", "inspectdb",
		"test --keepdb", "migrate library zero",
	} {
		manage(line)
	}
	return printed.String()
}

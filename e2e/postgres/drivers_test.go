package postgres

import (
	"path/filepath"
	"testing"

	"skein/e2e/internal/harness"
)

// TestDrivers runs the drivers of other languages, over TLS and with a password.
func TestDrivers(t *testing.T) {
	python := required(t, "E2E_PYTHON")
	t.Parallel()
	_, files := harness.PublicFiles(t)
	s := startSecured(t, files)
	run := func(t *testing.T, variable, program string, args ...string) {
		cmd := s.command(t, program, args...)
		cmd.Env = append(cmd.Env, "SKEIN_POSTGRES_URL="+s.as("ann", annsPassword), variable)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	for _, driver := range []string{"psycopg2", "psycopg", "asyncpg"} {
		t.Run(driver, func(t *testing.T) {
			run(t, "PYTHONDONTWRITEBYTECODE=1", python, "-m", "pytest", "-q", "-p", "no:cacheprovider", "python/test_"+driver+".py")
		})
	}
	t.Run("node-postgres", func(t *testing.T) {
		run(t, "NODE_PATH="+filepath.Join(required(t, "E2E_NODE"), "node_modules"), "node", "node/pg.test.js")
	})
}

package postgres

import (
	"path/filepath"
	"strings"
	"testing"
)

// TestMigrationTools lets each tool create a model and compare it with the catalog. On PostgreSQL too, which
// shows that the tool itself finds no change in that model.
func TestMigrationTools(t *testing.T) {
	t.Parallel()
	modules := filepath.Join(required(t, "E2E_MIGRATIONS"), "node_modules") // those of migrations/package.json
	node := func(t *testing.T, s *server, args ...string) string {
		return s.run(t, "", "env", append([]string{"NODE_PATH=" + modules, "node", "--no-deprecation"}, args...)...)
	}
	for tool, changes := range map[string]func(*testing.T, *server) string{
		"TypeORM": func(t *testing.T, s *server) string { return node(t, s, "migrations/typeorm.js") },
		"Alembic": func(t *testing.T, s *server) string {
			return s.run(t, "", required(t, "E2E_PYTHON"), "-B", "migrations/alembic_model.py")
		},
		"Drizzle": func(t *testing.T, s *server) string {
			push := []string{filepath.Join(modules, "drizzle-kit", "bin.cjs"), "push", "--dialect", "postgresql", "--schema", "migrations/drizzle.js", "--url", s.url(), "--verbose"}
			if first := node(t, s, push...); !strings.Contains(first, "Changes applied") {
				t.Fatalf("the first push: %s", first)
			}
			if second := node(t, s, push...); !strings.Contains(second, "No changes detected") {
				return second
			}
			return ""
		},
	} {
		for name, open := range map[string]func(*testing.T) *server{"Skein": func(t *testing.T) *server { return start(t) }, "PostgreSQL": startPostgreSQL} {
			t.Run(tool+" on "+name, func(t *testing.T) {
				if found := changes(t, open(t)); found != "" {
					t.Errorf("the second comparison finds changes:\n%s", found)
				}
			})
		}
	}
}

package archive

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

var fixtureFolder = flag.String("write-fixture", "", "a new folder, into which TestStoredFormat writes the archives that it reads")

// fixtureSteps are the statements that a fixture has archived, and the rows of fixtureQuery after them.
var fixtureSteps = []struct{ statements, rows string }{
	{"INSERT INTO t (word) VALUES ('b'); UPDATE t SET word = 'c' WHERE id = 1", "1,c; 2,b"},
	{"ALTER TABLE t ADD n int DEFAULT 7; DELETE FROM t WHERE id = 2; CREATE TABLE u AS SELECT 8 AS m; DROP VIEW v; CREATE VIEW v AS SELECT * FROM t, u", "1,c,7,8"},
}

const fixtureQuery = "SELECT * FROM v ORDER BY 1"

// TestStoredFormat checks that the first format stays readable. The fixture's key protects nothing else.
func TestStoredFormat(t *testing.T) {
	t.Parallel()
	folder := "testdata/format-1"
	if *fixtureFolder != "" {
		folder = *fixtureFolder
		writeFixture(t, folder)
	}
	text, err := os.ReadFile(filepath.Join(folder, "moments"))
	harness.NoError(t, err)
	for _, kind := range []string{"plain", "encrypted"} {
		place := &location{t: t, path: filepath.Join(folder, kind)}
		if kind == "encrypted" {
			place.flags = []string{"--identity", filepath.Join(folder, "test-key")}
		}
		harness.NoError(t, harness.ContainsAll(place.backup("--verify"), "the archive is intact: 1 span"))
		target := startTarget(t)
		for i, step := range fixtureSteps {
			_, err := place.restoreInto(target, strings.Split(string(text), "\n")[i], "--replace")
			harness.NoError(t, err)
			if rows, err := harness.Query(t.Context(), target.sql, fixtureQuery); err != nil || strings.Join(rows, "; ") != step.rows {
				t.Errorf("%s, step %d: got %q, %v; want %s", kind, i, rows, err, step.rows)
			}
			target.exec("INSERT INTO t (word) VALUES ('the sequence is ahead')")
		}
	}
}

func writeFixture(t *testing.T, folder string) {
	harness.NoError(t, os.Mkdir(folder, 0o755))
	plain, encrypted := &location{t: t, path: filepath.Join(folder, "plain")}, (&location{t: t, path: filepath.Join(folder, "encrypted")}).encrypted()
	key, err := os.ReadFile(encrypted.readFlags[1])
	harness.NoError(t, err)
	harness.NoError(t, os.WriteFile(filepath.Join(folder, "test-key"), key, 0o600))

	source := startNode(t)
	source.exec("CREATE TABLE t (id serial PRIMARY KEY, word text) WITH (tablets = 1)", "INSERT INTO t (word) VALUES ('a')", "CREATE VIEW v AS SELECT * FROM t")
	followers := []*follower{plain.follow(source, "--interval", "2s"), encrypted.follow(source, "--interval", "2s")}
	var moments []byte
	for _, step := range fixtureSteps {
		source.exec(strings.Split(step.statements, "; ")...)
		moments = append(moments, source.now().String()+"\n"...)
	}
	end := source.now()
	for _, f := range followers {
		f.awaitCovered(end)
		f.Kill()
	}
	harness.NoError(t, os.WriteFile(filepath.Join(folder, "moments"), moments, 0o644))
}

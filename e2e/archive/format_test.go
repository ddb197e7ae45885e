package archive

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

var fixtureFolder = flag.String("write-fixture", "", "a folder, into which TestStoredFormat writes the archives that it reads")

// fixture describes a folder of testdata with a plain and an encrypted archive. Its key protects nothing else.
type fixture struct {
	name    string
	exclude []string // flags of the followers
	note    string   // what each restore prints
	query   string
	steps   []fixtureStep
}

// fixtureStep has statements that a fixture has archived, and the rows of its query at the moment after them.
type fixtureStep struct{ statements, rows string }

var fixtures = []fixture{
	{name: "format-1", query: "SELECT * FROM v ORDER BY 1", steps: []fixtureStep{
		{"INSERT INTO t (word) VALUES ('b'); UPDATE t SET word = 'c' WHERE id = 1", "1,c; 2,b"},
		{"ALTER TABLE t ADD n int DEFAULT 7; DELETE FROM t WHERE id = 2; CREATE TABLE u AS SELECT 8 AS m; DROP VIEW v; CREATE VIEW v AS SELECT * FROM t, u", "1,c,7,8"},
	}},
	// Release 0.5 has written this one. Its base has patterns, and its log has the resets of a sequence.
	{
		name: "15cc590", exclude: []string{"--exclude", "*.tmp_*"}, note: "the archive was taken without *.tmp_*",
		query: "SELECT n, nextval('s') / 10000, (SELECT count(*) FROM pg_tables WHERE tablename LIKE 'tmp%') FROM counted",
		steps: []fixtureStep{
			{"CREATE SEQUENCE s MINVALUE 0 START 49999; SELECT nextval('s'); CREATE TABLE tmp_a AS SELECT 1 AS n; " +
				"CREATE MATERIALIZED VIEW counted WITH (refresh = 'incremental') AS SELECT count(*) AS n FROM t", "1,5,0"},
			{"SELECT setval('s', 20000); INSERT INTO t (word) VALUES ('b'); REFRESH MATERIALIZED VIEW counted", "2,2,0"},
			{"ALTER SEQUENCE s RESTART 0; DELETE FROM t; REFRESH MATERIALIZED VIEW counted", "0,0,0"},
		},
	},
	// Release 0.6 has written this one in format 2, with bundles and the definitions that need that format.
	{
		name:  "0d0e464",
		query: "SET numeric_rules = 'postgresql'; SELECT host(ip), (amount * 1e30)::int, logo, twice(id), (SELECT count(*) FROM t) FROM peers ORDER BY id",
		steps: []fixtureStep{
			{"SET numeric_rules = 'postgresql'; CREATE MACRO twice(n) AS n * 2; " +
				"CREATE TABLE peers (id int PRIMARY KEY, ip inet, amount numeric, logo oid) WITH (sort_key = 'ip', replicas = 'all'); " +
				"INSERT INTO peers VALUES (1, '10.0.0.1', 5e-30, 4000000000), (2, '::1', 0, 7)", "10.0.0.1,5,4000000000,2,1; ::1,0,7,4,1"},
			{"CREATE INDEX ON peers USING brin (id); DELETE FROM peers WHERE id = 2; UPDATE peers SET amount = amount * 3; INSERT INTO t (word) VALUES ('b')",
				"10.0.0.1,15,4000000000,2,2"},
		},
	},
}

// TestStoredFormat checks that the released formats stay readable.
func TestStoredFormat(t *testing.T) {
	t.Parallel()
	for _, x := range fixtures {
		t.Run(x.name, func(t *testing.T) {
			folder := filepath.Join("testdata", x.name)
			if *fixtureFolder != "" {
				folder = filepath.Join(*fixtureFolder, x.name)
				x.write(t, folder)
			}
			x.check(t, folder)
		})
	}
}

func (x fixture) check(t *testing.T, folder string) {
	text, err := os.ReadFile(filepath.Join(folder, "moments"))
	harness.NoError(t, err)
	for _, kind := range []string{"plain", "encrypted"} {
		place := &location{t: t, path: filepath.Join(folder, kind)}
		if kind == "encrypted" {
			place.flags = []string{"--identity", filepath.Join(folder, "test-key")}
		}
		harness.NoError(t, harness.ContainsAll(place.backup("--verify"), "the archive is intact: 1 span"))
		target := startTarget(t)
		for i, step := range x.steps {
			output, err := place.restoreInto(target, strings.Split(string(text), "\n")[i], "--replace")
			harness.NoError(t, err)
			harness.NoError(t, harness.ContainsAll(output, x.note))
			if rows, err := harness.Query(t.Context(), target.sql, x.query); err != nil || strings.Join(rows, "; ") != step.rows {
				t.Errorf("%s, step %d: got %q, %v; want %s", kind, i, rows, err, step.rows)
			}
			target.exec("INSERT INTO t (word) VALUES ('the sequence is ahead')")
		}
	}
}

func (x fixture) write(t *testing.T, folder string) {
	harness.NoError(t, os.Mkdir(folder, 0o755))
	plain, encrypted := &location{t: t, path: filepath.Join(folder, "plain")}, (&location{t: t, path: filepath.Join(folder, "encrypted")}).encrypted()
	key, err := os.ReadFile(encrypted.readFlags[1])
	harness.NoError(t, err)
	harness.NoError(t, os.WriteFile(filepath.Join(folder, "test-key"), key, 0o600))

	source := startNode(t)
	source.exec("CREATE TABLE t (id serial PRIMARY KEY, word text) WITH (tablets = 1)", "INSERT INTO t (word) VALUES ('a')", "CREATE VIEW v AS SELECT * FROM t")
	flags := append([]string{"--interval", "2s"}, x.exclude...)
	followers := []*follower{plain.follow(source, flags...), encrypted.follow(source, flags...)}
	var moments []byte
	for _, step := range x.steps {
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

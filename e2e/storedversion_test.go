package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// fileServers starts servers of any release that share a folder of files. In their SQL, '@/ stands for that folder.
type fileServers struct {
	t     *testing.T
	files string
}

func newFileServers(t *testing.T) fileServers {
	s := fileServers{t, t.TempDir()}
	harness.NoError(t, os.WriteFile(filepath.Join(s.files, "games.csv"), []byte("game,score\n1,21:19\n2,7:11\n"), 0o600))
	return s
}

// start returns a server, and a session in DuckDB's dialect.
func (s fileServers) start(program, data string) (*harness.DevServer, *client.Client) {
	server := harness.StartDevProgram(s.t, program, data, "--file-roots", s.files)
	c := harness.Dial(s.t, server.Flight)
	harness.MustExec(s.t, c, "SET skein.dialect = duckdb")
	return server, c
}

func (s fileServers) run(c *client.Client, statements ...string) {
	s.t.Helper()
	for _, statement := range statements {
		harness.MustExec(s.t, c, strings.ReplaceAll(statement, "'@/", "'"+s.files+"/"))
	}
}

func runRelease(t *testing.T, program string, args ...string) (string, error) {
	output, err := exec.CommandContext(harness.Context(t), program, args...).CombinedOutput()
	return string(output), err
}

// As text, both scores follow 10:00. As times, only the first does.
const lateGames = "SELECT game FROM '@/games.csv' WHERE score > '10:00'"

var definitionsOverFiles = []string{
	"CREATE VIEW games AS FROM '@/games.csv'",
	"CREATE VIEW granted AS FROM '@/games.csv'",
	"CREATE VIEW late AS " + lateGames,
	"CREATE VIEW priced AS SELECT prices.game FROM prices, '@/games.csv' g WHERE prices.game = g.game AND price > 0 AND score > '10:00'",
	"CREATE MATERIALIZED VIEW late_copy AS " + lateGames,
	"CREATE FUNCTION late_games() RETURNS TABLE (game bigint) LANGUAGE sql AS $$ " + lateGames + " $$",
}

func expectScoresAsText(t *testing.T, c *client.Client) {
	t.Helper()
	harness.ExpectRows(t, c, "SELECT score::text FROM games ORDER BY game", "21:19", "7:11")
	harness.ExpectRows(t, c, "SELECT pg_typeof(max(score))::text FROM granted", "text")
	harness.MustExec(t, c, "REFRESH MATERIALIZED VIEW late_copy")
	for _, entry := range []string{"late", "priced", "late_copy", "late_games()"} {
		harness.ExpectRows(t, c, "SELECT count(*) FROM "+entry, "2")
	}
}

func TestQueriesOverFilesKeepTheirRelease(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	release05, release06 := harness.BuildRelease(t, harness.Release05), harness.BuildRelease(t, "0d0e464")
	s, direct, stepwise, backup := newFileServers(t), t.TempDir(), t.TempDir(), t.TempDir()
	server, c := s.start(release05, direct)
	s.run(c, "SET numeric_rules = 'postgresql'", "CREATE TABLE prices (game int, price numeric)", "INSERT INTO prices VALUES (1, 1), (2, 1)", "RESET numeric_rules")
	s.run(c, definitionsOverFiles...)
	expectScoresAsText(t, c)
	if output, err := runRelease(t, release05, "backup", backup, "--addr", server.Flight); err != nil {
		t.Fatal(err, output)
	}
	server.Stop()
	harness.NoError(t, os.CopyFS(stepwise, os.DirFS(direct)))

	t.Log("directly from 0.5")
	server, c = s.start(harness.Binary, direct)
	expectScoresAsText(t, c)
	printed, err := harness.Query(t.Context(), c, "SHOW CREATE VIEW late")
	harness.NoError(t, err)
	finalize(t, c)
	expectScoresAsText(t, c)
	s.run(c, "CREATE OR REPLACE VIEW games AS FROM '@/games.csv'", "DROP VIEW late", printed[0], "ALTER VIEW priced RENAME TO other", "ALTER VIEW other RENAME TO priced")
	s.run(c, "CREATE VIEW fresh AS SELECT count(*) FROM ("+lateGames+") UNION ALL SELECT count(*) FROM late")
	server.Stop()
	server, c = s.start(harness.Binary, direct)
	expectScoresAsText(t, c)
	harness.ExpectRows(t, c, "FROM fresh ORDER BY 1", "1", "2")
	server.Stop()

	t.Log("through 0.6")
	server, c = s.start(release06, stepwise)
	s.run(c, "CALL skein.finalize_upgrade()", "GRANT SELECT ON granted TO PUBLIC")
	s.run(c, "CREATE VIEW times AS FROM '@/games.csv'", "CREATE VIEW late_times AS "+lateGames, "CREATE MACRO late_macro() AS TABLE "+lateGames)
	server.Stop()
	server, c = s.start(harness.Binary, stepwise)
	harness.ExpectRows(t, c, "SELECT pg_typeof(max(score))::text FROM games", "text")
	finalize(t, c)
	expectScoresAsText(t, c)
	harness.ExpectRows(t, c, "SELECT (SELECT max(score) FROM times), (FROM late_times), (FROM late_macro())", "21:19:00,1,1")
	server.Stop()

	t.Log("from a backup of 0.5")
	server, c = s.start(harness.Binary, ":memory:")
	succeeds(t, "restored", "restore", backup, "--addr", server.Flight)
	expectScoresAsText(t, c)
}

func TestBackupStatesTheVersionThatItNeeds(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	release := harness.BuildRelease(t, harness.LastRelease)
	s, data := newFileServers(t), t.TempDir()
	source, c := s.start(harness.Binary, ":memory:")
	backup := func(wantFormat string) string {
		t.Helper()
		folder := t.TempDir()
		succeeds(t, "", "backup", folder, "--addr", source.Flight)
		if text, err := os.ReadFile(glob(t, folder, "manifest-*.json")[0]); err != nil || !strings.HasPrefix(string(text), `{"format": `+wantFormat) {
			t.Fatalf("the manifest begins with %.20s, %v; want format %s", text, err, wantFormat)
		}
		return folder
	}
	s.run(c, "CREATE TABLE events (at timestamptz, n int CHECK (n > 0))", "CREATE VIEW late AS "+lateGames)
	// The comments keep extract from recording version 7.
	const byTrailingFactor = "/* skein: version=6 */ SELECT to_timestamp(floor(extract(epoch FROM at) / 300) * 300) AS period, sum(n) FROM events GROUP BY 1"
	const byLeadingFactor = "/* skein: version=6 */ SELECT to_timestamp(300 * floor(extract(epoch FROM at) / 300)) AS period, sum(n) FROM events GROUP BY 1"
	s.run(c, "CREATE MATERIALIZED VIEW older WITH (freeze_after = '1 day') AS "+byTrailingFactor)
	plain := backup("5")
	var newer string
	for _, definition := range []string{
		"CREATE VIEW s.v AS SELECT * FROM skein.feeds",
		"CREATE VIEW s.v AS FROM read_csv('@/games.csv', delim = '')",
		"CREATE FUNCTION s.f() RETURNS bigint RETURN (SELECT count(*) FROM read_text('@/games.csv'))",
		"CREATE MACRO s.twice(n) AS n * 2",
		"CREATE TABLE s.t (n int); CREATE POLICY p ON s.t USING (EXISTS (SELECT FROM skein.feeds))",
		"CREATE TABLE s.t (n int); CREATE VIEW s.v AS SELECT n FROM s.t, skein.feeds; DROP TABLE s.t",
		"CREATE MATERIALIZED VIEW s.m WITH (freeze_after = '1 day') AS " + byLeadingFactor,
		"CREATE MATERIALIZED VIEW s.m WITH (freeze_after = '1 day') AS " + byLeadingFactor + " WITH NO DATA",
		"CREATE MATERIALIZED VIEW s.m WITH (freeze_after = '1 day') AS " + byLeadingFactor + " WITH NO DATA; REFRESH MATERIALIZED VIEW s.m",
		"CREATE VIEW s.v AS " + byTrailingFactor + "; CREATE MATERIALIZED VIEW s.m WITH (freeze_after = '1 day') AS TABLE s.v" +
			"; CREATE OR REPLACE VIEW s.v AS " + byLeadingFactor + "; REFRESH MATERIALIZED VIEW s.m",
		"CREATE VIEW s.v AS " + byLeadingFactor + "; CREATE MATERIALIZED VIEW s.m AS TABLE s.v; ALTER MATERIALIZED VIEW s.m SET (freeze_after = '1 day')" +
			"; ALTER MATERIALIZED VIEW s.m SET (frozen_before = '2020-01-01')",
		"CREATE MATERIALIZED VIEW s.m WITH (freeze_after = '1 day', freeze_column = 'period') AS SELECT floor(extract(epoch FROM at) / 300) * 300 AS period, sum(n) FROM events GROUP BY 1",
	} {
		s.run(c, "CREATE SCHEMA s")
		s.run(c, strings.Split(definition, "; ")...)
		t.Log(definition)
		newer = backup("6")
		s.run(c, "DROP SCHEMA s CASCADE")
	}
	backup("5")

	target, _ := s.start(release, data)
	if output, err := runRelease(t, release, "restore", newer, "--addr", target.Flight); err == nil || !strings.Contains(output, "use a newer release") {
		t.Errorf("the release gives %v: %s", err, output)
	}
	if output, err := runRelease(t, release, "restore", plain, "--addr", target.Flight); err != nil {
		t.Fatal(err, output)
	}
	target.Stop()
	target, c = s.start(harness.Binary, data)
	failsWith(t, "not finalized", "restore", newer, "--replace", "--addr", target.Flight)
	harness.Refused(t, c, "CREATE VIEW v AS /* skein: version=7 */ SELECT 1", "55000")
	succeeds(t, "restored", "restore", newer, "--replace", "--table", "late", "--addr", target.Flight)
	finalize(t, c)
	succeeds(t, "restored", "restore", newer, "--replace", "--addr", target.Flight)
	harness.ExpectRows(t, c, "SELECT (SELECT count(*) FROM s.m), (FROM late)", "0,1")
}

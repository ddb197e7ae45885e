package postgres

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
)

func TestDumpStopsAtFrozenPeriods(t *testing.T) {
	t.Parallel()
	required(t, "E2E_PG_BIN")
	source, target := start(t), start(t)
	c := source.connect(t)
	mustExec(t, c, "CREATE TABLE e AS SELECT date '2020-01-01' AS day", "CREATE MATERIALIZED VIEW r WITH (freeze_after = '1 day', freeze_paused) AS TABLE e")
	target.restore(t, source.dump(t))
	expectRows(t, target.connect(t), "SELECT day, frozen_before FROM r, skein.materialized_views", "2020-01-01|NULL")

	mustExec(t, c, "ALTER MATERIALIZED VIEW r RESET (freeze_paused)", "REFRESH MATERIALIZED VIEW r")
	target.restore(t, source.dump(t, "--clean", "--dbname=options='-c skein.dump_rollups=definition'"))
	for _, flag := range []string{"--format=plain", "--format=custom", "--dbname=application_name=nightly", "--schema-only", "--data-only", "--section=data"} {
		out, err := source.command(t, pgProgram(t, "pg_dump"), flag).CombinedOutput()
		harness.NoError(t, harness.ContainsAll(fmt.Sprint(string(out), err), "frozen periods of materialized view public.r", "skein.dump_rollups", "exit status 1"))
	}
	for _, flag := range []string{"--exclude-table=r", "--table=e", "--dbname=options='-c skein.dump_rollups=definition'"} {
		source.dump(t, flag)
		harness.NoError(t, harness.ContainsAll(source.dump(t, "--data-only", flag), "COPY public.e"))
	}
	out, err := source.command(t, pgProgram(t, "pg_dump"), "--data-only").CombinedOutput() // The last dump has sent the same queries.
	harness.NoError(t, harness.ContainsAll(fmt.Sprint(string(out), err), "frozen periods"))
	source.restore(t, `\d+ r`)
}

func TestRollupKeepsPadding(t *testing.T) {
	t.Parallel()
	c := start(t).connect(t)
	mustExec(t, c, "CREATE TABLE e (day date, c char(3))", "INSERT INTO e VALUES ('2020-01-01', 'a')",
		"CREATE MATERIALIZED VIEW r WITH (refresh = 'incremental', freeze_after = '1 day') AS SELECT day, max(c) AS c FROM e GROUP BY 1",
		"CREATE TABLE copied AS SELECT max(c)::char(3) FROM e")
	expectRows(t, c, "SELECT * FROM r, copied", "2020-01-01|a  |a  ")
	mustExec(t, c, "ALTER TABLE e ALTER c TYPE char(5)", "INSERT INTO e VALUES (current_date, 'abcd')", "REFRESH MATERIALIZED VIEW r")
	expectRows(t, c, "SELECT c FROM r ORDER BY day", "a    ", "abcd ")
}

package mirror

import (
	"testing"

	"skein/e2e/internal/harness"
)

const (
	ordersTable  = "CREATE TABLE t (id serial PRIMARY KEY, n int, at timestamptz DEFAULT now()); INSERT INTO t (n) VALUES (1)"
	secondRollup = `CREATE MATERIALIZED VIEW r WITH (refresh = 'incremental', refresh_every = '100 ms', freeze_after = '1 second') AS
		SELECT date_trunc('second', at), sum(n) AS n FROM t GROUP BY 1`
)

// awaitLater waits until a column of the rollup's state is some seconds after the present.
func (p *pair) awaitLater(column, seconds string) {
	p.t.Helper()
	now := p.sql("SELECT (clock_timestamp() + interval '" + seconds + " seconds')::text")[0]
	harness.Until(p.t, p.skein, "SELECT "+column+" > '"+now+"' FROM skein.materialized_views", "true")
}

// expectTotal waits until the rollup has frozen the present, and checks it.
func (p *pair) expectTotal(want string) {
	p.t.Helper()
	p.awaitLater("frozen_before", "0")
	harness.ExpectRows(p.t, p.skein, "SELECT sum(n), max(late_rows) FROM r, skein.materialized_views", want+",0")
}

func (p *pair) command(arguments ...string) {
	p.t.Helper()
	if _, stderr, code := harness.Command(p.t, "", append(arguments, "--addr", p.addr)...); code != 0 {
		p.t.Fatal(stderr)
	}
}

func TestRollupWaitsForItsMirror(t *testing.T) {
	p, backup := startPair(t, ordersTable), t.TempDir()
	m := p.follow("--tables", "t")
	harness.MustExec(t, p.skein, secondRollup)
	p.expectTotal("1")

	m.Stop()
	p.sql("INSERT INTO t (n) VALUES (2), (100)", "UPDATE t SET n = 4 WHERE n = 2", "DELETE FROM t WHERE n = 100")
	harness.Until(t, p.skein, "SELECT status, summary LIKE '%the mirror of public.t%' FROM skein.health WHERE name = 'rollups'", "warning,true")
	harness.NoError(t, harness.ContainsAll(harness.MetricsText(t, p.server.HTTP), `skein_view_input_lag_seconds{schema="public",view="r"}`))
	m = p.follow("--tables", "t")
	p.expectTotal("5")

	m.Stop()
	p.sql("INSERT INTO t (n) VALUES (8)")
	p.awaitLater("as_of", "3")
	p.command("backup", backup)
	p.server.Stop()
	p.data = t.TempDir()
	p.startSkein()
	p.command("restore", backup)
	p.awaitLater("as_of", "0")
	m = p.follow("--tables", "t")
	p.expectTotal("13")

	m.Stop()
	harness.MustExec(t, p.skein, "ALTER TABLE t RESET (mirror)")
	p.awaitLater("frozen_before", "0")
	harness.ExpectRows(t, p.skein, "SELECT count(*) FROM skein.feeds WHERE kind = 'mirror'", "0")
}

// A row has the start of its transaction. The mirror of another role sees only that the transaction has written.
func TestRollupWaitsForALongTransaction(t *testing.T) {
	for _, role := range []string{"postgres", "other"} {
		t.Run(role, func(t *testing.T) {
			p := startPair(t, ordersTable)
			if role == "other" {
				p.loginAs(role, "REPLICATION")
				p.sql("ALTER TABLE t OWNER TO other", "GRANT CREATE ON DATABASE postgres TO other")
			}
			p.follow("--tables", "t")
			harness.MustExec(t, p.skein, secondRollup)
			p.expectTotal("1")
			long := p.session()
			long("BEGIN; INSERT INTO t (n) VALUES (2)")
			p.awaitLater("(SELECT current_as_of FROM skein.mirrors)", "3")
			p.awaitLater("as_of", "0")
			long("COMMIT")
			p.expectTotal("3")
		})
	}
}

func TestRollupWaitsForATableThatDoesNotFollow(t *testing.T) {
	p := startPair(t, ordersTable, "CREATE TABLE other (id int PRIMARY KEY)", "CREATE PUBLICATION pub FOR TABLE t, other")
	p.follow("--publication", "pub")
	harness.MustExec(t, p.skein, secondRollup)
	p.expectTotal("1")
	p.sql("ALTER PUBLICATION pub DROP TABLE t")
	p.awaitState("t", "skipped")
	p.sql("INSERT INTO t (n) VALUES (2)")
	p.awaitLater("(SELECT complete_until FROM skein.feeds WHERE table_name = 'other')", "3")
	p.awaitLater("as_of", "0")
	p.sql("ALTER PUBLICATION pub ADD TABLE t")
	p.awaitLater("frozen_before", "0")
	harness.ExpectRows(t, p.skein, "SELECT sum(n) FROM r", "3")
}

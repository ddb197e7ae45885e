package e2e

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

const (
	paymentsTable = "CREATE TABLE pay (who text, n int); INSERT INTO pay VALUES ('ann', 1), ('ann', 2), ('loner', 4)"
	regularsQuery = "SELECT who, sum(n) AS n FROM pay GROUP BY who HAVING count(*) > 1"
	regularsView  = "CREATE MATERIALIZED VIEW regulars WITH (refresh = 'incremental') AS " + regularsQuery
	// stateTablets counts the tablets that run, but belong to no listed table.
	stateTablets = "SELECT (SELECT sum(leaders) FROM skein.nodes) - count(*) FROM skein.tablets"
)

// payAndRefresh changes the source of a view of regularsQuery, and checks the view and the mode of its refresh.
func payAndRefresh(t *testing.T, c *client.Client, view, mode string) {
	t.Helper()
	harness.MustExec(t, c, "INSERT INTO pay VALUES ('ann', 10)")
	harness.MustExec(t, c, "REFRESH MATERIALIZED VIEW "+view)
	harness.ExpectRows(t, c, fmt.Sprintf("(TABLE %s EXCEPT ALL %s) UNION ALL (%[2]s EXCEPT ALL TABLE %[1]s)", view, regularsQuery))
	harness.ExpectRows(t, c, "SELECT last_mode FROM skein.materialized_views WHERE '"+view+"' IN (table_name, table_schema || '.' || table_name)", mode)
}

// execEach sends each statement of a script in a call of its own.
func execEach(t *testing.T, c *client.Client, script string) {
	t.Helper()
	for statement := range strings.SplitSeq(script, ";") {
		harness.MustExec(t, c, statement)
	}
}

func TestRefreshOptions(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	execEach(t, c, paymentsTable+"; CREATE VIEW plain AS TABLE pay; CREATE MATERIALIZED VIEW m AS "+regularsQuery+"; CREATE MATERIALIZED VIEW dice AS SELECT random() FROM pay")
	for options, code := range map[string]string{
		"refresh = 'fast'": "22023", "refresh": "22023", "refresh_every = 5": "22023", "refresh_every = '0'": "22023", "refresh_every = '1 ms'": "22023",
		"refresh_every = '-1 s'": "22023", "refresh_every = '999 years'": "22023", "refresh_time_zone = 'UTC'": "22023",
		"refresh_every = '1h', refresh_time_zone = 'Mars'": "22023", "refresh = full, refresh = full": "42601", "refresh_evry = '1h'": "0A000",
	} {
		harness.Refused(t, c, "CREATE MATERIALIZED VIEW x WITH ("+options+") AS TABLE pay", code)
		harness.Refused(t, c, "ALTER MATERIALIZED VIEW m SET ("+options+")", code)
	}
	for _, statement := range []string{
		"CREATE TABLE x (n int) WITH (refresh = 'full')", "CREATE TABLE x WITH (refresh_every = '1h') AS TABLE pay", "CREATE VIEW x WITH (refresh = 'incremental') AS TABLE pay",
		"ALTER MATERIALIZED VIEW pay SET (auto_split = false)", "ALTER MATERIALIZED VIEW m ADD x int", "ALTER MATERIALIZED VIEW m SET (ttl = '1 day')",
		"ALTER TABLE pay SET (refresh = 'incremental')", "ALTER TABLE pay RESET (refresh)", "ALTER VIEW plain SET (refresh_every = '1h')",
	} {
		harness.Refused(t, c, statement, "42809")
	}
	harness.Refused(t, c, "ALTER MATERIALIZED VIEW dice SET (refresh = 'incremental')", "0A000")
	harness.Refused(t, c, "ALTER MATERIALIZED VIEW x RESET (refresh)", "42P01")
	harness.MustExec(t, c, "ALTER MATERIALIZED VIEW IF EXISTS x RESET (refresh)")

	expectOptions := func(script, want string) {
		t.Helper()
		execEach(t, c, script)
		rows, err := harness.Query(harness.Context(t), c, "SHOW CREATE VIEW m")
		harness.NoError(t, err)
		harness.NoError(t, harness.ContainsAll(rows[0], "public.m "+want+"AS "))
	}
	const alter, tokyo = "ALTER MATERIALIZED VIEW m ", ", refresh_time_zone = 'Asia/Tokyo') "
	expectOptions(alter+"SET (refresh = full)", "")
	expectOptions("SET TIME ZONE 'Asia/Tokyo';"+alter+"SET (refresh = incremental); RESET TIME ZONE", "WITH (refresh = 'incremental'"+tokyo)
	payAndRefresh(t, c, "m", "full")
	harness.Refused(t, c, alter+"RESET (refresh_time_zone)", "22023")
	expectOptions(alter+"SET (refresh_every = '90m')", "WITH (refresh = 'incremental', refresh_every = '1 hour 30 minutes'"+tokyo)
	harness.ExpectRows(t, c, "SELECT reloptions LIKE '%refresh=incremental%refresh_every=1 hour 30 minutes%' FROM pg_class WHERE relname = 'm'", "true")
	expectOptions(alter+"RESET (refresh_every); BEGIN;"+alter+"RESET (refresh); ROLLBACK", "WITH (refresh = 'incremental'"+tokyo)
	payAndRefresh(t, c, "m", "incremental")
	expectOptions(alter+"SET (refresh_time_zone = 'UTC')", "WITH (refresh = 'incremental', refresh_time_zone = 'UTC') ")
	payAndRefresh(t, c, "m", "full")
	expectOptions(alter+"RESET (refresh), SET (refresh_every = '1 day')", "WITH (refresh = 'full', refresh_every = '1 day', refresh_time_zone = 'UTC') ")
	expectOptions(alter+"RESET (refresh_every, refresh_time_zone)", "")
	execEach(t, c, "BEGIN;"+alter+"SET (refresh = 'incremental'); REFRESH MATERIALIZED VIEW m; COMMIT")
	payAndRefresh(t, c, "m", "incremental")
}

func TestStateTableGoesWithItsView(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	const (
		setup = "CREATE ROLE keeper; CREATE SCHEMA s; CREATE TYPE s.mood AS ENUM ('ok'); CREATE TABLE s.t (m s.mood, n int); INSERT INTO s.t VALUES ('ok');"
		view  = "CREATE MATERIALIZED VIEW s.v WITH (refresh = 'incremental') AS SELECT count(*) FROM s.t GROUP BY m"
	)
	for _, script := range [][2]string{
		{view, "DROP MATERIALIZED VIEW s.v; DROP TABLE s.t; DROP TYPE s.mood; DROP SCHEMA s"},
		{view, "DROP TABLE s.t CASCADE; UNDROP TABLE s.t"},
		{view, "DROP TYPE s.mood CASCADE"},
		{view, "DROP SCHEMA s CASCADE"},
		{view, "ALTER MATERIALIZED VIEW s.v OWNER TO keeper; DROP OWNED BY keeper"},
		{view, "ALTER MATERIALIZED VIEW s.v RESET (refresh)"},
		{view, "REFRESH MATERIALIZED VIEW s.v WITH NO DATA"},
		{view, "BEGIN; REFRESH MATERIALIZED VIEW s.v; DROP MATERIALIZED VIEW s.v; INSERT INTO s.t VALUES ('ok'); COMMIT"},
		{view, "BEGIN; REFRESH MATERIALIZED VIEW s.v; ALTER MATERIALIZED VIEW s.v RESET (refresh); COMMIT"},
		{"BEGIN;" + view, "ROLLBACK"},
		{"BEGIN; SAVEPOINT a;" + view, "ROLLBACK TO a; COMMIT"},
		{"CREATE MATERIALIZED VIEW s.v AS TABLE s.t; BEGIN; ALTER MATERIALIZED VIEW s.v SET (refresh = 'incremental'); REFRESH MATERIALIZED VIEW s.v", "ROLLBACK"},
	} {
		t.Log(script)
		execEach(t, c, setup+script[0])
		harness.Until(t, c, stateTablets, "1")
		execEach(t, c, script[1])
		harness.Until(t, c, stateTablets, "0")
		execEach(t, c, "DROP SCHEMA IF EXISTS s CASCADE; DROP ROLE keeper")
	}
	execEach(t, c, paymentsTable)
	harness.Refused(t, c, "CREATE MATERIALIZED VIEW v WITH (refresh = 'incremental') AS SELECT 1 / (n - 1) FROM pay", "22012")
	harness.Until(t, c, stateTablets, "0")
}

func TestStateTableIsUnreachable(t *testing.T) {
	t.Parallel()
	c, ctx := harness.Dial(t, harness.StartDev(t, ":memory:").Flight), harness.Context(t)
	execEach(t, c, paymentsTable+"; INSERT INTO pay SELECT md5(i::text), i FROM generate_series(1, 5000) i;"+regularsView+"; VACUUM ANALYZE regulars")
	view := askNumber(t, c, "SELECT table_id FROM skein.tables WHERE table_name = 'regulars'")
	name := fmt.Sprint("view_state_", view)
	for _, form := range []string{
		"TABLE skein.%s", "DELETE FROM skein.%s", "DROP TABLE skein.%s", "UNDROP TABLE skein.%s", "GRANT SELECT ON skein.%s TO PUBLIC",
		"SELECT * FROM skein.%s AS OF SYSTEM TIME '-1ms'", "SELECT * FROM changes('skein.%s', '-1ms')",
	} {
		harness.Refused(t, c, fmt.Sprintf(form, name), "42P01")
	}
	harness.Refused(t, c, fmt.Sprintf("SELECT * FROM skein.stored_rows(%d)", view+1), "42P01")
	if _, found, _ := c.TableSchema(ctx, client.Table{Schema: "skein", Name: name}); found {
		t.Error("Flight finds the state table")
	}
	for _, list := range []string{"pg_class", "information_schema.columns", "skein.tables", "skein.tablets", "skein.ranges", "skein.table_history", "skein.grants"} {
		harness.ExpectRows(t, c, "SELECT r::text FROM "+list+" r WHERE r::text LIKE '%view_state%'")
	}
	if status, err := c.Action(ctx, "skein.cluster_status"); err != nil || strings.Count(string(status), `"table_name":"public.`) != 2 || strings.Contains(string(status), name) {
		t.Errorf("the status is %s, %v", status, err)
	}
	harness.Until(t, c, "SELECT count(*), pg_total_relation_size('regulars') > 5000 * 16 FROM regulars", "1,true")
}

func askNumber(t *testing.T, c *client.Client, query string) (n int) {
	t.Helper()
	rows, err := harness.Query(harness.Context(t), c, query)
	harness.NoError(t, err)
	_, err = fmt.Sscan(strings.Join(rows, " "), &n)
	harness.NoError(t, err)
	return n
}

func TestMaintainedViewKeepsItsState(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	server := harness.StartDev(t, data)
	c := harness.Dial(t, server.Flight)
	execEach(t, c, paymentsTable+"; CREATE ROLE maker; CREATE ROLE heir; CREATE SCHEMA old; SET search_path = old, public;"+regularsView+"; RESET search_path")
	for _, script := range []string{
		"ALTER MATERIALIZED VIEW old.regulars RENAME TO v; ALTER MATERIALIZED VIEW old.v SET SCHEMA public; DROP SCHEMA old",
		"ALTER MATERIALIZED VIEW v RENAME COLUMN n TO total", "CREATE UNIQUE INDEX ON v (who)", "BEGIN; DROP MATERIALIZED VIEW v; ROLLBACK", "VACUUM v",
		"BEGIN; REFRESH MATERIALIZED VIEW v; CREATE TABLE beside (n int); COMMIT",
		"ALTER MATERIALIZED VIEW v OWNER TO maker; REASSIGN OWNED BY maker TO heir; DROP ROLE maker; REFRESH MATERIALIZED VIEW v",
	} {
		t.Log(script)
		execEach(t, c, script)
		payAndRefresh(t, c, "v", "incremental")
	}
	server.Kill()
	c = harness.Dial(t, harness.StartDev(t, data).Flight)
	harness.MustExec(t, c, "INSERT INTO pay VALUES ('loner', 1)") // Only the state table has this group.
	payAndRefresh(t, c, "v", "incremental")
	harness.MustExec(t, c, "CREATE OR REPLACE TABLE pay AS SELECT who, -n AS n FROM pay")
	payAndRefresh(t, c, "v", "full")
	execEach(t, c, "DROP TABLE pay CASCADE; UNDROP TABLE pay;"+regularsView)
	harness.Refused(t, c, "UNDROP TABLE v", "42809")
	payAndRefresh(t, c, "regulars", "incremental")
}

func TestBackupOfMaintainedViews(t *testing.T) {
	t.Parallel()
	from, to, folder := harness.StartDev(t, ":memory:"), harness.StartDev(t, ":memory:"), t.TempDir()
	source, target := harness.Dial(t, from.Flight), harness.Dial(t, to.Flight)
	execEach(t, source, paymentsTable+";"+regularsView+"; CREATE MATERIALIZED VIEW live WITH (refresh = 'incremental', refresh_every = '20 ms') AS SELECT count(*) FROM pay")
	succeeds(t, "1 table", "backup", folder, "--addr", from.Flight)
	text, err := os.ReadFile(glob(t, folder, "manifest-*")[0])
	if err != nil || !strings.HasPrefix(string(text), `{"format": 4,`) || strings.Contains(string(text), "view_state") {
		t.Errorf("the manifest is %s, %v", text, err)
	}
	payAndRefresh(t, source, "regulars", "incremental") // The view keeps its id and its number of rows.
	harness.MustExec(t, source, "INSERT INTO pay VALUES ('loner', 1)")
	succeeds(t, "1 table", "backup", folder, "--addr", from.Flight)

	execEach(t, target, paymentsTable+";"+regularsView+"; DROP TABLE pay CASCADE")
	for _, flags := range [][]string{nil, {"--replace"}} {
		succeeds(t, "1 table", append([]string{"restore", folder, "--addr", to.Flight}, flags...)...)
		harness.ExpectRows(t, target, "TABLE regulars", "ann,13")
		harness.Until(t, target, "TABLE live", "5")
		payAndRefresh(t, target, "regulars", "full")
		payAndRefresh(t, target, "regulars", "incremental")
		harness.Until(t, target, "TABLE live", "7")
		harness.Until(t, target, stateTablets, "2")
	}

	// Without its owner, the view would read with the privileges of whoever restores it.
	execEach(t, source, "CREATE ROLE clerk; ALTER MATERIALIZED VIEW live OWNER TO clerk")
	succeeds(t, "1 table", "backup", folder, "--addr", from.Flight)
	succeeds(t, "refresh_every = '20ms' of materialized view", "restore", folder, "--addr", to.Flight, "--table", "pay", "--table", "live", "--into", "beside")
	harness.ExpectRows(t, target, "SELECT refresh, refresh_every IS NULL FROM skein.materialized_views WHERE table_schema = 'beside'", "incremental,true")

	// A staged view does not have its owner and the policies of its tables yet.
	execEach(t, target, `CREATE SCHEMA skein_restore_0000000000000000; CREATE MATERIALIZED VIEW skein_restore_0000000000000000.staged WITH (refresh_every = '10 ms') AS SELECT count(*) FROM pay`)
	for _, want := range []string{"8,7", "9,7", "10,7"} {
		harness.MustExec(t, target, "INSERT INTO pay VALUES ('ann', 1)")
		harness.Until(t, target, "SELECT * FROM live, skein_restore_0000000000000000.staged", want)
	}
}

func TestStateTableIsSplitAndMoved(t *testing.T) {
	t.Parallel()
	cluster := harness.StartClusterOf(t, 3, 1)
	c := harness.Dial(t, cluster.Flights[0])
	harness.AwaitNodes(t, c, 3)
	execEach(t, c, paymentsTable+"; INSERT INTO pay SELECT i::text, i FROM generate_series(1, 5000) i;"+regularsView+"; ALTER MATERIALIZED VIEW regulars SET (auto_split = false)")
	state := askNumber(t, c, "SELECT tablet_id + 1 FROM skein.tablets WHERE table_name = 'regulars'")
	harness.MustExec(t, c, fmt.Sprintf("CALL skein.split_tablet(%d)", state))
	harness.ExpectRows(t, c, "SELECT table_name, state FROM skein.jobs WHERE kind = 'split'", "regulars,done")
	harness.MustExec(t, c, "INSERT INTO pay SELECT i::text, i FROM generate_series(1, 5000, 100) i")
	payAndRefresh(t, c, "regulars", "incremental")

	const listed = "SELECT count(*), count(row_count) FROM skein.ranges WHERE table_name = 'regulars'"
	cluster.Workers[2].Kill()
	harness.Until(t, c, listed, "3,1")
	harness.Eventually(t, "a refresh without one worker", func(ctx context.Context) error {
		_, err := c.Exec(ctx, "REFRESH MATERIALIZED VIEW regulars")
		return err
	})
	cluster.StartWorker(2)
	harness.Until(t, c, listed, "1,1")

	execEach(t, c, "ALTER TABLE pay SET (replicas = 2); ALTER MATERIALIZED VIEW regulars SET (replicas = 2); CALL skein.drain_node(1)")
	harness.Until(t, c, "SELECT tablets FROM skein.nodes ORDER BY node_id", "0", "4", "4")
	payAndRefresh(t, c, "regulars", "incremental")
}

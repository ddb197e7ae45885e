package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// longSum takes hours, and little memory.
const longSum = "SELECT sum(g % 7) AS n FROM generate_series(1, 1000000000000) g"

func expectFailure(t *testing.T, what string, err error, parts ...string) {
	t.Helper()
	if err := harness.ContainsAll(fmt.Sprint(err), parts...); err != nil {
		t.Errorf("%s: %v", what, err)
	}
}

func expectRefusal(t *testing.T, c *client.Client, statement string, parts ...string) {
	t.Helper()
	_, err := harness.Query(harness.Context(t), c, statement)
	expectFailure(t, statement, err, parts...)
}

func (g *guarded) dial(user string) *client.Client {
	return harness.DialAs(g.t, g.server.Flight, client.Access{User: user, Password: user[:1]})
}

func (g *guarded) consoleOfBob() (*consoleTab, string) {
	tab := &consoleTab{t: g.t, http: http.DefaultClient}
	for _, line := range g.server.Output {
		if address, ok := strings.CutPrefix(line, "  console     "); ok {
			tab.origin = strings.TrimSuffix(address, "/")
		}
	}
	return tab, tab.call("login", map[string]any{"user": "bob", "password": "b"}).Error.Code
}

func TestRoleDefaults(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.bob, "SET lock_timeout = '7s'")
	harness.MustExec(t, g.ann, `GRANT USAGE ON SCHEMA s TO bob; GRANT SELECT ON s.t TO bob;
		CREATE ROLE team; GRANT team TO bob; ALTER ROLE team SET application_name = 'team';
		ALTER ROLE ALL SET lock_timeout = '1s'; ALTER ROLE ALL SET TIME ZONE 'Asia/Tokyo'; ALTER USER bob SET timezone = 'Europe/Berlin';
		ALTER ROLE bob SET search_path = s, public; ALTER ROLE bob SET default_transaction_isolation = 'read committed'`)
	const show = "SELECT current_setting('lock_timeout'), current_setting('timezone'), current_setting('application_name') = ''"
	harness.ExpectRows(t, g.ann, show, "1s,Asia/Tokyo,true")
	harness.ExpectRows(t, g.bob, show, "7s,Europe/Berlin,true")
	harness.ExpectRows(t, g.dial("bob"), "SELECT count(*), extract(hour FROM timestamptz '2024-01-01 00:00Z')::int FROM t", "50,1")
	harness.NoError(t, g.fetch(g.flight.Execute(g.ctx, "SELECT id FROM t")))

	harness.MustExec(t, g.bob, "SET TIME ZONE 'UTC'; BEGIN; SET LOCAL lock_timeout TO DEFAULT")
	harness.ExpectRows(t, g.bob, show, "1s,UTC,true")
	harness.ExpectRows(t, g.bob, "SHOW transaction_isolation", "read committed")
	harness.MustExec(t, g.bob, "COMMIT; RESET timezone")
	harness.ExpectRows(t, g.bob, show, "7s,Europe/Berlin,true")
	harness.MustExec(t, g.bob, "RESET ALL; ALTER ROLE CURRENT_USER RESET timezone")
	harness.ExpectRows(t, g.bob, show, "1s,Asia/Tokyo,true")
	harness.MustExec(t, g.ann, "ALTER ROLE ALL RESET ALL")
	harness.ExpectRows(t, g.bob, show, "0,UTC,true")

	harness.MustExec(t, g.ann, "ALTER ROLE bob SET role = team")
	harness.ExpectRows(t, g.bob, "SELECT current_user, session_user", "team,bob")
	harness.MustExec(t, g.ann, "DROP ROLE team")
	harness.ExpectRows(t, g.bob, "SELECT current_user", "bob")

	// No default or limit locks a superuser out.
	harness.MustExec(t, g.ann, `ALTER ROLE ann CONNECTION LIMIT 0; ALTER ROLE ann SET max_statement_timeout = 1;
		ALTER ROLE ALL SET max_statement_timeout = 1; ALTER ROLE ALL SET statement_timeout = '1us'`)
	ann := g.dial("ann")
	harness.Refused(t, ann, longSum, "57014")
	harness.MustExec(t, ann, "SET statement_timeout = 0; ALTER ROLE ALL RESET ALL")
	harness.ExpectRows(t, ann, "SHOW max_statement_timeout", "0")
}

func TestNoWayAroundTheTimeCeiling(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	const limit = `max_statement_timeout = 200ms of role "team"`
	harness.MustExec(t, g.ann, `GRANT pg_all_access TO bob; CREATE ROLE team; CREATE ROLE inner_team IN ROLE team; CREATE ROLE free;
		GRANT inner_team, free TO bob WITH ADMIN OPTION; ALTER ROLE free SET max_statement_timeout = 0`)
	harness.MustExec(t, g.bob, "ALTER ROLE bob SET statement_timeout = '1h'; SET statement_timeout = 0")
	prepared, err := g.flight.Prepare(g.ctx, longSum)
	harness.NoError(t, err)
	ticket, err := g.flight.Execute(g.ctx, longSum)
	harness.NoError(t, err)
	tab, _ := g.consoleOfBob()

	harness.MustExec(t, g.ann, "ALTER ROLE team SET max_statement_timeout = '1min'")
	for _, statement := range []string{
		"SET statement_timeout = 0", "SET statement_timeout = '61s'", "SET LOCAL statement_timeout = 0", "ALTER ROLE bob SET statement_timeout = 0",
	} {
		expectRefusal(t, g.bob, statement, "42501", `max_statement_timeout = 1min of role "team"`)
	}
	for _, statement := range []string{
		"SET max_statement_timeout = 0", "RESET max_statement_timeout", "SET cpu_weight = 1000", "ALTER ROLE bob SET max_statement_timeout = 0",
		"ALTER ROLE CURRENT_USER RESET cpu_weight", "ALTER ROLE team RESET ALL", "ALTER ROLE ALL RESET ALL", "ALTER DATABASE skein RESET ALL",
		"ALTER ROLE bob CONNECTION LIMIT -1", "REVOKE inner_team FROM bob", "GRANT free TO PUBLIC", "DROP ROLE team",
	} {
		harness.Refused(t, g.bob, statement, "42501")
	}
	for _, name := range []string{"statement_timeout", "max_statement_timeout"} {
		result, err := g.flight.SetSessionOptions(g.ctx, option(t, name, "0"))
		if err != nil || len(result.GetErrors()) != 1 {
			t.Errorf("the option %s: %v, %v", name, result, err)
		}
	}
	for _, statement := range []string{"SELECT 1", "RESET ALL", "SET ROLE team; ALTER ROLE team RESET ALL", "SET ROLE free", "RESET ROLE; ALTER ROLE bob RESET ALL"} {
		harness.MustExec(t, g.bob, statement)
		harness.ExpectRows(t, g.bob, "SHOW statement_timeout", "1min")
	}
	harness.MustExec(t, g.bob, "SET statement_timeout = '30s'")

	harness.MustExec(t, g.ann, "ALTER ROLE team SET max_statement_timeout = 200")
	for _, statement := range []string{
		longSum, "EXPLAIN ANALYZE " + longSum, "CREATE TABLE s.u AS " + longSum, "INSERT INTO s.t (id) " + longSum,
		fmt.Sprintf("COPY (%s) TO '%s/out.csv'", longSum, g.files),
	} {
		expectRefusal(t, g.bob, statement, "57014", limit)
	}
	expectFailure(t, "an earlier ticket", g.fetch(ticket, nil), "57014", limit)
	expectFailure(t, "an earlier prepared statement", g.fetch(prepared.Execute(g.ctx)), "57014", limit)
	if reply := tab.run(longSum, "57014"); !strings.Contains(reply.Error.Message, limit) {
		t.Errorf("the console: %+v", reply.Error)
	}
	harness.MustExec(t, g.ann, "BEGIN; INSERT INTO s.t VALUES (99); TRUNCATE s.t; ALTER TABLE s.t ADD COLUMN w INT")
	_, err = g.bob.Ingest(harness.Context(t), client.Table{Schema: "s", Name: "t"}, client.Append, idRow(99))
	expectFailure(t, "an ingest that waits for a lock", err, "57014", limit)
	harness.MustExec(t, g.ann, "ROLLBACK")

	// A user's own limit is an exception.
	harness.MustExec(t, g.ann, "ALTER ROLE bob SET max_statement_timeout = 0; ALTER ROLE ALL SET max_idle_in_transaction_timeout = 1")
	harness.ExpectRows(t, g.bob, "SHOW statement_timeout", "30s")
	harness.Refused(t, g.bob, "SET idle_in_transaction_session_timeout = 0", "42501")
	harness.MustExec(t, g.ann, "ALTER ROLE ALL SET max_idle_in_transaction_timeout = 300")
	harness.MustExec(t, g.bob, "BEGIN; DELETE FROM s.t WHERE id = 1")
	harness.MustExec(t, g.ann, "DELETE FROM s.t WHERE id = 1") // waits for the abort
	expectRefusal(t, g.bob, "SELECT 1", "25P03", "max_idle_in_transaction_timeout = 300ms of all roles")
	expectRefusal(t, g.bob, "COMMIT", "40001", "max_idle_in_transaction_timeout = 300ms of all roles")
	expectRefusal(t, g.ann, "ALTER ROLE bob SET max_query_memory = 1GB", "42601", "1GB")
}

func TestMemoryAndSpillCeilings(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.ann, `GRANT pg_all_access TO bob; CREATE TABLE w (id BIGINT PRIMARY KEY) WITH (tablets = 4);
		INSERT INTO w SELECT generate_series(1, 200000); ALTER ROLE bob SET max_query_memory = '4MB'`)
	expectRefusal(t, g.bob, "SET work_mem = '5MB'", "42501", `max_query_memory = 4MB of role "bob"`)
	expectRefusal(t, g.bob, "UPDATE w SET id = id RETURNING md5(id::text), md5((-id)::text)", "53200", `max_query_memory = 4MB of role "bob"`)
	sorts := []string{ // on the workers, and on the gateway
		"SELECT max(r) FROM (SELECT rank() OVER (ORDER BY md5(id::text)) AS r FROM w) x",
		"SELECT max(r) FROM (SELECT rank() OVER (ORDER BY md5(id::text)) AS r FROM generate_series(1, 200000) id) x",
	}
	for _, sort := range sorts {
		harness.MustExec(t, g.ann, "ALTER ROLE bob SET max_query_spill = '1GB'")
		harness.ExpectRows(t, g.bob, sort, "200000")
		harness.MustExec(t, g.ann, "ALTER ROLE bob SET max_query_spill = '1MB'")
		expectRefusal(t, g.bob, sort, "53400", `max_query_spill = 1MB of role "bob"`)
	}
}

func TestConcurrentQueriesOfAUser(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--admission-wait", "1s")
	const limit = `max_concurrent_queries = 1 of all roles`
	harness.MustExec(t, g.ann, "GRANT pg_all_access TO bob; CREATE USER cy PASSWORD 'c'")

	// A query that nobody reads holds a slot, though it began before the limit.
	info, err := g.flight.Execute(g.ctx, "SELECT generate_series(1, 1000000000000) AS unread")
	harness.NoError(t, err)
	ctx, cancel := context.WithCancel(g.ctx)
	defer cancel()
	unread, err := g.flight.DoGet(ctx, info.Endpoint[0].Ticket)
	harness.NoError(t, err)
	defer unread.Release()
	unread.Next()
	harness.MustExec(t, g.ann, "ALTER ROLE ALL SET max_concurrent_queries = 1")
	expectRefusal(t, g.bob, "DELETE FROM s.t", "53400", limit, `user "bob"`)
	harness.ExpectRows(t, g.dial("cy"), "SELECT 1", "1")
	harness.MustExec(t, g.bob, "BEGIN; SET lock_timeout = 0; SHOW lock_timeout; EXPLAIN SELECT 1; COMMIT")
	harness.MustExec(t, g.bob, fmt.Sprintf("CALL skein.cancel_query('%s')", info.AppMetadata))
	cancel()
	harness.Until(t, g.bob, "SELECT count(*) FROM s.t", "50")

	var direct *flight.FlightInfo
	direct, err = g.planDirect()
	harness.NoError(t, err)
	expectRefusal(t, g.bob, "SELECT 1", "53400", limit)
	_, err = fetchAllDirect(harness.Context(t), t, direct)
	harness.NoError(t, err)
	harness.Until(t, g.bob, "SELECT 1", "1")
}

func TestConnectionLimit(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.bob, "SELECT 1")
	harness.MustExec(t, g.ann, "ALTER ROLE bob CONNECTION LIMIT 1; CREATE USER cy PASSWORD 'c' CONNECTION LIMIT 0")
	expectRefusal(t, g.dial("cy"), "SELECT 1", "53300", `role "cy"`, "CONNECTION LIMIT is 0")
	second := g.dial("bob")
	harness.Refused(t, second, "SELECT 1", "53300")
	if _, code := g.consoleOfBob(); code != "53300" {
		t.Errorf("the console's login: %q", code)
	}
	harness.MustExec(t, g.bob, "SET lock_timeout = 1")
	harness.NoError(t, g.bob.Close())
	harness.Until(t, second, "SELECT 1", "1")
	harness.NoError(t, second.Close())

	// The console holds no connection between its calls.
	harness.Eventually(t, "a login to the console", func(context.Context) error {
		tab, code := g.consoleOfBob()
		if code != "" {
			return fmt.Errorf("SQLSTATE %s", code)
		}
		tab.expect("SELECT current_user", "bob")
		return nil
	})
	third := g.dial("bob")
	harness.Until(t, third, "SELECT 1", "1")
	harness.MustExec(t, g.ann, "ALTER ROLE bob CONNECTION LIMIT 0; ALTER ROLE cy CONNECTION LIMIT -1")
	harness.MustExec(t, third, "SELECT 1")
	harness.MustExec(t, g.dial("cy"), "SELECT 1")
}

func TestRoleSettingsSurviveRestartAndRestore(t *testing.T) {
	t.Parallel()
	data, folder := t.TempDir(), t.TempDir()
	first := harness.StartDev(t, data)
	c := harness.Dial(t, first.Flight)
	harness.MustExec(t, c, `CREATE USER ann SUPERUSER PASSWORD 'a'; CREATE USER bob PASSWORD 'b' CONNECTION LIMIT 3; CREATE ROLE "the team";
		GRANT "the team", pg_backup TO bob; CREATE TABLE t AS SELECT 1::bigint AS id; CREATE VIEW half AS SELECT sum(id) / 2 AS n FROM t;
		ALTER ROLE ALL SET numeric_rules = 'postgresql';
		ALTER ROLE "the team" SET max_statement_timeout = '1h'; ALTER ROLE bob SET search_path = "$user", "it's, odd";
		ALTER ROLE bob SET role = "the team"; ALTER ROLE bob RESET role; ALTER ROLE bob SET work_mem = '64MB';
		ALTER ROLE ALL SET default_transaction_isolation = 'read committed'; ALTER ROLE ALL SET TIME ZONE 'Asia/Tokyo'`)
	const listing = `SELECT setrole || setconfig::text FROM pg_db_role_setting UNION ALL SELECT concat_ws(' ', role_name, limit_name, value, set_on) FROM skein.role_limits ORDER BY 1`
	want, err := harness.Query(harness.Context(t), c, listing)
	if err != nil || len(want) != 5 {
		t.Fatal(want, err)
	}
	first.Stop()
	again := harness.StartDev(t, data, "--auth", "users")
	harness.ExpectRows(t, harness.DialAs(t, again.Flight, client.Access{User: "bob", Password: "b"}), listing, want...)
	succeeds(t, "1 row", "backup", folder, "--addr", again.Flight, "--user", "bob", "--password-file", harness.PasswordFile(t, "b"))
	again.Stop()

	other := harness.StartDev(t, t.TempDir())
	c = harness.Dial(t, other.Flight)
	succeeds(t, "1 row", "restore", folder, "--addr", other.Flight)
	harness.ExpectRows(t, c, listing, want...)
	harness.MustExec(t, c, `ALTER ROLE bob CONNECTION LIMIT 9; ALTER ROLE "the team" SET max_statement_timeout = 5`)
	succeeds(t, "1 row", "restore", folder, "--replace", "--addr", other.Flight)
	harness.ExpectRows(t, c, listing, want...)
	harness.ExpectRows(t, c, "SELECT n FROM half", "0")
}

func TestBackupAndRestoreIgnoreRoleDefaults(t *testing.T) {
	t.Parallel()
	g, folder := startGuarded(t), t.TempDir()
	harness.MustExec(t, g.ann, `SET statement_timeout = 0; SET ROLE NONE; CREATE TABLE kept AS SELECT 1::bigint AS id;
		REVOKE pg_all_access FROM PUBLIC; CREATE ROLE weak; GRANT weak, pg_backup TO bob;
		ALTER ROLE ann SET role = weak; ALTER ROLE ann SET statement_timeout = 1; ALTER ROLE ALL SET numeric_rules = 'postgresql';
		ALTER ROLE bob SET role = weak; ALTER ROLE bob SET statement_timeout = '1h'; ALTER ROLE bob SET max_statement_timeout = '2h';
		SET default_transaction_read_only = off; ALTER ROLE ALL SET default_transaction_read_only = on`)
	as := func(user string, command ...string) []string {
		return append(command, "--addr", g.server.Flight, "--user", user, "--password-file", harness.PasswordFile(t, user[:1]))
	}
	succeeds(t, "wrote", as("bob", "backup", folder)...)
	succeeds(t, "wrote", as("ann", "backup", folder)...)
	harness.MustExec(t, g.ann, "DELETE FROM kept")
	succeeds(t, "restored", as("ann", "restore", folder, "--replace")...)
	harness.ExpectRows(t, g.ann, "SELECT id FROM kept", "1")
	harness.ExpectRows(t, g.ann, "SELECT DISTINCT statement FROM skein.recent_queries WHERE statement LIKE 'SET statement_timeout%h_'", "SET statement_timeout = '2h'")
	harness.ExpectRows(t, g.ann, "SELECT count(*) FROM skein.recent_queries WHERE statement LIKE 'CALL skein.record_backup%' AND error IS NOT NULL", "0")
}

func TestLimitsReachEveryGateway(t *testing.T) {
	t.Parallel()
	cluster := harness.StartClusterOf(t, 1, 2)
	cluster.AwaitAll()
	harness.Eventually(t, "the first user", func(ctx context.Context) error {
		_, err := harness.Dial(t, cluster.Flight).Exec(ctx, "CREATE USER ann SUPERUSER PASSWORD 'a'; CREATE USER bob PASSWORD 'b'")
		return err
	})
	cluster.Gateways[1].Stop()
	cluster.GatewayArgs[1] = append(cluster.GatewayArgs[1], "--auth", "users")
	cluster.StartGateway(1)
	cluster.AwaitGateway(1)
	admin, bob := harness.Dial(t, cluster.Flight), harness.DialAs(t, cluster.Flights[1], client.Access{User: "bob", Password: "b"})
	harness.MustExec(t, bob, "SET statement_timeout = 0")
	for _, limit := range []string{"3min", "2min", "1min"} {
		harness.MustExec(t, admin, "ALTER ROLE bob SET max_statement_timeout = '"+limit+"'")
		harness.ExpectRows(t, bob, "SHOW statement_timeout", limit)
	}
}

func TestWaitForALockFreesTheSlot(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--admission-wait", "10m")
	harness.MustExec(t, g.ann, "GRANT pg_all_access TO bob; ALTER TABLE s.t OWNER TO bob; ALTER ROLE bob SET max_concurrent_queries = 1")
	other := g.dial("bob")
	for _, lock := range []string{"UPDATE s.t SET v = 'a' WHERE id = 1", "ALTER TABLE s.t ADD CHECK (id > 0)"} {
		harness.MustExec(t, g.bob, "BEGIN; "+lock)
		waiter := make(chan error, 1)
		go func() {
			_, err := other.Exec(harness.Context(t), "UPDATE s.t SET v = v || 'b' WHERE id = 1")
			waiter <- err
		}()
		harness.Until(t, g.ann, "SELECT count(*) FROM skein.queries WHERE user_name = 'bob'", "1")
		harness.MustExec(t, g.bob, "UPDATE s.t SET v = 'c' WHERE id = 2; COMMIT")
		harness.NoError(t, <-waiter)
	}
	harness.ExpectRows(t, g.bob, "SELECT v FROM s.t WHERE id <= 2 ORDER BY id", "abb", "c")
}

func TestWaitForTheTransactionsTurnFreesTheSlot(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--admission-wait", "10m")
	harness.MustExec(t, g.ann, "GRANT pg_all_access TO bob; ALTER ROLE bob SET max_concurrent_queries = 1")
	harness.MustExec(t, g.ann, "BEGIN; SELECT id FROM s.t WHERE id = 1 FOR UPDATE")
	tx, err := g.flight.BeginTransaction(g.ctx)
	harness.NoError(t, err)
	watcher, ended := g.dial("ann"), make(chan error, 2)
	for i, state := range []string{"1,1", "2,1"} {
		go func() {
			_, err := tx.ExecuteUpdate(g.ctx, fmt.Sprintf("UPDATE s.t SET v = 'new' WHERE id = %d", i+1))
			ended <- err
		}()
		harness.Until(t, watcher, `SELECT count(*), (SELECT count(*) FROM skein.transactions WHERE state = 'waiting')
			FROM skein.queries WHERE user_name = 'bob'`, state)
	}
	harness.ExpectRows(t, g.bob, "SELECT 1", "1")
	harness.MustExec(t, g.ann, "ROLLBACK")
	harness.NoError(t, errors.Join(<-ended, <-ended, tx.Commit(g.ctx)))
	harness.ExpectRows(t, g.bob, "SELECT count(*) FROM s.t WHERE v = 'new'", "2")
}

func TestQueuedQueryCanBePolledAndIsNotIdle(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--admission-wait", "10m")
	harness.MustExec(t, g.ann, "GRANT pg_all_access TO bob; ALTER ROLE bob SET max_concurrent_queries = 1")
	harness.MustExec(t, g.bob, "BEGIN; DELETE FROM s.t")
	var ids []string
	for range 2 { // The first one takes the slot.
		poll, err := g.flight.ExecutePoll(g.ctx, "SELECT generate_series(1, 1000000000000)", nil)
		harness.NoError(t, err)
		ids = append(ids, string(poll.Info.AppMetadata))
	}
	counted := make(chan error, 1)
	go func() {
		_, err := harness.Query(harness.Context(t), g.bob, "SELECT count(*) FROM s.t")
		counted <- err
	}()
	harness.Until(t, g.ann, "SELECT count(*), (SELECT state FROM skein.transactions) FROM skein.queries WHERE user_name = 'bob'", "3,active")
	for _, id := range ids {
		harness.MustExec(t, g.ann, fmt.Sprintf("CALL skein.cancel_query('%s')", id))
	}
	harness.NoError(t, <-counted)
}

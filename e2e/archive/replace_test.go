package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/e2e/internal/dbstate"
	"skein/e2e/internal/harness"
	"skein/internal/testing/faultproxy"
	"skein/internal/testing/testtier"
)

// backedUp returns a node that has run some statements, and a backup of it.
func backedUp(t *testing.T, statements string) (*database, *location) {
	t.Helper()
	db, loc := startTarget(t), newFolder(t)
	db.exec(statements)
	loc.backup("--addr", db.address)
	return db, loc
}

// definitions returns all that is defined outside the staging schemas, including the roles and the settings.
func (db *database) definitions() map[string]string {
	return retried(db.t, "the definitions", func(ctx context.Context) (map[string]string, error) { return dbstate.Definitions(ctx, db.sql) })
}

func (db *database) expectDefinitions(want map[string]string) {
	db.t.Helper()
	got := db.definitions()
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(got)), maps.Keys(want)) {
		if got[name] != want[name] {
			db.t.Fatalf("%s is\n%s\nwant\n%s", name, got[name], want[name])
		}
	}
}

func (db *database) behindProxy() (*faultproxy.Proxy, string) {
	address := harness.FreePorts(db.t, 1)[0]
	proxy, err := faultproxy.New(harness.ListenAt(db.t, address), db.address)
	harness.NoError(db.t, err)
	db.t.Cleanup(func() { harness.NoError(db.t, proxy.Close()) })
	return proxy, address
}

func sends(text string) func(string, []byte) bool {
	return func(_ string, request []byte) bool { return bytes.Contains(request, []byte(text)) }
}

const (
	countStaging = "SELECT count(*) FROM pg_namespace WHERE nspname LIKE 'skein_restore%'"

	office = `CREATE USER boss SUPERUSER PASSWORD 'b'; CREATE USER clerk PASSWORD 'c'; CREATE USER guest PASSWORD 'g'; GRANT clerk TO guest;
		CREATE SCHEMA desk AUTHORIZATION clerk; CREATE SEQUENCE tickets; CALL skein.set_setting('rebalance_moves', '7');
		CREATE TABLE t (id serial PRIMARY KEY, n int DEFAULT nextval('tickets')); INSERT INTO t DEFAULT VALUES;
		CREATE POLICY own ON t TO clerk USING (n > 0); GRANT SELECT ON t TO clerk; REVOKE pg_all_access FROM PUBLIC`
	dismissal = `DROP OWNED BY clerk; DROP USER clerk; ALTER USER guest NOLOGIN; CALL skein.set_setting('rebalance_moves', '3');
		INSERT INTO t DEFAULT VALUES; GRANT pg_all_access TO PUBLIC`
)

func TestReplaceAfterRenames(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const schema = `CREATE TYPE mood AS ENUM ('ok'); CREATE DOMAIN small AS int CHECK (VALUE < 9);
		CREATE SEQUENCE tickets; CREATE SCHEMA attic;
		CREATE FUNCTION positive(n int) RETURNS bool IMMUTABLE RETURN n > 0; CREATE FUNCTION twice(n small) RETURNS int RETURN 2 * n;
		CREATE TABLE orgs (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY); INSERT INTO orgs DEFAULT VALUES;
		CREATE TABLE users (id serial CONSTRAINT pk PRIMARY KEY, org int REFERENCES orgs CHECK (positive(org)), m mood DEFAULT 'ok', s small,
			ticket int UNIQUE DEFAULT nextval('tickets'));
		CREATE INDEX by_org ON users (org); INSERT INTO users (org) VALUES (1); CREATE VIEW v AS SELECT id FROM users;
		CREATE MATERIALIZED VIEW mv AS TABLE v; CREATE FUNCTION total() RETURNS bigint RETURN (SELECT count(*) FROM users)`
	const rename, insert = "ALTER TABLE users RENAME TO accounts;", "INSERT INTO accounts (org) VALUES (1) RETURNING id"
	for name, c := range map[string]struct{ migration, query, want string }{
		"table":               {rename + "INSERT INTO accounts (org) VALUES (1)", insert, "3"},
		"rewritten table":     {rename + "ALTER TABLE accounts ALTER ticket TYPE bigint USING ticket - 5", insert, "2"},
		"table and label":     {rename + "ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'", "SELECT m::text FROM accounts", "fine"},
		"view in its place":   {rename + "CREATE VIEW users AS TABLE accounts", insert, "2"},
		"sequence in place":   {rename + "CREATE SEQUENCE users START 40", "SELECT nextval('users_old')", "40"},
		"domain in its place": {rename + "CREATE DOMAIN users AS int", "SELECT 4::users_old", "4"},
		"parent":              {"ALTER TABLE orgs RENAME TO firms", "INSERT INTO firms DEFAULT VALUES RETURNING id", "2"},
		"moved table":         {"ALTER TABLE users SET SCHEMA attic", "SELECT count(*) FROM attic.users", "1"},
		"swapped tables":      {rename + "ALTER TABLE orgs RENAME TO users; ALTER TABLE accounts RENAME TO orgs", "TABLE orgs", "1"},
		"released sequence":   {"ALTER SEQUENCE users_id_seq OWNED BY NONE", "SELECT nextval('users_id_seq_old')", "2"},
		"sequence":            {"ALTER SEQUENCE tickets RENAME TO passes; CREATE TABLE tickets AS SELECT 5 n", "TABLE tickets_old", "5"},
		"types":               {"ALTER TYPE mood RENAME TO feeling; ALTER DOMAIN small RENAME TO tiny", "SELECT twice(2), twice_old(3)", "4,6"},
		"queries": {"ALTER VIEW v RENAME TO w; ALTER MATERIALIZED VIEW mv SET SCHEMA attic; ALTER FUNCTION total RENAME TO sum_up",
			"SELECT count(*) FROM pg_class WHERE relname IN ('w', 'mv')", "1"},
	} {
		t.Run(name, func(t *testing.T) {
			db, loc := backedUp(t, schema)
			db.exec(c.migration)
			for range 2 {
				_, err := loc.restoreInto(db, "latest", "--replace")
				harness.NoError(t, err)
				harness.ExpectRows(t, db.sql, "INSERT INTO users (org) VALUES (1) RETURNING id, m::text", "2,ok")
				harness.ExpectRows(t, db.sql, "SELECT total(), (SELECT sum(id) FROM v), (TABLE mv), ("+countStaging+")", "2,3,1,0")
				db.exec("DROP INDEX by_org")
			}
			harness.ExpectRows(t, db.sql, c.query, c.want)
		})
	}
}

func TestReplaceSparesLookalikes(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const child = " (id int CONSTRAINT up REFERENCES t);"
	for _, migration := range []string{
		"DROP MATERIALIZED VIEW mv; CREATE MATERIALIZED VIEW twin AS TABLE t",
		"REFRESH MATERIALIZED VIEW mv; ALTER MATERIALIZED VIEW mv RENAME TO twin",
		"DROP VIEW v; CREATE VIEW twin AS TABLE t; ALTER VIEW twin OWNER TO tenant",
		"DROP VIEW v; SET search_path = other; CREATE VIEW twin AS TABLE t",
		"DROP TABLE child; SET search_path = other; CREATE TABLE twin" + child,
	} {
		t.Run(migration, func(t *testing.T) {
			db, loc := backedUp(t, `CREATE ROLE tenant; CREATE SCHEMA other; CREATE TABLE other.t (id int PRIMARY KEY);
				CREATE TABLE t (id int PRIMARY KEY); CREATE VIEW v AS TABLE t; CREATE MATERIALIZED VIEW mv AS TABLE t; CREATE TABLE child`+child)
			db.exec(migration)
			restoreCommand{loc, []string{"--addr", db.address, "--replace"}}.fails("nothing was restored", "twin")
		})
	}
}

func TestReplaceAnnouncesDrops(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	db, loc := backedUp(t, "CREATE TABLE t (id serial); CREATE VIEW v AS TABLE t")
	for range 2 { // The second time, all have other ids than in the backup.
		db.exec("ALTER VIEW v RENAME TO w")
		restoreCommand{loc, []string{"--addr", db.address, "--replace"}}.succeeds("public.w will be dropped")
	}
}

// interposed returns an address of the node, at which some statements run before the first request that matches.
func (db *database) interposed(match func(string, []byte) bool, statements string) string {
	proxy, address := db.behindProxy()
	proxy.Arm(&faultproxy.Fault{Kind: faultproxy.Delay, Place: faultproxy.Request, Match: func(method string, request []byte) bool {
		if !match(method, request) {
			return false
		}
		if _, err := db.sql.Exec(db.t.Context(), statements); err != nil {
			db.t.Error(err)
		}
		return true
	}})
	return address
}

func TestOwnerGainsPowersDuringARestore(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, definition := range []string{
		"CREATE FUNCTION f() RETURNS int SECURITY DEFINER RETURN 1; ALTER FUNCTION f OWNER TO clerk",
		"CREATE MATERIALIZED VIEW mv WITH (refresh_every = '1 hour') AS TABLE t; ALTER MATERIALIZED VIEW mv OWNER TO clerk",
	} {
		db, loc := backedUp(t, "CREATE ROLE clerk; CREATE TABLE t (n int);"+definition)
		address := db.interposed(sends("stage_table"), "ALTER ROLE clerk BYPASSRLS")
		restore := restoreCommand{loc, []string{"--addr", address, "--replace", "--keep-user", "clerk"}}
		restore.fails("nothing else has changed", "may no longer run as its owner")
		restore.succeeds("has gained SUPERUSER or BYPASSRLS")
	}
}

func TestSchemaAppearsDuringTheSwap(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	db, loc := backedUp(t, "CREATE TABLE t AS SELECT 1 AS n")
	moments := map[string]func(string, []byte) bool{"a": sends("CREATE SCHEMA"), "b": sends("SET SCHEMA"), "c": executesCommit()}
	for schema, at := range moments {
		restoreCommand{loc, []string{"--addr", db.interposed(at, "CREATE SCHEMA "+schema), "--table", "t", "--into", schema}}.succeeds()
		harness.ExpectRows(t, db.sql, "TABLE "+schema+".t", "1")
	}
}

func TestRerunSparesStagedSequencesInUse(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	_, loc := backedUp(t, "CREATE SEQUENCE tickets; CREATE TABLE t (n int DEFAULT nextval('tickets'))")
	release := harness.BuildRelease(t, harness.Release05) // It cannot swap the tables in one transaction.
	node := harness.StartDevProgram(t, release, t.TempDir())
	db := &database{t: t, address: node.Flight, sql: harness.Dial(t, node.Flight)}
	restore := restoreCommand{loc, []string{"--addr", db.interposed(sends(`"tickets" SET SCHEMA`), "CREATE SEQUENCE tickets")}}
	restore.fails("run these statements", "\nALTER SEQUENCE", "\nDROP SCHEMA")
	db.exec("ALTER TABLE t RENAME TO live")
	restore.with("--replace").succeeds("of an earlier restore stays")
	harness.ExpectRows(t, db.sql, "INSERT INTO live DEFAULT VALUES RETURNING n", "1")
}

func TestRestoreCommitsAllOrNothing(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	db, loc := backedUp(t, office)
	restored := db.definitions()
	db.exec(dismissal)
	before := db.definitions()
	proxy, address := db.behindProxy()
	restore := func(lost faultproxy.Place) (string, error) {
		proxy.Arm(&faultproxy.Fault{Kind: faultproxy.Reset, Place: lost, Match: executesCommit()})
		return loc.run("restore", "--addr", address, "--replace")
	}
	if output, err := restore(faultproxy.Request); err == nil || harness.ContainsAll(output, "nothing else has changed") != nil {
		t.Fatalf("without its COMMIT, the restore prints %s", output)
	}
	db.expectDefinitions(before)
	harness.ExpectRows(t, db.sql, "SELECT count(*), nextval('tickets'), ("+countStaging+") FROM t", "2,3,0")

	output, err := restore(faultproxy.Response)
	harness.NoError(t, errors.Join(err, harness.ContainsAll(output, "can log in again as in the backup: clerk, guest")))
	db.expectDefinitions(restored)
	harness.ExpectRows(t, db.sql, fmt.Sprintf("SELECT count(*), nextval('tickets'), %d FROM t", proxy.Fired()), "1,2,2")
}

// executesCommit returns a matcher for the call that executes the first COMMIT, which follows the call that prepares it.
func executesCommit() func(string, []byte) bool {
	prepared := false
	return func(method string, request []byte) bool {
		prepared = prepared || sends("COMMIT")(method, request) && !sends("COMMITTED")(method, request)
		return prepared && method == "DoPut"
	}
}

func TestRestoreBesideAnotherSession(t *testing.T) {
	t.Parallel()
	db, loc := backedUp(t, office)
	db.exec(dismissal, "CREATE TEMPORARY TABLE scratch (n int DEFAULT nextval('tickets'))")
	proxy, address := db.behindProxy()
	proxy.Arm(&faultproxy.Fault{Kind: faultproxy.Delay, Place: faultproxy.Request, Match: func(method string, request []byte) bool {
		if !sends("stage_table")(method, request) {
			return false
		}
		if _, err := db.sql.Exec(t.Context(), "CREATE ROLE clerk; CREATE SCHEMA desk"); err != nil {
			t.Error(err)
		}
		return true
	}})
	output, err := loc.run("restore", "--addr", address, "--replace")
	harness.NoError(t, errors.Join(err, harness.ContainsAll(output, "tickets_old")))
	harness.ExpectRows(t, db.sql, "SELECT rolcanlogin, nextval('tickets') FROM pg_roles WHERE rolname = 'clerk'", "true,2")
	harness.ExpectRows(t, db.sql, "INSERT INTO scratch DEFAULT VALUES RETURNING n", "3")
}

// One restore is killed before its commit. Another one waits for longer than its lease lasts.
func TestClusterCleansUpAfterAKilledRestore(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	db, loc := startCluster(t), newFolder(t)
	db.exec(office)
	loc.backup("--addr", db.address)
	db.exec(dismissal)
	before := db.definitions()
	stalled := func(at func(string, []byte) bool, flags ...string) *harness.Process {
		proxy, address := db.behindProxy()
		proxy.Arm(&faultproxy.Fault{Kind: faultproxy.Delay, For: time.Hour, Place: faultproxy.Request, Match: at})
		p := harness.Start(t, append([]string{"restore", loc.path, "--addr", address, "--retry", "0s"}, flags...)...)
		harness.Eventually(t, "the restore to stall", func(context.Context) error {
			if proxy.Fired() == 0 {
				return errors.New("it has not sent the statement")
			}
			return nil
		})
		return p
	}
	slow := stalled(sends("stage_table"), "--table", "t", "--into", "rescue")
	stalled(executesCommit(), "--replace").Kill()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	awaitStaging := func(want string) {
		harness.EventuallyIn(ctx, t, want+" staging schemas", func(ctx context.Context) error {
			if rows, err := harness.Query(ctx, db.sql, countStaging); err != nil || rows[0] != want {
				return errors.Join(err, fmt.Errorf("there are %v", rows))
			}
			return nil
		})
	}
	awaitStaging("3") // the slow one's lease, and its schemas for the table and the sequence
	harness.NoError(t, slow.Cmd.Process.Signal(os.Interrupt))
	awaitStaging("0")
	db.expectDefinitions(before)
	harness.ExpectRows(t, db.sql, "SELECT count(*) FROM t", "2")
}

func TestRestoreWithOrphanedRows(t *testing.T) {
	t.Parallel()
	db, loc := backedUp(t, `CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (p int CONSTRAINT up REFERENCES parent);
		INSERT INTO parent VALUES (1); INSERT INTO child VALUES (1)`)
	db.exec("TRUNCATE child, parent")
	for _, c := range []struct{ flag, text, want string }{
		{"--continue-on-error=false", "without this foreign key", "0,1"},
		{"--continue-on-error", "the restore is incomplete", "1,0"},
	} {
		output, err := loc.restoreInto(db, "latest", "--replace", "--table", "child", c.flag)
		if err == nil || harness.ContainsAll(output, c.text, "23503") != nil {
			t.Fatalf("with %s, the restore prints %s", c.flag, output)
		}
		harness.ExpectRows(t, db.sql, "SELECT count(*), (SELECT count(*) FROM pg_constraint WHERE conname = 'up') FROM child", c.want)
	}
}

func TestRescuedViewKeepsItsRows(t *testing.T) {
	t.Parallel()
	db, loc := backedUp(t, `CREATE TABLE t AS SELECT 3 AS n; CREATE VIEW plain AS TABLE t;
		CREATE MATERIALIZED VIEW total WITH (refresh = 'incremental', refresh_every = '20 ms') AS SELECT sum(n) FROM t`)
	output, err := loc.restoreInto(db, "latest", "--table", "total", "--table", "plain", "--into", "rescue")
	harness.NoError(t, errors.Join(err, harness.ContainsAll(output, "refresh_every", "rescue.plain reads the present rows of public.t")))
	db.exec("UPDATE t SET n = 100")
	harness.Until(t, db.sql, "TABLE total", "100")
	const rescued = "SELECT (TABLE rescue.total), refresh_every IS NULL FROM skein.materialized_views WHERE table_schema = 'rescue'"
	harness.ExpectRows(t, db.sql, rescued, "3,true")
}

// The target first runs a release, and then this build without a finalization. Only release 0.5 needs several transactions.
func TestRestoreDuringAnUpgrade(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	t.Run("0.5", func(t *testing.T) { restoreDuringAnUpgrade(t, harness.Release05) })
	t.Run("last", func(t *testing.T) { restoreDuringAnUpgrade(t, harness.LastRelease) })
}

func restoreDuringAnUpgrade(t *testing.T, release string) {
	data, loc := t.TempDir(), newFolder(t)
	for i, program := range []string{harness.BuildRelease(t, release), harness.Binary} {
		node := harness.StartDevProgram(t, program, data)
		db := &database{t: t, address: node.Flight, sql: harness.Dial(t, node.Flight)}
		if i == 0 {
			db.exec(office)
			loc.backup("--addr", db.address)
		}
		restored := db.definitions()
		db.exec(dismissal)
		output, err := loc.restoreInto(db, "latest", "--replace")
		if divided := strings.Contains(output, "not fully upgraded"); err != nil || divided != (i == 0 && release == harness.Release05) {
			t.Fatalf("the restore into %s prints %s", program, output)
		}
		db.expectDefinitions(restored)
		harness.ExpectRows(t, db.sql, countStaging, "0")
		node.Stop()
	}
}

func TestCrowdedDiskKeepsHeldHistory(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	src, loc := startNode(t, "--history-min-free", "100"), newFolder(t)
	src.exec("CREATE TABLE orders AS SELECT 1 AS id", "CREATE TABLE scratch (n int)", "DROP TABLE scratch")
	f := loc.follow(src, "--interval", "5m")
	src.exec("INSERT INTO orders VALUES (2)")
	at := src.now()
	src.exec("DROP TABLE orders")
	harness.Until(t, src.sql, "SELECT status FROM skein.health WHERE name = 'disk' AND summary LIKE '%held for an archive%'", "warning")
	harness.Until(t, src.sql, "SELECT table_name FROM skein.table_history WHERE table_name <> 'ticks'", "orders")
	f.Stop()
	harness.ExpectRows(t, loc.restore(at).sql, "SELECT sum(id) FROM orders", "3")
}

func TestGapOfOneTableSparesTheOthers(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, program := range []string{harness.Binary, harness.BuildRelease(t, harness.LastRelease)} {
		src, loc := startNode(t), newFolder(t)
		src.exec("CREATE TABLE lost AS SELECT 1 AS n; CREATE TABLE kept AS SELECT 1 AS n; CREATE TABLE dropped AS SELECT 1 AS n")
		f := loc.startFollowerOf(program, src)
		f.AwaitLog("following from")
		f.Stop()
		loc.expireHold(src)
		src.exec("UPDATE lost SET n = 2; UPDATE kept SET n = 2")
		at := src.now()
		src.exec("UPDATE lost SET n = 3; UPDATE kept SET n = 3; DROP TABLE dropped", "VACUUM lost")
		f = loc.startFollowerOf(program, src)
		f.AwaitLog("gap from")
		f.Stop()
		loc.expectUncovered(at)
		harness.ExpectRows(t, loc.restore(at, "--table", "kept").sql, "TABLE kept", "2")
		for _, flag := range []string{"--table=lost", "--continue-on-error"} {
			output, err := loc.restoreInto(startTarget(t), at.String(), flag)
			if err == nil || !strings.Contains(output, "public.lost: its history has a gap") {
				t.Errorf("with %s, the restore prints %s", flag, output)
			}
		}
		harness.ExpectRows(t, loc.restore(at, "--exclude", "lost").sql, "SELECT * FROM kept, dropped", "2,1")
	}
}

package e2e

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"skein/e2e/internal/harness"
)

func TestSettings(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	runScript(t, server.Flight, []scriptStep{
		{"SHOW statement_timeout", "0"},
		{"SET statement_timeout = '1500ms'", ""},
		{"SHOW statement_timeout", "1500ms"},
		{"SET statement_timeout TO 2000", ""},
		{"SHOW statement_timeout", "2s"},
		{"SET statement_timeout = 'soon'", "22023"},
		{"SET statement_timeout = -1", "22023"},
		{"SET statement_timeout = 1, 2", "22023"},
		{"SHOW statement_timeout", "2s"},
		{"RESET statement_timeout", ""},
		{"SHOW statement_timeout", "0"},
		{"SET no_such_thing = 1", "42704"},
		{"SHOW no_such_thing", "42704"},
		{"RESET no_such_thing", "42704"},
		{"SET server_version = 'x'", "55P02"},
		{"SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", "25P01"},
		{"SET application_name TO 'nightly'", ""},
		{"SHOW application_name", "nightly"},
		{"SET skein.direct_endpoints = on", ""},
		{"SHOW skein.direct_endpoints", "on"},
		{"SET work_mem = '64MB'", ""},
		{"SHOW skein.query_memory", "64MB"},
		{"SET skein.query_memory = 12", "22023"},
		{"SET client_encoding = 'LATIN1'", "22023"},
		{"SET client_encoding = 'utf8'", ""},
		{"SET TIME ZONE 'europe/berlin'", ""},
		{"SHOW TIME ZONE", "Europe/Berlin"},
		{"SET TIME ZONE 'Mars/Olympus'", "22023"},
		{"SET TIME ZONE -3.5", ""},
		{"SHOW timezone", "<-03:30>+03:30"},
		{"RESET ALL", ""},
		{"SHOW TIME ZONE", "UTC"},
		{"SHOW application_name", `""`},
	})
	c := harness.Dial(t, server.Flight)
	lines, err := harness.Query(harness.Context(t), c, "SHOW ALL")
	if err != nil || len(lines) < 8 || !strings.HasPrefix(lines[0], "application_name,") {
		t.Errorf("SHOW ALL: %q, %v", lines, err)
	}
	// Another client does not have this one's settings.
	harness.MustExec(t, c, "SET application_name = 'mine'")
	lines, err = harness.Query(harness.Context(t), harness.Dial(t, server.Flight), "SHOW application_name")
	if diff := cmp.Diff([]string{`""`}, lines); diff != "" || err != nil {
		t.Errorf("%s, %v", diff, err)
	}
}

// A statement that takes long ends when the session says.
func TestSettingsBoundStatements(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	runScript(t, server.Flight, []scriptStep{
		{"CREATE TABLE n (i BIGINT)", ""},
		{"INSERT INTO n SELECT * FROM generate_series(1, 200000)", ""},
		{"SET statement_timeout = '50ms'", ""},
		{"SELECT count(*) FROM n a, n b WHERE a.i * b.i % 7 = 1", "57014"},
		{"SET statement_timeout = 0", ""},
		{"SELECT count(*) FROM n", "200000"},
	})
}

func TestSchemas(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	server := harness.StartDev(t, dir)
	runScript(t, server.Flight, []scriptStep{
		{"CREATE TABLE sales.t (a INT PRIMARY KEY)", "3F000"},
		{"CREATE SCHEMA sales", ""},
		{"CREATE SCHEMA sales", "42P06"},
		{"CREATE SCHEMA IF NOT EXISTS sales", ""},
		{"CREATE SCHEMA public", "42P06"},
		{"CREATE SCHEMA pg_mine", "42939"},
		{"CREATE SCHEMA skein", "42939"},
		{"CREATE TABLE sales.t (a INT PRIMARY KEY)", ""},
		{"CREATE TABLE t (a INT PRIMARY KEY)", ""},
		{"INSERT INTO sales.t VALUES (1), (2)", ""},
		{"INSERT INTO t VALUES (2), (3)", ""},
		{"SELECT s.a FROM sales.t s JOIN t USING (a)", "2"},
		{"SELECT sales.t.a FROM sales.t, public.t p WHERE p.a = sales.t.a", "2"},
		{"UPDATE sales.t SET a = 7 WHERE a = 1 RETURNING sales.t.a", "7"},
		{"DELETE FROM sales.t USING t WHERE t.a = sales.t.a", "42P09"},
		{"DELETE FROM sales.t USING t WHERE public.t.a = sales.t.a", ""},
		{"SELECT a FROM sales.t", "7"},
		{"SELECT current_schema", "public"},
		{"SET search_path = nowhere, sales, public", ""},
		{"SHOW search_path", "\"nowhere, sales, public\""},
		{"SELECT current_schema", "sales"},
		{"SELECT a FROM t", "7"},
		{"CREATE TABLE here (x INT)", ""},
		{"SELECT count(*) FROM sales.here", "0"},
		{"SET search_path = public", ""},
		{"SELECT count(*) FROM here", "42P01"},
		{"SELECT a FROM t ORDER BY a", "2 3"},
		{"SET search_path = ''", ""},
		{"SELECT a FROM t", "42P01"},
		{"CREATE TABLE x (a INT)", "3F000"},
		{"SET search_path = nowhere", ""},
		{"CREATE TABLE x (a INT)", "3F000"},
		{"RESET search_path", ""},
		{"ALTER TABLE sales.here SET SCHEMA public", ""},
		{"SELECT count(*) FROM here", "0"},
		{"ALTER TABLE t SET SCHEMA sales", "42P07"},
		{"ALTER TABLE t SET SCHEMA nowhere", "3F000"},
		{"ALTER TABLE IF EXISTS nothing SET SCHEMA sales", ""},
		{"DROP SCHEMA sales", "2BP01"},
		{"DROP SCHEMA pg_catalog", "0A000"},
		{"DROP SCHEMA nowhere", "3F000"},
		{"DROP SCHEMA IF EXISTS nowhere", ""},
		{"TRUNCATE sales.t", ""},
		{"SELECT count(*) FROM sales.t", "0"},
		{"CREATE SCHEMA kept", ""},
		{"CREATE TABLE kept.k (a INT)", ""},
		{"DROP SCHEMA sales, nowhere CASCADE", "3F000"},
		{"DROP SCHEMA sales CASCADE", ""},
		{"SELECT a FROM sales.t", "42P01"},
		{"CREATE TABLE sales.t (a INT)", "3F000"},
	})
	server.Stop()
	server = harness.StartDev(t, dir)
	runScript(t, server.Flight, []scriptStep{
		{"SELECT count(*) FROM kept.k", "0"},
		{"DROP TABLE kept.k", ""},
		{"DROP SCHEMA kept RESTRICT", ""},
		{"CREATE TABLE kept.k (a INT)", "3F000"},
	})
}

func TestTemporaryTables(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	ctx := harness.Context(t)
	mine, other := harness.Dial(t, server.Flight), harness.Dial(t, server.Flight)
	harness.MustExec(t, mine, "CREATE TABLE t (a INT)")
	harness.MustExec(t, mine, "INSERT INTO t VALUES (1)")
	harness.MustExec(t, mine, "CREATE TEMP TABLE t (a INT, b TEXT) ON COMMIT PRESERVE ROWS")
	harness.MustExec(t, mine, "INSERT INTO t VALUES (10, 'x'), (20, 'y')")
	harness.MustExec(t, mine, "CREATE TABLE pg_temp.u (a INT PRIMARY KEY)")
	harness.MustExec(t, other, "CREATE TEMPORARY TABLE t (c INT)")
	for _, tc := range []struct {
		who  string
		sql  string
		want string
	}{
		{"mine", "SELECT sum(a) FROM t", "30"},
		{"mine", "SELECT sum(a) FROM public.t", "1"},
		{"mine", "SELECT t.b FROM pg_temp.t JOIN public.t p ON p.a * 10 = t.a", "x"},
		{"mine", "SELECT count(*) FROM u", "0"},
		{"mine", "ALTER TABLE u SET SCHEMA public", "0A000"},
		{"mine", "CREATE TEMP TABLE public.x (a INT)", "42P16"},
		{"mine", "CREATE TEMP TABLE t (a INT)", "42P07"},
		{"mine", "CREATE TEMP TABLE IF NOT EXISTS t (a INT)", ""},
		{"other", "SELECT count(*) FROM t", "0"},
		{"other", "SELECT c FROM t", ""},
		{"other", "SELECT a FROM public.t", "1"},
		{"other", "SELECT count(*) FROM u", "42P01"},
		{"other", "SELECT count(*) FROM pg_temp.u", "42P01"},
		{"mine", "SELECT string_agg(table_name, ' ' ORDER BY table_name) FROM information_schema.tables WHERE table_schema LIKE 'pg!_temp%' ESCAPE '!'", "t u"},
		{"other", "SELECT count(*) FROM information_schema.columns WHERE table_name IN ('t', 'u') AND table_schema <> 'public'", "1"},
		{"other", "SELECT count(*) FROM pg_class WHERE relname = 'u'", "0"},
		{"other", "DROP TABLE t", ""},
		{"other", "SELECT a FROM t", "1"},
	} {
		c := mine
		if tc.who == "other" {
			c = other
		}
		lines, err := harness.Query(ctx, c, tc.sql)
		got := strings.Join(lines, " ")
		if err != nil {
			got = harness.SQLState(err)
		}
		if got != tc.want {
			t.Errorf("%s: %s: got %q, want %q (%v)", tc.who, tc.sql, got, tc.want, err)
		}
	}
	// What the other session may not name, whatever its schema is called.
	schemas, err := harness.Query(ctx, other, "SELECT table_schema FROM skein.tables WHERE table_name = 'u'")
	if err != nil || len(schemas) != 1 {
		t.Fatalf("%q, %v", schemas, err)
	}
	if _, err := harness.Query(ctx, other, "SELECT count(*) FROM "+schemas[0]+".u"); harness.SQLState(err) != "42P01" {
		t.Errorf("another session's table: %v", err)
	}
}

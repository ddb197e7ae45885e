package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/ipc"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/isolation"
	"skein/internal/cli/client"
	"skein/internal/files/s3test"
	"skein/internal/testing/testtier"
)

var writeBackupFixture = flag.Bool("backup.write-fixture", false, "write testdata/backup-format-1 anew")

// richCatalog has one of everything that a backup holds.
const richCatalog = `
CREATE USER ann SUPERUSER PASSWORD 'a'; CREATE ROLE readers; CREATE USER "Bob's" PASSWORD 'b' IN ROLE readers; CREATE ROLE etl;
REVOKE pg_all_access FROM PUBLIC; GRANT pg_read_server_files TO etl WITH ADMIN OPTION; REVOKE TEMPORARY ON DATABASE skein FROM PUBLIC;
CALL skein.set_setting('rebalance_moves', '7');
CREATE SCHEMA "Sales/x" AUTHORIZATION etl; CREATE SCHEMA empty; GRANT USAGE ON SCHEMA "Sales/x" TO readers, etl;
CREATE SEQUENCE tickets AS integer START 100 INCREMENT -3 MINVALUE -50 MAXVALUE 100 CYCLE; SELECT nextval('tickets');
CREATE TABLE kinds (b boolean, i2 smallint, f4 real, f8 float8, d decimal(12,2), wide decimal(38,9), s varchar(9), by bytea, day date, t time,
	ts timestamp(9), tz timestamptz, iv interval, u uuid, j json, jb jsonb, list int[][], "select" text);
INSERT INTO kinds VALUES (true, -1, 'NaN', '-0', 1.25, 1e20, 'ü''', '\x00ff', '0001-01-01', '23:59:59.999999', '2020-01-01 00:00:00.123456789',
	'2020-01-01 00:00+05', '1 month -2 days 3 us', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '{"b": 1,  "a": [ ]}', '{"b": 1.50}', '{{1,NULL},{3,4}}', '');
INSERT INTO kinds DEFAULT VALUES; INSERT INTO kinds DEFAULT VALUES;
CREATE TABLE structs AS SELECT ROW(1, 'x') AS r, ARRAY[ROW(2.5)] AS rs;
CREATE TABLE nothing (a int);
SET TIME ZONE 'Asia/Tokyo';
CREATE TABLE "Sales/x"."Or""ders" (id bigint GENERATED ALWAYS AS IDENTITY (START WITH 10) CONSTRAINT pk PRIMARY KEY, n serial, gone int,
	ticket int DEFAULT nextval('tickets'), code text UNIQUE, parent bigint REFERENCES "Sales/x"."Or""ders", price int CHECK (price > 0),
	twice int GENERATED ALWAYS AS (2 * price) STORED) WITH (tablets = 3);
RESET TIME ZONE;
INSERT INTO "Sales/x"."Or""ders" (code, parent, price) SELECT 'c' || i, 10, i FROM generate_series(1, 20) i;
ALTER TABLE "Sales/x"."Or""ders" DROP COLUMN gone; ALTER TABLE "Sales/x"."Or""ders" ADD COLUMN late text DEFAULT 'was missing';
ALTER TABLE "Sales/x"."Or""ders" ADD CONSTRAINT small CHECK (price < 5) NOT VALID; ALTER TABLE "Sales/x"."Or""ders" OWNER TO etl;
CREATE TABLE lines (k text, o bigint REFERENCES "Sales/x"."Or""ders" ON DELETE CASCADE) PARTITION BY RANGE (k) WITH (splits = 'm', auto_split = false);
INSERT INTO lines VALUES ('a', 11), ('z', 12), ('z', 12); CREATE INDEX by_order ON lines (o);
CREATE VIEW v (n) AS SELECT count(*) FROM lines; CREATE MATERIALIZED VIEW m AS SELECT * FROM v; CREATE VIEW a AS SELECT * FROM m;
CREATE MATERIALIZED VIEW unfilled AS SELECT 1 AS one WITH NO DATA; ALTER TABLE lines RENAME TO items;
COMMENT ON TABLE items IS 'it''s'; COMMENT ON COLUMN items.k IS 'key'; COMMENT ON VIEW v IS 'view'; COMMENT ON SCHEMA empty IS 'schema';
COMMENT ON SEQUENCE tickets IS 'sequence'; COMMENT ON CONSTRAINT small ON "Sales/x"."Or""ders" IS 'check';
GRANT SELECT ON items TO readers WITH GRANT OPTION; GRANT SELECT ON items TO etl GRANTED BY readers; GRANT SELECT ON v TO PUBLIC; GRANT USAGE ON tickets TO etl;
ALTER DEFAULT PRIVILEGES FOR ROLE etl IN SCHEMA "Sales/x" GRANT SELECT ON TABLES TO readers;
CREATE TEMPORARY TABLE scratch AS SELECT 1 AS a`

// contents prints the definitions and the rows of a cluster.
func contents(t *testing.T, c *client.Client) string {
	t.Helper()
	statements := []string{
		"SELECT table_schema, table_name, regexp_replace(ddl, 'replicas = .', '') FROM skein.tables WHERE table_schema NOT LIKE 'pg_temp%'",
		"SELECT * FROM skein.grants WHERE coalesce(object_schema, '') NOT LIKE 'pg_temp%'", "SELECT * FROM skein.default_privileges", "SHOW ROLES", "SHOW SCHEMAS",
		"SELECT * FROM pg_sequences", "SELECT * FROM pg_views", "SELECT * FROM pg_matviews", "SELECT description FROM pg_description", "SELECT * FROM skein.settings",
		"SELECT * FROM kinds", "SELECT * FROM structs", `SELECT * FROM "Sales/x"."Or""ders"`, "SELECT * FROM items", "SELECT * FROM a",
	}
	var all []string
	for _, statement := range statements {
		rows, err := harness.Query(harness.Context(t), c, statement)
		if err != nil {
			t.Fatalf("%s: %v", statement, err)
		}
		slices.Sort(rows)
		all = append(all, rows...)
	}
	return strings.Join(all, "\n")
}

func expectContents(t *testing.T, c *client.Client, want string) {
	t.Helper()
	got, wanted := strings.Split(contents(t, c), "\n"), strings.Split(want, "\n")
	if !slices.Equal(got, wanted) {
		t.Errorf("has %q\nlacks %q", slices.DeleteFunc(slices.Clone(got), func(l string) bool { return slices.Contains(wanted, l) }),
			slices.DeleteFunc(slices.Clone(wanted), func(l string) bool { return slices.Contains(got, l) }))
	}
}

// succeeds runs a command whose output must have a text.
func succeeds(t *testing.T, want string, args ...string) {
	t.Helper()
	if stdout, stderr, code := harness.Command(t, "", args...); code != 0 || !strings.Contains(stdout+stderr, want) {
		t.Fatalf("skein %q exits with %d, want %q:\n%s%s", args, code, want, stdout, stderr)
	}
}

// failsWith runs a command that must fail with a text.
func failsWith(t *testing.T, want string, args ...string) {
	t.Helper()
	if stdout, stderr, code := harness.Command(t, "", args...); code != 1 || !strings.Contains(stderr, want) {
		t.Errorf("skein %q exits with %d, want a failure with %q:\n%s%s", args, code, want, stdout, stderr)
	}
}

func glob(t *testing.T, pattern ...string) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(pattern...))
	harness.NoError(t, err)
	return names
}

func TestBackupRestoresEverything(t *testing.T) {
	t.Parallel()
	from, to, folder := harness.StartDev(t, ":memory:"), harness.StartDev(t, ":memory:"), filepath.Join(t.TempDir(), "new [1]")
	source, target := harness.Dial(t, from.Flight), harness.Dial(t, to.Flight)
	harness.MustExec(t, source, "SET application_name = 'test'")
	harness.MustExec(t, source, richCatalog)
	want := contents(t, source)
	succeeds(t, "5 tables, 27 rows", "backup", folder, "--addr", from.Flight)
	if *writeBackupFixture {
		harness.NoError(t, os.CopyFS("testdata/backup-format-1", os.DirFS(folder)))
	}
	if series, err := scrape(harness.Context(t), from.HTTP); err != nil || !strings.Contains(fmt.Sprint(series), "skein_cluster_last_backup_age_seconds") {
		t.Errorf("the backup has no metric: %v", err)
	}
	succeeds(t, "5 tables, 27 rows", "restore", folder, "--addr", to.Flight)
	expectContents(t, target, want)

	harness.MustExec(t, target, `DELETE FROM items; SELECT nextval('tickets'); INSERT INTO "Sales/x"."Or""ders" (price) VALUES (1); CREATE VIEW mine AS SELECT * FROM kinds`)
	harness.ExpectRows(t, target, `SELECT id, n, twice FROM "Sales/x"."Or""ders" WHERE code IS NULL`, "30,21,2")
	failsWith(t, "already has public.kinds", "restore", folder, "--addr", to.Flight)
	failsWith(t, "is used by public.mine", "restore", folder, "--addr", to.Flight, "--replace")
	failsWith(t, `It has "Sales/x"."Or""ders".`, "restore", folder, "--addr", to.Flight, "--table", `"or""ders"`)
	failsWith(t, "no table or view public.item", "restore", folder, "--addr", to.Flight, "--table", "item")
	harness.ExpectRows(t, target, "SELECT count(*) FROM items", "0")
	succeeds(t, "is left out", "restore", folder, "--addr", to.Flight, "--table", "items", "--table", "v", "--into", "beside")
	harness.ExpectRows(t, target, "SELECT * FROM beside.v", "3")
	succeeds(t, "1 table", "restore", folder, "--addr", to.Flight, "--table", `"Sales/x"."Or""ders"`, "--into", "beside")
	harness.MustExec(t, target, `INSERT INTO beside."Or""ders" (price) VALUES (1); DROP SCHEMA beside CASCADE; DROP VIEW mine`)
	succeeds(t, "5 tables", "restore", folder, "--addr", to.Flight, "--replace")
	expectContents(t, target, want)
	harness.MustExec(t, target, "DROP TABLE items CASCADE")
	failsWith(t, "nothing was restored, because view public.v reads public.items", "restore", folder, "--addr", to.Flight, "--table", "v")
	succeeds(t, "1 table", "restore", folder, "--addr", to.Flight, "--table", "a", "--table", "m", "--table", "v", "--table", "items")
	expectContents(t, target, want)
	failsWith(t, "another cluster", "backup", folder, "--addr", to.Flight)

	// A backup of format 1 restores in every later release.
	old := harness.StartDev(t, ":memory:")
	succeeds(t, "5 tables, 27 rows", "restore", "testdata/backup-format-1", "--addr", old.Flight)
	expectContents(t, harness.Dial(t, old.Flight), want)
}

func TestWhoMayBackUpAndRestore(t *testing.T) {
	g, folder := startGuarded(t), t.TempDir()
	as := func(user string) []string {
		return []string{folder, "--addr", g.server.Flight, "--user", user, "--password-file", harness.PasswordFile(t, user[:1])}
	}
	failsWith(t, "42501", append([]string{"backup"}, as("bob")...)...)
	harness.Refused(t, g.bob, "SELECT * FROM skein.stored_rows(1)", "42501")
	harness.MustExec(t, g.ann, "GRANT pg_all_access TO bob")
	failsWith(t, "GRANT pg_backup TO bob", append([]string{"backup"}, as("bob")...)...)
	harness.MustExec(t, g.ann, "REVOKE pg_all_access FROM bob; GRANT pg_backup TO bob")
	if stdout, stderr, code := harness.Command(t, "", append([]string{"backup"}, as("bob")...)...); code != 0 || stderr != "" || !strings.Contains(stdout, "50 rows") {
		t.Fatalf("the backup of a member of pg_backup exits with %d:\n%s%s", code, stdout, stderr)
	}
	failsWith(t, "a restore needs a superuser", append([]string{"restore", "--replace"}, as("bob")...)...)
	harness.Refused(t, g.bob, "DELETE FROM s.t", "42501")
	harness.Refused(t, g.bob, "CALL skein.rotate_key()", "42501")
	harness.MustExec(t, g.ann, "BEGIN; REVOKE pg_backup FROM bob; COMMIT")
	failsWith(t, "42501", append([]string{"backup"}, as("bob")...)...)
	harness.Refused(t, g.bob, "CALL skein.record_backup(0)", "42501")
	if _, err := g.bob.Action(t.Context(), "skein.backup_secret"); err == nil || !strings.Contains(err.Error(), "pg_backup") {
		t.Errorf("the secret of backups without pg_backup: %v", err)
	}
	harness.MustExec(t, g.ann, "DROP USER bob")
	succeeds(t, "50 rows", append([]string{"restore", "--replace"}, as("ann")...)...)
	harness.MustExec(t, harness.DialAs(t, g.server.Flight, client.Access{User: "bob", Password: "b"}), "SELECT 1")
	harness.ExpectRows(t, g.ann, "SELECT tableowner FROM pg_tables", "ann")
	harness.ExpectRows(t, g.ann, "SELECT pg_has_role('bob', 'pg_backup', 'member')", "true")
}

func TestLaterBackupsCopyWhatChanged(t *testing.T) {
	t.Parallel()
	s, folder := harness.StartDev(t, ":memory:"), t.TempDir()
	c := harness.Dial(t, s.Flight)
	backup := func(want string, flags ...string) {
		t.Helper()
		succeeds(t, want, append([]string{"backup", folder, "--addr", s.Flight}, flags...)...)
	}
	harness.MustExec(t, c, "CREATE TABLE t AS SELECT i, 0 AS v FROM generate_series(1, 1100000) i")
	backup("in 3 files; copied 3 files")
	harness.MustExec(t, c, "VACUUM t; ALTER TABLE t RENAME TO u")
	backup("copied 0 files")
	harness.MustExec(t, c, "INSERT INTO u VALUES (0, 0)")
	backup("copied 1 file")
	harness.MustExec(t, c, "UPDATE u SET v = 1 WHERE i = 7")
	backup("copied 2 files") // where the row was, and where it is
	first := filepath.Base(glob(t, folder, "manifest-*")[0])
	succeeds(t, first, "restore", folder, "--list")
	succeeds(t, "1100000 rows", "restore", folder, "--addr", s.Flight, "--manifest", first)
	succeeds(t, "1100001 rows", "restore", folder, "--addr", s.Flight, "--table", "u", "--into", "r")
	harness.ExpectRows(t, c, "SELECT count(*), sum(i), sum(v) FROM t UNION ALL SELECT count(*), sum(i), sum(v) FROM r.u ORDER BY 1", "1100000,605000550000,0", "1100001,605000550000,1")

	harness.MustExec(t, c, "DROP TABLE t, r.u; ALTER TABLE u RENAME COLUMN v TO w")
	harness.NoError(t, os.WriteFile(filepath.Join(folder, "data", "public.t", "notes.txt"), nil, 0o600))
	backup("copied 3 files", "--keep", "1")
	files := glob(t, folder, "data", "*", "*.arrow*")
	if len(files) != 3 || len(glob(t, folder, "manifest-*")) != 1 || len(glob(t, folder, "data", "*", "notes.txt")) != 1 {
		t.Errorf("--keep 1 leaves %q", glob(t, folder, "*", "*", "*"))
	}
	file, err := os.Open(files[0])
	harness.NoError(t, err)
	defer file.Close()
	if r, err := ipc.NewFileReader(file); err != nil || r.Schema().Field(1).Name != "w" || r.NumRecords() == 0 {
		t.Errorf("Arrow cannot read %s: %v", files[0], err)
	}
}

func TestDamagedBackupsAreRefused(t *testing.T) {
	t.Parallel()
	s, folder := harness.StartDev(t, ":memory:"), t.TempDir()
	c := harness.Dial(t, s.Flight)
	failsWith(t, "no complete backup", "restore", folder, "--addr", s.Flight)
	harness.MustExec(t, c, "CREATE TABLE t AS SELECT i FROM generate_series(1, 1000) i")
	succeeds(t, "1000 rows", "backup", folder, "--addr", s.Flight)
	harness.MustExec(t, c, "DELETE FROM t WHERE i > 1")
	data, manifest := glob(t, folder, "data", "*", "*")[0], glob(t, folder, "manifest-*")[0]
	for _, path := range []string{data, manifest} {
		intact, err := os.ReadFile(path)
		harness.NoError(t, err)
		flipped := slices.Clone(intact)
		flipped[len(flipped)/2] ^= 1
		for _, damaged := range [][]byte{flipped, intact[:len(intact)-1], append(slices.Clone(intact), ' '), {}} {
			harness.NoError(t, os.WriteFile(path, damaged, 0o600))
			failsWith(t, path, "backup", folder, "--verify")
			failsWith(t, path, "restore", folder, "--addr", s.Flight, "--replace")
		}
		if path == manifest {
			harness.NoError(t, os.WriteFile(path, []byte(strings.Replace(string(intact), `"format": 1`, `"format": 99`, 1)), 0o600))
			failsWith(t, "it has format 99", "restore", folder, "--verify")
		}
		harness.NoError(t, os.WriteFile(path, intact, 0o600))
	}
	succeeds(t, "is intact", "backup", folder, "--verify")
	harness.NoError(t, os.Remove(data))
	failsWith(t, data+" is missing", "restore", folder, "--addr", s.Flight, "--replace")
	harness.ExpectRows(t, c, "SELECT count(*) FROM t", "1")
}

func TestANewBackupRepairsEarlierOnes(t *testing.T) {
	t.Parallel()
	s, folder := harness.StartDev(t, ":memory:"), t.TempDir()
	harness.MustExec(t, harness.Dial(t, s.Flight), "CREATE TABLE t AS SELECT i, md5(i::text) FROM generate_series(1, 300000) i")
	succeeds(t, "copied 1 file", "backup", folder, "--addr", s.Flight)
	first := glob(t, folder, "manifest-*")[0]
	harness.NoError(t, os.Remove(glob(t, folder, "data", "*", "*")[0]))
	succeeds(t, "copied 1 file", "backup", folder, "--addr", s.Flight)
	succeeds(t, "300000 rows", "restore", folder, "--addr", s.Flight, "--manifest", filepath.Base(first), "--replace")

	harness.NoError(t, os.Truncate(first, 500))
	failsWith(t, "or delete it", "backup", folder, "--addr", s.Flight, "--keep", "1")
	harness.NoError(t, os.Remove(first))
	succeeds(t, "copied 0 files", "backup", folder, "--addr", s.Flight, "--keep", "1")
	succeeds(t, "is intact", "backup", folder, "--verify")
}

func TestRestoreKeepsValues(t *testing.T) {
	t.Parallel()
	s, folder := harness.StartDev(t, ":memory:"), t.TempDir()
	c, long := harness.Dial(t, s.Flight), `"`+strings.Repeat("How was it? ", 20)+`"`
	harness.MustExec(t, c, "SET application_name = 'test'")
	harness.MustExec(t, c, `CREATE SEQUENCE up; CREATE SEQUENCE down INCREMENT -1;
		CREATE TABLE t (at timestamptz, up bigint DEFAULT nextval('up'), down bigint DEFAULT nextval('down'), `+long+` serial UNIQUE CHECK (`+long+` > 0));
		INSERT INTO t VALUES ('2020-01-01 16:00+00'); CREATE VIEW v AS SELECT * FROM t;
		SET TIME ZONE 'Asia/Tokyo'; ALTER TABLE t ADD day date GENERATED ALWAYS AS (at::date) STORED;
		RESET TIME ZONE; ALTER TABLE t ADD hour int GENERATED ALWAYS AS (extract(hour FROM at)) STORED`)
	succeeds(t, "1 row", "backup", folder, "--addr", s.Flight)
	harness.MustExec(t, c, "CREATE TABLE outside (up bigint DEFAULT nextval('up')); INSERT INTO outside DEFAULT VALUES")
	succeeds(t, "public.up keeps its position", "restore", folder, "--addr", s.Flight, "--replace")
	harness.ExpectRows(t, c, "SELECT day::text, hour, (SELECT "+long+" FROM v), nextval('up') > (SELECT up FROM outside) FROM t", "2020-01-02,16,1,true")
	harness.MustExec(t, c, "ALTER SEQUENCE down RESTART")
	succeeds(t, "restored beside.t from", "restore", folder, "--addr", s.Flight, "--table", "T", "--into", "Beside")
	harness.ExpectRows(t, c, "SELECT nextval('down') < down FROM beside.t", "true")
}

func TestRestoreGrantsNothingNew(t *testing.T) {
	t.Parallel()
	g, folder := startGuarded(t), t.TempDir()
	as := []string{folder, "--addr", g.server.Flight, "--user", "ann", "--password-file", harness.PasswordFile(t, "a")}
	harness.MustExec(t, g.ann, "CREATE SCHEMA b AUTHORIZATION bob; GRANT USAGE ON SCHEMA s TO bob; GRANT SELECT ON s.t TO bob")
	harness.MustExec(t, g.bob, "CREATE MATERIALIZED VIEW b.m AS SELECT * FROM s.t")
	harness.MustExec(t, g.ann, "REVOKE SELECT ON s.t FROM bob; ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO bob")
	succeeds(t, "50 rows", append([]string{"backup"}, as...)...)
	harness.MustExec(t, g.ann, "DROP MATERIALIZED VIEW b.m")
	succeeds(t, "50 rows", append([]string{"restore", "--replace"}, as...)...)
	harness.Refused(t, g.bob, "SELECT * FROM s.t", "42501")
	harness.Refused(t, g.bob, "REFRESH MATERIALIZED VIEW b.m", "42501")
	harness.ExpectRows(t, g.bob, "SELECT count(*) FROM b.m", "50") // as before the backup
	harness.ExpectRows(t, g.ann, "SELECT count(*) FROM s.t", "50")
}

// A restore creates tables in several sessions, and each session here creates more than one.
func TestRestoreManyTables(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	from, to, folder := harness.StartDev(t, ":memory:"), harness.StartDev(t, ":memory:"), t.TempDir()
	c := harness.Dial(t, from.Flight)
	var selects []string
	for i := range 35 {
		harness.MustExec(t, c, fmt.Sprintf("CREATE TABLE t%d AS SELECT %d AS n", i, i))
		selects = append(selects, fmt.Sprintf("SELECT n = %d AS same FROM t%d", i, i))
	}
	succeeds(t, "35 tables", "backup", folder, "--addr", from.Flight)
	succeeds(t, "35 tables", "restore", folder, "--addr", to.Flight)
	harness.ExpectRows(t, harness.Dial(t, to.Flight), "SELECT count(*) FROM ("+strings.Join(selects, " UNION ALL ")+") t WHERE same", "35")
}

func TestRestoreRefusesTablesOfOneName(t *testing.T) {
	t.Parallel()
	s, folder := harness.StartDev(t, ":memory:"), t.TempDir()
	c := harness.Dial(t, s.Flight)
	harness.MustExec(t, c, "CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE TABLE t (a int)")
	succeeds(t, "2 tables", "backup", folder, "--addr", s.Flight)
	failsWith(t, "s.t and public.t would get the same name", "restore", folder, "--addr", s.Flight, "--table", "s.t", "--table", "t", "--into", "both")
	harness.ExpectRows(t, c, "SHOW SCHEMAS", "public", "s")
}

func useS3(t *testing.T) *s3test.Server {
	s3 := s3test.Start(t)
	for _, variable := range s3.Env() {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	return s3
}

func uploadsRows(r *http.Request) bool {
	return r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, ".arrow")
}

func TestInterruptedBackupsResume(t *testing.T) {
	s3, s, place := useS3(t), harness.StartDev(t, ":memory:"), "s3://"+s3test.Bucket+"/backups"
	c := harness.Dial(t, s.Flight)
	harness.MustExec(t, c, "CREATE TABLE t (i INT PRIMARY KEY) WITH (tablets = 5); INSERT INTO t SELECT generate_series(1, 100)")
	// interrupt kills the command at the nth request that passes a test.
	interrupt := func(n int64, counts func(*http.Request) bool, args ...string) {
		cmd, started := exec.Command(harness.Binary, append(args, place, "--addr", s.Flight, "--jobs", "1")...), make(chan struct{})
		var seen atomic.Int64
		s3.Inject(func(r *http.Request) s3test.Fault {
			if <-started; !counts(r) || seen.Add(1) < n {
				return s3test.Fault{}
			}
			_ = cmd.Process.Kill() // It may have ended.
			return s3test.Fault{Status: http.StatusForbidden}
		})
		harness.NoError(t, cmd.Start())
		close(started)
		if cmd.Wait() == nil {
			t.Fatal("the command was not interrupted")
		}
		s3.Inject(nil)
	}
	interrupt(4, uploadsRows, "backup")
	failsWith(t, "no complete backup", "restore", place, "--verify")
	succeeds(t, "in 5 files; copied 2 files", "backup", place, "--addr", s.Flight)
	if keys := s3.Keys(); len(keys) != 6 {
		t.Errorf("the bucket has %q", keys)
	}
	harness.MustExec(t, c, "DELETE FROM t WHERE i > 1")
	downloads := func(r *http.Request) bool {
		return r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, ".arrow")
	}
	interrupt(5+3, downloads, "restore", "--replace") // It checks five files first.
	harness.ExpectRows(t, c, "SELECT count(*) FROM t", "1")
	succeeds(t, "100 rows", "restore", place, "--addr", s.Flight, "--replace")
	harness.ExpectRows(t, c, "SELECT count(*), sum(i) FROM t", "100,5050")
	harness.ExpectRows(t, c, "SHOW SCHEMAS", "public")
}

func TestASecondRestoreKeepsTheGrantsOfNewRoles(t *testing.T) {
	s3, from, to, place := useS3(t), harness.StartDev(t, ":memory:"), harness.StartDev(t, ":memory:"), "s3://"+s3test.Bucket+"/roles"
	harness.MustExec(t, harness.Dial(t, from.Flight), `CREATE ROLE readers; CREATE ROLE new IN ROLE readers; CREATE ROLE old IN ROLE readers;
		ALTER DEFAULT PRIVILEGES FOR ROLE new GRANT SELECT ON TABLES TO readers; ALTER DEFAULT PRIVILEGES FOR ROLE old GRANT SELECT ON TABLES TO readers;
		CREATE TABLE t AS SELECT 1 AS a`)
	succeeds(t, "1 row", "backup", place, "--addr", from.Flight)
	c := harness.Dial(t, to.Flight)
	harness.MustExec(t, c, "CREATE ROLE old; CREATE TABLE other (a int)")
	var downloads atomic.Int64
	s3.Inject(func(r *http.Request) s3test.Fault {
		if r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, ".arrow") && downloads.Add(1) > 1 { // The first is the check.
			return s3test.Fault{Status: http.StatusForbidden}
		}
		return s3test.Fault{}
	})
	failsWith(t, "no table was restored", "restore", place, "--addr", to.Flight)
	s3.Inject(nil)
	_, notes, code := harness.Command(t, "", "restore", place, "--addr", to.Flight)
	if code != 0 || !strings.Contains(notes, `GRANT "readers" TO "old"`) || !strings.Contains(notes, `FOR ROLE "old" GRANT`) || strings.Contains(notes, `"new"`) {
		t.Errorf("the second restore exits with %d:\n%s", code, notes)
	}
	harness.ExpectRows(t, c, "SELECT pg_has_role('new', 'readers', 'member'), pg_has_role('old', 'readers', 'member'), count(*) FROM skein.default_privileges", "true,false,1")
}

func TestBackupWhileTablesAreReplaced(t *testing.T) {
	s3, s := useS3(t), harness.StartDev(t, ":memory:")
	c := harness.Dial(t, s.Flight)
	harness.MustExec(t, c, "CREATE TABLE a AS SELECT 1 AS n; CREATE TABLE b AS SELECT 2 AS n; CREATE TABLE hot AS SELECT 3 AS n")
	// Each upload replaces a table. Without --retry, the backup takes no second snapshot.
	replacing := func(table string) []string {
		s3.Inject(func(r *http.Request) s3test.Fault {
			if uploadsRows(r) {
				if _, err := c.Exec(t.Context(), "CREATE OR REPLACE TABLE "+table+" AS SELECT 4 AS n"); err != nil {
					t.Error(err)
				}
			}
			return s3test.Fault{}
		})
		return []string{"backup", "s3://" + s3test.Bucket + "/" + table, "--addr", s.Flight, "--retry", "0s"}
	}
	succeeds(t, "3 rows", replacing("hot")...)
	failsWith(t, "table public.a was dropped or replaced", replacing("a")...)
	failsWith(t, "the --s3-... flags", "backup", "s3://no-such-bucket/x", "--addr", s.Flight)
}

// Each fault happens while the backup uploads a file, and transfers commit before it goes on.
func TestBackupUnderFaultsKeepsTheBanksSum(t *testing.T) {
	testtier.Long(t)
	s3, f, place := useS3(t), harness.StartClusterOf(t, harness.Workers, 2), "s3://"+s3test.Bucket+"/bank"
	f.AwaitAll()
	c, bank := harness.Dial(t, f.Flights[1]), &bankWorkload{}
	harness.AwaitNodes(t, c, harness.Workers)
	bank.create(t, c)
	load := startTxnLoad(f, bank, 3, 1, nil)
	load.awaitCommits(t, 5)
	split := func() {
		tablets, err := harness.Query(harness.Context(t), c, "SELECT min(tablet_id) FROM skein.tablets WHERE table_name LIKE '%accounts' GROUP BY table_name UNION SELECT max(tablet_id) FROM skein.tablets WHERE table_name LIKE '%accounts' GROUP BY table_name")
		harness.NoError(t, err)
		for _, id := range tablets {
			harness.MustExec(t, c, "CALL skein.split_tablet("+id+")")
		}
	}
	restartWorker := func(i int) func() {
		return func() {
			f.Workers[i].Kill()
			load.awaitCommits(t, 1)
			f.StartWorker(i)
			f.AwaitWorker(i)
		}
	}
	faults := []func(){
		restartWorker(0),
		func() { f.Gateways[0].Kill(); f.StartGateway(0); f.AwaitGateway(0) },
		func() {}, split, restartWorker(1), func() {},
	}
	uploading, resume := make(chan struct{}), make(chan struct{})
	s3.Inject(func(r *http.Request) s3test.Fault {
		if uploadsRows(r) {
			select {
			case uploading <- struct{}{}:
				<-resume
			case <-resume: // closed after the last fault
			}
		}
		return s3test.Fault{}
	})
	bank.mu.Lock()
	before := slices.DeleteFunc(slices.Clone(bank.transfers), func(x isolation.Transfer) bool { return x.Outcome != isolation.Committed })
	bank.mu.Unlock()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		out, err := exec.CommandContext(ctx, harness.Binary, "backup", place, "--addr", f.Flights[0], "--jobs", "1").CombinedOutput()
		if err == nil && !strings.Contains(string(out), "new snapshot") {
			err = errors.New("it has not noticed the loss of its gateway")
		}
		if err != nil {
			err = fmt.Errorf("%w: %s", err, out)
		}
		ended <- err
	}()
	func() {
		defer close(resume)
		for i, fault := range faults {
			select {
			case <-uploading:
			case err := <-ended:
				t.Fatalf("the backup ended before fault %d: %v", i, err)
			}
			fault()
			load.awaitCommits(t, 2)
			resume <- struct{}{}
		}
	}()
	harness.NoError(t, <-ended)
	load.stop()

	single := harness.StartDev(t, ":memory:")
	succeeds(t, "3 tables", "restore", place, "--addr", single.Flight)
	restored := harness.Dial(t, single.Flight)
	ledger, err := harness.Query(harness.Context(t), restored, "SELECT id FROM ledger")
	harness.NoError(t, err)
	want := slices.Repeat([]int{chaosBank.Opening}, chaosBank.Accounts)
	for _, x := range bank.transfers {
		if slices.Contains(ledger, fmt.Sprint(x.ID)) {
			want[x.From], want[x.To] = want[x.From]-x.Amount, want[x.To]+x.Amount
		} else if slices.Contains(before, x) {
			t.Errorf("transfer %d had committed before the backup, and is not in it", x.ID)
		}
	}
	balances := strings.Fields(strings.Trim(fmt.Sprint(want), "[]"))
	const all = "SELECT balance FROM (SELECT * FROM keyed_accounts UNION ALL SELECT * FROM keyless_accounts) a ORDER BY id"
	harness.ExpectRows(t, restored, all, balances...)

	// The backup of one process restores into the cluster, with three replicas.
	folder := t.TempDir()
	succeeds(t, "3 tables", "backup", folder, "--addr", single.Flight)
	succeeds(t, "3 tables", "restore", folder, "--addr", f.Flights[1], "--replace")
	harness.ExpectRows(t, c, all, balances...)
	harness.ExpectRows(t, c, "SELECT DISTINCT replicas FROM skein.tables", "3")
}

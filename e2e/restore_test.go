package e2e

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
	"skein/internal/testing/testtier"
)

// editBackup replaces texts in the only manifest of a folder, and seals it again.
func editBackup(t *testing.T, folder string, oldAndNew ...string) {
	t.Helper()
	path := glob(t, folder, "manifest-*")[0]
	text, err := os.ReadFile(path)
	harness.NoError(t, err)
	var sealed struct{ Backup json.RawMessage }
	harness.NoError(t, json.Unmarshal(text, &sealed))
	body := string(sealed.Backup)
	for pair := range slices.Chunk(oldAndNew, 2) {
		if !strings.Contains(body, pair[0]) {
			t.Fatalf("the manifest lacks %s", pair[0])
		}
		body = strings.ReplaceAll(body, pair[0], pair[1])
	}
	harness.NoError(t, os.WriteFile(path, fmt.Appendf(nil, "{\"format\": 1, \"sha256\": \"%x\", \"backup\": %s}\n", sha256.Sum256([]byte(body)), body), 0o600))
}

// flipBit damages a file and keeps its size.
func flipBit(t *testing.T, path string) {
	t.Helper()
	data, err := os.ReadFile(path)
	harness.NoError(t, err)
	data[len(data)/2] ^= 1
	harness.NoError(t, os.WriteFile(path, data, 0o600))
}

// exitsWith runs a command that must end with a code and print all texts.
func exitsWith(t *testing.T, want int, args []string, texts ...string) {
	t.Helper()
	stdout, stderr, code := harness.Command(t, "", args...)
	if err := harness.ContainsAll(stdout+stderr, texts...); err != nil || code != want {
		t.Fatalf("skein %q exits with %d, want %d: %v\n%s%s", args, code, want, err, stdout, stderr)
	}
}

// The edits give the backup what earlier releases could store, and today's statements refuse.
func TestRestoreJudgesNothing(t *testing.T) {
	t.Parallel()
	s, folder := harness.StartDev(t, ":memory:"), t.TempDir()
	c := harness.Dial(t, s.Flight)
	harness.MustExec(t, c, `CREATE TABLE parent (id int PRIMARY KEY, n int CONSTRAINT small CHECK (n < 777), g int GENERATED ALWAYS AS (n + 111) STORED);
		INSERT INTO parent VALUES (1, 5), (2, 6); ALTER TABLE parent ADD state varchar(55) DEFAULT 'pending';
		CREATE TABLE child (p int); INSERT INTO child VALUES (9), (9); ALTER TABLE child ADD FOREIGN KEY (p) REFERENCES parent NOT VALID; CREATE INDEX once ON child (p);
		CREATE TABLE loose (id int PRIMARY KEY, v int); CREATE VIEW unbound AS SELECT v FROM loose GROUP BY id; ALTER TABLE loose DROP CONSTRAINT loose_pkey;
		CREATE MATERIALIZED VIEW stale AS SELECT 6 / (1 - count(*)) AS n FROM loose; CREATE MATERIALIZED VIEW lost AS SELECT 6 / (1 - count(*)) AS n FROM loose WITH NO DATA;
		INSERT INTO loose VALUES (1, 1)`)
	succeeds(t, "3 tables, 5 rows, 1 materialized view with 1 row", "backup", folder, "--addr", s.Flight)
	editBackup(t, folder, " 777", " 3", "n + 111", "n + 1", `"max_length": 55`, `"max_length": 5`, `"not_valid": true`, `"not_valid": false`,
		`"name": "once",`, `"name": "once", "unique": true,`, `"unpopulated": true`, `"unpopulated": false`)
	succeeds(t, "materialized view public.lost is not populated", "restore", folder, "--addr", s.Flight, "--replace")

	harness.ExpectRows(t, c, "SELECT * FROM parent ORDER BY id", "1,5,116,pending", "2,6,117,pending")
	harness.ExpectRows(t, c, "SELECT (SELECT sum(p) FROM child), (SELECT n FROM stale), (SELECT bool_and(convalidated) FROM pg_constraint)", "18,6,true")
	harness.Refused(t, c, "SELECT * FROM unbound", "42803")
	harness.Refused(t, c, "SELECT * FROM lost", "55000")
	harness.Refused(t, c, "INSERT INTO parent VALUES (3, 5, DEFAULT, 'ok')", "23514")
	harness.Refused(t, c, "INSERT INTO parent VALUES (3, 1)", "22001")
	harness.Refused(t, c, "INSERT INTO child VALUES (8)", "23503")
	harness.Refused(t, c, "INSERT INTO child VALUES (1), (1)", "23505")
	harness.ExpectRows(t, c, "INSERT INTO parent VALUES (3, 1, DEFAULT, 'ok') RETURNING g", "2")
}

// While a restore loads its rows, a user with pg_all_access tries to slip one in.
func TestOnlySuperusersReachStagedTables(t *testing.T) {
	s3, s, place := useS3(t), harness.StartDev(t, ":memory:"), "s3://"+s3test.Bucket+"/staged"
	c, bob := harness.Dial(t, s.Flight), harness.Dial(t, s.Flight)
	harness.MustExec(t, c, "CREATE ROLE bob; CREATE TABLE t (n int CHECK (n > 0)); INSERT INTO t VALUES (1); ALTER TABLE t OWNER TO bob")
	harness.MustExec(t, bob, "SET ROLE bob")
	succeeds(t, "1 row", "backup", place, "--addr", s.Flight)
	tried := make(chan bool, 1)
	s3.Inject(func(r *http.Request) s3test.Fault {
		schemas, _ := harness.Query(t.Context(), c, "SELECT table_schema FROM skein.tables WHERE table_schema LIKE 'skein_restore%'")
		if len(schemas) == 1 && len(tried) == 0 {
			for _, statement := range []string{"INSERT INTO %s.t VALUES (-1)", "ALTER TABLE %s.t ADD x int", "CREATE OR REPLACE TABLE %s.t AS SELECT -1 AS n", "CREATE TABLE %s.u (n int)", "DROP TABLE %s.t"} {
				harness.Refused(t, bob, fmt.Sprintf(statement, schemas[0]), "42501")
			}
			tried <- true
		}
		return s3test.Fault{}
	})
	succeeds(t, "1 row", "restore", place, "--addr", s.Flight, "--replace")
	if len(tried) == 0 {
		t.Error("no table was staged")
	}
	harness.ExpectRows(t, bob, "SELECT * FROM t", "1")
	harness.Refused(t, bob, "CALL skein.stage_definition('{}')", "42501")
	harness.Refused(t, bob, "CALL skein.stage_table('{}')", "42501")
	harness.Refused(t, c, `CALL skein.stage_definition('{"table": {"schema": "public", "name": "t"}}')`, "22023")
	harness.Refused(t, c, `CALL skein.stage_table(NULL)`, "22023")
}

const shop = `CREATE TABLE good AS SELECT 1 AS n; CREATE TABLE top (id int PRIMARY KEY); INSERT INTO top VALUES (1);
	CREATE TABLE bad (id serial PRIMARY KEY, top int REFERENCES top); INSERT INTO bad (top) VALUES (1);
	CREATE TABLE child (bad int CONSTRAINT up REFERENCES bad, n int DEFAULT nextval('bad_id_seq')); INSERT INTO child VALUES (1);
	CREATE VIEW v AS SELECT * FROM bad; CREATE MATERIALIZED VIEW m AS SELECT * FROM v; CREATE VIEW fine AS SELECT * FROM good`

const relationsQuery = "SELECT string_agg(relname, ' ' ORDER BY relname) FROM pg_class WHERE relkind IN ('r', 'v', 'm', 'S') AND relnamespace = 'public'::regnamespace"

func TestRestoreGoesOnPastBadTables(t *testing.T) {
	t.Parallel()
	from, to, folder := harness.StartDev(t, ":memory:"), harness.StartDev(t, ":memory:"), t.TempDir()
	source, target := harness.Dial(t, from.Flight), harness.Dial(t, to.Flight)
	harness.MustExec(t, source, shop+"; CREATE TABLE unloadable AS SELECT 'text'::bytea AS b; CREATE TABLE undefinable (n int); CREATE INDEX sick ON undefinable (n)")
	succeeds(t, "6 tables", "backup", folder, "--addr", from.Flight)
	editBackup(t, folder, `"type": "bytea"`, `"type": "date"`, `"sick"`, `"`+strings.Repeat("x", 99)+`"`)
	restore := []string{"restore", folder, "--addr", to.Flight}
	exitsWith(t, 1, restore, "no table was restored", "public.unloadable", "--continue-on-error")
	flipBit(t, glob(t, folder, "data", "public.bad", "*")[0])
	exitsWith(t, 1, restore, "does not match its checksum", "--continue-on-error")
	exitsWith(t, 1, append(restore, "--continue-on-error"), "restored a part of the backup", "3 tables", "table public.bad: the backup is damaged", "table public.unloadable: loading",
		"table public.undefinable: defining", "view public.v: it reads public.bad", "materialized view public.m: it reads public.v", `foreign key "up" of table public.child`)
	harness.ExpectRows(t, target, relationsQuery, "bad_id_seq child fine good top")
	harness.ExpectRows(t, target, "INSERT INTO child VALUES (7) RETURNING n", "3")
	harness.ExpectRows(t, target, "SHOW SCHEMAS", "public")

	// The cluster's own version of a bad table stays, and so does what that references.
	harness.MustExec(t, source, "DELETE FROM good; DELETE FROM child; INSERT INTO top VALUES (2)")
	exitsWith(t, 1, []string{"restore", folder, "--addr", from.Flight, "--replace", "--continue-on-error"}, "table public.top: it cannot be replaced, because the cluster's table public.bad stays")
	harness.ExpectRows(t, source, "SELECT (SELECT count(*) FROM fine), (SELECT count(*) FROM child), (SELECT count(*) FROM top), (SELECT count(*) FROM v)", "1,1,2,1")
	harness.Refused(t, source, "INSERT INTO child VALUES (7)", "23503")
}

func TestExcludedTables(t *testing.T) {
	t.Parallel()
	from, to, folder := harness.StartDev(t, ":memory:"), harness.StartDev(t, ":memory:"), t.TempDir()
	source, target := harness.Dial(t, from.Flight), harness.Dial(t, to.Flight)
	harness.MustExec(t, source, shop+`; CREATE SCHEMA "Logs"; CREATE TABLE "Logs"."a*" (id serial); CREATE TABLE gone AS SELECT 1 AS n; DROP TABLE gone`)
	backup, restore := []string{"backup", folder, "--addr", from.Flight}, []string{"restore", folder, "--addr", to.Flight}
	exitsWith(t, 1, append(backup, "--exclude", "bda"), "--exclude bda names no table")
	exitsWith(t, 1, append(backup, "--exclude", "a.b.c"), "is not name or schema.name")
	harness.ExpectRows(t, source, "SELECT count(*) FROM skein.table_history WHERE table_name = 'gone'", "1")
	exitsWith(t, 0, backup, "5 tables")
	full := filepath.Base(glob(t, folder, "manifest-*")[0])
	exitsWith(t, 0, append(backup, "--exclude", "BAD", "--exclude", `"Logs".*`, "--exclude", "tmp_*"),
		"3 tables", "copied 0 files", "view public.v is left out", "materialized view public.m is left out", `foreign key "up"`, "tmp_* matches no table")
	exitsWith(t, 0, restore, "3 tables", "taken without public.bad")
	harness.ExpectRows(t, target, relationsQuery, "bad_id_seq child fine good top")
	harness.ExpectRows(t, target, "SELECT count(*) FROM pg_sequences", "1")
	exitsWith(t, 0, backup, "5 tables", "copied 0 files")
	if files := glob(t, folder, "data", "public.gone"); files != nil {
		t.Errorf("a dropped table was copied to %s", files)
	}

	harness.MustExec(t, target, "DROP TABLE child, good, top CASCADE; DROP SEQUENCE bad_id_seq")
	flipBit(t, glob(t, folder, "data", "public.good", "*")[0])
	restore = append(restore, "--manifest", full, "--exclude", "g*d")
	exitsWith(t, 0, restore, "4 tables", "view public.fine is left out")
	harness.ExpectRows(t, target, relationsQuery, "bad bad_id_seq child m top v")
	// A view on an excluded table reads the cluster's own.
	harness.MustExec(t, target, "CREATE TABLE good AS SELECT 'x' AS other, 7 AS n")
	exitsWith(t, 0, append(restore, "--replace"), "4 tables")
	harness.ExpectRows(t, target, "SELECT * FROM fine", "7")
}

func TestDamagedFilesAreCopiedAgain(t *testing.T) {
	t.Parallel()
	s, folder := harness.StartDev(t, ":memory:"), t.TempDir()
	c, backup := harness.Dial(t, s.Flight), []string{"backup", folder, "--addr", s.Flight}
	harness.MustExec(t, c, "CREATE TABLE t AS SELECT generate_series(1, 1000) AS n")
	exitsWith(t, 0, backup, "copied 1 file")
	first, damaged := filepath.Base(glob(t, folder, "manifest-*")[0]), glob(t, folder, "data", "*", "*")[0]
	flipBit(t, damaged)
	exitsWith(t, 0, backup, "copied 1 file", damaged+" does not match its checksum")
	succeeds(t, "stands in", "restore", folder, "--addr", s.Flight, "--manifest", first, "--table", "t", "--into", "r")
	harness.ExpectRows(t, c, "SELECT sum(n) FROM r.t", "500500")
	harness.MustExec(t, c, "DROP TABLE r.t")
	exitsWith(t, 0, append(backup, "--keep", "1"), "copied 0 files")
	succeeds(t, "is intact", "backup", folder, "--verify")

	// The second backup cannot be mended, because its rows are gone. The first is not pruned in its favour.
	harness.MustExec(t, c, "CREATE TABLE u AS SELECT 1 AS n")
	exitsWith(t, 0, backup, "copied 1 file")
	flipBit(t, glob(t, folder, "data", "public.u", "*")[0])
	harness.MustExec(t, c, "DROP TABLE u")
	exitsWith(t, 1, append(backup, "--keep", "2"), "the backup is complete", "cannot be restored", "public.u")
	if names := glob(t, folder, "manifest-*"); len(names) != 3 {
		t.Fatalf("the location has %q", names)
	}
	exitsWith(t, 0, append(backup, "--keep", "2"), "copied 0 files")
	if names := slices.Concat(glob(t, folder, "manifest-*"), glob(t, folder, "data", "*", "*")); len(names) != 3 {
		t.Errorf("the location has %q", names)
	}
}

func TestResumedBackupsCheckTheirFiles(t *testing.T) {
	s3, s := useS3(t), harness.StartDev(t, ":memory:")
	place := "s3://" + s3test.Bucket + "/resumed"
	backup := []string{"backup", place, "--addr", s.Flight, "--keep", "1"}
	harness.MustExec(t, harness.Dial(t, s.Flight), "CREATE TABLE t (i INT PRIMARY KEY) WITH (tablets = 2); INSERT INTO t SELECT generate_series(1, 100)")
	s3.Inject(func(r *http.Request) s3test.Fault {
		if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, ".json") {
			return s3test.Fault{Status: http.StatusForbidden}
		}
		return s3test.Fault{}
	})
	exitsWith(t, 1, backup, "manifest-")
	s3.Inject(nil)
	for range 2 { // first a file of the interrupted backup, then one of a complete backup
		key := s3.Keys()[0]
		data := s3.Get(key)
		data[len(data)/2] ^= 1
		s3.Put(key, data)
		exitsWith(t, 0, backup, "in 2 files; copied 1 file", key)
		succeeds(t, "is intact", "backup", place, "--verify")
		if keys := s3.Keys(); len(keys) != 3 {
			t.Fatalf("the bucket has %q", keys)
		}
	}
}

// Rows that have outlived their ttl in the backup are loaded like any others.
func TestRestoreOfExpiredRows(t *testing.T) {
	t.Parallel()
	s, folder := harness.StartDev(t, ":memory:"), t.TempDir()
	c := harness.Dial(t, s.Flight)
	harness.MustExec(t, c, `CREATE TABLE t (id int PRIMARY KEY, at date) WITH (tablets = 3, ttl = '777 years');
		INSERT INTO t SELECT i, CASE WHEN i > 10 THEN DATE '2000-01-01' ELSE DATE '2999-01-01' END FROM generate_series(1, 1000) i`)
	succeeds(t, "1000 rows", "backup", folder, "--addr", s.Flight)
	editBackup(t, folder, `"months": 9324`, `"months": 1`)
	succeeds(t, "1000 rows", "restore", folder, "--addr", s.Flight, "--table", "t", "--into", "rescue", "--without-ttl")
	harness.ExpectRows(t, c, "SELECT count(*), (SELECT ddl LIKE '%ttl%' FROM skein.tables WHERE table_schema = 'rescue') FROM rescue.t", "1000,false")
	harness.MustExec(t, c, "DROP SCHEMA rescue CASCADE")
	succeeds(t, "1000 rows", "restore", folder, "--addr", s.Flight, "--replace")
	harness.ExpectRows(t, c, "SELECT count(*), (SELECT ddl LIKE '%ttl = ''1 mon%' FROM skein.tables) FROM t WHERE id <= 10", "10,true")
}

func TestRestoreAtTheLimits(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	from, to, folder := harness.StartDev(t, ":memory:"), harness.StartDev(t, ":memory:"), t.TempDir()
	source, target := harness.Dial(t, from.Flight), harness.Dial(t, to.Flight)
	harness.MustExec(t, source, "SET application_name = 'test'")
	harness.MustExec(t, source, `CREATE TABLE t AS SELECT json_build_array((repeat('[', 10000) || repeat(']', 10000))::json) AS deep;
		CREATE TEMPORARY SEQUENCE s; ALTER TABLE t ADD n bigint DEFAULT nextval('s')`)
	succeeds(t, "1 row", "backup", folder, "--addr", from.Flight)
	succeeds(t, "uses a temporary sequence", "restore", folder, "--addr", to.Flight)
	harness.MustExec(t, target, "INSERT INTO t DEFAULT VALUES")
	harness.ExpectRows(t, target, "SELECT sum(length(deep::text)), sum(n) FROM t", "20002,1")

	for i := range 3 {
		harness.MustExec(t, source, fmt.Sprintf("ALTER TABLE t ADD c%d text DEFAULT '%s'", i, strings.Repeat("x", 400_000)))
	}
	failsWith(t, "the definition of table public.t has", "backup", folder, "--addr", from.Flight, "--keep", "1")
	if names := glob(t, folder, "manifest-*"); len(names) != 2 {
		t.Errorf("the location has %q", names)
	}
}

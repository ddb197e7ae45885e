package postgres

import (
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

const asAnalyst = "SET skein.integer_division = off; SET skein.column_names = preserve; "

// halving has definitions whose meaning depends on skein.integer_division. WHO stands for a prefix.
const halving = `CREATE DOMAIN WHO_small AS int CHECK (VALUE / 2 <= 4);
	CREATE TABLE WHO_t (Was int CHECK (was / 2 <> 2), Half float8 GENERATED ALWAYS AS (WAS / 2) STORED,
		drawn float8 DEFAULT (1 + 0 * random())::int / 2, fixed float8 DEFAULT 1 / 2);
	CREATE UNIQUE INDEX WHO_halves ON WHO_t ((was / 2)) WHERE was / 2 > 4;
	CREATE VIEW WHO_v AS SELECT was / 2 AS Half FROM WHO_t;
	CREATE MATERIALIZED VIEW WHO_m AS SELECT min(was) / 2 AS Half FROM WHO_t;
	CREATE FUNCTION WHO_f(n int, plus numeric DEFAULT 1 / 4) RETURNS float8 RETURN n / 2 + plus;
	CREATE POLICY positive ON WHO_t USING (was / 2 > 0);
	ALTER TABLE WHO_t ENABLE ROW LEVEL SECURITY;
	ALTER TABLE WHO_t RENAME was TO Num`

// spelled has definitions whose meaning depends on skein.column_names.
const spelled = `CREATE VIEW WHO_natural AS SELECT count(*) AS n FROM (VALUES (1), (2)) a ("ID") NATURAL JOIN (VALUES (1)) b (id);
	CREATE VIEW WHO_names (First) AS SELECT 0, sum(x), 2 AS Total FROM (VALUES (1)) v (X);
	CREATE VIEW WHO_scalar AS SELECT (SELECT count(*) FROM twins);
	CREATE POLICY WHO ON twins USING (Twin = 1)`

func TestDefinitionsKeepTheirDialect(t *testing.T) {
	t.Parallel()
	source := start(t)
	harness.MustExec(t, harness.Dial(t, source.Flight), `CREATE TABLE twins (twin int, "Twin" int); ALTER TABLE twins ENABLE ROW LEVEL SECURITY;
		INSERT INTO twins VALUES (1, 0), (0, 1), (0, 0);`+strings.ReplaceAll(halving+";"+spelled, "WHO", "plain"))
	harness.MustExec(t, harness.Dial(t, source.Flight), asAnalyst+strings.ReplaceAll(halving+";"+spelled, "WHO", "analyst"))
	mustExec(t, source.connect(t), `ALTER TABLE twins RENAME "Twin" TO other`)

	check := func(t *testing.T, s *server) {
		mustExec(t, s.connect(t), "CREATE ROLE reader; GRANT SELECT ON plain_t, analyst_t, twins TO reader")
		for _, settings := range []string{"", asAnalyst} {
			conn := s.connect(t)
			mustExec(t, conn, settings+"DELETE FROM plain_t; DELETE FROM analyst_t")
			expectRows(t, conn, "INSERT INTO plain_t VALUES (1) RETURNING *", "1|0|0|0")
			expectRows(t, conn, "INSERT INTO analyst_t VALUES (1) RETURNING *", "1|0.5|0.5|0.5")
			mustExec(t, conn, "REFRESH MATERIALIZED VIEW plain_m", "REFRESH MATERIALIZED VIEW analyst_m")
			expectRows(t, conn, "SELECT *, plain_f(1), 9::plain_small FROM plain_v, plain_m, plain_natural", "0|0|2|0|9")
			expectRows(t, conn, "SELECT *, analyst_f(1) FROM analyst_v, analyst_m, analyst_natural", "0.5|0.5|1|0.75")
			expectRows(t, conn, "SELECT row_to_json(p), row_to_json(a) FROM plain_names p, analyst_names a", `{"first":0,"sum":1,"total":2}|{"First":0,"sum(x)":1,"Total":2}`)
			expectRows(t, conn, `SELECT "(SELECT count(*) FROM twins)" FROM analyst_scalar`, "3")
			mustExec(t, conn, "INSERT INTO analyst_t VALUES (5), (10), (11)")
			for sql, code := range map[string]string{"INSERT INTO plain_t VALUES (5)": "23514", "INSERT INTO plain_t VALUES (10), (11)": "23505", "SELECT 9::analyst_small": "23514"} {
				_, err := query(t, conn, sql)
				expectCode(t, err, code)
			}
			expectRows(t, conn, "SET ROLE reader; SELECT (SELECT count(*) FROM plain_t), (SELECT count(*) FROM analyst_t), count(*) FROM twins", "0|4|2")
		}
	}
	t.Run("pg_dump", func(t *testing.T) {
		copied := start(t)
		copied.restore(t, source.dump(t))
		check(t, copied)
	})
	check(t, source)
}

func TestAnotherSpellingNeedsTheSameGrant(t *testing.T) {
	t.Parallel()
	conn := start(t).connect(t)
	mustExec(t, conn, asAnalyst+`CREATE TABLE staff (Id int PRIMARY KEY, Pay int); INSERT INTO staff VALUES (1, 2);
		CREATE ROLE clerk; REVOKE pg_all_access FROM PUBLIC; GRANT SELECT ("ID"), UPDATE (id), INSERT (ID), DELETE ON staff TO clerk`, "SET ROLE clerk")
	expectRows(t, conn, `SELECT * EXCLUDE ("PAY") FROM staff WHERE "id" = 1`, "1")
	for _, sql := range []string{
		`SELECT "PAY" FROM staff`, `SELECT id FROM staff ORDER BY "pay"`, `SELECT id FROM staff NATURAL JOIN (SELECT 2 AS PAY) p`,
		`SELECT (SELECT "pay") FROM staff`, `UPDATE staff SET "PAY" = 1`, `UPDATE staff SET id = "pay"`, `DELETE FROM staff WHERE "PAY" = 2`,
		`INSERT INTO staff (id, "pay") VALUES (2, 2)`, `INSERT INTO staff BY NAME SELECT 2 AS ID, 2 AS PAY`, `DELETE FROM staff RETURNING "pay"`,
	} {
		t.Run(sql, func(t *testing.T) {
			_, err := query(t, conn, sql)
			expectCode(t, err, "42501")
		})
	}
}

func TestReadOnlySetting(t *testing.T) {
	t.Parallel()
	s := start(t)
	conn, flight := s.connect(t), harness.Dial(t, s.Flight)
	mustExec(t, conn, `CREATE TABLE t (n int); INSERT INTO t VALUES (1); CREATE INDEX i ON t (n); CREATE SEQUENCE q; CREATE VIEW v AS TABLE t;
		CREATE MATERIALIZED VIEW m AS TABLE t; CREATE FUNCTION draw() RETURNS bigint RETURN nextval('q'); CREATE TABLE gone (n int)`, "DROP TABLE gone")
	allowed := func(statements ...string) {
		for _, sql := range statements {
			mustExec(t, conn, sql)
			harness.MustExec(t, flight, sql)
		}
	}
	refused := func(statements ...string) {
		for _, sql := range statements {
			t.Run(sql, func(t *testing.T) {
				_, err := query(t, conn, sql)
				expectCode(t, err, "25006")
				harness.Refused(t, flight, sql, "25006")
			})
		}
	}
	allowed("SET skein.read_only = on", "RESET ALL", "DISCARD ALL", "SET default_transaction_read_only = off", "BEGIN READ WRITE")
	refused("DELETE FROM t")
	allowed("ROLLBACK", "DROP TABLE IF EXISTS own", "CREATE TEMP TABLE own AS TABLE t", "CREATE TEMP VIEW seen AS TABLE own", "CREATE TEMP SEQUENCE numbers",
		"ALTER TABLE own ADD id serial", "CREATE INDEX mine ON own (n)", "INSERT INTO own VALUES (nextval('numbers'))", "UPDATE own SET n = 2",
		"WITH d AS (DELETE FROM own RETURNING n) INSERT INTO own SELECT n FROM d", "COMMENT ON TABLE own IS 'a'", "ANALYZE own", "TRUNCATE own")
	mustExec(t, s.connect(t), "ALTER ROLE ALL SET lock_timeout = '9s'") // The sessions get new defaults.
	refused("SET skein.read_only = off", "RESET skein.read_only", "SELECT set_config('skein.read_only', 'off', false)", "SELECT set_config('skein.read_only', NULL, true)",
		"INSERT INTO t VALUES (2)", "UPDATE t SET n = 2", "DELETE FROM t RETURNING n", "MERGE INTO t USING own ON true WHEN MATCHED THEN DELETE",
		"WITH d AS (DELETE FROM t RETURNING n) INSERT INTO own SELECT n FROM d", "EXPLAIN ANALYZE DELETE FROM t", "SELECT n FROM t FOR UPDATE", "TRUNCATE own, t",
		"CREATE TABLE u (n int)", "CREATE OR REPLACE TABLE t AS SELECT 2 AS n", "CREATE VIEW w AS TABLE t", "CREATE SCHEMA s", "CREATE ROLE r", "CREATE INDEX ON t (n)",
		"ALTER TABLE t ADD m int", "ALTER VIEW v RENAME TO w", "ALTER INDEX i RENAME TO k", "ALTER SEQUENCE q RESTART", "CREATE POLICY p ON t USING (true)",
		"DROP TABLE own, t CASCADE", "DROP VIEW v", "DROP INDEX i", "DROP SEQUENCE q CASCADE", "DROP FUNCTION draw", "UNDROP TABLE gone", "GRANT SELECT ON t TO PUBLIC",
		"COMMENT ON TABLE t IS 'a'", "COMMENT ON SCHEMA public IS 'a'", "REFRESH MATERIALIZED VIEW m", "VACUUM", "ANALYZE t",
		"SELECT draw()", "SELECT setval('q', 5)", "INSERT INTO own SELECT nextval('q') FROM t", "CALL skein.set_setting('numeric_rules', 'skein')")
	allowed("DROP INDEX mine", "DROP VIEW seen", "DROP TABLE own", "DROP SEQUENCE numbers")
	expectRows(t, s.connect(t), "SELECT *, nextval('q') FROM t", "1|1")
}

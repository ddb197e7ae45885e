package postgres

import (
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// TestForeignDataWrapper compares the answers of foreign tables with those of their local copies.
func TestForeignDataWrapper(t *testing.T) {
	t.Parallel()
	local, remote := startPostgreSQL(t).connect(t), start(t)
	skein := remote.connect(t)
	mustExec(t, skein,
		"CREATE TABLE sites (id int PRIMARY KEY, name varchar(10) NOT NULL, code char(3))",
		"INSERT INTO sites VALUES (0, 'apple', 'a'), (1, 'Zoo', 'z'), (2, 'éa', NULL), (3, 'Bay', 'b')",
		"CREATE TABLE geese (id bigint PRIMARY KEY, site int, mass numeric(6,2), seen timestamptz, tags text[], info jsonb, ratio float8)",
		`INSERT INTO geese SELECT i, i % 5, i / 4.0, timestamptz '2024-03-01 00:00Z' + i * interval '1 h', ARRAY['t' || i % 3], jsonb_build_object('n', i), 1 / i::float8
			FROM generate_series(1, 250) i`)
	mustExec(t, local, "CREATE EXTENSION postgres_fdw", "CREATE SCHEMA remote", "CREATE SCHEMA copied",
		fmt.Sprintf("CREATE SERVER skein FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '%s', port '%s', dbname 'skein', fdw_tuple_cost '10')", remote.host, remote.port),
		"CREATE USER MAPPING FOR CURRENT_USER SERVER skein OPTIONS (user 'skein')",
		"IMPORT FOREIGN SCHEMA public FROM SERVER skein INTO remote",
		"CREATE TABLE copied.sites AS TABLE remote.sites", "CREATE TABLE copied.geese AS TABLE remote.geese", "ANALYZE remote.geese, remote.sites", "SET search_path = remote")
	expectRows(t, local, "SELECT count(*), sum(mass), max(seen) FROM copied.geese", "250|7843.75|2024-03-11 10:00:00+00")
	expectRows(t, local, "SELECT reltuples FROM pg_class WHERE oid = 'remote.geese'::regclass", "250")
	for statement, pushed := range map[string]string{
		"SELECT * FROM geese WHERE id IN (1, 200) AND seen > '2024-03-02' AND tags @> '{t2}' AND info ->> 'n' = '200'": "WHERE",
		"SELECT name FROM sites WHERE name > 'Bay' OR code = 'b' ORDER BY name":                                        "ORDER BY",
		"SELECT id FROM geese ORDER BY mass DESC LIMIT 3 OFFSET 1":                                                     "LIMIT",
		"SELECT site, count(*), sum(mass), min(ratio) FROM geese GROUP BY site HAVING count(*) > 1 ORDER BY 1":         "GROUP BY",
		"SELECT count(*), max(s.name) FROM geese g JOIN sites s ON s.id = g.site WHERE s.name LIKE '%a%'":              "INNER JOIN",
		"SELECT g.id, s FROM geese g LEFT JOIN sites s ON s.id = g.site WHERE g.id < 6 ORDER BY 1":                     "LEFT JOIN",
		"SELECT i, (SELECT mass FROM geese WHERE id = i) FROM generate_series(1, 3) i":                                 "$1",
	} {
		plan, err := query(t, local, "EXPLAIN VERBOSE "+statement)
		harness.NoError(t, err)
		if _, sent, _ := strings.Cut(strings.Join(plan, "\n"), "Remote SQL:"); !strings.Contains(sent, pushed) {
			t.Errorf("%s: PostgreSQL sends no %s, but%s", statement, pushed, sent)
		}
		want, err := query(t, local, "BEGIN; SET LOCAL search_path = copied; "+statement)
		harness.NoError(t, err)
		mustExec(t, local, "COMMIT")
		expectRows(t, local, statement, want...)
	}
	// A merge join trusts the order of the remote rows, and a nested loop scans them again.
	for _, off := range []string{"enable_nestloop", "enable_mergejoin"} {
		mustExec(t, local, "BEGIN", "SET LOCAL enable_hashjoin = off", "SET LOCAL enable_material = off", "SET LOCAL "+off+" = off")
		expectRows(t, local, "SELECT count(s.id) FROM (VALUES ('apple'), ('Bay'), ('éa'), ('Zoo')) v(name) LEFT JOIN sites s ON s.name = v.name", "4")
		mustExec(t, local, "COMMIT")
	}

	mustExec(t, local, "INSERT INTO sites VALUES (4, 'new')", "UPDATE sites SET code = 'n' WHERE id = 4", "DELETE FROM sites WHERE id < 3",
		"BEGIN", "DELETE FROM sites", "ROLLBACK")
	_, err := query(t, local, "UPDATE sites SET code = 'x' WHERE random() < 2") // PostgreSQL needs row addresses for this.
	expectCode(t, err, "42703")
	expectRows(t, skein, "SELECT * FROM sites ORDER BY id", "3|Bay|b  ", "4|new|n  ")
}

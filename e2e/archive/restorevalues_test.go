package archive

import (
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
	"skein/internal/testing/testtier"
)

// valuePairs has two values of each type. Where SQL calls different values equal, they are such values.
var valuePairs = []struct{ sqlType, first, second string }{
	{"boolean", "true", "false"},
	{"smallint", "-32768", "1"},
	{"int", "1 + 2", "0"},
	{"bigint", "9223372036854775807", "0"},
	{"real", "'-0'", "0"},
	{"float8", "'-0'", "0"},
	{"float8", "'NaN'", "'-Infinity'"},
	{"real", "0.1", "'NaN'"},
	{"decimal(10, 2)", "-1.5", "0"},
	{"decimal(38, 9)", "12345678901234567890.123456789", "1"},
	{"text", "'it''s'", "''"},
	{"varchar(5)", "'a '", "'a'"},
	{"char(5)", "'ab'", "''"},
	{"bytea", `'\x00ff'`, "''"},
	{"date", "'infinity'", "current_date"},
	{"time(2)", "'10:00:00.126'", "'24:00'"},
	{"timestamp(0)", "'2020-01-01 10:00'", "'-infinity'"},
	{"timestamp(9)", "'2020-01-01 10:00:00.123456789'", "'1960-01-01'"},
	{"timestamptz", "now()", "'2020-01-01 10:00+02'"},
	{"interval", "'1 day'", "'24 hours'"},
	{"interval", "'infinity'", "'1 month'"},
	{"uuid", "'00000000-0000-0000-0000-000000000001'", "'ffffffff-0000-0000-0000-000000000001'"},
	{"json", `'{"a":  1}'`, `'{"a": 1}'`},
	{"jsonb", `'[1.0]'`, `'[1]'`},
	{"jsonb[]", `ARRAY['{"b": 1, "a": 2}'::jsonb]`, "'{}'"},
	{"mood", "'glad'", "'sad'"},
	{"mood[]", "'{glad,NULL}'", "'{}'"},
	{"positive", "7", "8"},
	{"float8[]", "'{-0,NULL}'", "'{0,NULL}'"},
	{"decimal(4, 1)[][]", "'{{1.5},{2}}'", "'{{1.5,2}}'"},
	{"struct(a int, b text[])", "ROW(1, ARRAY['x'])", "ROW(NULL, NULL)"},
}

func TestRestoreEveryType(t *testing.T) {
	t.Parallel()
	var columns, firsts, seconds, additions, newDefaults []string
	for i, p := range valuePairs {
		columns, firsts, seconds = append(columns, fmt.Sprintf("c%d %s", i, p.sqlType)), append(firsts, p.first), append(seconds, p.second)
		additions = append(additions, fmt.Sprintf("ADD c%d %s DEFAULT (%s), ADD null%[1]d %[2]s", i, p.sqlType, p.first))
		newDefaults = append(newDefaults, fmt.Sprintf("ALTER c%d SET DEFAULT %s, ALTER null%[1]d SET DEFAULT %[2]s", i, p.second))
	}
	list := func(parts []string) string { return strings.Join(parts, ", ") }
	source, place := startNode(t), newFolder(t)
	source.exec("CREATE TYPE mood AS ENUM ('sad', 'glad')", "CREATE DOMAIN positive AS int CHECK (VALUE > 0)",
		"CREATE TABLE typed (n int, "+list(columns)+")", "CREATE TABLE grown AS SELECT n, 'x' AS old FROM range(6) r (n)",
		"CREATE TABLE alike (n int, x float8, span interval)", "INSERT INTO alike VALUES (1, 0, '1 day'), (2, '-0', '1 day'), (3, 0, '24 hours'), (4, 0, '1 day')")
	fill := func(n int) {
		source.exec(fmt.Sprintf("INSERT INTO typed VALUES (%d, %s), (%[1]d, %[3]s)", n, list(firsts), list(seconds)), fmt.Sprintf("INSERT INTO typed (n) VALUES (%d)", n))
	}
	fill(1)
	fill(2)
	f := place.follow(source)
	fill(3)
	fill(4)
	source.exec("INSERT INTO grown VALUES (6, 'y'), (7, 'y')", "DELETE FROM grown WHERE n = 0", "ALTER TABLE grown "+list(additions),
		"DELETE FROM grown WHERE n IN (1, 6)", "INSERT INTO grown (n) VALUES (8)", "ALTER TABLE grown "+list(newDefaults), "INSERT INTO grown (n) VALUES (9)",
		"ALTER TABLE grown DROP old", "ALTER TABLE grown ADD old int DEFAULT 5", "ALTER TYPE mood ADD VALUE 'calm' BEFORE 'glad'", "ALTER TYPE mood RENAME TO temper",
		"VACUUM", "UPDATE grown SET n = 20 WHERE n = 2", "DELETE FROM typed WHERE n IN (1, 4)", "DELETE FROM alike WHERE n IN (2, 3)", "ALTER TABLE alike DROP n")
	added := source.snapshot()
	f.awaitCovered(added.at)
	if copies := f.metric("copies_total"); copies != 0 {
		t.Fatalf("%v tables were copied again, so their old rows are not replayed", copies)
	}
	source.exec("ALTER TYPE temper RENAME VALUE 'glad' TO 'happy'", "DELETE FROM grown WHERE n = 3")
	relabeled := source.snapshot()
	f.awaitCovered(relabeled.at)
	place.expectRestores(added, relabeled)
}

// One record has all moments here, so each restore stops in the middle of it.
func TestRestoreWithinARecord(t *testing.T) {
	t.Parallel()
	source, place := startNode(t), newFolder(t)
	source.exec("CREATE TABLE sales (id serial PRIMARY KEY, amount int)", "CREATE TABLE log AS SELECT n FROM range(5) r (n) ORDER BY n DESC",
		"CREATE SEQUENCE small MAXVALUE 10 CACHE 1", "CREATE SEQUENCE down INCREMENT -1",
		"CREATE MATERIALIZED VIEW total WITH (refresh = 'incremental') AS SELECT sum(amount) FROM sales",
		"CREATE MATERIALIZED VIEW later AS SELECT id FROM sales WITH NO DATA")
	f := place.follow(source, "--interval", "5m")
	source.exec("INSERT INTO sales (amount) VALUES (1), (2)", "REFRESH MATERIALIZED VIEW total", "INSERT INTO sales (amount) VALUES (4)",
		"INSERT INTO log VALUES (9), (7)", "INSERT INTO log VALUES (8)", "SELECT setval('small', 5), setval('down', -50)")
	first := source.snapshot()
	source.exec("ALTER SEQUENCE small MAXVALUE 1000", "SELECT setval('small', 500), setval('down', -1)", "DELETE FROM sales WHERE id = 1",
		"REFRESH MATERIALIZED VIEW total", "REFRESH MATERIALIZED VIEW later", "DROP TABLE log", "UNDROP TABLE log", "INSERT INTO log VALUES (6)")
	second := source.snapshot()
	source.exec("DROP TABLE sales CASCADE", "TRUNCATE log")
	f.Stop()

	target := place.restore(first.at)
	harness.NoError(t, first.compare(target))
	harness.ExpectRows(t, target.sql, "SELECT string_agg(n::text, '' ORDER BY i) FROM (SELECT n, row_number() OVER () i FROM log) r", "43210978")
	target.exec("INSERT INTO sales (amount) VALUES (8)", "REFRESH MATERIALIZED VIEW total")
	harness.ExpectRows(t, target.sql, "SELECT * FROM total", "15")
	place.expectRestores(second)
}

func TestRestoreKeepsTheOrderOfManyIngests(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	source, place := startNode(t), newFolder(t)
	source.exec("CREATE TABLE log AS SELECT n FROM range(600000) r (n)", "CREATE TABLE same AS SELECT n, 'x' AS x FROM range(2000000) r (n)")
	f := place.follow(source)
	for from := 600_000; from < 1_800_000; from += 300_000 {
		source.exec(fmt.Sprintf("INSERT INTO log SELECT n FROM range(%d, %d) r (n)", from, from+300_000))
	}
	source.exec("DELETE FROM same WHERE n % 4 > 0", "ALTER TABLE same DROP n")
	at := source.now()
	f.awaitCovered(at)
	target := place.restore(at, "--jobs", "8")
	harness.ExpectRows(t, target.sql, "SELECT count(*) FROM (SELECT n, row_number() OVER () i FROM log) r WHERE i = n + 1", "1800000")
	harness.ExpectRows(t, target.sql, "SELECT count(*) FROM same", "500000")
}

func TestRestoreToThreeWorkersAndBack(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	node, place := startNode(t), newBucket(t, s3test.Start(t).URL).encrypted()
	node.exec("CREATE TABLE accounts (id serial PRIMARY KEY, balance int) WITH (tablets = 3)", "CREATE TABLE entries (account int REFERENCES accounts ON DELETE CASCADE)")
	work := func(db *database) *snapshot {
		f := place.follow(db)
		db.exec("INSERT INTO accounts (balance) SELECT n FROM range(1000) r (n)", "INSERT INTO entries SELECT id FROM accounts, range(2)",
			"UPDATE accounts SET balance = balance + 1 WHERE id % 3 = 0", "DELETE FROM accounts WHERE balance % 5 = 0")
		defer f.Stop()
		return db.snapshot()
	}
	onNode, cluster := work(node), startCluster(t)
	_, err := place.restoreInto(cluster, "latest", "--replace", "--take-over")
	harness.NoError(t, err)
	harness.NoError(t, onNode.compare(cluster))
	place.expectRestores(work(cluster), onNode)
}

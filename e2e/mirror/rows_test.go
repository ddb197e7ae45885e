package mirror

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"skein/e2e/internal/harness"
)

// large is an expression whose value PostgreSQL stores out of line.
const large = "(SELECT string_agg(md5(g::text || random()), '') FROM generate_series(1, 300) g)"

func TestTypes(t *testing.T) {
	const values = `(true, -32768, 9223372036854775807, '-0', 0.1::float8 + 0.2, -99999999.99, 12300, E'a''"\\\n\tü', 'abc', 'ab', '\x00ff', '0044-03-15 BC', '24:00',
			'2024-02-29 01:02:03.456', '2024-06-01 12:00:00.000001+05:45', '1 year -2 days 03:00:00.000001', gen_random_uuid(), '{"a": 1,  "a":2}', '{"b": [1.50, null]}',
			'{1,NULL}', '{{1,2},{3,4}}', '{"a,b","",NULL,"NULL","\\"}', '{1.50,NULL}', '{"\\x00"}', '{"{\"a\": 1}"}', 'sad', '{ok,sad}', 1.25, '{2.50}', '10.0.0.1/8', '[1,5)', '12:00+02', 12.5, '{(1,1),(0,0);(2,2),(0,0)}', '(1,"x y")'),
		(false, 0, 0, 'NaN', '-Infinity', 0, 0, '', '', '', '', 'infinity', '00:00', '-infinity', 'infinity', '0', NULL, 'null', '""', '{}', '{}', '{}', '{}', '{}', '{}', NULL, '{}', NULL, '{}', NULL, 'empty', NULL, 0, '{}', '(,)'),
		(NULL, NULL, NULL, 1.4e-45, 5e-324, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '-178000000 years', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)`
	hundreds := "numeric(3,-2)"
	if version(t) < 15 {
		hundreds = "numeric(5)"
	}
	p := startPair(t, `CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE DOMAIN price AS numeric(6,2) CHECK (VALUE > 0); CREATE TYPE two AS (a int, b text);
		CREATE TABLE bare (a bool, b int2, c int8, d real, e float8, f numeric(10,2), g `+hundreds+`, h text, i varchar(3), j char(4), k bytea, l date, m time,
			n timestamp(3), o timestamptz, p interval, q uuid, r json, s jsonb, t int[], u int[][], v text[], w numeric(4,2)[], x bytea[], y jsonb[],
			z mood, aa mood[], ab price, ac price[], ad inet, ae int4range, af timetz, ag money, ah box[], ai two);
		ALTER TABLE bare REPLICA IDENTITY FULL; CREATE TABLE keyed (LIKE bare, id serial PRIMARY KEY); ALTER TABLE keyed ALTER u TYPE int[][];
		CREATE TABLE numbers (n numeric PRIMARY KEY, any_number numeric); INSERT INTO numbers VALUES (1.0, 'NaN'), (-1e-19, 1e100), (9999999999999999999, '-Infinity');
		CREATE SCHEMA "O'd %s"; CREATE TABLE "O'd %s"."a,b.""c" ("x y?" text, "$1%d" jsonb, u int[], f float8, ts timestamptz, b bytea, PRIMARY KEY ("x y?", "$1%d", u, f, ts, b));
		INSERT INTO "O'd %s"."a,b.""c" VALUES ('''', '{"a": 1}', '{1}', 'NaN', 'infinity', '\x00'), ('', '1', '{}', '-0', now(), '')`,
		"INSERT INTO bare VALUES "+values+"; INSERT INTO keyed VALUES "+values)
	harness.MustExec(t, p.skein, "ALTER ROLE ALL SET timezone = 'Asia/Tokyo'; ALTER ROLE ALL SET search_path = nowhere; SET TIME ZONE 'UTC'; SET search_path = public")
	p.sql("ALTER ROLE postgres SET DateStyle = 'SQL, DMY'; ALTER ROLE postgres SET extra_float_digits = -3; ALTER ROLE postgres SET bytea_output = escape")
	const odd = `"O'd %s"."a,b.""c"`
	m := p.follow("--tables", "bare,keyed, numbers", "--tables", odd, "--text", "numbers.any_number")
	p.sql("ALTER ROLE postgres RESET ALL")
	same := func() {
		t.Helper()
		for _, table := range []string{"bare", "keyed"} { // Skein has j without its padding.
			p.sameRows(`SELECT replace(replace(whole::text, '"ab  "', 'ab'), '"    "', '""') FROM `+table+" whole", "SELECT whole::text FROM "+table+" whole")
		}
	}
	same()
	p.same(odd)
	p.verify(0, nil, `"bare": equal, 3 rows`, `"keyed": equal, 3 rows`, `"numbers": equal, 3 rows`, `"a,b.""c": equal, 2 rows`)
	for _, change := range []string{"INSERT INTO %s VALUES " + values, "UPDATE %s SET c = 7", "DELETE FROM %s WHERE a"} {
		p.sql(fmt.Sprintf(change, "bare"), fmt.Sprintf(change, "keyed"))
		same()
	}
	p.sql("UPDATE "+odd+" SET u = u || 2", "UPDATE numbers SET n = 1.00 WHERE n = 1", "UPDATE numbers SET any_number = 1 / 3.0 WHERE n < 0")
	p.same(odd)
	p.sameRows("SELECT (n::numeric(38,19), any_number)::text FROM numbers", "SELECT numbers::text FROM numbers")
	harness.ExpectRows(t, p.skein, "SELECT pg_typeof(f)::text, pg_typeof(ac)::text, pg_typeof(o)::text FROM keyed LIMIT 1", "numeric,numeric[],timestamp with time zone")
	harness.ExpectRows(t, p.skein, "SELECT primary_key FROM skein.tables WHERE table_name = 'keyed'", "id")
	p.verify(0, nil, `"bare": equal, 4 rows`, `"keyed": equal, 4 rows`)
	steady(t, m)
	m.Stop()
}

func TestValuesThatDoNotFit(t *testing.T) {
	p := startPair(t)
	for i, c := range [][2]string{
		{"numeric", "1e19"}, {"numeric(5,2)", "'NaN'"}, {"numeric[]", "'{1,Infinity}'"},
		{"int[]", "'{{1}}'"}, {"int[]", "'[0:0]={1}'"}, {"interval", "'2000000000 hours'"}, {"timestamp", "'294276-01-01'"},
	} {
		table := fmt.Sprint("t", i)
		p.sql(fmt.Sprintf("CREATE TABLE %s (id int PRIMARY KEY, v %s)", table, c[0]))
		flags := []string{"--name", table, "--tables", table, "--numeric-scale", "19"}
		m := p.follow(flags...)
		p.sql(fmt.Sprintf("INSERT INTO %s VALUES (1, NULL), (2, %s)", table, c[1]))
		m.AwaitRefusal("does not fit", `"v"`, "--text")
		harness.ExpectRows(t, p.skein, "SELECT count(*) FROM "+table, "0")
		p.launch(append(flags, "--recopy")...).AwaitRefusal("does not fit")
		p.await(leftInSource, "2")
		m = p.follow(append(flags, "--text", table+".v")...)
		p.same(table)
		m.Stop()
		p.succeed("--name", table, "--drop")
	}
}

// TestRandomChanges mixes key changes and unchanged large values, within and across batches.
func TestRandomChanges(t *testing.T) {
	tables := []string{"plain", "whole_row", "indexed", "deferred", "keyless", "parted"}
	const columns = "(id int NOT NULL, n int, doc text, twice numeric(20,5) GENERATED ALWAYS AS (n / 3.0 + length(doc)) STORED)"
	p := startPair(t, "CREATE TABLE parted "+columns+" PARTITION BY HASH (id)")
	for _, table := range tables[:5] {
		p.sql("CREATE TABLE " + table + columns)
	}
	p.sql(`ALTER TABLE plain ADD PRIMARY KEY (id); ALTER TABLE whole_row ADD PRIMARY KEY (id), REPLICA IDENTITY FULL;
		CREATE UNIQUE INDEX by_id ON indexed (id); ALTER TABLE indexed REPLICA IDENTITY USING INDEX by_id;
		ALTER TABLE deferred ADD PRIMARY KEY (id) DEFERRABLE, REPLICA IDENTITY FULL; ALTER TABLE keyless REPLICA IDENTITY FULL;
		ALTER TABLE parted ADD PRIMARY KEY (id); CREATE TABLE p0 PARTITION OF parted FOR VALUES WITH (MODULUS 2, REMAINDER 0);
		CREATE TABLE p1 (doc text, twice numeric(20,5) GENERATED ALWAYS AS (n / 3.0 + length(doc)) STORED, n int, id int NOT NULL);
		ALTER TABLE parted ATTACH PARTITION p1 FOR VALUES WITH (MODULUS 2, REMAINDER 1);
		CREATE TABLE long_key (k text PRIMARY KEY, n int); ALTER TABLE long_key ALTER k SET STORAGE EXTERNAL; INSERT INTO long_key VALUES (repeat('k', 2500), 0)`)
	m := p.follow("--tables", "plain,whole_row,indexed,deferred,keyless,parted,long_key")
	random := rand.New(rand.NewPCG(1, 2))
	for range 12 {
		var texts []string
		for range 150 {
			a, b := random.IntN(12), random.IntN(12)
			changes := []string{
				"INSERT INTO %[1]s SELECT %[2]d, 0, " + large + " WHERE NOT EXISTS (SELECT FROM %[1]s WHERE id = %[2]d)",
				"INSERT INTO %[1]s SELECT %[2]d, 0, " + large + " WHERE NOT EXISTS (SELECT FROM %[1]s WHERE id = %[2]d)",
				"UPDATE %[1]s SET n = n + 1 WHERE id <= %[2]d",
				"UPDATE %[1]s SET doc = CASE WHEN n < %[3]d THEN " + large + " END WHERE id = %[2]d",
				"DELETE FROM %[1]s WHERE id = %[2]d",
				"UPDATE %[1]s SET id = -1 WHERE id = %[2]d; UPDATE %[1]s SET id = %[2]d WHERE id = %[3]d; UPDATE %[1]s SET id = %[3]d WHERE id = -1",
			}
			change := changes[random.IntN(len(changes))]
			if random.IntN(200) == 0 {
				change = "TRUNCATE %[1]s"
			}
			texts = append(texts, fmt.Sprintf(change, tables[random.IntN(len(tables))], a, b))
		}
		p.sql(append(texts, "UPDATE deferred SET id = 11 - id", "UPDATE long_key SET n = n + 1",
			"INSERT INTO keyless (id, n, doc) SELECT id, n, doc FROM keyless, generate_series(1, 2) LIMIT 4",
			"DELETE FROM keyless WHERE ctid IN (SELECT ctid FROM keyless ORDER BY id LIMIT 2)")...)
		p.same(append(tables, "long_key")...)
	}
	p.sql("INSERT INTO plain VALUES (100); TRUNCATE plain, parted, keyless; INSERT INTO plain VALUES (101)")
	p.same(tables...)
	steady(t, m)
}

func TestHugeTransactionStaysWhole(t *testing.T) {
	p := startPair(t, "CREATE TABLE t (id int PRIMARY KEY, n int, pad text); INSERT INTO t SELECT g, 1, md5(g::text) FROM generate_series(1, 100000) g",
		"CREATE TABLE docs (id int PRIMARY KEY, n int, doc text); INSERT INTO docs SELECT g, 0, "+large+" FROM generate_series(1, 1500) g")
	m := p.follow("--tables", "t,docs")
	p.sql(`UPDATE t SET n = 2; UPDATE docs SET id = -id; INSERT INTO t SELECT -id, n, pad FROM t; UPDATE t SET n = 3; UPDATE docs SET n = 1; DELETE FROM t WHERE id > 50000`)
	p.awaitOnly("SELECT sum(n) FROM t", "100000", "450000")
	p.same("t", "docs")
	steady(t, m)
}

// The small documents let the mirror collect many rows for a batch, and the large ones then exceed its bound.
func TestUnchangedValuesOfMixedSizes(t *testing.T) {
	p := startPair(t, "CREATE TABLE docs (id int PRIMARY KEY, n int, doc text); INSERT INTO docs SELECT g, 0, "+large+" FROM generate_series(1, 20) g",
		"INSERT INTO docs SELECT g, 0, repeat(md5(g::text), 32768) FROM generate_series(21, 70) g")
	m := p.follow("--tables", "docs")
	p.sql("UPDATE docs SET n = 1 WHERE id <= 20")
	p.awaitOnly("SELECT sum(n) FROM docs", "0", "20")
	p.sql("UPDATE docs SET n = 2, id = -id")
	p.awaitOnly("SELECT sum(n) FROM docs", "20", "140")
	const digests = "SELECT id || md5(doc) FROM docs"
	p.sameRows(digests, digests)
	steady(t, m)
}

func TestIdentityBesideThePrimaryKey(t *testing.T) {
	p := startPair(t, `CREATE TABLE t (id int PRIMARY KEY, a int[] NOT NULL, j jsonb NOT NULL, doc text); CREATE UNIQUE INDEX other ON t (a, j);
		ALTER TABLE t REPLICA IDENTITY USING INDEX other; INSERT INTO t SELECT g, ARRAY[g], '1.0', `+large+` FROM generate_series(1, 3) g`)
	m := p.follow("--tables", "t")
	p.sql("UPDATE t SET id = -id", "UPDATE t SET a = a || 1, j = '1.00' WHERE id = -1", "DELETE FROM t WHERE id = -2")
	p.same("t")
	steady(t, m)
}

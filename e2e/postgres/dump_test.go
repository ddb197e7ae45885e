package postgres

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// restore runs a script that must have no error.
func (s *server) restore(t *testing.T, script string) {
	t.Helper()
	s.run(t, script, pgProgram(t, "psql"), "-X", "-q", "-v", "ON_ERROR_STOP=1")
}

func (s *server) dump(t *testing.T, flags ...string) string {
	t.Helper()
	return s.run(t, "", pgProgram(t, "pg_dump"), flags...)
}

// withRoles creates the roles of the shop, which pg_dump leaves to the target.
func withRoles(t *testing.T, s *server) *server {
	mustExec(t, s.connect(t), `CREATE ROLE keeper`, `CREATE ROLE "the reader"`)
	if s.Flight != "" { // a Skein
		mustExec(t, s.connect(t), "REVOKE pg_all_access FROM PUBLIC")
	}
	return s
}

func loadShop(t *testing.T, s *server) *server {
	script, err := os.ReadFile("testdata/shop.sql")
	harness.NoError(t, err)
	withRoles(t, s).restore(t, string(script))
	return s
}

// sameLines compares two dumps, without their comments, their random keys and the order of their lines.
func sameLines(t *testing.T, got, want string) {
	t.Helper()
	surplus := map[string]int{}
	for i, text := range []string{got, want} {
		for line := range strings.Lines(regexp.MustCompile(`(?m)^(--|\\(un)?restrict).*`).ReplaceAllString(text, "")) {
			surplus[line] += 1 - 2*i
		}
	}
	for line, n := range surplus {
		if n != 0 && line != "\n" {
			t.Errorf("the copy's dump has %+d of the line %q", n, line)
		}
	}
}

// checkShop checks that a server has the rows and the behaviour of the shop. It changes rows.
func checkShop(t *testing.T, s *server) {
	t.Helper()
	c := s.connect(t)
	expectRows(t, c, "SELECT c::text FROM customers c ORDER BY id",
		`(1,a@x,ok,{small},"{a,""b c"",NULL}","{""a"": 1}",a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11,"\\x00ff",2001-02-03,"1 day",06:30:00.25,"2019-12-31 23:00:00",-1.5,NaN,t,new,2)`,
		"(2,\"b\t\\\\N\n'é\",ok,{small},,"+`"{""a"": 1}",,,2001-02-03,"1 day",,"2019-12-31 23:00:00",-1.5,0.1,t,new,)`)
	expectRows(t, c, `SELECT * FROM shop."Orders" ORDER BY id`, "10|1|2.50|4|10.00|2024-03-01 08:00:00.123456+00|100", "11|2|1.00|1|1.00|1999-12-31 23:59:00+00|105")
	expectRows(t, c, "SELECT line FROM log ORDER BY length(line)", "", `\.`, "NULL")
	expectRows(t, c, "SELECT customer, spent::numeric(9,2), n, next FROM snapshot, a_count, (SELECT max(next) AS next FROM spending) s", "1|10.00|1|3")
	expectRows(t, c, "SELECT spent FROM shop.best", "10.00")
	expectRows(t, c, "SELECT id, nextval('unused') FROM bought_by(2)", "11|-1")
	expectRows(t, c, "INSERT INTO customers (email) VALUES ('c') RETURNING id, mood, sizes, photo, born, weight, state", `3|ok|{small}|\x00|2001-02-03|-1.5|new`)
	expectRows(t, c, `INSERT INTO shop."Orders" (customer, price) VALUES (3, 7) RETURNING id, total, ticket`, "12|7.00|110")
	for statement, code := range map[string]string{
		"INSERT INTO customers (email) VALUES ('A@x')":            "23505",
		"INSERT INTO customers (id, email) VALUES (1, 'd')":       "23505",
		"UPDATE customers SET state = 'odd'":                      "23514",
		"INSERT INTO log VALUES ('long')":                         "23514",
		`INSERT INTO shop."Orders" (customer) VALUES (9)`:         "23503",
		`INSERT INTO shop."Orders" (id, customer) VALUES (99, 1)`: "428C9",
	} {
		_, err := query(t, c, statement)
		expectCode(t, err, code)
	}
	expectRows(t, c, `SELECT obj_description('customers'::regclass, 'pg_class'), col_description('customers'::regclass, 2), obj_description('lower_email'::regclass, 'pg_class'),
		(SELECT tableowner FROM pg_tables WHERE tablename = 'customers'), has_table_privilege('the reader', 'customers', 'INSERT WITH GRANT OPTION'),
		has_table_privilege('the reader', 'log', 'SELECT'), has_function_privilege('keeper', 'plus(integer, integer)', 'EXECUTE'),
		has_sequence_privilege('the reader', 'shop.ticket', 'USAGE')`, "People|it's unique|Logins|keeper|t|f|f|t")
	expectRows(t, c, "SELECT has_column_privilege('the reader', 'customers', 'id', 'UPDATE WITH GRANT OPTION'), has_column_privilege('the reader', 'customers', 'email', 'UPDATE')", "t|f")
	mustExec(t, c, "CREATE TABLE shop.later (a int)")
	expectRows(t, c, "SELECT has_table_privilege('the reader', 'shop.later', 'SELECT')", "t")
}

func TestDump(t *testing.T) {
	t.Parallel()
	required(t, "E2E_PG_BIN")
	source := loadShop(t, start(t))
	plain := source.dump(t)
	t.Run("into Skein", func(t *testing.T) {
		target := withRoles(t, start(t))
		target.restore(t, plain)
		sameLines(t, target.dump(t), plain)
		checkShop(t, target)
	})
	t.Run("into and from PostgreSQL", func(t *testing.T) {
		postgres, target := loadShop(t, startPostgreSQL(t)), withRoles(t, start(t))
		target.restore(t, postgres.dump(t))
		checkShop(t, target)
		postgres.run(t, "", pgProgram(t, "psql"), "-X", "-d", "postgres", "-c", "DROP DATABASE skein WITH (FORCE)", "-c", "CREATE DATABASE skein")
		postgres.restore(t, plain)
		checkShop(t, postgres)
	})
	archive := filepath.Join(t.TempDir(), "archive")
	for name, restore := range map[string]func(*testing.T, *server){
		"inserts": func(t *testing.T, target *server) {
			target.restore(t, source.dump(t, "--column-inserts", "--rows-per-insert=9"))
		},
		"definitions, then rows": func(t *testing.T, target *server) {
			target.restore(t, source.dump(t, "--schema-only")+source.dump(t, "--data-only"))
			mustExec(t, target.connect(t), "REFRESH MATERIALIZED VIEW snapshot", "REFRESH MATERIALIZED VIEW a_count")
		},
		"over itself": func(t *testing.T, target *server) { target.restore(t, plain+source.dump(t, "--clean", "--if-exists")) },
		"archive": func(t *testing.T, target *server) {
			source.dump(t, "-Fc", "-f", archive)
			target.run(t, "", pgProgram(t, "pg_restore"), "--exit-on-error", "-d", "skein", archive)
		},
	} {
		t.Run(name, func(t *testing.T) {
			required(t, "E2E_THOROUGH")
			target := withRoles(t, start(t))
			restore(t, target)
			sameLines(t, target.dump(t), plain)
			checkShop(t, target)
		})
	}
	t.Run("parts", func(t *testing.T) {
		tables := regexp.MustCompile(`CREATE (?:TABLE|VIEW) (\S+)`)
		for flag, want := range map[string][]string{"--table=log": {"public.log"}, "--schema=s*": {`shop."Orders"`, "shop.best"}} {
			var got []string
			for _, match := range tables.FindAllStringSubmatch(source.dump(t, flag), -1) {
				got = append(got, match[1])
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s dumps %q, want %q", flag, got, want)
			}
		}
	})
}

// TestDumpKeepsSkeinFeatures dumps what a Flight client has defined, under its own rules and zone.
func TestDumpKeepsSkeinFeatures(t *testing.T) {
	t.Parallel()
	required(t, "E2E_PG_BIN")
	source, target := start(t), start(t)
	from, to := harness.Dial(t, source.Flight), harness.Dial(t, target.Flight)
	for _, statement := range []string{
		"SET TIME ZONE 'Asia/Tokyo'",
		"CREATE TABLE hashed (a int, b int, CONSTRAINT pair PRIMARY KEY (a, b)) PARTITION BY HASH (b) WITH (tablets = 2, buckets = 16, partition_kind = 'tenant', auto_split = false)",
		"CREATE TABLE spread (a int CONSTRAINT single PRIMARY KEY) WITH (tablets = 2)",
		"CREATE TABLE ranged (day date) PARTITION BY RANGE (day) WITH (splits = '2024-01-01', ttl = '900 years', history_retention = '2 hours')",
		"CREATE TABLE worded (w text) PARTITION BY RANGE (w) WITH (splits = 'm')",
		`CREATE TABLE nested (s struct(a integer, "B" text[]), grid int[][], at timestamp(9) DEFAULT '2020-01-01 00:00:00.000000001', pause interval, n bigint)`,
		`ALTER TABLE nested ALTER n SET (arrow_type = '{"type": "uint32"}')`,
		"INSERT INTO nested VALUES (ROW(1, ARRAY['x y', NULL]), '{{1,2},{3,4}}', '2024-01-01 00:00:00.123456789', '0.000000001 s', 7)",
		"CREATE TABLE local (at timestamptz CHECK (extract(hour FROM at) = 9), day date GENERATED ALWAYS AS (at::date) STORED)",
		"INSERT INTO local VALUES ('2020-01-01 09:00')",
		"CREATE VIEW mean AS SELECT sum(n) / count(*) AS n FROM (VALUES (1::bigint), (2)) v(n)",
		"CREATE MATERIALIZED VIEW kept WITH (history_retention = '1 hour') AS SELECT avg(n) AS n FROM mean",
		"CREATE FUNCTION half() RETURNS numeric RETURN (SELECT sum(1::bigint) / 2)",
		"SET TIME ZONE 'UTC'",
	} {
		harness.MustExec(t, from, statement)
	}
	plain := source.dump(t)
	target.restore(t, plain)
	sameLines(t, target.dump(t), plain)
	for _, statement := range []string{
		"SHOW CREATE TABLE hashed", "SHOW CREATE TABLE spread", "SHOW CREATE TABLE ranged", "SHOW CREATE TABLE worded", "SHOW CREATE TABLE nested",
		"SHOW CREATE VIEW kept", "SELECT r::text FROM nested r", "SELECT l::text FROM local l", "SELECT mean.n, pg_typeof(kept.n), half() FROM mean, kept",
	} {
		want, err := harness.Query(harness.Context(t), from, statement)
		harness.NoError(t, err)
		harness.ExpectRows(t, to, statement, want...)
	}
	if !strings.Contains(plain, `SET (arrow_type='{"type": "uint32"}')`) {
		t.Error("the dump lacks the ingested type")
	}
}

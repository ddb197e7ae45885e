package postgres

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

const (
	declaredTable = `CREATE TABLE t (k char(4) PRIMARY KEY, v varchar COLLATE "C", v5 varchar(5), a char(2)[], at timestamp(2), n numeric(7,2) DEFAULT 1.5, i interval day to second);
		CREATE INDEX newest ON t (at DESC NULLS LAST, v text_pattern_ops) INCLUDE (n) WITH (fillfactor = 70); CREATE INDEX hashed ON t USING hash (v);
		INSERT INTO t (k, a) VALUES ('a ', '{b}')`
	declarations = `SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = 't'::regclass AND attnum > 0
		UNION ALL SELECT indexdef FROM pg_indexes WHERE tablename = 't' UNION ALL SELECT collation_name::text FROM information_schema.columns WHERE table_name = 't' ORDER BY 1`
)

func TestDeclarations(t *testing.T) {
	t.Parallel()
	s := start(t)
	conn, flight := s.connect(t), harness.Dial(t, s.Flight)
	mustExec(t, conn, declaredTable)
	want, err := query(t, conn, declarations)
	harness.NoError(t, err)

	t.Run("results have the types", func(t *testing.T) {
		d, err := conn.PgConn().Prepare(harness.Context(t), "", "SELECT k, v, v5, a, at, v5::text, k::char(9), k || '' FROM t WHERE k = $1", nil)
		harness.NoError(t, err)
		var got []string
		for _, f := range d.Fields {
			got = append(got, fmt.Sprint(f.DataTypeOID, f.TypeModifier))
		}
		if want := []string{"1042 8", "1043 -1", "1043 9", "1014 6", "1114 2", "25 -1", "1042 13", "25 -1"}; !slices.Equal(got, want) || d.Fields[0].TableAttributeNumber != 1 {
			t.Errorf("got %q of column %d, want %q", got, d.Fields[0].TableAttributeNumber, want)
		}
		var k string
		if err := conn.QueryRow(harness.Context(t), "SELECT k FROM t WHERE k = $1 AND k = ANY ($2)", "a  ", []string{"a "}).Scan(&k); err != nil || k != "a   " {
			t.Errorf("got %q, %v", k, err)
		}
	})
	t.Run("COPY trims and pads", func(t *testing.T) {
		_, err := conn.PgConn().CopyFrom(harness.Context(t), strings.NewReader("a   \n"), "COPY t (k) FROM STDIN")
		expectCode(t, err, "23505")
		var out strings.Builder
		if _, err := conn.PgConn().CopyTo(harness.Context(t), &out, "COPY t (k, a) TO STDOUT"); err != nil || out.String() != "a   \t{\"b \"}\n" {
			t.Errorf("got %q, %v", &out, err)
		}
	})
	t.Run("Flight keeps its released forms", func(t *testing.T) {
		harness.MustExec(t, flight, "CREATE TABLE released (c char(4), v varchar); INSERT INTO released VALUES ('a ', 'a')")
		harness.ExpectRows(t, flight, "SELECT length(c), c = 'a', pg_typeof(v), 'a '::char(4) = 'a' FROM released", "2,false,text,false")
		harness.ExpectRows(t, flight, "SELECT data_type FROM information_schema.columns WHERE table_name = 'released' ORDER BY ordinal_position", "character varying", "text")
		harness.ExpectRows(t, flight, "SELECT indkey FROM pg_index WHERE indexrelid = 'newest'::regclass", "5 2")
		harness.ExpectRows(t, flight, "SELECT k FROM t WHERE k = 'a  '", "a")
	})
	t.Run("policies ignore trailing spaces", func(t *testing.T) {
		conn := s.connect(t)
		mustExec(t, conn, `CREATE TABLE secret (k char(4)); INSERT INTO secret VALUES ('a'), ('b'); CREATE ROLE reader; GRANT ALL ON secret TO reader;
			ALTER TABLE secret ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON secret USING (k <> 'a  ')`, "SET ROLE reader")
		expectRows(t, conn, "SELECT k FROM secret", "b   ")
		_, err := query(t, conn, "INSERT INTO secret VALUES ('a ')")
		expectCode(t, err, "42501")
	})
	t.Run("SHOW CREATE TABLE", func(t *testing.T) {
		ddl, err := query(t, conn, "SHOW CREATE TABLE t")
		harness.NoError(t, err)
		target := start(t)
		mustExec(t, target.connect(t), ddl...)
		expectRows(t, target.connect(t), declarations, want...)
	})
	t.Run("a backup", func(t *testing.T) {
		folder, target := t.TempDir(), start(t)
		s.run(t, "", harness.Binary, "backup", folder, "--addr", s.Flight)
		s.run(t, "", harness.Binary, "restore", folder, "--addr", target.Flight)
		expectRows(t, target.connect(t), declarations, want...)
		expectRows(t, target.connect(t), "SELECT k FROM t WHERE k = 'a '", "a   ")
	})
	t.Run("a dump", func(t *testing.T) {
		plain := s.dump(t, "--table=t")
		for _, target := range []*server{start(t), startPostgreSQL(t)} {
			target.restore(t, strings.ReplaceAll(plain, "\nSET transaction_timeout", "\n--"))
			expectRows(t, target.connect(t), "SELECT k, a, n FROM t WHERE k = 'a '", `a   |{"b "}|1.50`)
			expectRows(t, target.connect(t), "SELECT pg_get_indexdef('newest'::regclass)",
				"CREATE INDEX newest ON public.t USING btree (at DESC NULLS LAST, v text_pattern_ops) INCLUDE (n) WITH (fillfactor='70')")
		}
	})
}

// pg_dump reads the catalog in many statements of one transaction, and takes no locks in Skein.
func TestDefinitionsOfASnapshot(t *testing.T) {
	t.Parallel()
	s := start(t)
	dumper, other := s.connect(t), s.connect(t)
	mustExec(t, other, `CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE t (a int PRIMARY KEY, b text CHECK (b <> ''), m mood); CREATE INDEX i ON t (b DESC);
		CREATE TABLE u (a int REFERENCES t); CREATE VIEW v AS SELECT a FROM u; CREATE FUNCTION f() RETURNS int RETURN 1; COMMENT ON TABLE t IS 'kept'`)
	const definitions = `SELECT pg_get_indexdef(indexrelid) FROM pg_index UNION ALL SELECT pg_get_constraintdef(oid) FROM pg_constraint
		UNION ALL SELECT concat(pg_get_viewdef(oid), obj_description(oid, 'pg_class')) FROM pg_class WHERE relname IN ('t', 'v')
		UNION ALL SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attname = 'm'
		UNION ALL SELECT pg_get_function_result(oid) FROM pg_proc WHERE proname = 'f' ORDER BY 1`
	want, err := query(t, other, definitions)
	harness.NoError(t, err)
	mustExec(t, dumper, "BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY", "SELECT count(*) FROM pg_class")
	for _, change := range []string{"ALTER TABLE t RENAME b TO c", "ALTER TABLE t ALTER c TYPE char(3)", "DROP VIEW v", "DROP FUNCTION f", "DROP TABLE u, t", "DROP TYPE mood"} {
		mustExec(t, other, change, definitions)
		expectRows(t, dumper, definitions, want...)
	}
}

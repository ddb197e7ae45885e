package postgres

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/catalog"
	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// The types are those that PostgreSQL 17 gives.
func TestComputedDecimalsArePlainNumeric(t *testing.T) {
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE sale (k int, price numeric(10,2), cost numeric(10,2), rate numeric(5,4), list numeric(6,1)[])",
		"INSERT INTO sale VALUES (1, 2.50, 1.25, 0.0725, '{1.5}')")
	columns := [][2]string{
		{"price", "numeric(10,2)"}, {"price::numeric(8,1)", "numeric(8,1)"}, {"price::numeric", "numeric"}, {"price * 2", "numeric"},
		{"-price", "numeric"}, {"round(price, 1)", "numeric"}, {"price / 3", "numeric"}, {"0.5", "numeric"}, {"max(price) OVER ()", "numeric"},
		{"coalesce(price, cost)", "numeric(10,2)"}, {"coalesce(price, 0)", "numeric"}, {"greatest(price, rate)", "numeric"},
		{"nullif(price, 0)", "numeric(10,2)"}, {"CASE WHEN k > 0 THEN price ELSE cost END", "numeric(10,2)"},
		{"CASE WHEN k > 0 THEN price END", "numeric"}, {"CASE WHEN k > 0 THEN 0.5 ELSE 1.0 END", "numeric"},
		{"(SELECT price FROM sale)", "numeric(10,2)"}, {"(SELECT sum(price) FROM sale)", "numeric"},
		{"(SELECT price FROM sale UNION SELECT cost FROM sale LIMIT 1)", "numeric(10,2)"},
		{"(SELECT price FROM sale UNION SELECT rate FROM sale LIMIT 1)", "numeric"},
		{"(WITH c AS (SELECT price + 1 AS p FROM sale) SELECT p FROM c)", "numeric"}, {"(SELECT * FROM (VALUES (1.5)) v)", "numeric"},
		{"list", "numeric(6,1)[]"}, {"list[1]", "numeric(6,1)"}, {"ARRAY[price, cost]", "numeric(10,2)[]"}, {"ARRAY[0.5]", "numeric[]"},
		{"(SELECT u FROM unnest(list) u)", "numeric"}, {"extract(year FROM DATE '2000-01-01')", "numeric"},
	}
	var list, want []string
	for i, c := range columns {
		list, want = append(list, fmt.Sprintf("%s AS c%d", c[0], i)), append(want, c[1])
	}
	selection := "SELECT " + strings.Join(list, ", ")
	mustExec(t, conn, "CREATE TABLE stored AS "+selection+" FROM sale", selection+" INTO selected FROM sale",
		"CREATE VIEW shown AS "+selection+" FROM sale", "CREATE MATERIALIZED VIEW kept AS "+selection+" FROM sale",
		"REFRESH MATERIALIZED VIEW kept", "CREATE TABLE of_view AS TABLE shown", "CREATE TABLE of_kept AS TABLE kept")
	for _, name := range []string{"stored", "selected", "shown", "kept", "of_view", "of_kept"} {
		expectRows(t, conn, "SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attnum > 0 AND attrelid = '"+name+"'::regclass ORDER BY attnum", want...)
	}
	expectRows(t, conn, "INSERT INTO of_view (c0, c15, c25) VALUES (0.125, 0.125, '{0.125}') RETURNING c0, c15, c25[1]", "0.13|0.125|0.125")
}

func TestTableOfLargeSumsKeepsThem(t *testing.T) {
	s := start(t)
	conn := s.connect(t)
	mustExec(t, conn, "CREATE TABLE totals AS SELECT sum(n) AS total FROM (VALUES (9000000000000000000), (9000000000000000000)) v(n)")
	expectRows(t, conn, "TABLE totals", "18000000000000000000")
	harness.ExpectRows(t, harness.Dial(t, s.Flight), "TABLE totals", "18000000000000000000")
	expectRows(t, conn, "INSERT INTO totals VALUES (0.5) RETURNING total", "0.5")
}

func TestEveryWriteKeepsThePlacesOfAPlainNumeric(t *testing.T) {
	const value = "0.1234567890123456789012345678"
	file := filepath.Join(t.TempDir(), "rows.csv")
	harness.NoError(t, os.WriteFile(file, []byte("1,"+value+"\n"), 0o600))
	conn := start(t, "--file-roots", filepath.Dir(file)).connect(t)
	fill := strings.NewReplacer("@value", value, "@file", file).Replace
	mustExec(t, conn, "CREATE TABLE t (k int PRIMARY KEY, n numeric, list numeric[])", "INSERT INTO t VALUES (0, 0)",
		fill("CREATE TABLE source AS SELECT @value::numeric(30,28) AS d, '@value'::text AS s"),
		fill("COPY (SELECT 1 AS k, s AS n FROM source) TO '@file.parquet'"))
	expectKept := func(how string) {
		t.Helper()
		expectRows(t, conn, "SELECT max(coalesce(list[1], n)) FROM t -- "+how, value)
		mustExec(t, conn, "DELETE FROM t", "INSERT INTO t VALUES (0, 0)")
	}
	for _, text := range []string{
		"INSERT INTO t VALUES (1, @value)", "INSERT INTO t VALUES (1, '@value')", "INSERT INTO t VALUES (1, 1, '{@value}')",
		"INSERT INTO t VALUES (1, 1, ARRAY[@value])", "INSERT INTO t SELECT 1, d FROM source", "INSERT INTO t SELECT 1, s::numeric FROM source",
		"INSERT INTO t SELECT 1, s::jsonb::numeric FROM source", "INSERT INTO t SELECT 1, 0, ARRAY[s]::numeric[] FROM source",
		"UPDATE t SET n = n + @value", "UPDATE t SET list[1] = @value", "UPDATE t SET (n, k) = (SELECT d, 0 FROM source)",
		"INSERT INTO t VALUES (0) ON CONFLICT (k) DO UPDATE SET n = @value", "MERGE INTO t USING source ON true WHEN MATCHED THEN UPDATE SET n = d",
		"ALTER TABLE t ALTER n SET DEFAULT @value; INSERT INTO t VALUES (1)",
		"COPY t (k, n) FROM '@file' (FORMAT csv, HEADER false)", "COPY t (k, n) FROM '@file.parquet'",
	} {
		mustExec(t, conn, fill(text))
		expectKept(text)
	}
	for _, oid := range []uint32{0, 1700} {
		for _, text := range []string{"INSERT INTO t VALUES (1, $1)", "INSERT INTO t SELECT 1, $1::numeric", "UPDATE t SET n = $1"} {
			harness.NoError(t, conn.PgConn().ExecParams(t.Context(), text, [][]byte{[]byte(value)}, []uint32{oid}, nil, nil).Read().Err)
			expectKept(text)
		}
	}
	_, err := conn.PgConn().CopyFrom(t.Context(), strings.NewReader("1\t"+value+"\n"), "COPY t (k, n) FROM STDIN")
	harness.NoError(t, err)
	expectKept("COPY FROM STDIN")
	mustExec(t, conn, "ALTER TABLE source ALTER d TYPE numeric, ALTER s TYPE numeric USING s::numeric",
		"ALTER TABLE source ADD g numeric GENERATED ALWAYS AS (d) STORED")
	expectRows(t, conn, "TABLE source", fill("@value|@value|@value"))
}

// The types are those of release 0.5.
func TestFlightClientsKeepTheirTypesOfNumerics(t *testing.T) {
	s := start(t)
	mustExec(t, s.connect(t), "CREATE TABLE t (n numeric, d numeric(12,2))", "INSERT INTO t VALUES (10.50, 4)",
		"CREATE VIEW v AS SELECT n, coalesce(d, 0) AS c, sqrt(d) AS root FROM t", "CREATE TABLE odd AS VALUES (1e-25), ('NaN')")
	c := harness.Dial(t, s.Flight)
	harness.ExpectRows(t, c, "SELECT n, n::text, c, c * 2, root, list_avg([n]) FROM (TABLE v)", "10.5000000000000000000,10.5000000000000000000,4.00,8.00,2,10.5")
	harness.MustExec(t, c, "CREATE TABLE copied AS TABLE odd")
	harness.ExpectRows(t, c, "SELECT column1::text FROM copied WHERE column1 > 0 ORDER BY 1", "0.0000000000000000000000001", "NaN")
	harness.Refused(t, c, "TABLE copied", "22003")
	harness.MustExec(t, c, "SET numeric_rules = 'postgresql'")
	harness.ExpectRows(t, c, "SELECT n::text, d / 8, avg(d) OVER (), sqrt(d) FROM t", "10.50,0.5000000000000000000,4.0000000000000000,2")
}

func TestIngestedDecimalStillRoundsUnderSkeinRules(t *testing.T) {
	c := harness.Dial(t, harness.StartDev(t, harness.Unpack(t, "15cc590", "dev")).Flight)
	rows, err := array.NewRecordReader(arrow.NewSchema([]arrow.Field{{Name: "n", Type: catalog.Decimal(38, 19)}}, nil), nil)
	harness.NoError(t, err)
	_, err = c.IngestWithOptions(harness.Context(t), client.Table{Name: "fine"}, client.Create, nil, rows)
	harness.NoError(t, err)
	harness.MustExec(t, c, "CALL skein.finalize_upgrade(); INSERT INTO fine VALUES (0.33333333333333333333333)")
	harness.ExpectRows(t, c, "SELECT count(*) FROM fine WHERE n = 0.3333333333333333333", "1")
	harness.Refused(t, c, "INSERT INTO fine VALUES (1e25)", "22003")
}

func TestPrintedDefinitionsKeepTheirFixedScales(t *testing.T) {
	conn := serverOf(harness.StartDev(t, harness.Unpack(t, "15cc590", "dev"), "--postgres", "127.0.0.1:0")).connect(t)
	mustExec(t, conn, "CREATE TABLE thirds (a numeric, g numeric GENERATED ALWAYS AS (a / 7) STORED, b numeric CHECK (b = a / 3))",
		"CALL skein.finalize_upgrade()")
	ddl, err := query(t, conn, "SHOW CREATE TABLE thirds")
	harness.NoError(t, err)
	for range 2 {
		expectRows(t, conn, "INSERT INTO thirds (a, b) VALUES (100, 33.3333333333333333333), (100, 100 / 3.0) RETURNING g",
			"14.2857142857142857143", "14.2857142857142857143")
		mustExec(t, conn, "DROP TABLE thirds", ddl[0])
	}
}

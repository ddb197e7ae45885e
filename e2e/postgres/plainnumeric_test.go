package postgres

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The types are those that PostgreSQL 17 gives, but for a table's quotient.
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
		want := slices.Clone(want)
		if name != "shown" && name != "kept" {
			want[6] = "numeric(38,22)" // A dump of the quotient would not fit a plain numeric.
		}
		expectRows(t, conn, "SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attnum > 0 AND attrelid = '"+name+"'::regclass ORDER BY attnum", want...)
	}
	expectRows(t, conn, "INSERT INTO of_view (c0, c15, c25) VALUES (0.125, 0.125, '{0.125}') RETURNING c0, c15, c25[1]", "0.13|0.125|0.125")
}

func TestTableOfLargeSumsKeepsThem(t *testing.T) {
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE totals AS SELECT sum(n) AS total FROM (VALUES (9000000000000000000), (9000000000000000000)) v(n)")
	expectRows(t, conn, "TABLE totals", "18000000000000000000")
	_, err := query(t, conn, "INSERT INTO totals VALUES (0.5)")
	expectCode(t, err, "22003")
}

func TestPlainNumericKeepsAValueOrRefusesIt(t *testing.T) {
	dir := t.TempDir()
	conn := start(t, "--file-roots", dir).connect(t)
	mustExec(t, conn, "CREATE TABLE t (k int PRIMARY KEY, n numeric, list numeric[], fixed numeric(38,19))", "INSERT INTO t VALUES (0, 1)")
	for i, value := range []string{"1e-25", "0.12345678901234567890123"} {
		source, file := fmt.Sprint("source", i), filepath.Join(dir, fmt.Sprint(i, ".csv"))
		if err := os.WriteFile(file, []byte("1,"+value+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		fill := strings.NewReplacer("@value", value, "@source", source, "@file", file)
		mustExec(t, conn, fill.Replace("CREATE TABLE @source AS SELECT @value::numeric(30,28) AS d, '@value'::text AS s"),
			fill.Replace("COPY (SELECT 1 AS k, s AS n FROM @source) TO '@file.parquet'"))
		for _, text := range []string{
			"INSERT INTO t VALUES (1, @value)", "INSERT INTO t VALUES (1, '@value')", "INSERT INTO t VALUES (1, 1, '{@value}')",
			"INSERT INTO t VALUES (1, 1, ARRAY[-@value])", "INSERT INTO t SELECT 1, d FROM @source", "INSERT INTO t SELECT 1, s::numeric FROM @source",
			"UPDATE t SET n = n + @value", "UPDATE t SET list[1] = @value", "UPDATE t SET (n, k) = (SELECT d, 0 FROM @source)",
			"INSERT INTO t VALUES (0) ON CONFLICT (k) DO UPDATE SET n = @value", "MERGE INTO t USING @source ON true WHEN MATCHED THEN UPDATE SET n = d",
			"ALTER TABLE t ALTER n SET DEFAULT @value", "ALTER TABLE @source ALTER d TYPE numeric", "ALTER TABLE @source ALTER s TYPE numeric USING s::numeric",
			"ALTER TABLE @source ADD g numeric GENERATED ALWAYS AS (d) STORED",
			"COPY t (k, n) FROM '@file' (FORMAT csv, HEADER false)", "COPY t (k, n) FROM '@file.parquet'",
			"SELECT s::numeric FROM @source", "SELECT s::jsonb::numeric FROM @source", "SELECT ARRAY[s]::numeric[] FROM @source",
		} {
			if _, err := query(t, conn, fill.Replace(text)); err == nil {
				t.Errorf("%s succeeds", fill.Replace(text))
			} else {
				expectCode(t, err, "22003")
			}
		}
		for _, oid := range []uint32{0, 1700} {
			for _, text := range []string{"INSERT INTO t VALUES (1, $1)", "INSERT INTO t SELECT 1, $1::numeric", "UPDATE t SET n = $1"} {
				expectCode(t, conn.PgConn().ExecParams(t.Context(), text, [][]byte{[]byte(value)}, []uint32{oid}, nil, nil).Read().Err, "22003")
			}
		}
		_, err := conn.PgConn().CopyFrom(t.Context(), strings.NewReader("1\t"+value+"\n"), "COPY t (k, n) FROM STDIN")
		expectCode(t, err, "22003")
		expectRows(t, conn, fill.Replace("SELECT round(s::numeric, 0) FROM @source"), "0")
		mustExec(t, conn, "UPDATE t SET fixed = "+value)
	}
	for _, value := range []string{"1e-25::float8", "1 / 3e20", "n * 1e-25"} {
		_, err := query(t, conn, "UPDATE t SET n = "+value)
		expectCode(t, err, "22003")
	}
	expectRows(t, conn, "SELECT count(*) FROM t WHERE n = 1", "1")
	for _, c := range [][2]string{
		{"1 / 3.0", "0.3333333333333333333"}, {"n * 1.05", "0.35"}, {"(SELECT avg(x) FROM (VALUES (1), (0), (0)) v(x))", "0.3333333333333333"},
		{"1e-19", "0.0000000000000000001"}, {"0.5000000000000000000000000", "0.5"}, {"1e-7::float8 / 3", "0.0000000333333333333"},
	} {
		expectRows(t, conn, "UPDATE t SET n = "+c[0]+" RETURNING n", c[1])
	}
}

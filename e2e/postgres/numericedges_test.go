package postgres

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

const (
	manyPlaces = "19.989999999999998436805981327779591083526611328125"
	amounts    = "(id int PRIMARY KEY, n numeric, list numeric[], wide numeric(40,15), hundreds numeric(5,-2))"
	// Only the first two rows fit the fixed types.
	insertAmounts = `INSERT INTO amounts VALUES (1, 10.50, '{1.0,NULL,2.25}', 12.5, 1249), (2, NULL, NULL, NULL, NULL),
		(3, ` + manyPlaces + `, '{1e-30}', 1e24, 0), (4, 'NaN', '{-Infinity,1e40}', 'NaN', -100)`
)

// TestNumericsInAndOut follows numerics through catalogs, files, dumps and Flight.
func TestNumericsInAndOut(t *testing.T) {
	folder := t.TempDir()
	s := start(t, "--file-roots", folder)
	conn, flight := s.connect(t), harness.Dial(t, s.Flight)
	mustExec(t, conn, "CREATE TABLE amounts "+amounts, "CREATE TABLE loaded "+amounts, insertAmounts)
	all, err := query(t, conn, "TABLE amounts ORDER BY id")
	harness.NoError(t, err)
	const takeLoaded = "WITH d AS (DELETE FROM loaded RETURNING *) TABLE d ORDER BY id"
	loads := func(t *testing.T, path string, want ...string) {
		t.Helper()
		harness.MustExec(t, flight, "COPY loaded FROM '"+path+"'")
		expectRows(t, conn, takeLoaded, want...)
		if _, stderr, code := harness.Command(t, "", "load", "--addr", s.Flight, "--table", "loaded", path); code != 0 {
			t.Fatal(stderr)
		}
		expectRows(t, conn, takeLoaded, want...)
	}
	const types = "SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = '%s'::regclass AND attnum > 1 ORDER BY attnum"
	declared := []string{"numeric", "numeric[]", "numeric(40,15)", "numeric(5,-2)"}

	t.Run("catalogs", func(t *testing.T) {
		const digits = `SELECT data_type, numeric_precision, numeric_scale FROM information_schema.columns
			WHERE table_name = 'amounts' AND column_name IN ('n', 'wide') ORDER BY column_name`
		expectRows(t, conn, fmt.Sprintf(types, "amounts"), declared...)
		expectRows(t, conn, digits, "numeric|NULL|NULL", "numeric|40|15")
		harness.ExpectRows(t, flight, digits, "numeric,38,19", "numeric,38,15")
		for _, listing := range []string{"DESCRIBE amounts", "SELECT * FROM (DESCRIBE amounts)", "SUMMARIZE SELECT * FROM amounts WHERE id < 3"} {
			rows, err := harness.Query(t.Context(), flight, listing)
			harness.NoError(t, errors.Join(err, harness.ContainsAll(strings.Join(rows, "\n"), "decimal(38,19)[]", "decimal(38,15)")))
		}
		ddl, err := flight.Ask(t.Context(), "SHOW CREATE TABLE amounts")
		harness.NoError(t, err)
		harness.MustExec(t, flight, strings.ReplaceAll(ddl, "amounts", "again"))
		expectRows(t, conn, fmt.Sprintf(types, "again"), declared...)
	})
	t.Run("client's copy", func(t *testing.T) {
		for _, format := range []string{"text", "csv", "binary"} {
			var data bytes.Buffer
			_, err := conn.PgConn().CopyTo(t.Context(), &data, "COPY amounts TO STDOUT (FORMAT "+format+")")
			harness.NoError(t, err)
			_, err = conn.PgConn().CopyFrom(t.Context(), &data, "COPY loaded FROM STDIN (FORMAT "+format+")")
			harness.NoError(t, err)
			expectRows(t, conn, takeLoaded, all...)
		}
	})
	t.Run("text files", func(t *testing.T) {
		for name, options := range map[string]string{"a.csv": "(HEADER)", "a.jsonl": ""} {
			path := filepath.Join(folder, name)
			mustExec(t, conn, "COPY amounts TO '"+path+"' "+options)
			loads(t, path, all...)
		}
		path := filepath.Join(folder, "b.csv")
		harness.MustExec(t, flight, "COPY (SELECT n FROM amounts WHERE id <> 2 ORDER BY id) TO '"+path+"'")
		if got, err := os.ReadFile(path); string(got) != "n\n10.5000000000000000000\n"+manyPlaces+"\nNaN\n" {
			t.Errorf("a Flight client's file has %q, %v", got, err)
		}
		harness.NoError(t, os.WriteFile(path, []byte("id;n\n1;1.234,50\n2;NA\n"), 0o600))
		loads(t, path, "1|1234.50|NULL|NULL|NULL", all[1])
	})
	t.Run("typed files", func(t *testing.T) {
		for _, name := range []string{"a.parquet", "a.arrow"} {
			path := filepath.Join(folder, name)
			_, err := query(t, conn, "COPY amounts TO '"+path+"'")
			harness.NoError(t, harness.ContainsAll(expectCode(t, err, "22003").Hint, "text"))
			mustExec(t, conn, "COPY (SELECT * FROM amounts WHERE id < 3) TO '"+path+"'")
			loads(t, path, "1|10.5|{1,NULL,2.25}|12.500000000000000|1200", all[1])
			mustExec(t, conn, "COPY (SELECT id, n::text, list::text[], wide::text, hundreds FROM amounts) TO '"+path+"'")
			loads(t, path, all...)
		}
		sheet, table := filepath.Join(folder, "a.xlsx"), filepath.Join(folder, "lake")
		const export = "COPY (SELECT id, n FROM amounts WHERE id < 3) TO "
		mustExec(t, conn, export+"'"+sheet+"'", export+"'"+table+"' (FORMAT iceberg, PARTITION_BY (n))")
		expectRows(t, conn, "SELECT count(*) FROM read_iceberg('"+table+"') WHERE n = 10.5", "1")
		mustExec(t, conn, "COPY loaded FROM '"+sheet+"'")
		expectRows(t, conn, "WITH d AS (DELETE FROM loaded RETURNING *) SELECT n = 10.5 FROM d ORDER BY id", "t", "NULL")
	})
	t.Run("Arrow", func(t *testing.T) {
		for _, c := range []struct {
			dt          arrow.DataType
			value, want string
		}{
			{&arrow.Decimal128Type{Precision: 10, Scale: 2}, `"10.50"`, "10.50"},
			{&arrow.Decimal128Type{Precision: 38, Scale: 19}, `"10.50"`, "10.5"},
			{&arrow.Decimal256Type{Precision: 76, Scale: 48}, `"-` + manyPlaces + `"`, "-" + manyPlaces},
			{&arrow.Decimal256Type{Precision: 76, Scale: 38}, `"12.5"`, "12.5" + strings.Repeat("0", 37)},
			{arrow.PrimitiveTypes.Float64, "1.25e-25", "0.000000000000000000000000125"},
			{arrow.PrimitiveTypes.Uint64, `"18446744073709551615"`, "18446744073709551615"},
			{arrow.BinaryTypes.String, `"NaN"`, "NaN"},
			{arrow.BinaryTypes.Binary, `"AQAAAAAAAAA="`, ""},
		} {
			schema := arrow.NewSchema([]arrow.Field{
				{Name: "id", Type: arrow.PrimitiveTypes.Int32}, {Name: "n", Type: c.dt}, {Name: "list", Type: arrow.LargeListOf(c.dt)},
			}, nil)
			text := fmt.Sprintf(`[{"id": 1, "n": %s, "list": [null, %[1]s]}]`, c.value)
			record, _, err := array.RecordFromJSON(memory.DefaultAllocator, schema, strings.NewReader(text))
			harness.NoError(t, err)
			records, err := array.NewRecordReader(schema, []arrow.RecordBatch{record})
			harness.NoError(t, err)
			_, err = flight.Ingest(t.Context(), client.Table{Name: "loaded"}, client.Append, records)
			if c.want == "" && harness.SQLState(err) == "42804" {
				continue
			}
			harness.NoError(t, err)
			want := fmt.Sprintf("1|%s|{NULL,%[1]s}|NULL|NULL", c.want)
			expectRows(t, conn, takeLoaded, want)
			_, err = flight.ExecWith(t.Context(), "INSERT INTO loaded (id, n, list) VALUES ($1, $2, $3)", record)
			harness.NoError(t, err)
			expectRows(t, conn, takeLoaded, want)
		}
	})
	t.Run("dump", func(t *testing.T) {
		mustExec(t, conn, "CREATE TABLE pairs AS SELECT ROW(id, n) AS pair FROM amounts WHERE id = 3")
		script, other := s.dump(t), start(t)
		other.restore(t, script)
		restored := other.connect(t)
		expectRows(t, restored, "TABLE pairs", "(3,"+manyPlaces+")")
		expectRows(t, restored, "TABLE amounts ORDER BY id", all...)
		expectRows(t, restored, fmt.Sprintf(types, "amounts"), declared...)
	})
}

func TestPreparedNumericsOutliveTheFinalization(t *testing.T) {
	conn := serverOf(harness.StartDev(t, harness.Unpack(t, "15cc590", "dev"), "--postgres", "127.0.0.1:0")).connect(t)
	mustExec(t, conn, "CREATE TABLE squares (n numeric PRIMARY KEY)", "INSERT INTO squares VALUES (2.25)")
	check := func() {
		for _, text := range []string{"SELECT sqrt(n) FROM squares WHERE n = $1", "UPDATE squares SET n = $1 RETURNING n / 1.5"} {
			var got float64
			if err := conn.QueryRow(t.Context(), text, 2.25).Scan(&got); err != nil || got != 1.5 {
				t.Errorf("%s: got %v, %v", text, got, err)
			}
		}
	}
	check()
	_, err := query(t, conn, "CREATE TABLE early (s struct('n numeric'))")
	expectCode(t, err, "55000")
	mustExec(t, conn, "CALL skein.finalize_upgrade()")
	check()
}

package adbc

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/arrow-adbc/go/adbc"
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/internal/harness"
)

// bindTyped binds columns named c0, c1 and so on. Each is written as a type and its
// values in JSON, such as "double 1.5, 2".
func bindTyped(t *testing.T, s adbc.Statement, columns ...string) {
	t.Helper()
	types := map[string]arrow.DataType{
		"int": arrow.PrimitiveTypes.Int64, "double": arrow.PrimitiveTypes.Float64, "text": arrow.BinaryTypes.String,
		"decimal": &arrow.Decimal128Type{Precision: 4, Scale: 3}, "seconds": arrow.FixedWidthTypes.Duration_s, "null": arrow.Null,
		"timestamp": &arrow.TimestampType{Unit: arrow.Microsecond}, "ints": arrow.ListOf(arrow.PrimitiveTypes.Int64),
	}
	var fields []arrow.Field
	var arrays []arrow.Array
	for i, column := range columns {
		name, values, _ := strings.Cut(column, " ")
		a, _, err := array.FromJSON(memory.DefaultAllocator, types[name], strings.NewReader("["+values+"]"))
		if err != nil {
			t.Fatal(err)
		}
		fields, arrays = append(fields, arrow.Field{Name: "c" + strconv.Itoa(i), Type: a.DataType(), Nullable: true}), append(arrays, a)
	}
	if err := s.Bind(harness.Context(t), array.NewRecordBatch(arrow.NewSchema(fields, nil), arrays, int64(arrays[0].Len()))); err != nil {
		t.Fatal(err)
	}
}

func TestParametersKeepTheirTypes(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	db, conn, ctx := harness.Dial(t, server.Flight), connectADBC(t, server.Flight), harness.Context(t)
	harness.MustExec(t, db, "CREATE TABLE p (id INT PRIMARY KEY, n INT, price DECIMAL(10,2), r REAL, d DATE) PARTITION BY HASH (id) WITH (tablets = 3)")
	harness.MustExec(t, db, "INSERT INTO p VALUES (1, 3, 10, 0.5, '2024-01-01')")
	prepared := map[string]adbc.Statement{}
	run := func(sql string, columns ...string) string {
		if prepared[sql] == nil {
			prepared[sql] = prepare(t, conn, sql)
		}
		bindTyped(t, prepared[sql], columns...)
		return execute(ctx, prepared[sql])
	}
	for _, c := range [][]string{ // the statement, its result, its arguments
		{"SELECT 10 / ?", "2.5", "double 4"},
		{"SELECT 10 / ?", "2", "int 4"},
		{"SELECT 10 / ?", "2", `text "4"`},
		{"SELECT 10 / nullif(?, 0)", "2.5", "double 4"},
		{"SELECT n >= ? FROM p", "true false (null)", "double 3, 3.4, null"},
		{"SELECT price * ? FROM p", "0.75", "double 0.075"},
		{"SELECT (price * ?)::text FROM p", "0.75000", `decimal "0.075"`},
		{"SELECT (price * ?)::text FROM p", "20.0000", "int 2"},
		{"SELECT id FROM p WHERE n * ? > 0", "1", "int 2000000000"},
		{"SELECT count(*) FROM p WHERE id = ?", "0", "int 4294967297"},
		{"SELECT id FROM p WHERE d = ?", "1", `text "2024-01-01"`},
		{"SELECT id FROM p WHERE d < ?", "1", `timestamp "2024-01-01 00:00:01"`},
		{"SELECT d + ? FROM p", "2024-01-03", "int 2"},
		{"SELECT id FROM p WHERE d < now() - ? AND id = ?", "1", "seconds 60", "int 1"},
		{"SELECT (? AT TIME ZONE 'Asia/Tokyo')::text", "2024-01-01 00:00:00+00", `timestamp "2024-01-01 09:00:00"`},
		{"SELECT sum(CASE WHEN n > 1 THEN ? ELSE ? END) FROM p", "1.5", "double 1.5", "int 0"},
		{"SELECT ? < ?", "true", "int 9", "int 10"},
		{"SELECT substr('abc', ?), 1 / ?", "bc,0.5", "double 2", "double 2"},
		{"SELECT id FROM p WHERE id = ANY (?)", "1", "ints [1, 4294967298]"},
		{"SELECT id FROM p WHERE $1 IS NULL OR id = $1", "1", "null null"},
		{"SELECT id FROM p WHERE $1 IS NULL OR id = $1", "", "int 2"},
		{"INSERT INTO p VALUES (2, ?, ?, ?) RETURNING n, price, r", "3,0.13,0.1", "double 2.6", "double 0.126", "double 0.1"},
		{"UPDATE p SET n = n * ? WHERE id = 2 RETURNING n", "4", "double 1.3"},
	} {
		if got := run(c[0], c[2:]...); got != c[1] {
			t.Errorf("%s with %q: got %s, want %s", c[0], c[2:], got, c[1])
		}
	}
	for sql, code := range map[string]string{"UPDATE p SET n = ?": "22003", "SELECT d = ? FROM p": "42804", "SELECT missing(?)": "42883"} {
		if got := run(sql, "double 1e20"); !strings.Contains(got, code) {
			t.Errorf("%s: got %s, want SQLSTATE %s", sql, got, code)
		}
	}

	const lookup = "SELECT n / ? FROM p WHERE id = ?"
	harness.Eventually(t, "equal plans", func(context.Context) error { // The table's size may be reported between the two.
		if got, want := run("EXPLAIN "+lookup, "double 2", "double 1"), run("EXPLAIN SELECT n / ? FROM p WHERE id = 1", "double 2"); got != want {
			return fmt.Errorf("the lookup has the plan %s, want %s", got, want)
		}
		return nil
	})
	run(lookup, "double 2", "int 1")
	hits := planRequests(t, server, "hit")
	if got := run(lookup, "double 4", "int 1"); got != "0.75" || planRequests(t, server, "hit") != hits+1 {
		t.Errorf("got %s, want 0.75 from a cached plan", got)
	}

	harness.MustExec(t, db, "CREATE TABLE rounded (c0 INT, c1 DECIMAL(4,2), c2 REAL)")
	if got := run(lookup, "double 4", "int 1"); got != "0.75" {
		t.Errorf("after a catalog change: got %s", got)
	}
	ingest := statement(t, conn, "")
	for key, value := range map[string]string{adbc.OptionKeyIngestTargetTable: "rounded", adbc.OptionKeyIngestMode: adbc.OptionValueIngestModeAppend} {
		if err := ingest.SetOption(key, value); err != nil {
			t.Fatal(err)
		}
	}
	bindTyped(t, ingest, "double 2.6", "double 0.126", "double 0.1")
	if _, err := ingest.ExecuteUpdate(ctx); err != nil {
		t.Fatal(err)
	}
	if got := execute(ctx, prepare(t, conn, "SELECT * FROM rounded")); got != "3,0.13,0.1" {
		t.Errorf("the ingest stored %s", got)
	}
}

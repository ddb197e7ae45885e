package adbc

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/apache/arrow-adbc/go/adbc"
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/google/go-cmp/cmp"

	"skein/e2e/internal/harness"
)

func TestADBC(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, t.TempDir())
	conn := connectADBC(t, server.Flight)
	ctx := harness.Context(t)

	create := statement(t, conn, "CREATE TABLE birds (id BIGINT PRIMARY KEY, name TEXT NOT NULL, mass DECIMAL(8,2))")
	if _, err := create.ExecuteUpdate(ctx); err != nil {
		t.Fatal(err)
	}
	schema := arrow.NewSchema([]arrow.Field{
		{Name: "id", Type: arrow.PrimitiveTypes.Int64},
		{Name: "name", Type: arrow.BinaryTypes.String},
		{Name: "mass", Type: &arrow.Decimal128Type{Precision: 8, Scale: 2}, Nullable: true},
	}, nil)
	rows, _, err := array.RecordFromJSON(memory.DefaultAllocator, schema, strings.NewReader(
		`[{"id":1,"name":"Akka","mass":"2418.50"},{"id":2,"name":"Bodil","mass":null},{"id":3,"name":"Caja","mass":"2117.00"}]`))
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Release()
	ingest := statement(t, conn, "")
	for key, value := range map[string]string{
		adbc.OptionKeyIngestTargetTable: "birds", adbc.OptionKeyIngestMode: adbc.OptionValueIngestModeAppend,
	} {
		if err := ingest.SetOption(key, value); err != nil {
			t.Fatal(err)
		}
	}
	if err := ingest.Bind(ctx, rows); err != nil {
		t.Fatal(err)
	}
	if n, err := ingest.ExecuteUpdate(ctx); err != nil || n != 3 {
		t.Fatalf("ingested %d rows: %v", n, err)
	}
	want := []string{"1 Akka 2418.5", "2 Bodil (null)", "3 Caja 2117"}
	if diff := cmp.Diff(want, readADBC(t, statement(t, conn, "SELECT id, name, mass FROM birds ORDER BY id"))); diff != "" {
		t.Error(diff)
	}
	got, err := conn.GetTableSchema(ctx, nil, nil, "birds")
	if err != nil {
		t.Fatal(err)
	}
	for i, f := range schema.Fields() {
		if g := got.Field(i); g.Name != f.Name || !arrow.TypeEqual(g.Type, f.Type) {
			t.Errorf("column %d is %v, want %v", i, g, f)
		}
	}
}

func TestADBCPreparedStatement(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	conn := connectADBC(t, server.Flight)
	s := statement(t, conn, "SELECT v FROM (VALUES (1), (2), (3)) AS t(v) WHERE v > ? ORDER BY v")
	ctx := harness.Context(t)
	if err := s.Prepare(ctx); err != nil {
		t.Fatal(err)
	}
	for parameter, want := range map[int32][]string{1: {"2", "3"}, 2: {"3"}} {
		b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{{Name: "1", Type: arrow.PrimitiveTypes.Int32}}, nil))
		b.Field(0).(*array.Int32Builder).Append(parameter)
		if err := s.Bind(ctx, b.NewRecordBatch()); err != nil {
			t.Fatal(err)
		}
		b.Release()
		if diff := cmp.Diff(want, readADBC(t, s)); diff != "" {
			t.Errorf("parameter %d: %s", parameter, diff)
		}
	}
}

func TestADBCErrors(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	conn := connectADBC(t, server.Flight)
	for sql, want := range map[string]struct {
		code adbc.Status
		text string
	}{
		"SELEC 1":            {adbc.StatusInvalidArgument, "42601"},
		"SELECT * FROM nope": {adbc.StatusNotFound, "42P01"},
		"SELECT 1/0":         {adbc.StatusInvalidArgument, "22012"},
	} {
		r, _, err := statement(t, conn, sql).ExecuteQuery(harness.Context(t))
		if err == nil {
			// The error is found while the rows are computed. Arrow's C stream carries an errno and a text.
			for r.Next() {
			}
			if err := r.Err(); !errors.Is(err, syscall.EINVAL) || !strings.Contains(err.Error(), want.text) {
				t.Errorf("%s: error of the rows is %v, want EINVAL with %s", sql, err, want.text)
			}
			r.Release()
			continue
		}
		var e adbc.Error
		if !errors.As(err, &e) || e.Code != want.code || !strings.Contains(e.Msg, want.text) {
			t.Errorf("%s: error is %v, want %v with %s", sql, err, want.code, want.text)
		}
	}
}

// A DELETE that is executed with several sets of parameters counts each row
// once, and an upsert sees what earlier sets wrote.
func TestChangesWithParameterSets(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, "CREATE TABLE s (id BIGINT PRIMARY KEY, v BIGINT NOT NULL) WITH (tablets = 2)")
	conn := connectADBC(t, server.Flight)
	for _, step := range []struct {
		sql  string
		ids  []int64
		rows int64
		want string
	}{
		{"INSERT INTO s VALUES (?, 1)", []int64{1, 2, 3, 4}, 4, "1,1 2,1 3,1 4,1"},
		{"UPDATE s SET v = v + 1 WHERE id = ?", []int64{1, 1, 2}, 3, "1,3 2,2 3,1 4,1"},
		{"INSERT INTO s VALUES (?, 5) ON CONFLICT (id) DO UPDATE SET v = s.v + excluded.v", []int64{1, 9, 9}, 3, "1,8 2,2 3,1 4,1 9,10"},
		{"INSERT INTO s VALUES (?, 6) ON CONFLICT (id) DO UPDATE SET v = excluded.v", []int64{4, 4, 5}, 3, "1,8 2,2 3,1 4,6 5,6 9,10"},
		{"INSERT INTO s VALUES (?, 0) ON CONFLICT DO NOTHING", []int64{1, 6, 6}, 1, "1,8 2,2 3,1 4,6 5,6 6,0 9,10"},
		{"DELETE FROM s WHERE id = ?", []int64{6, 6, 7, 9}, 2, "1,8 2,2 3,1 4,6 5,6"},
	} {
		s := statement(t, conn, step.sql)
		if err := s.Prepare(harness.Context(t)); err != nil {
			t.Fatal(err)
		}
		b := array.NewInt64Builder(memory.DefaultAllocator)
		b.AppendValues(step.ids, nil)
		ids := b.NewArray()
		rec := array.NewRecordBatch(arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil), []arrow.Array{ids}, int64(len(step.ids)))
		if err := s.Bind(harness.Context(t), rec); err != nil {
			t.Fatal(err)
		}
		affected, err := s.ExecuteUpdate(harness.Context(t))
		if err != nil || affected != step.rows {
			t.Errorf("%s: %d rows, %v; want %d", step.sql, affected, err, step.rows)
		}
		got, err := harness.Query(harness.Context(t), c, "SELECT * FROM s ORDER BY id")
		if err != nil || strings.Join(got, " ") != step.want {
			t.Errorf("after %s: %q, %v; want %q", step.sql, got, err, step.want)
		}
	}
}

// TestResultsFitClients reads rows of very different sizes: no message may be
// larger than what ADBC's drivers take.
func TestResultsFitClients(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	conn := connectADBC(t, server.Flight)
	rows := readADBC(t, statement(t, conn, "SELECT length(s) FROM (SELECT repeat('x', a) AS s FROM (VALUES (1), (1), (1), (1), (7000000), (7000000), (7000000), (15000000), (1)) t(a)) u"))
	if len(rows) != 9 {
		t.Errorf("%d rows", len(rows))
	}
	rows = readADBC(t, statement(t, conn, "SELECT repeat('x', a) AS s FROM (VALUES (1), (1), (1), (1), (7000000), (7000000), (7000000), (15000000), (1)) t(a)"))
	for i, want := range []int{1, 1, 1, 1, 7_000_000, 7_000_000, 7_000_000, 15_000_000, 1} {
		if i >= len(rows) || len(rows[i]) != want {
			t.Fatalf("row %d of %d is not of %d bytes", i, len(rows), want)
		}
	}
}

package e2e

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/arrow-adbc/go/adbc"
	"github.com/apache/arrow-adbc/go/adbc/driver/flightsql"
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/google/go-cmp/cmp"
)

func connectADBC(t *testing.T, address string) adbc.Connection {
	t.Helper()
	db, err := flightsql.NewDriver(memory.DefaultAllocator).NewDatabase(map[string]string{adbc.OptionKeyURI: "grpc://" + address})
	if err != nil {
		t.Fatal(err)
	}
	conn, err := db.Open(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(conn.Close(), db.Close()); err != nil {
			t.Error(err)
		}
	})
	return conn
}

func statement(t *testing.T, conn adbc.Connection, sql string) adbc.Statement {
	t.Helper()
	s, err := conn.NewStatement()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	if sql != "" {
		if err := s.SetSqlQuery(sql); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// readADBC returns all rows as text.
func readADBC(t *testing.T, s adbc.Statement) []string {
	t.Helper()
	r, _, err := s.ExecuteQuery(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Release()
	var rows []string
	for r.Next() {
		b := r.RecordBatch()
		for i := range int(b.NumRows()) {
			var cells []string
			for _, c := range b.Columns() {
				cells = append(cells, c.ValueStr(i))
			}
			rows = append(rows, strings.Join(cells, " "))
		}
	}
	if r.Err() != nil {
		t.Fatal(r.Err())
	}
	return rows
}

func TestADBC(t *testing.T) {
	t.Parallel()
	server := startDev(t, t.TempDir())
	conn := connectADBC(t, server.flight)
	ctx := testContext(t)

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
	server := startDev(t, ":memory:")
	conn := connectADBC(t, server.flight)
	s := statement(t, conn, "SELECT v FROM (VALUES (1), (2), (3)) AS t(v) WHERE v > ? ORDER BY v")
	ctx := testContext(t)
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
	server := startDev(t, ":memory:")
	conn := connectADBC(t, server.flight)
	for sql, want := range map[string]struct {
		code adbc.Status
		text string
	}{
		"SELEC 1":            {adbc.StatusInvalidArgument, "42601"},
		"SELECT * FROM nope": {adbc.StatusNotFound, "42P01"},
		"SELECT 1/0":         {adbc.StatusInvalidArgument, "22012"},
	} {
		r, _, err := statement(t, conn, sql).ExecuteQuery(testContext(t))
		if err == nil { // found while the rows were computed
			for r.Next() {
			}
			err = r.Err()
			r.Release()
		}
		var e adbc.Error
		if !errors.As(err, &e) || e.Code != want.code || !strings.Contains(e.Msg, want.text) {
			t.Errorf("%s: error is %v, want %v with %s", sql, err, want.code, want.text)
		}
	}
}

func TestRestartKeepsData(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	server := startDev(t, data)
	c := dial(t, server.flight)
	mustExec(t, c, "CREATE TABLE t (a BIGINT PRIMARY KEY)")
	mustExec(t, c, "INSERT INTO t VALUES (1), (2)")
	server.stop()
	server = startDev(t, data)
	got, err := query(testContext(t), dial(t, server.flight), "SELECT a FROM t ORDER BY a")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"1", "2"}, got); diff != "" {
		t.Error(diff)
	}
	server.stop()
}

// TestReadyQuickly holds the fresh start to two seconds. The best of some
// starts counts: a busy machine slows one, not all.
func TestReadyQuickly(t *testing.T) {
	const tries, limit = 5, 2.0
	best := 1e9
	for range tries {
		server := startDev(t, ":memory:")
		for _, line := range server.output {
			if rest, ok := strings.CutPrefix(line, "Skein is ready ("); ok {
				seconds, _, _ := strings.Cut(rest, " ")
				took, err := strconv.ParseFloat(seconds, 64)
				if err != nil {
					t.Fatal(err)
				}
				best = min(best, took)
			}
		}
		server.stop()
		if best < limit {
			return
		}
	}
	t.Errorf("the fastest of %d starts took %.1f s, want less than %.1f s", tries, best, limit)
}

func TestInMemoryDirectoryIsRemoved(t *testing.T) {
	t.Parallel()
	server := startDev(t, ":memory:")
	_, dir, _ := strings.Cut(server.output[len(server.output)-1], "data ")
	dir = strings.TrimSpace(dir)
	if _, err := os.Stat(dir); err != nil {
		t.Fatal(err)
	}
	server.stop()
	if _, err := os.Stat(dir); !os.IsNotExist(err) {
		t.Errorf("%s is still there: %v", dir, err)
	}
}

func TestStartupErrors(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	server := startDev(t, data)
	for _, tc := range []struct {
		name string
		args []string
		want string
	}{
		{"port taken", []string{"dev", "--data", ":memory:", "--flight", server.flight}, "in use by another process; stop it or choose another with --flight"},
		{"directory taken", []string{"dev", "--data", data, "--flight", "127.0.0.1:0", "--http", "127.0.0.1:0"}, "is held by"},
		{"bad address", []string{"dev", "--flight", "nonsense"}, `"nonsense" is not host:port`},
		{"gateway without workers", []string{"gateway"}, "workers is empty"},
		{"missing file", []string{"worker", "--config", filepath.Join(data, "nope.yaml")}, "nope.yaml"},
		{"unknown command", []string{"fly"}, `unknown command "fly"`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, stderr, code := command(t, "", tc.args...)
			if code != 1 || !strings.Contains(stderr, tc.want) {
				t.Errorf("code %d, %q; want 1 with %q", code, stderr, tc.want)
			}
		})
	}
}

func TestHealthAndMetrics(t *testing.T) {
	t.Parallel()
	server := startDev(t, ":memory:")
	mustExec(t, dial(t, server.flight), "SELECT 1")
	for path, want := range map[string]string{
		"/healthz": "ok", "/readyz": "ready", "/metrics": `skein_flight_calls_total{code="OK",method="DoGet",role="gateway"} 1`,
	} {
		r, err := http.Get("http://" + server.http + path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(r.Body)
		if err := errors.Join(err, r.Body.Close()); err != nil {
			t.Fatal(err)
		}
		if r.StatusCode != 200 || !strings.Contains(string(body), want) {
			t.Errorf("%s: %d, no %q in %d bytes", path, r.StatusCode, want, len(body))
		}
	}
	if out, stderr, code := command(t, "", "health", "--http", server.http); code != 0 || out != "ready\n" {
		t.Errorf("skein health: %d %q %q", code, out, stderr)
	}
	server.stop()
	if _, _, code := command(t, "", "health", "--http", server.http, "--live"); code != 1 {
		t.Errorf("skein health of a stopped server: %d", code)
	}
}

func TestDemo(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	for round := range 2 {
		server := startDev(t, data, "--demo")
		output := strings.Join(server.output, "\n")
		for _, want := range []string{"FROM fixes AS f JOIN geese AS g", "Pink-footed goose", "Skein is ready"} {
			if !strings.Contains(output, want) {
				t.Errorf("round %d: no %q in\n%s", round, want, output)
			}
		}
		got, err := query(testContext(t), dial(t, server.flight), "SELECT count(*) FROM fixes")
		if err != nil || len(got) != 1 || got[0] != fmt.Sprint(24*150) {
			t.Errorf("round %d: %v fixes, %v", round, got, err)
		}
		server.stop()
	}
}

package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

// TestNestedColumns loads lists and structs, into tables made by SQL and by the
// ingest, and has them carried through everything that moves rows.
func TestNestedColumns(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	server := harness.StartDev(t, data)
	c := harness.Dial(t, server.Flight)
	ingest := func(table string, mode client.Mode, fields []arrow.Field, rows string) error {
		t.Helper()
		rec, _, err := array.RecordFromJSON(memory.DefaultAllocator, arrow.NewSchema(fields, nil), strings.NewReader(rows))
		if err != nil {
			t.Fatal(err)
		}
		defer rec.Release()
		reader, err := array.NewRecordReader(rec.Schema(), []arrow.RecordBatch{rec})
		if err != nil {
			t.Fatal(err)
		}
		defer reader.Release()
		_, err = c.Ingest(harness.Context(t), client.Table{Name: table}, mode, reader)
		return err
	}
	id := arrow.Field{Name: "id", Type: arrow.PrimitiveTypes.Int64}
	column := func(name string, dt arrow.DataType) arrow.Field {
		return arrow.Field{Name: name, Type: dt, Nullable: true}
	}

	harness.MustExec(t, c, "CREATE TABLE geese (id BIGINT PRIMARY KEY, rings TEXT[], masses DECIMAL(6,2)[], counts INTEGER[]) PARTITION BY HASH (id)")
	masses := arrow.ListOf(&arrow.Decimal128Type{Precision: 2, Scale: 1})
	fields := []arrow.Field{id, column("rings", arrow.LargeListOf(arrow.BinaryTypes.LargeString)), column("masses", masses), column("counts", arrow.ListOf(arrow.PrimitiveTypes.Int64))}
	if err := ingest("geese", client.Append, fields, `[
		{"id": 1, "rings": ["a", null], "masses": ["3.5"], "counts": [2147483647]},
		{"id": 2, "rings": [], "masses": null, "counts": [null]},
		{"id": 3}]`); err != nil {
		t.Fatal(err)
	}
	track := arrow.StructOf(column("at", arrow.PrimitiveTypes.Float32), column("say \"hi\"", arrow.ListOf(arrow.PrimitiveTypes.Uint8)))
	if err := ingest("tracks", client.Create, []arrow.Field{id, column("track", track)},
		`[{"id": 1, "track": {"at": 0.5, "say \"hi\"": [1, 255]}}, {"id": 2, "track": null}]`); err != nil {
		t.Fatal(err)
	}
	harness.MustExec(t, c, "UPDATE geese SET id = id + 10 WHERE id < 3")
	check := func(c *client.Client) {
		t.Helper()
		for _, tc := range []struct {
			statement string
			want      []string
		}{
			{"SELECT * FROM geese ORDER BY id", []string{"3,,,", `11,"{a,NULL}",{3.50},{2147483647}`, "12,{},,{NULL}"}},
			{"SELECT rings FROM geese WHERE id = 12", []string{"{}"}},
			{"SELECT g.rings, t.track FROM geese g JOIN tracks t ON g.id = t.id + 10 ORDER BY g.id", []string{`"{a,NULL}","{""at"":0.5,""say \""hi\"""":[1,255]}"`, "{},"}},
			{"SELECT count(*) FROM geese WHERE masses IS NULL", []string{"2"}},
			{"SELECT data_type FROM information_schema.columns WHERE column_name = 'track'", []string{`"struct<at real, ""say """"hi"""""" smallint[]>"`}},
		} {
			if got, err := harness.Query(harness.Context(t), c, tc.statement); err != nil || !slices.Equal(got, tc.want) {
				t.Errorf("%s: %q, %v; want %q", tc.statement, got, err, tc.want)
			}
		}
	}
	check(c)
	for _, tc := range []struct {
		what string
		list arrow.DataType
		rows string
		code sqlstate.Code
	}{
		{"a larger number", arrow.ListOf(arrow.PrimitiveTypes.Int64), `[{"id": 4, "counts": [2147483648]}]`, sqlstate.NumericOutOfRange},
		{"texts", arrow.ListOf(arrow.BinaryTypes.String), `[{"id": 4, "counts": ["1"]}]`, sqlstate.DatatypeMismatch},
		{"no list", arrow.PrimitiveTypes.Int64, `[{"id": 4, "counts": 1}]`, sqlstate.DatatypeMismatch},
	} {
		err := ingest("geese", client.Append, []arrow.Field{id, column("counts", tc.list)}, tc.rows)
		if sqlstate.CodeOf(err) != tc.code || !strings.Contains(err.Error(), `"counts"`) {
			t.Errorf("%s: %v", tc.what, err)
		}
	}
	server.Stop()
	server = harness.StartDev(t, data)
	check(harness.Dial(t, server.Flight))
}

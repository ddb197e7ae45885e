package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/files/writer/writertest"
	"skein/internal/types/coltype"
)

// The test is not parallel, because writertest.Check sets flags.
func TestEveryTypeSurvivesExportAndLoad(t *testing.T) {
	r := newSQLRunner(t)
	c := harness.Dial(t, r.addr)
	schema := writertest.Schema(writertest.Types()...)
	store := func(mode client.Mode, schema *arrow.Schema, b *columnar.Batch) error {
		record, err := columnar.ToArrow(b, schema)
		if err != nil {
			return err
		}
		rows, err := array.NewRecordReader(record.Schema(), []arrow.RecordBatch{record})
		if err == nil {
			_, err = c.Ingest(harness.Context(t), client.Table{Name: "original"}, mode, rows)
		}
		return err
	}
	// Only an ingest can declare a struct column, and only SQL a JSON column.
	var structs []arrow.Field
	var others []string
	empty := new(columnar.Batch)
	for _, f := range schema.Fields() {
		if leaf, _ := coltype.Leaf(f.Type); leaf.ID() == arrow.STRUCT {
			structs, empty.Cols = append(structs, f), append(empty.Cols, columnar.NewNull(f.Type, 0))
		} else {
			others = append(others, "ADD COLUMN "+f.Name+" "+catalog.TypeName(f.Type))
		}
	}
	if err := store(client.Create, arrow.NewSchema(structs, nil), empty); err != nil {
		t.Fatal(err)
	}
	harness.MustExec(t, c, "ALTER TABLE original "+strings.Join(others, ", "))
	harness.MustExec(t, c, "CREATE TABLE loaded AS SELECT * FROM original")

	writertest.Check(t, 3, func(rt *rapid.T) {
		harness.MustExec(t, c, "TRUNCATE original")
		if err := store(client.Append, schema, writertest.Batch(rt, schema, 25)); err != nil {
			rt.Fatal(err)
		}
		want := exactRows(t, c, "original")
		for _, name := range []string{"x.parquet", "x.arrow", "x.arrows", "x.csv", "x.jsonl"} {
			path := filepath.Join(r.dir, name)
			r.ok("TRUNCATE loaded; SELECT * FROM original", "-o", path)
			if _, stderr, code := harness.Command(t, "", "load", path, "--addr", r.addr, "--table", "loaded"); code != 0 {
				rt.Fatalf("%s: %s", name, stderr)
			}
			rt.Log(name)
			writertest.Compare(rt, want, exactRows(t, c, "loaded"))
		}
	})
}

// exactRows returns the sorted rows of a table as writertest.Rows gives them.
func exactRows(t *testing.T, c *client.Client, table string) (rows []string) {
	t.Helper()
	result, err := c.Run(harness.Context(t), "SELECT * FROM "+table)
	if err != nil {
		t.Fatal(err)
	}
	defer result.Close()
	for {
		record, err := result.Next()
		if err != nil {
			t.Fatal(err)
		}
		if record == nil {
			slices.Sort(rows)
			return rows
		}
		b, err := columnar.FromRecord(record, nil)
		if err != nil {
			t.Fatal(err)
		}
		rows = append(rows, writertest.Rows(b)...)
	}
}

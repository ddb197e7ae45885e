package writer_test

import (
	"bytes"
	"context"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/files/reader"
	"skein/internal/files/source"
	"skein/internal/files/writer"
	"skein/internal/files/writer/writertest"
)

func export(name string, schema *arrow.Schema, batches []*columnar.Batch) ([]byte, error) {
	var out bytes.Buffer
	o, _ := writer.OptionsFor(name)
	w, err := writer.New(&out, schema, o)
	for i := 0; i < len(batches) && err == nil; i++ {
		err = w.Write(batches[i])
	}
	if err == nil {
		err = w.Close()
	}
	return out.Bytes(), err
}

// load reads a file for a table, without options.
func load(f source.File, table *arrow.Schema) (rows []string, err error) {
	ctx := context.Background()
	dataset, err := reader.Inspect(ctx, []source.File{f}, reader.Options{Table: table})
	if err != nil {
		return nil, err
	}
	batches, err := reader.Open(ctx, f, dataset.Schema, dataset.Layouts[0], reader.ReadOptions{})
	if err != nil {
		return nil, err
	}
	for {
		b, err := batches.Next()
		if b == nil || err != nil {
			_ = batches.Close() // the rows are read
			return rows, err
		}
		rows = append(rows, writertest.Rows(b)...)
	}
}

func TestEveryTypeSurvivesExportAndLoad(t *testing.T) {
	types := writertest.Types()
	for _, name := range []string{"x.parquet", "x.arrow", "x.arrows", "x.csv", "x.tsv.gz", "x.jsonl", "x.json.zst"} {
		check := func(t *rapid.T, types ...arrow.DataType) {
			schema := writertest.Schema(types...)
			batches := writertest.Batches(t, schema)
			data, err := export(name, schema, batches)
			if err != nil {
				t.Fatal(err)
			}
			t.Logf("%v: %.2000q", types, data)
			got, err := load(source.Memory(name, data), schema)
			if err != nil {
				t.Fatal(err)
			}
			writertest.Compare(t, writertest.Rows(batches...), got)
		}
		t.Run(name+"/all", func(t *testing.T) {
			writertest.Check(t, 10, func(t *rapid.T) { check(t, types...) })
		})
		// Detecting the dialect is hardest with few columns, and with text.
		t.Run(name+"/few", func(t *testing.T) {
			column := rapid.OneOf(rapid.Just(catalog.Text), rapid.SampledFrom(types))
			writertest.Check(t, 200, func(t *rapid.T) { check(t, rapid.SliceOfN(column, 1, 3).Draw(t, "types")...) })
		})
	}
}

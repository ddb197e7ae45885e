package writer

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/coltype"
	"skein/internal/files/writer/writertest"
)

func openParquet(t fataler, data []byte) *file.Reader {
	r, err := file.NewParquetReader(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// Arrow's own reader shares no code with the levels and conversions of the writer.
func TestParquetIsReadByArrow(t *testing.T) {
	var types []arrow.DataType
	for _, dt := range writertest.Types() {
		if name := catalog.TypeName(dt); !strings.Contains(name, "interval") && !strings.Contains(name, "(0)") {
			types = append(types, dt)
		}
	}
	schema := writertest.Schema(types...)
	writertest.Check(t, 20, func(t *rapid.T) {
		b := writertest.Batch(t, schema, rapid.IntRange(0, 9).Draw(t, "rows"))
		data := write(t, schema, Options{Format: Parquet, Parallelism: 3}, b)
		all, err := pqarrow.ReadTable(context.Background(), bytes.NewReader(data), nil, pqarrow.ArrowReadProperties{}, memory.DefaultAllocator)
		if err != nil {
			t.Fatal(err)
		}
		got := []string{}
		for r := array.NewTableReader(all, -1); r.Next(); {
			read, err := columnar.FromRecord(r.RecordBatch(), nil)
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, writertest.Rows(read)...)
		}
		if diff := cmp.Diff(writertest.Rows(b), got); diff != "" {
			t.Fatal(diff)
		}
	})
}

func TestParquetStatistics(t *testing.T) {
	types := []arrow.DataType{catalog.Text, catalog.Bytea, catalog.UUID, catalog.BigInt, catalog.Decimal(38, 0)}
	schema := writertest.Schema(types...)
	writertest.Check(t, 300, func(t *rapid.T) {
		batches := []*columnar.Batch{writertest.Batch(t, schema, 2), writertest.Batch(t, schema, 1), writertest.Batch(t, schema, 2)}
		group := openParquet(t, write(t, schema, Options{Format: Parquet}, batches...)).MetaData().RowGroup(0)
		for i, dt := range types {
			var values [][]byte
			for _, b := range batches {
				for v, row := b.Cols[i], 0; row < b.Len; row++ {
					if width := columnar.Width(dt); !v.IsNull(row) && width > 0 {
						values = append(values, v.Data[row*width:][:width])
					} else if !v.IsNull(row) {
						values = append(values, v.BytesAt(row))
					}
				}
			}
			chunk, err := group.ColumnChunk(i)
			if err != nil {
				t.Fatal(err)
			}
			stats, err := chunk.Statistics()
			if err != nil || stats.NullCount() != int64(5-len(values)) || stats.HasMinMax() != (len(values) > 0) {
				t.Fatalf("%s: %+v, %v for %q", dt, stats, err, values)
			}
			if len(values) == 0 {
				continue
			}
			low, high := bytes.Clone(stats.EncodeMin()), bytes.Clone(stats.EncodeMax())
			if dt.ID() == arrow.DECIMAL128 {
				slices.Reverse(low)
				slices.Reverse(high)
			}
			if compare := coltype.Of(dt).Compare; !bytes.Equal(low, slices.MinFunc(values, compare)) || !bytes.Equal(high, slices.MaxFunc(values, compare)) {
				t.Fatalf("%s: %q to %q for %q", dt, low, high, values)
			}
		}
	})
}

func TestParquetRowGroupsAreBounded(t *testing.T) {
	for _, c := range []struct{ valueBytes, batches, groups int }{
		{1, 2*rowGroupRows/columnar.BatchRows + 1, 3},
		{rowGroupBytes / 2 / columnar.BatchRows, 3, 2},
	} {
		b := &columnar.Batch{Len: columnar.BatchRows, Cols: []*columnar.Vector{columnar.NewConst(catalog.Bytea, make([]byte, c.valueBytes), columnar.BatchRows)}}
		r := openParquet(t, write(t, writertest.Schema(catalog.Bytea), Options{Format: Parquet}, slices.Repeat([]*columnar.Batch{b}, c.batches)...))
		if r.NumRowGroups() != c.groups || r.NumRows() != int64(c.batches*b.Len) {
			t.Errorf("%+v: %d groups, %d rows", c, r.NumRowGroups(), r.NumRows())
		}
	}
}

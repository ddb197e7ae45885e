package writer

import (
	"bytes"
	"context"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/files/writer/writertest"
	"skein/internal/types/coltype"
)

func openParquet(t fataler, data []byte) *file.Reader {
	r, err := file.NewParquetReader(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// readByArrow returns the rows of a Parquet file as Arrow's own reader sees them.
func readByArrow(t fataler, data []byte) []string {
	all, err := pqarrow.ReadTable(context.Background(), bytes.NewReader(data), nil, pqarrow.ArrowReadProperties{}, memory.DefaultAllocator)
	if err != nil {
		t.Fatal(err)
	}
	var rows []string
	for r := array.NewTableReader(all, -1); r.Next(); {
		b, err := columnar.FromRecord(r.RecordBatch(), nil)
		if err != nil {
			t.Fatal(err)
		}
		rows = append(rows, writertest.Rows(b)...)
	}
	return rows
}

func TestParquetIsReadByArrow(t *testing.T) {
	types := slices.DeleteFunc(writertest.Types(), func(dt arrow.DataType) bool { // stored as other types
		return strings.Contains(catalog.TypeName(dt), "interval") || strings.Contains(catalog.TypeName(dt), "(0)")
	})
	schema := writertest.Schema(append(types, catalog.Null, arrow.ListOf(catalog.Null))...)
	writertest.Check(t, 20, func(t *rapid.T) {
		batches := writertest.Batches(t, schema)
		codec := rapid.SampledFrom([]Compression{None, Snappy, Gzip, Zstd}).Draw(t, "codec")
		data := write(t, schema, Options{Format: Parquet, Compression: codec, Parallelism: 3}, batches...)
		writertest.Compare(t, writertest.Rows(batches...), readByArrow(t, data))
	})
}

// The dictionaries of these columns need indexes of 1 to 15 bits, or do not pay.
func TestParquetPagesAndDictionaries(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	schema := writertest.Schema(catalog.BigInt, catalog.Text)
	for _, distinct := range []int64{1, 3, 257, 17_000, 1 << 40} {
		var batches []*columnar.Batch
		for range rowGroupRows/columnar.BatchRows + 1 {
			numbers, err := columnar.NewBuilder(catalog.BigInt)
			if err != nil {
				t.Fatal(err)
			}
			for numbers.Len() < columnar.BatchRows {
				value := random.Int64N(distinct)
				for run := 1 + random.IntN(40)*(random.IntN(50)/49); run > 0; run-- {
					columnar.AppendFixed(numbers, value)
				}
				if value%7 == 2 {
					numbers.AppendNull()
				}
			}
			texts, err := toText(numbers.Vector())
			if err != nil {
				t.Fatal(err)
			}
			batches = append(batches, &columnar.Batch{Len: texts.Len, Cols: []*columnar.Vector{numbers.Vector(), texts}})
		}
		data := write(t, schema, Options{Format: Parquet}, batches...)
		writertest.Compare(t, writertest.Rows(batches...), readByArrow(t, data))
		for i := range 2 {
			chunk, err := openParquet(t, data).MetaData().RowGroup(0).ColumnChunk(i)
			if err != nil || chunk.HasDictionaryPage() != (distinct < rowGroupRows) {
				t.Errorf("%d values: column %d has encodings %v (%v)", distinct, i, chunk.Encodings(), err)
			}
		}
	}
}

func TestParquetBoundsOfFloats(t *testing.T) {
	double, _ := parquetTypeOf(catalog.Double)
	if low, high := double.bounds(columnar.Bytes([]float64{1, math.NaN()})); low != nil || high != nil {
		t.Errorf("with NaN: %x to %x", low, high)
	}
	minusZero := math.Copysign(0, -1)
	for _, zero := range []float64{0, minusZero} {
		if low, high := double.bounds(columnar.Bytes([]float64{zero})); !bytes.Equal(append(low, high...), columnar.Bytes([]float64{minusZero, 0})) {
			t.Errorf("of %v: %x to %x", zero, low, high)
		}
	}
}

func TestParquetRefusals(t *testing.T) {
	seconds := &arrow.TimestampType{Unit: arrow.Second}
	for want, v := range map[string]*columnar.Vector{
		`column "c0": timestamp`: columnar.NewConst(seconds, columnar.Bytes([]int64{1 << 60}), 1),
		"a row without columns":  columnar.NewNull(arrow.StructOf(), 1),
		"nested more than 127":   columnar.NewNull(coltype.ArrayOf(catalog.Text, maxDepth), 1),
	} {
		w, err := New(io.Discard, writertest.Schema(v.Type), Options{Format: Parquet})
		if err == nil {
			err = w.Write(&columnar.Batch{Len: 1, Cols: []*columnar.Vector{v}})
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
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

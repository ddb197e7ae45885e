package parquetread

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/vectest"
	"skein/internal/files/source"
	"skein/sqlstate"
)

// record makes a record of n rows. row returns the JSON of each column's value.
func record(n int, row func(i int) []string, types ...arrow.DataType) arrow.RecordBatch {
	fields := make([]arrow.Field, len(types))
	for i, dt := range types {
		fields[i] = arrow.Field{Name: fmt.Sprint("c", i), Type: dt, Nullable: true}
	}
	values := make([][]string, len(types))
	for i := range n {
		for c, text := range row(i) {
			values[c] = append(values[c], text)
		}
	}
	arrays := make([]arrow.Array, len(types))
	for c, dt := range types {
		var err error
		if arrays[c], _, err = array.FromJSON(memory.DefaultAllocator, dt, strings.NewReader("["+strings.Join(values[c], ",")+"]")); err != nil {
			panic(err)
		}
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), arrays, int64(n))
}

// encode writes a file with arrow-go.
func encode(t testing.TB, rec arrow.RecordBatch, options ...parquet.WriterProperty) []byte {
	var out bytes.Buffer
	w := vectest.Must(pqarrow.NewFileWriter(rec.Schema(), &out, parquet.NewWriterProperties(options...), pqarrow.DefaultWriterProps()))
	if err := errors.Join(w.Write(rec), w.Close()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func open(t testing.TB, data []byte) *File {
	return vectest.Must(Open(t.Context(), source.Memory("x.parquet", data)))
}

func TestRowsAcrossPagesBatchesAndGroups(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	maybe := func(format string, args ...any) string {
		if rng.IntN(6) == 0 {
			return "null"
		}
		return fmt.Sprintf(format, args...)
	}
	list := func(element func() string) string {
		elements := make([]string, rng.IntN(4))
		for i := range elements {
			elements[i] = element()
		}
		return maybe("[%s]", strings.Join(elements, ","))
	}
	pair := arrow.StructOf(arrow.Field{Name: "n", Type: catalog.Integer, Nullable: true}, arrow.Field{Name: "s", Type: arrow.ListOf(catalog.Text), Nullable: true})
	rec := record(9000, func(i int) []string {
		word := func() string { return maybe(`"word %d"`, rng.IntN(1+i/4)) } // outgrows a small dictionary
		return []string{
			fmt.Sprint(rng.Int64N(1 << (i / 170))), maybe("%v", i%3 == 0), word(), maybe(`"%c"`, 'a'+i%3),
			list(func() string { return maybe(`{"n": %s, "s": %s}`, maybe("%d", i), list(word)) }),
		}
	}, catalog.BigInt, catalog.Boolean, catalog.Text, catalog.Text, arrow.ListOf(pair))
	for name, options := range map[string][]parquet.WriterProperty{
		"default":          nil,
		"small dictionary": {parquet.WithDictionaryPageSizeLimit(2000), parquet.WithDataPageSize(500), parquet.WithBatchSize(100)},
		"version 2": {parquet.WithDataPageVersion(parquet.DataPageV2), parquet.WithDataPageSize(3000), parquet.WithMaxRowGroupLength(5000),
			parquet.WithCompression(compress.Codecs.Zstd), parquet.WithDictionaryDefault(false),
			parquet.WithEncodingFor("c0", parquet.Encodings.DeltaBinaryPacked), parquet.WithEncodingFor("c2", parquet.Encodings.DeltaByteArray)},
	} {
		t.Run(name, func(t *testing.T) { checkContent(t, encode(t, rec, options...), rec.Schema(), rec) })
	}
}

func TestUnpackEveryWidth(t *testing.T) {
	src := make([]byte, 40*8)
	_, _ = rand.NewChaCha8([32]byte{}).Read(src) // It never fails.
	for width := range 65 {
		for first := range 9 {
			got := make([]int64, 40-first)
			unpack(got, src[:5*width], first, width)
			for i, x := range got {
				var want int64
				for b := range width {
					if columnar.Bit(src, (first+i)*width+b) {
						want |= 1 << b
					}
				}
				if x != want {
					t.Fatalf("number %d+%d of %d bits is %x, want %x", first, i, width, x, want)
				}
			}
		}
	}
}

// An equal share of batchBytes would end the text after a few hundred rows, and so would the longest entry of the dictionary.
func TestLongTextAmongManyColumnsFillsBatches(t *testing.T) {
	const numbers = 100
	types := append(slices.Repeat([]arrow.DataType{catalog.Integer}, numbers), catalog.Text, catalog.Text)
	rec := record(columnar.BatchRows, func(i int) []string {
		rare := strings.Repeat("y", 500*(1-min(i, 1)))
		return append(slices.Repeat([]string{"1"}, numbers), fmt.Sprintf(`"%0200d"`, i), `"`+rare+`"`)
	}, types...)
	var lengths []int
	file := open(t, encode(t, rec, parquet.WithDictionaryFor(fmt.Sprint("c", numbers), false)))
	err := eachBatch(t, file, 1, func(b *columnar.Batch) { lengths = append(lengths, b.Len) })
	if err != nil || !slices.Equal(lengths, []int{columnar.BatchRows}) {
		t.Errorf("batches of %v rows, %v", lengths, err)
	}
}

// Wide values make short batches, however small their encoding is.
func TestBatchesAreBoundedByBytes(t *testing.T) {
	const rows, width = 80, 128 << 10
	wide := `"` + strings.Repeat("x", width) + `"`
	rec := record(rows, func(i int) []string { return []string{fmt.Sprint(i), wide, "[" + wide + ",null]"} },
		catalog.Integer, catalog.Text, arrow.ListOf(catalog.Text))
	for name, options := range map[string][]parquet.WriterProperty{
		"dictionary": nil,
		"plain":      {parquet.WithDictionaryDefault(false)},
		"delta":      {parquet.WithDictionaryDefault(false), parquet.WithEncodingFor("c1", parquet.Encodings.DeltaByteArray)},
	} {
		next := int32(0)
		err := eachBatch(t, open(t, encode(t, rec, options...)), 2, func(b *columnar.Batch) {
			if b.Len*2*width > batchBytes {
				t.Errorf("%s: a batch has %d rows", name, b.Len)
			}
			for row, n := range columnar.Values[int32](b.Cols[0]) {
				from, to := b.Cols[2].Elements(row)
				if n != next || len(b.Cols[1].BytesAt(row)) != width || to-from != 2 || len(b.Cols[2].Children[0].BytesAt(from)) != width {
					t.Fatalf("%s: row %d is wrong", name, next)
				}
				next++
			}
		})
		if err != nil || next != rows {
			t.Errorf("%s: %d rows, %v", name, next, err)
		}
	}
}

// watched records the sizes of a file's requests, and fails them once err is set.
type watched struct {
	source.File
	requests []int64
	err      error
}

func (w *watched) OpenRange(ctx context.Context, offset, length int64) (io.ReadCloser, error) {
	if w.requests = append(w.requests, length); w.err != nil {
		return nil, w.err
	}
	return w.File.OpenRange(ctx, offset, length)
}

func countRows(batches source.Batches, err error) (rows int, _ error) {
	for err == nil {
		var b *columnar.Batch
		if b, err = batches.Next(); b == nil {
			break
		}
		rows += b.Len
	}
	return rows, err
}

// numbers returns a file of plain BIGINT columns.
func numbers(t *testing.T, columns, rows, groupRows int) *watched {
	types, b := make([]arrow.DataType, columns), &columnar.Batch{Len: rows}
	for i := range types {
		types[i], b.Cols = catalog.BigInt, append(b.Cols, vectest.Ints(catalog.BigInt, rows, func(i int) int64 { return int64(i) }))
	}
	data := encode(t, vectest.Must(columnar.ToArrow(b, vectest.Schema(types...))),
		parquet.WithDictionaryDefault(false), parquet.WithMaxRowGroupLength(int64(groupRows)))
	return &watched{File: source.Memory("x.parquet", data)}
}

func TestRequestsCoverOnlyTheNeededChunks(t *testing.T) {
	const groupRows = 10000
	src := numbers(t, 4, 3*groupRows, groupRows)
	f := vectest.Must(Open(t.Context(), src))
	if len(src.requests) != 1 {
		t.Errorf("the footer took the requests %v", src.requests)
	}
	for _, c := range []struct {
		columns []int
		chunks  []int64 // in each request
	}{{nil, nil}, {[]int{2}, []int64{1}}, {[]int{3, 0, 1}, []int64{2, 1}}, {[]int{0, 1, 2, 3}, []int64{4}}} {
		src.requests = nil
		rows, err := countRows(f.Read(t.Context(), []int{1}, c.columns, 1))
		for i := range src.requests {
			src.requests[i] /= 8 * groupRows
		}
		if err != nil || rows != groupRows || !slices.Equal(src.requests, c.chunks) {
			t.Errorf("columns %v: %d rows from requests of %v chunks, %v", c.columns, rows, src.requests, err)
		}
	}
}

func TestLargeRowGroupIsReadInWindows(t *testing.T) {
	const rows = readAhead / 8 / 3
	src := numbers(t, 4, rows, rows)
	next := int64(0)
	err := eachBatch(t, vectest.Must(Open(t.Context(), src)), 1, func(b *columnar.Batch) {
		for _, x := range columnar.Values[int64](b.Cols[3]) {
			if x != next {
				t.Fatalf("row %d holds %d", next, x)
			}
			next++
		}
	})
	if err != nil || next != rows || slices.Max(src.requests) > readAhead/4 || len(src.requests) != 1+4*2 {
		t.Errorf("%d rows from the requests %v, %v", next, src.requests, err)
	}
}

func TestFailureOfTheSourceIsNoDamage(t *testing.T) {
	src := numbers(t, 1, 10, 10)
	f := vectest.Must(Open(t.Context(), src))
	src.err = io.ErrUnexpectedEOF
	if _, err := countRows(f.Read(t.Context(), []int{0}, []int{0}, 1)); sqlstate.CodeOf(err) != sqlstate.IOError {
		t.Errorf("got %v", err)
	}
}

func TestCancellation(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	batches := vectest.Must(vectest.Must(Open(ctx, numbers(t, 2, 40000, 40000))).Read(ctx, []int{0}, []int{0, 1}, 2))
	vectest.Must(batches.Next())
	cancel()
	if _, err := batches.Next(); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

package parquetread

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/google/go-cmp/cmp"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/vectest"
	"skein/internal/files/source"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

func upTo(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

// eachBatch reads all of a file.
func eachBatch(t testing.TB, f *File, parallelism int, visit func(*columnar.Batch)) error {
	batches, err := f.Read(t.Context(), upTo(len(f.groups)), upTo(len(f.columns)), parallelism)
	if err != nil {
		return err
	}
	defer batches.Close()
	for {
		b, err := batches.Next()
		if b == nil {
			return err
		}
		visit(b)
	}
}

// appendTexts appends the text of each value to the slice of its column.
func appendTexts(columns [][]string, b *columnar.Batch) [][]string {
	if columns == nil {
		columns = make([][]string, len(b.Cols))
	}
	for i, v := range b.Cols {
		for row := range b.Len {
			text := []byte("<null>")
			if !v.IsNull(row) {
				text, _ = casts.FormatValue(nil, v, row)
			}
			columns[i] = append(columns[i], string(text))
		}
	}
	return columns
}

func readTexts(t testing.TB, data []byte, parallelism int) (f *File, columns [][]string, err error) {
	if f, err = Open(t.Context(), source.Memory("x.parquet", data)); err == nil {
		err = eachBatch(t, f, parallelism, func(b *columnar.Batch) { columns = appendTexts(columns, b) })
	}
	return f, columns, err
}

// checkContent compares a file with records of the given schema, and its bounds with its values.
func checkContent(t *testing.T, data []byte, schema *arrow.Schema, records ...arrow.RecordBatch) {
	t.Helper()
	var fields []arrow.Field
	for _, field := range schema.Fields() {
		dt := vectest.Must(arrowtype.SQL(field.Type))
		if field.Name == "json" {
			dt = catalog.JSON
		}
		fields = append(fields, arrow.Field{Name: field.Name, Type: catalog.PhysicalType(dt)})
	}
	var want [][]string
	for _, rec := range records {
		want = appendTexts(want, vectest.Must(columnar.FromRecord(rec, arrow.NewSchema(fields, nil))))
	}
	for _, parallelism := range []int{1, 3} {
		f, got, err := readTexts(t, data, parallelism)
		if err != nil {
			t.Fatal(err)
		}
		if len(f.fields) != len(fields) || len(got) != len(want) {
			t.Fatalf("%d columns with values of %s, want %d of %s", len(got), f.Schema(), len(want), schema)
		}
		for i, field := range f.Schema().Fields() {
			if field.Name != fields[i].Name || !arrow.TypeEqual(field.Type, catalog.PublicType(fields[i].Type)) {
				t.Errorf("column %s %s, want %s %s", field.Name, field.Type, fields[i].Name, fields[i].Type)
			}
			if got != nil && !slices.Equal(got[i], want[i]) {
				t.Errorf("column %s: %.2000s", field.Name, cmp.Diff(want[i], got[i]))
			}
		}
		checkBounds(t, f)
	}
}

func valueBytes(v *columnar.Vector, row int) []byte {
	if width := columnar.Width(v.Type); width > 0 {
		return v.Data[row*width:][:width]
	}
	return v.BytesAt(row)
}

func checkBounds(t *testing.T, f *File) {
	t.Helper()
	for g, part := range f.RowGroups() {
		batches := vectest.Must(f.Read(t.Context(), []int{g}, upTo(len(f.columns)), 1))
		for b := vectest.Must(batches.Next()); b != nil; b = vectest.Must(batches.Next()) {
			for i, v := range b.Cols {
				bounds, compare := part.Bounds[i], coltype.Of(v.Type).Compare
				if v.Len != b.Len || !arrow.TypeEqual(v.Type, catalog.PhysicalType(f.fields[i].Type)) {
					t.Fatalf("column %s has %d values of type %s in a batch of %d", f.fields[i].Name, v.Len, v.Type, b.Len)
				}
				for row := range b.Len {
					wrong := v.IsNull(row) && bounds.NoNulls || !v.IsNull(row) && bounds.AllNull
					if r := bounds.Range; r != nil && !v.IsNull(row) {
						wrong = wrong || compare(valueBytes(v, row), valueBytes(r, 0)) < 0 || compare(valueBytes(v, row), valueBytes(r, 1)) > 0
					}
					if wrong {
						t.Fatalf("row %d of column %s breaks the bounds %+v of row group %d", row, f.fields[i].Name, bounds, g)
					}
				}
			}
		}
	}
}

func fixture(name string) []byte { return vectest.Must(os.ReadFile(filepath.Join("testdata", name))) }

func fixtureNames() (names []string) {
	for _, path := range vectest.Must(filepath.Glob("testdata/*.parquet")) {
		names = append(names, filepath.Base(path))
	}
	return names
}

func TestInfinityIsRefusedOnlyInNanoseconds(t *testing.T) {
	f := vectest.Must(Open(t.Context(), source.Memory("t", fixture("infinity.refused"))))
	for column, want := range []sqlstate.Code{"", "", sqlstate.FeatureNotSupported} {
		rows := vectest.Must(f.Read(t.Context(), []int{0}, []int{column}, 1))
		b, err := rows.Next()
		if sqlstate.CodeOf(err) != want || column == 0 && columnar.Values[int32](b.Cols[0])[0] != coltype.InfiniteDate ||
			column == 1 && columnar.Values[int64](b.Cols[0])[0] != -coltype.InfiniteTimestamp {
			t.Errorf("column %d: %v, %v", column, b, err)
		}
		if err := rows.Close(); err != nil {
			t.Error(err)
		}
	}
}

// The fixtures come from pyarrow, pandas and DuckDB: see testdata/generate.py.
func TestFilesOfOtherWriters(t *testing.T) {
	if len(fixtureNames()) == 0 {
		t.Fatal("no fixtures")
	}
	for _, name := range fixtureNames() {
		t.Run(name, func(t *testing.T) {
			table, _, _ := strings.Cut(name, ".")
			r := vectest.Must(ipc.NewReader(bytes.NewReader(fixture(table + ".arrows"))))
			var records []arrow.RecordBatch
			for r.Next() {
				r.RecordBatch().Retain()
				records = append(records, r.RecordBatch())
			}
			checkContent(t, fixture(name), r.Schema(), records...)
		})
	}
}

func TestBoundsExistForOrderedTypes(t *testing.T) {
	f := vectest.Must(Open(t.Context(), source.Memory("x", fixture("flat.default.parquet"))))
	var without []string
	for i, b := range f.RowGroups()[0].Bounds {
		if b.Range == nil {
			without = append(without, fmt.Sprint(f.fields[i].Name, " ", b.AllNull))
		}
	}
	if !slices.Equal(without, []string{"nothing true"}) {
		t.Errorf("columns without a range: %v", without)
	}
}

// FuzzRead checks that any file yields sound batches or an error of the reader's own.
func FuzzRead(f *testing.F) {
	for _, name := range fixtureNames() {
		f.Add(fixture(name))
	}
	f.Fuzz(readAnything)
}

func readAnything(t *testing.T, data []byte) {
	f, err := Open(t.Context(), source.Memory("x.parquet", data))
	if err != nil {
		if errors.Is(err, errPanic) && !bytes.Contains(data, []byte("ARROW:schema")) {
			t.Fatal(err)
		}
		return
	}
	f.RowGroups()
	batches := vectest.Must(f.Read(t.Context(), upTo(len(f.groups)), upTo(len(f.columns)), 1))
	for range 4 {
		b, err := batches.Next()
		if errors.Is(err, errPanic) {
			t.Fatal(err)
		}
		if b == nil {
			return
		}
		for i, v := range b.Cols {
			if err := columnar.Validate(vectest.Must(columnar.ToArray(v, nil, coltype.StorageType(f.fields[i].Type)))); err != nil || v.Len != b.Len {
				t.Fatalf("column %d has %d of %d rows: %v", i, v.Len, b.Len, err)
			}
		}
	}
}

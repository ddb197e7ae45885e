package parquetread

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	arrowvariant "github.com/apache/arrow-go/v18/parquet/variant"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/vectest"
	"skein/internal/files/source"
	"skein/internal/files/writer"
	"skein/sqlstate"
)

func TestVariantsOfDuckDB(t *testing.T) {
	f := open(t, fixture("shredded.variants"))
	if !f.HasVariants() || f.fields[1].Type.ID() != arrow.STRUCT {
		t.Fatalf("the stored schema is %s", f.Schema())
	}
	f.ReadVariants()
	if f.fields[1].Type != catalog.JSON {
		t.Fatalf("the schema is %s", f.Schema())
	}
	var columns [][]string
	err := eachBatch(t, f, 2, func(b *columnar.Batch) { columns = appendTexts(columns, b) })
	if want := []string{`{"city":"Ely","n":3,"tags":["a",1]}`, `{"city":7}`, "<null>", `"text"`}; err != nil || !slices.Equal(columns[1], want) {
		t.Errorf("got %q, %v", columns, err)
	}
	checkBounds(t, f)
}

func TestRandomDamageOfVariants(t *testing.T) {
	rng, good := rand.New(rand.NewPCG(5, 6)), fixture("shredded.variants")
	for range 5000 {
		data := slices.Clone(good)
		data[rng.IntN(len(data))] ^= 1 << rng.IntN(8)
		f, err := Open(t.Context(), source.Memory("x.parquet", data))
		if err == nil {
			f.ReadVariants()
			err = eachBatch(t, f, 1, func(b *columnar.Batch) { appendTexts(nil, b) })
		}
		if err != nil && sqlstate.CodeOf(err) == sqlstate.InternalError {
			t.Fatal(err)
		}
	}
}

// repeatedVariant returns a file with a row number, and a variant whose JSON has a long key so many times.
func repeatedVariant(t *testing.T, rows, times int) (_ *File, textBytes int) {
	key := strings.Repeat("k", 1<<16)
	var builder arrowvariant.Builder
	if err := builder.Append(slices.Repeat([]any{map[string]any{key: true}}, times)); err != nil {
		t.Fatal(err)
	}
	v := vectest.Must(builder.Build())
	dt := vectest.Must(catalog.ParseType("struct<metadata bytea, value bytea>"))
	stored := &columnar.Vector{Type: dt, Len: rows}
	for _, part := range [][]byte{v.Metadata().Bytes(), v.Bytes()} {
		column := &columnar.Vector{Type: catalog.Bytea, Len: rows, Data: bytes.Repeat(part, rows)}
		for row := range rows + 1 {
			column.Offsets = append(column.Offsets, int32(row*len(part)))
		}
		stored.Children = append(stored.Children, column)
	}
	numbers := &columnar.Vector{Type: catalog.BigInt, Len: rows, Data: make([]byte, 8*rows)}
	for row := range rows {
		columnar.Values[int64](numbers)[row] = int64(row)
	}
	var out bytes.Buffer
	schema := arrow.NewSchema([]arrow.Field{{Name: "n", Type: catalog.BigInt}, {Name: "v", Type: dt, Nullable: true}}, nil)
	w := vectest.Must(writer.New(&out, schema, writer.Options{Format: writer.Parquet}))
	if err := errors.Join(w.Write(&columnar.Batch{Len: rows, Cols: []*columnar.Vector{numbers, stored}}), w.Close()); err != nil {
		t.Fatal(err)
	}
	f := open(t, out.Bytes())
	if err := f.ReadAsVariant(f.Identities()[1]); err != nil {
		t.Fatal(err)
	}
	return f, 1 + times*len(`{"`+key+`":true},`)
}

func TestLargeVariantsGetSmallBatches(t *testing.T) {
	const rows = 45
	f, textBytes := repeatedVariant(t, rows, 20)
	next := 0
	err := eachBatch(t, f, 1, func(b *columnar.Batch) {
		if size := len(b.Cols[1].Data); size > maxVariantBytes || size != b.Len*textBytes {
			t.Errorf("a batch of %d rows has %d bytes", b.Len, size)
		}
		for row, n := range columnar.Values[int64](b.Cols[0])[:b.Len] {
			if n != int64(next+row) {
				t.Fatalf("row %d has the number %d", next+row, n)
			}
		}
		next += b.Len
	})
	if err != nil || next != rows {
		t.Errorf("%d rows, %v", next, err)
	}
	f, _ = repeatedVariant(t, 2, maxRowBytes>>16)
	if err := eachBatch(t, f, 1, func(*columnar.Batch) {}); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
		t.Errorf("a variant above the limit gives %v", err)
	}
}

func TestVariantsInSparksSchema(t *testing.T) {
	binary := func(name string) element { return element{name: name, physical: typeByteArray} }
	group := func(name string, repetition int) element {
		return element{name: name, physical: typeGroup, repetition: repetition, children: 2}
	}
	f := withSchema(t, false, group("s", optional),
		group("l", repeated), binary("value"), binary("metadata"), group("plain", optional), binary("value"), binary("metadata"))
	f.keyValues[sparkKey] = []byte(`{"type": "struct", "fields": [{"name": "s", "type": {"type": "struct", "fields": [
		{"name": "l", "type": {"type": "array", "elementType": "variant"}}, {"name": "plain", "type": {"type": "struct"}}, {"name": "gone", "type": "variant"}]}}]}`)
	f.findSparkVariants()
	f.ReadVariants()
	if got := catalog.TypeName(f.fields[0].Type); !strings.HasPrefix(got, "struct<l json[], plain struct<") {
		t.Errorf("the type is %s", got)
	}
}

func TestNoticesOfLogicalTypes(t *testing.T) {
	declared := func(physical, kind, children int) element {
		return element{name: "c", physical: physical, children: children, annotation: annotation{kind: logicalUnknown, declared: kind}}
	}
	for want, elements := range map[string][]element{
		`column "c" has BSON documents, and is read as bytea`:    {declared(typeByteArray, logicalBSON, 0)},
		`column "c" has geometries in the format WKB`:            {declared(typeByteArray, logicalGeography, 0)},
		`column "c" has a logical type that is unknown`:          {declared(typeInt32, 99, 0)},
		`column "c" has the type VARIANT, but is read as it is `: {declared(typeGroup, logicalVariant, 1), {name: "value", physical: typeByteArray}},
	} {
		f := withSchema(t, false, elements...)
		if f.ReadVariants(); len(f.Notices()) != 1 || !strings.HasPrefix(f.Notices()[0], want) {
			t.Errorf("got %q, want %s", f.Notices(), want)
		}
	}
	for _, name := range fixtureNames() {
		if notices := open(t, fixture(name)).Notices(); len(notices) > 0 {
			t.Errorf("%s: %q", name, notices)
		}
	}
}

package parquetread

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/vectest"
	"skein/internal/files/source"
	"skein/internal/files/writer"
	"skein/internal/files/writer/writertest"
)

func TestEveryTypeSurvivesTheWriter(t *testing.T) {
	schema := writertest.Schema(writertest.Types()...)
	writertest.Check(t, 20, func(rt *rapid.T) {
		b := writertest.Batch(rt, schema, rapid.IntRange(1, 12).Draw(rt, "rows"))
		var out bytes.Buffer
		w := vectest.Must(writer.New(&out, schema, writer.Options{Format: writer.Parquet}))
		if err := errors.Join(w.Write(b), w.Close()); err != nil {
			rt.Fatal(err)
		}
		f := open(t, out.Bytes())
		for i, field := range f.fields {
			if got, want := catalog.TypeName(field.Type), catalog.TypeName(schema.Field(i).Type); got != want {
				rt.Fatalf("column %d has type %s, want %s", i, got, want)
			}
		}
		var got []string
		err := eachBatch(t, f, 1, func(b *columnar.Batch) { got = append(got, writertest.Rows(b)...) })
		if diff := cmp.Diff(writertest.Rows(b), got); err != nil || diff != "" {
			rt.Fatal(err, diff)
		}
		checkBounds(t, f)
	})
}

// withSchema returns a file without rows that has one column.
func withSchema(t *testing.T, spark bool, elements ...element) *File {
	f := &File{source: source.Memory("x", nil), footer: &footer{
		schema: append([]element{{children: 1}}, elements...), keyValues: map[string][]byte{},
	}}
	if spark {
		f.keyValues[sparkKey] = []byte("{}")
	}
	if err := errors.Join(f.buildSchema(), f.chooseInt96Units(t.Context())); err != nil {
		t.Fatal(err)
	}
	return f
}

func TestSchemasOfOldWriters(t *testing.T) {
	group := func(name string, repetition, kind, children int) element {
		return element{name: name, physical: typeGroup, repetition: repetition, children: children, annotation: annotation{kind: kind}}
	}
	number := func(name string, repetition int) element {
		return element{name: name, physical: typeInt32, repetition: repetition}
	}
	list, n := group("l", optional, logicalList, 1), number("n", required)
	for i, c := range []struct {
		want     string
		elements []element
	}{
		{"integer[]", []element{number("n", repeated)}},
		{"integer[]", []element{list, number("n", repeated)}},
		{"integer[]", []element{list, group("bag", repeated, 0, 1), n}},
		{"struct<n integer>[]", []element{list, group("array", repeated, 0, 1), n}},
		{"struct<n integer>[]", []element{list, group("l_tuple", repeated, 0, 1), n}},
		{"struct<n integer, m integer>[]", []element{list, group("element", repeated, 0, 2), n, number("m", required)}},
		{"integer[][]", []element{list, group("array", repeated, logicalList, 1), number("array", repeated)}},
		{"struct<n integer>[]", []element{group("m", optional, logicalMap, 1), group("map", repeated, logicalMap, 1), n}},
		{"integer", []element{{name: "n", physical: typeInt32, annotation: annotation{kind: logicalString}}}},
		{"timestamptz(6)", []element{{name: "at", physical: typeInt96}}},
	} {
		if got := catalog.TypeName(withSchema(t, true, c.elements...).fields[0].Type); got != c.want {
			t.Errorf("schema %d has type %s, want %s", i, got, c.want)
		}
	}
}

func TestDoubtfulStatisticsAreDropped(t *testing.T) {
	number := func(x int32) []byte { return columnar.Bytes([]int32{x}) }
	float := func(x float64) []byte { return columnar.Bytes([]float64{x}) }
	integer, double := element{physical: typeInt32}, element{physical: typeDouble}
	unsigned := element{physical: typeInt32, annotation: annotation{kind: logicalInteger, bits: 32, unsigned: true}}
	text := element{physical: typeByteArray, annotation: annotation{kind: logicalString}}
	decimal := element{physical: typeFixedBytes, length: 1, annotation: annotation{kind: logicalDecimal, precision: 2}}
	ordered := []bool{true}
	for i, c := range []struct {
		column  element
		stats   statistics
		ordered []bool
		writer  string
		want    string
	}{
		{integer, statistics{legacyMin: number(-1), legacyMax: number(2)}, nil, "", "[[-1 2]]"},
		{integer, statistics{min: number(3), max: number(2)}, ordered, "", "[]"},
		{integer, statistics{min: number(1), max: number(2)}, []bool{false}, "", "[]"},
		{integer, statistics{min: number(1), max: []byte{2}}, ordered, "", "[]"},
		{unsigned, statistics{legacyMin: number(1), legacyMax: number(2)}, ordered, "", "[]"},
		{unsigned, statistics{min: number(1), max: number(-1)}, ordered, "", "[[1 4294967295]]"},
		{text, statistics{legacyMin: []byte("a"), legacyMax: []byte("b")}, ordered, "", "[]"},
		{text, statistics{min: []byte("a"), max: []byte("b")}, nil, "", "[]"},
		{text, statistics{min: []byte("a"), max: []byte("b\xc3")}, ordered, "", "[]"},
		{double, statistics{min: float(1), max: float(2), nans: -1}, ordered, "", "[[1 NaN]]"},
		{double, statistics{min: float(1), max: float(2)}, ordered, "", "[[1 2]]"},
		{double, statistics{min: float(math.NaN()), max: float(2)}, ordered, "", "[]"},
		{decimal, statistics{min: []byte{0xff}, max: []byte{1}}, ordered, "parquet-cpp version 1.5.1", "[]"},
		{decimal, statistics{min: []byte{0xff}, max: []byte{1}}, ordered, "parquet-cpp-arrow version 21.0.0", "[[-1 1]]"},
	} {
		f := withSchema(t, false, c.column)
		f.typeOrdered, f.createdBy = c.ordered, c.writer
		var got [][]string
		if v := f.valueRange(f.leaves[0], &c.stats); v != nil {
			got = appendTexts(nil, &columnar.Batch{Len: 2, Cols: []*columnar.Vector{v}})
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("case %d has the range %v, want %s", i, got, c.want)
		}
	}
}

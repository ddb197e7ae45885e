package vec_test

import (
	"bytes"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
)

func nestedTypes() (types []arrow.DataType) {
	for _, leaf := range vectest.KeyTypes {
		leaf = catalog.PublicType(leaf)
		row := arrow.StructOf(arrow.Field{Name: "a", Type: arrow.ListOf(leaf), Nullable: true}, arrow.Field{Name: "b", Type: catalog.Boolean, Nullable: true})
		types = append(types, arrow.ListOf(leaf), arrow.ListOf(arrow.ListOf(leaf)), row, arrow.ListOf(row))
	}
	return types
}

func TestKeyOrderIsThatOfTheKeys(t *testing.T) {
	const rows = 30
	order := vec.KeyOrder()
	for seed, dt := range nestedTypes() {
		g := vectest.NewGenerator(uint64(seed))
		g.Distinct = 2
		a, b := g.Plain(dt, rows), g.Vector(dt, rows)
		for i := range rows {
			for j := range rows {
				if got, want := order(a, i, b, j), bytes.Compare(vec.AppendKey(nil, a, i), vec.AppendKey(nil, b, j)); got != want {
					t.Fatalf("%s: rows %d and %d compare as %d, want %d", dt, i, j, got, want)
				}
			}
		}
	}
}

func TestCopiedBytesAreThoseOfABuilder(t *testing.T) {
	const rows = 30
	for seed, dt := range nestedTypes() {
		v := vectest.NewGenerator(3*uint64(seed)).Vector(dt, rows) // without NULLs, which may hide values
		b := vectest.Must(columnar.NewBuilder(dt))
		empty := b.Size()
		if err := b.AppendRange(v, 5, rows); err != nil || vec.CopiedBytes(v, 5, rows) != b.Size()-empty {
			t.Errorf("%s: %d bytes, want %d; error %v", dt, vec.CopiedBytes(v, 5, rows), b.Size()-empty, err)
		}
	}
}

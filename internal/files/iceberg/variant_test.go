package iceberg

import (
	"bytes"
	"errors"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/files/lake/laketest"
	"skein/internal/files/writer"
	"skein/sqlstate"
)

func TestVariantsAreJSON(test *testing.T) {
	t := newTestTable(test)
	stored, err := catalog.ParseType("struct<metadata bytea, value bytea>")
	t.check(err)
	binary := func(text string) *columnar.Vector {
		return &columnar.Vector{Type: catalog.Bytea, Len: 1, Data: []byte(text), Offsets: []int32{0, int32(len(text))}}
	}
	variant := &columnar.Vector{Type: stored, Len: 1, Children: []*columnar.Vector{binary("\x01\x00\x00"), binary("\x09hi")}}
	var out bytes.Buffer
	w, err := writer.New(&out, arrow.NewSchema([]arrow.Field{{Name: "renamed", Type: stored}}, nil),
		writer.Options{Format: writer.Parquet, Fields: []writer.Field{{ID: 3, Children: []writer.Field{{ID: -1}, {ID: -1}}}}})
	t.check(err)
	t.check(errors.Join(w.Write(&columnar.Batch{Len: 1, Cols: []*columnar.Vector{variant}}), w.Close()))
	t.metadata["schemas"] = []object{schemaOf(0, column(1, "id", "long"), column(3, "v", "variant"))}
	t.add(1, 0, nil, t.data(1), contentFile{Path: t.write("data/#.parquet", out.Bytes()), Format: "parquet", Rows: 1})
	t.commit()
	t.has(nil, `1|NULL NULL|"hi"`)

	s, err := t.snapshot(nil)
	t.check(err)
	if _, err := laketest.Read(t.Context(), t.store, s.WithoutVariants("t")); sqlstate.CodeOf(err) != sqlstate.ObjectNotInState {
		t.Errorf("behind the closed gate, got %v", err)
	}
}

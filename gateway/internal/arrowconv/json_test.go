package arrowconv

import (
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
	"skein/columnar"
	"skein/sql"
	"skein/sqlstate"
)

func TestConvertValidatesAndNormalizesJSON(t *testing.T) {
	texts, documents := arrow.ListOf(catalog.Text), arrow.ListOf(catalog.JSONB)
	row := arrow.StructOf(arrow.Field{Name: "b", Type: catalog.BigInt, Nullable: true}, arrow.Field{Name: "a", Type: texts, Nullable: true})
	for _, c := range []struct {
		from, to   arrow.DataType
		sent, want string // want is empty for invalid JSON
	}{
		{catalog.Text, catalog.JSON, `"[1,2]"`, `[1,2]`},
		{catalog.Text, catalog.JSONB, `"[1,2]"`, `[1, 2]`},
		{texts, documents, `["[1,2]"]`, `["[1, 2]"]`},
		{row, catalog.JSONB, `{"b": 1, "a": ["x"]}`, `{"a": ["x"], "b": 1}`},
		{catalog.Text, catalog.JSON, `"["`, ""},
		{texts, documents, `["x"]`, ""},
	} {
		t.Run(c.sent+" as "+catalog.TypeName(c.to), func(t *testing.T) {
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			table := &catalog.Table{Name: "t", Columns: []catalog.Column{{Name: "c", Type: c.to, Nullable: true}}}
			schema := arrow.NewSchema([]arrow.Field{{Name: "c", Type: c.from, Nullable: true}}, nil)
			sent, _, err := array.RecordFromJSON(memory.DefaultAllocator, schema, strings.NewReader(`[{"c": `+c.sent+`}]`))
			check(err)
			converter, err := NewConverter(t.Context(), table, schema, sql.Session{}, nil)
			check(err)
			batch, err := converter.Convert(sent)
			if c.want == "" && sqlstate.CodeOf(err) == sqlstate.InvalidText {
				return
			}
			check(err)
			stored, err := columnar.ToArrow(batch, table.ArrowSchema())
			check(err)
			if got := stored.Column(0).ValueStr(0); got != c.want {
				t.Errorf("stored %s, want %q", got, c.want)
			}
		})
	}
}

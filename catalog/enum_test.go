package catalog

import (
	"reflect"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
)

func FuzzEnumDefinition(f *testing.F) {
	for _, seed := range []string{"", "ok", `a "b" >, c[]`, ">", "1 a b >", `1 a "b`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = ParseTypeDefinition(enumPrefix + text) // must not panic
		enum := coltype.NewEnum(7, text, text, coltype.EnumValues([]string{text, text + "2"}))
		definition := TypeDefinition(arrow.StructOf(arrow.Field{Name: "f", Type: arrow.ListOf(enum), Nullable: true}))
		back, err := ParseTypeDefinition(definition)
		if err != nil || !reflect.DeepEqual(coltype.Enums(back), []*coltype.EnumType{enum}) {
			t.Fatalf("%s reads back as %v, %v", definition, back, err)
		}
		if _, err := ParseType(definition); err == nil {
			t.Fatalf("ParseType accepts %s", definition)
		}
	})
}

func TestStoredSQLThatMaySpellALabel(t *testing.T) {
	for sql, want := range map[string]bool{
		`m = 'it''s'`: true, `m = $$it's$$`: true, `m = E'\x69t\'s'`: true, `m = U&'\0069t''s'`: true, "m = 'it'\n'''s'": true,
		`m = ANY ('{a,"it''s"}')`: true, `m = 'it''s not' -- 'it''s'`: false, `"it's" ~ '\d'`: false,
	} {
		if got := mayContainLabel(sql, "it's"); got != want {
			t.Errorf("spells(%s) = %v", sql, got)
		}
	}
}

func TestRenameTypesChangesOnlyCasts(t *testing.T) {
	got := RenameTypes(`s.a::s.a = CAST('::s.a' AS "s".b[])`, map[string]string{"s.a": "s.b", "s.b": `s."C"`})
	if want := `s.a::s.b = CAST('::s.a' AS s."C"[])`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

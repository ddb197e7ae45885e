package catalog

import (
	"reflect"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/coltype"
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

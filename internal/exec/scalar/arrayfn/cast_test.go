package arrayfn

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/sqlstate"
)

func castRows(v *columnar.Vector, to arrow.DataType, sel []int32) (*columnar.Vector, error) {
	return vectest.Must(castStep(v.Type, to)).run(&kernel.Frame{Scratch: &kernel.Scratch{}}, v, v.Len, sel)
}

func TestCastIgnoresUnselectedRows(t *testing.T) {
	b := vectest.Must(columnar.NewBuilder(arrow.ListOf(catalog.Text)))
	for _, item := range []string{"bad", "1.5"} {
		if err := b.Child(0).AppendBytes([]byte(item)); err != nil {
			t.Fatal(err)
		}
		b.EndValue()
	}
	decimals, sel := arrow.ListOf(catalog.Decimal(4, 2)), []int32{1}
	if _, err := castRows(b.Vector(), decimals, nil); sqlstate.CodeOf(err) != sqlstate.InvalidText {
		t.Fatalf("casting all rows: %v", err)
	}
	numbers := vectest.Must(castRows(b.Vector(), decimals, sel))
	if got := vectest.Must(castRows(numbers, catalog.Text, sel)).BytesAt(1); string(got) != "{1.50}" {
		t.Fatalf("got %s", got)
	}
}

// FuzzTextForm checks that every accepted text prints in a form that has the same value.
func FuzzTextForm(f *testing.F) {
	for _, seed := range []string{`{a, "b\"" ,NULL}`, `[1:1][1:2]={{a,b}}`, `{{},{}}`, `("a""b","{c,d}")`, `(,)`, `{"(a,{})"}`, `{a\`} {
		f.Add([]byte(seed))
	}
	texts := arrow.ListOf(catalog.Text)
	row := arrow.StructOf(arrow.Field{Name: "a", Type: catalog.Text, Nullable: true}, arrow.Field{Name: "b", Type: texts, Nullable: true})
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, dt := range []arrow.DataType{texts, arrow.ListOf(texts), row, arrow.ListOf(row)} {
			v, err := castRows(columnar.NewConst(catalog.Text, text, 1), dt, nil)
			if err != nil {
				if code := sqlstate.CodeOf(err); code != sqlstate.InvalidText && code != sqlstate.FeatureNotSupported {
					t.Fatal(err)
				}
				continue
			}
			shown := vectest.Must(castRows(v, catalog.Text, nil))
			if again, err := castRows(shown, dt, nil); err != nil || vec.KeyOrder()(v, 0, again, 0) != 0 {
				t.Fatalf("%q as %s prints as %q, which differs: %v", text, dt, shown.BytesAt(0), err)
			}
		}
	})
}

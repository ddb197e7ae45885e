package evaltest

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/planner"
	"skein/sqlstate"
)

// DrawSel draws a random selection, which may be nil.
func DrawSel(t *rapid.T, rows int) []int32 {
	if rapid.Bool().Draw(t, "all") {
		return nil
	}
	sel := []int32{}
	keep := rapid.IntRange(1, 8).Draw(t, "density")
	for i := range rows {
		if rapid.IntRange(1, 8).Draw(t, "keep") <= keep {
			sel = append(sel, int32(i))
		}
	}
	return sel
}

// RequireSameRows checks Eval and Filter against the expected text of each row. If
// wantErr is not nil, it requires a user-facing error instead.
func RequireSameRows(t *rapid.T, ev *eval.Evaluator, b *columnar.Batch, want map[int32]string, wantErr error) {
	v, err := ev.Eval(b)
	if (err != nil) != (wantErr != nil) {
		t.Fatalf("error %v, row by row %v", err, wantErr)
	}
	if err != nil {
		var e *sqlstate.Error
		if !errors.As(err, &e) || e.Code == sqlstate.InternalError {
			t.Fatalf("error without a user-facing code: %v", err)
		}
		return
	}
	var chosen []int32
	for i, w := range want {
		if got := Show(v, int(i)); got != w {
			t.Fatalf("row %d: got %s, want %s", i, got, w)
		}
		if w == "boolean:true" {
			chosen = append(chosen, i)
		}
	}
	if v.Type.ID() != arrow.BOOL {
		return
	}
	slices.Sort(chosen)
	got, err := ev.Filter(b, nil)
	if err != nil {
		t.Fatalf("filter: %v", err)
	}
	if !slices.Equal(got, chosen) {
		t.Fatalf("filter chose %v, want %v", got, chosen)
	}
}

// Value reads "type:text" as a literal; the text NULL is null and the type
// unknown keeps an untyped literal.
func Value(t testing.TB, spec string) *planner.Literal {
	t.Helper()
	name, text, ok := strings.Cut(spec, ":")
	if !ok {
		t.Fatalf("bad value %q", spec)
	}
	dt, err := catalog.ParseType(name)
	if err != nil {
		t.Fatal(err)
	}
	if text == "NULL" {
		return &planner.Literal{DataType: dt}
	}
	if dt.ID() == arrow.NULL {
		t.Fatalf("bad value %q: untyped values are NULL", spec)
	}
	text = Unescape(text)
	l, err := eval.Const(&planner.Cast{Arg: &planner.Literal{Value: text, DataType: catalog.Text}, DataType: dt})
	if err != nil {
		t.Fatalf("value %q: %v", spec, err)
	}
	return l
}

// Unescape reads \s as a space, which trimming would lose.
func Unescape(s string) string { return strings.ReplaceAll(s, `\s`, " ") }

// Show formats one value in the syntax that Value parses.
func Show(v *columnar.Vector, row int) string {
	name := catalog.TypeName(v.Type) + ":"
	if v.IsNull(row) {
		return name + "NULL"
	}
	text, ok := casts.FormatValue(nil, v, row)
	if !ok {
		return name + "?"
	}
	return name + string(text)
}

// Bind makes a call with the casts that binding would add.
func Bind(name string, args ...planner.Expr) (planner.Expr, error) {
	types := make([]arrow.DataType, len(args))
	for i, a := range args {
		types[i] = a.Type()
	}
	sig, err := scalar.Resolve(name, types)
	if err != nil {
		return nil, err
	}
	c := &planner.Call{Func: sig.Name, DataType: sig.Result, Null: true}
	for i, a := range args {
		if !arrow.TypeEqual(a.Type(), sig.Args[i]) {
			a = &planner.Cast{Arg: a, DataType: sig.Args[i]}
		}
		c.Args = append(c.Args, a)
	}
	return c, nil
}

// CheckFilter compares Filter with the truth values of Eval.
func CheckFilter(t *testing.T, ev *eval.Evaluator, batch *columnar.Batch, v *columnar.Vector) {
	t.Helper()
	rows := batch.Sel
	if rows == nil {
		rows = []int32{0, 1, 2, 3}
	}
	want := []int32{99}
	for _, i := range rows {
		if !v.IsNull(int(i)) && kernel.At[byte](v, int(i)) != 0 {
			want = append(want, i)
		}
	}
	got, err := ev.Filter(batch, []int32{99})
	if err != nil {
		t.Fatalf("filter: %v", err)
	}
	if len(got) != len(want) {
		t.Fatalf("filter chose %v, want %v", got, want)
	}
	for i := range got {
		if got[i] != want[i] {
			t.Fatalf("filter chose %v, want %v", got, want)
		}
	}
}

// ColumnOf is a column of NULL, value, NULL, value.
func ColumnOf(t *testing.T, l *planner.Literal, dict bool) *columnar.Vector {
	t.Helper()
	one, err := eval.ConstVector(l, 1)
	if err != nil {
		t.Fatal(err)
	}
	if id := one.Type.ID(); dict && l.Value != nil && (id == arrow.STRING || id == arrow.BINARY) {
		b, _ := columnar.NewBuilder(one.Type)
		_ = b.AppendBytes([]byte("another entry"))
		_ = b.AppendRow(one, 0)
		return &columnar.Vector{Type: one.Type, Len: 4, Valid: []byte{0b1010}, Codes: []int32{0, 1, 0, 1}, Dict: b.Finish()}
	}
	b, err := columnar.NewBuilder(one.Type)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		b.AppendNull()
		if err := b.AppendRow(one, 0); err != nil {
			t.Fatal(err)
		}
	}
	return b.Finish()
}

package eval

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/exec/vectest"
	"skein/planner"
	"skein/sqlstate"
)

// pathCall runs a path on column 0, as the rows, an EXISTS column or another column of a JSON_TABLE.
func pathCall(form int, path string, silent bool, options jsonfn.QueryOptions) planner.Expr {
	args := []planner.Expr{
		&planner.Column{DataType: catalog.JSONB, Null: true}, &planner.Literal{Value: path, DataType: catalog.Text}, &planner.Literal{Value: "{}", DataType: catalog.JSONB},
		planner.BoolLiteral(silent), &planner.Literal{Value: "UTC", DataType: catalog.Text},
	}
	query := func(options jsonfn.QueryOptions) planner.Expr {
		return callOf(catalog.Text, jsonfn.QueryFunc, append(args, integerOf(int(options)), integerOf(0))...)
	}
	switch form {
	case 0:
		return callOf(arrow.ListOf(catalog.JSONB), "jsonb_array_elements", &planner.Cast{Arg: query(jsonfn.Wrap), DataType: catalog.JSONB})
	case 1:
		return callOf(catalog.Boolean, "jsonb_path_exists_tz", args...)
	}
	return query(options)
}

func TestChainsEqualTheEvaluator(t *testing.T) {
	r, schema := rand.New(rand.NewPCG(5, 6)), vectest.Schema(catalog.JSONB)
	show := func(e *Evaluator, b *columnar.Batch) string {
		v, err := e.Eval(b)
		if err == nil {
			return fmt.Sprint(textsOf(v, b))
		}
		if !IsDataError(err) || !planner.CanFail(e.expr) {
			t.Fatalf("%s: %v", e.expr, err)
		}
		return string(sqlstate.CodeOf(err))
	}
	var parser jsondoc.Parser
	for range 400 {
		var fast, general []*Evaluator
		for range 1 + r.IntN(8) {
			mode, steps, form, silent, options := []string{"", "", "strict "}[r.IntN(3)], "", r.IntN(5), r.IntN(4) > 0, jsonfn.QueryOptions(r.IntN(256))
			for range r.IntN(4) {
				steps += []string{".a", ".a", ".b", `.""`, `."0"`, "[0]", "[1]", "[*]", "[*]", "[*].a"}[r.IntN(10)]
			}
			if r.IntN(2) == 0 {
				options = jsonfn.ScalarOnly | jsonfn.Unquote | jsonfn.NullAsNull
			}
			// The last step yields each item unchanged, but a path with it is no chain.
			e := pathCall(form, mode+"$"+steps+".**{0}", silent, options)
			general = append(general, &Evaluator{root: vectest.Must((&compiler{input: schema, unfused: true}).compile(e)), expr: e})
			fast = append(fast, vectest.Must(Compile(pathCall(form, mode+"$"+steps, silent, options), schema)))
		}
		ShareIndexes(fast...)
		for range 10 {
			out := vectest.Must(columnar.NewBuilder(catalog.JSONB))
			for range 5 {
				if text, err := parser.Normalize(nil, []byte(randomDocument(r, 3))); err != nil || out.AppendBytes(text) != nil {
					out.AppendNull()
				}
			}
			b := &columnar.Batch{Len: 5, Sel: []int32{0, 2, 3, 4}[r.IntN(4):], Cols: []*columnar.Vector{out.Finish()}}
			for i, e := range fast {
				if got, want := show(e, b), show(general[i], b); got != want {
					t.Fatalf("%s of %s gives %s, want %s", e.expr, textsOf(b.Cols[0], b), got, want)
				}
			}
		}
	}
}

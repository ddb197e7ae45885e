package eval

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/planner"
)

func randomDocument(r *rand.Rand, depth int) string {
	if depth == 0 || r.IntN(8) == 0 {
		if r.IntN(150) == 0 {
			return []string{`"\u0000"`, `"\ud800"`, `01`, `tru`}[r.IntN(4)]
		}
		return []string{`null`, `true`, `-1.50e2`, `""`, `"null"`, `"a\n\u00e9"`, `"{\"a\": 1}"`}[r.IntN(7)]
	}
	object, parts := r.IntN(3) > 0, make([]string, r.IntN(5))
	for i := range parts {
		if parts[i] = randomDocument(r, depth-1); object {
			parts[i] = []string{`"a"`, `"a"`, `"b"`, `"0"`, `"\u0061"`, `""`}[r.IntN(6)] + " : " + parts[i]
		}
	}
	if object {
		return "{" + strings.Join(parts, ", ") + " }"
	}
	return "[ " + strings.Join(parts, ",") + "]"
}

var scalarOrArray = regexp.MustCompile(`null|true|-1\.50e2|\[ \]`)

// variant returns a document with some other values, of which a few are invalid or of another kind.
func variant(r *rand.Rand, document string) string {
	return scalarOrArray.ReplaceAllStringFunc(document, func(old string) string {
		if r.IntN(60) == 0 {
			return []string{`{"a" : 1}`, `[1]`, `[1`, `1.`, ``, ` 1`, `nul`, `1 }`, `"a`, "\"\t\""}[r.IntN(10)]
		} else if old[0] == '[' {
			return []string{old, `[[], 2]`}[r.IntN(2)]
		}
		return []string{old, `false`, `12345`, `0`, `"` + strings.Repeat("x", r.IntN(80)) + `\\"`, `"` + strings.Repeat("x", r.IntN(80)) + `"`}[r.IntN(6)]
	}) + []string{"", " ", "x"}[max(0, r.IntN(100)-97)]
}

func randomExtraction(r *rand.Rand, dt arrow.DataType) planner.Expr {
	var e planner.Expr = &planner.Column{DataType: dt, Null: true}
	for range 1 + r.IntN(3) {
		name := []string{"->", "->", "->", "->>", "json_extract", "json_extract_string", "_extract_path", "_extract_path_text"}[r.IntN(8)]
		keys := []string{"a", "a", "b", "0", "-1", "", `\u0061`}
		if strings.HasPrefix(name, "json") {
			keys = []string{"a", "", "$", "$.a", "$.a[0]", "$[#-1].b", "$.0", "/0/a", "$.a.a"}
		} else if e.Type() == catalog.Text {
			e = &planner.Cast{Arg: e, DataType: catalog.JSON}
		}
		arg, result := &planner.Literal{Value: keys[r.IntN(len(keys))], DataType: catalog.Text}, e.Type()
		if name[0] == '_' {
			name = e.Type().String() + name
		} else if r.IntN(3) == 0 {
			arg = &planner.Literal{Value: int64(r.IntN(4) - 2), DataType: catalog.Integer}
		}
		if name == "json_extract" {
			result = catalog.JSON
		} else if name == "->>" || strings.HasSuffix(name, "_string") || strings.HasSuffix(name, "_text") {
			result = catalog.Text
		}
		e = &planner.Call{Func: name, Args: []planner.Expr{e, arg}, DataType: result, Null: true}
	}
	return e
}

func TestSharedPathsEqualSingleExtractions(t *testing.T) {
	defer threshold.Shrink()()
	r := rand.New(rand.NewPCG(3, 4))
	show := func(e *Evaluator, b *columnar.Batch) (s string) {
		v, err := e.Eval(b)
		if err != nil {
			return err.Error()
		}
		for _, row := range b.Sel {
			if s += fmt.Sprint(v.IsNull(int(row))); !v.IsNull(int(row)) {
				s += string(v.BytesAt(int(row)))
			}
		}
		return s
	}
	for round := range 600 {
		dt := []arrow.DataType{catalog.Text, catalog.JSON, catalog.JSONB}[round%3]
		schema := arrow.NewSchema([]arrow.Field{{Type: dt, Nullable: true}}, nil)
		var shared, single []*Evaluator
		for range 3 {
			e := randomExtraction(r, dt)
			fused, err := Compile(e, schema)
			if err != nil {
				t.Fatal(err)
			}
			root, _ := (&compiler{input: schema, unfused: true}).compile(e)
			shared, single = append(shared, fused), append(single, &Evaluator{root: root})
		}
		ShareIndexes(shared...)
		model, next := randomDocument(r, 3), func() string { return randomDocument(r, 3) }
		if round%2 == 0 {
			next = func() string { return variant(r, model) }
		}
		for range 8 {
			out, _ := columnar.NewBuilder(dt)
			b := &columnar.Batch{Len: 1 + r.IntN(8), Sel: []int32{}}
			for row := range int32(b.Len) {
				if r.IntN(10) == 0 {
					out.AppendNull()
				} else if err := out.AppendBytes([]byte(next())); err != nil {
					t.Fatal(err)
				}
				if r.IntN(4) > 0 {
					b.Sel = append(b.Sel, row)
				}
			}
			b.Cols = []*columnar.Vector{out.Finish()}
			for i, e := range shared {
				if got, want := show(e, b), show(single[i], b); got != want {
					t.Fatalf("%s gives %s, want %s", e.expr, got, want)
				}
			}
		}
	}
}

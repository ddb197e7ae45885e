package scalar_test

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/evaltest"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
	"skein/planner"
)

// The seed is fixed unless -rapid.seed overrides it.
func init() { _ = flag.Set("rapid.seed", "1") }

// drawLiteral draws a value of a type, or NULL.
func drawLiteral(t *rapid.T, dt arrow.DataType) *planner.Literal {
	if rapid.IntRange(0, 5).Draw(t, "null") == 0 {
		return &planner.Literal{DataType: dt}
	}
	text := rapid.SampledFrom(scalar.Samples(dt)).Draw(t, "value")
	l, err := eval.Const(&planner.Cast{Arg: &planner.Literal{Value: text, DataType: catalog.Text}, DataType: dt})
	if err != nil {
		t.Fatalf("sample %q of %s: %v", text, dt, err)
	}
	return l
}

// drawColumn draws a column as one literal per row, and its vector: plain,
// constant or, for text, with a dictionary.
func drawColumn(t *rapid.T, dt arrow.DataType, rows int) ([]*planner.Literal, *columnar.Vector) {
	lits := make([]*planner.Literal, rows)
	shape := rapid.IntRange(0, 2).Draw(t, "shape")
	if shape == 0 {
		l := drawLiteral(t, dt)
		for i := range lits {
			lits[i] = l
		}
		v, err := eval.ConstVector(l, rows)
		if err != nil {
			t.Fatal(err)
		}
		return lits, v
	}
	b, err := columnar.NewBuilder(catalog.PhysicalType(dt))
	if err != nil {
		t.Fatal(err)
	}
	for i := range lits {
		lits[i] = drawLiteral(t, dt)
		v, err := eval.ConstVector(lits[i], 1)
		if err != nil {
			t.Fatal(err)
		}
		if err := b.AppendRow(v, 0); err != nil {
			t.Fatal(err)
		}
	}
	v := b.Finish()
	if shape == 2 && (dt.ID() == arrow.STRING || dt.ID() == arrow.BINARY || coltype.IsNumeric(dt) || coltype.IsNetwork(dt)) {
		return lits, encode(v)
	}
	return lits, v
}

// encode gives a text vector a dictionary.
func encode(v *columnar.Vector) *columnar.Vector {
	b, _ := columnar.NewBuilder(v.Type)
	seen := map[string]int32{}
	out := &columnar.Vector{Type: v.Type, Len: v.Len, Valid: v.Valid, Codes: make([]int32, v.Len)}
	for i := range v.Len {
		if v.IsNull(i) {
			continue
		}
		s := string(v.BytesAt(i))
		code, ok := seen[s]
		if !ok {
			code = int32(b.Len())
			seen[s] = code
			_ = b.AppendBytes([]byte(s))
		}
		out.Codes[i] = code
	}
	out.Dict = b.Finish()
	return out
}

// TestVectorizedMatchesRows does so for every function and operator of the
// registry.
func TestVectorizedMatchesRows(t *testing.T) {
	for _, o := range scalar.Overloads() {
		t.Run(fmt.Sprintf("%s/%d", o.Name, o.Index), func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) { matchesRows(t, o.Name, o.DrawTypes(t)) })
		})
	}
}

// matchesRows evaluates a function over random columns, representations and
// selections, and compares with one evaluation per row over constants.
func matchesRows(t *rapid.T, name string, types []arrow.DataType) {
	if _, err := scalar.Resolve(name, types); err != nil {
		return // e.g. % over doubles, products with too large a scale
	}
	rows := rapid.IntRange(1, 40).Draw(t, "rows")
	cols := make([][]*planner.Literal, len(types))
	var fields []arrow.Field
	var args []planner.Expr
	b := &columnar.Batch{Len: rows}
	for k, dt := range types {
		lits, v := drawColumn(t, dt, rows)
		cols[k] = lits
		if v.Const && rapid.Bool().Draw(t, "literal") {
			args = append(args, lits[0])
			continue
		}
		args = append(args, &planner.Column{Index: len(fields), Name: "c", DataType: dt, Null: true})
		fields = append(fields, arrow.Field{Name: "c", Type: dt, Nullable: true})
		b.Cols = append(b.Cols, v)
	}
	e, err := evaltest.Bind(name, args...)
	if err != nil {
		t.Fatal(err)
	}
	b.Sel = evaltest.DrawSel(t, rows)
	want, wantErr := rowByRow(t, name, cols, b)
	ev, err := eval.Compile(e, arrow.NewSchema(fields, nil))
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second run reuses memory and caches
		evaltest.RequireSameRows(t, ev, b, want, wantErr)
	}
}

// rowByRow is the oracle: the value of each selected row, or an error that some
// row raises.
func rowByRow(t *rapid.T, name string, cols [][]*planner.Literal, b *columnar.Batch) (map[int32]string, error) {
	rows := b.Sel
	if rows == nil {
		for i := range b.Len {
			rows = append(rows, int32(i))
		}
	}
	want := map[int32]string{}
	var failed error
	for _, i := range rows {
		var args []planner.Expr
		for _, c := range cols {
			args = append(args, c[i])
		}
		e, err := evaltest.Bind(name, args...)
		if err != nil {
			t.Fatal(err)
		}
		ev, err := eval.Compile(e, nil)
		if err != nil {
			t.Fatal(err)
		}
		v, err := ev.Eval(&columnar.Batch{Len: 1})
		if err != nil {
			failed = err
			continue
		}
		want[i] = evaltest.Show(v, 0)
	}
	return want, failed
}

// TestCastsMatchRows does the same for every pair of types that casts.
func TestCastsMatchRows(t *testing.T) {
	types := scalar.SampleTypes()
	for _, from := range types {
		for _, to := range types {
			if !casts.CanCast(from, to, true) {
				continue
			}
			t.Run(catalog.TypeName(from)+" to "+catalog.TypeName(to), func(t *testing.T) {
				rapid.Check(t, func(t *rapid.T) {
					rows := rapid.IntRange(1, 20).Draw(t, "rows")
					lits, v := drawColumn(t, from, rows)
					b := &columnar.Batch{Len: rows, Cols: []*columnar.Vector{v}, Sel: evaltest.DrawSel(t, rows)}
					schema := arrow.NewSchema([]arrow.Field{{Name: "c", Type: from, Nullable: true}}, nil)
					ev, err := eval.Compile(&planner.Cast{Arg: &planner.Column{Name: "c", DataType: from, Null: true}, DataType: to}, schema)
					if err != nil {
						t.Fatal(err)
					}
					want := map[int32]string{}
					var wantErr error
					for i, l := range lits {
						if b.Sel != nil && !slices.Contains(b.Sel, int32(i)) {
							continue
						}
						one, err := eval.Const(&planner.Cast{Arg: l, DataType: to})
						if err != nil {
							wantErr = err
							continue
						}
						cv, err := eval.ConstVector(one, 1)
						if err != nil {
							t.Fatal(err)
						}
						want[int32(i)] = evaltest.Show(cv, 0)
					}
					evaltest.RequireSameRows(t, ev, b, want, wantErr)
				})
			})
		}
	}
}

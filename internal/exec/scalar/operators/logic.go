package operators

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

func init() {
	scalar.Register(logicFunctions()...)
	scalar.Register(conditionalFunctions()...)
}

// and, or and coalesce have no kernel here. They evaluate their arguments lazily, in nodes of package eval.
func logicFunctions() []*scalar.Function {
	boolean := []scalar.Kind{scalar.Bool}
	fs := []*scalar.Function{
		{Name: "and", Infix: true, NonStrict: true, Properties: scalar.NeverFails | scalar.Leakproof,
			Doc:       "Three-valued conjunction; the right side is evaluated only for rows where the left is not false.",
			Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Bool, scalar.Bool}, Variadic: true, Result: scalar.Returns(catalog.Boolean)}}},
		{Name: "or", Infix: true, NonStrict: true, Properties: scalar.NeverFails | scalar.Leakproof,
			Doc:       "Three-valued disjunction; the right side is evaluated only for rows where the left is not true.",
			Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Bool, scalar.Bool}, Variadic: true, Result: scalar.Returns(catalog.Boolean)}}},
		{Name: "not", Infix: true, Total: true, Properties: scalar.PropagatesNulls | scalar.NeverFails | scalar.Leakproof, Doc: "Three-valued negation.",
			Overloads: []scalar.Overload{{Params: boolean, Result: scalar.Returns(catalog.Boolean), Make: makeNot, Masker: kernel.MaskFunc(maskNot)}}},
	}
	for _, n := range []struct {
		name string
		null bool
	}{{"is null", true}, {"is not null", false}} {
		fs = append(fs, &scalar.Function{Name: n.name, Infix: true, NonStrict: true, NeverNull: true, Properties: scalar.NeverFails | scalar.Leakproof,
			Doc:       "Tests for NULL.",
			Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Any}, Result: scalar.Returns(catalog.Boolean), Make: scalar.Plain(nullTest(n.null)), Masker: nullMask(n.null)}}})
	}
	for _, t := range []struct {
		name           string
		yes, no, other byte // result for true, false and NULL
	}{
		{"is true", 1, 0, 0}, {"is not true", 0, 1, 1}, {"is false", 0, 1, 0},
		{"is not false", 1, 0, 1}, {"is unknown", 0, 0, 1}, {"is not unknown", 1, 1, 0},
	} {
		fs = append(fs, &scalar.Function{Name: t.name, Infix: true, NonStrict: true, NeverNull: true, Properties: scalar.NeverFails | scalar.Leakproof,
			Doc:       "Tests a truth value; never NULL.",
			Overloads: []scalar.Overload{{Params: boolean, Result: scalar.Returns(catalog.Boolean), Make: scalar.Plain(truthTest(t.yes, t.no, t.other))}}})
	}
	return fs
}

func makeNot(*kernel.CallSite) (kernel.Func, error) {
	return kernel.UnaryLoop(func(a, out []byte) bool {
		for i, x := range a {
			out[i] = x ^ 1
		}
		return false
	}, func(byte) error { return nil }), nil
}

func maskNot(f *kernel.Frame, m kernel.Mask) bool {
	kernel.MaskBooleans(m, f.Args[0], f.N, false)
	return true
}

func nullMask(null bool) kernel.MaskFunc {
	return func(f *kernel.Frame, m kernel.Mask) bool {
		m.Fill(true)
		if m.DropNulls(f.Args[0], f.N); null {
			m.Not()
		}
		return true
	}
}

func nullTest(null bool) kernel.Func {
	return func(f *kernel.Frame) error {
		v, out := f.Args[0], kernel.FixedOut[byte](f)
		if valid, flip := v.Valid, kernel.BoolToByte(null); valid != nil && !v.Const {
			for i := range out {
				out[i] = valid[i>>3]>>(i&7)&1 ^ flip
			}
		} else {
			same := kernel.BoolToByte(v.IsNull(0) == null)
			for i := range out {
				out[i] = same
			}
		}
		f.Out.Valid = nil
		return nil
	}
}

func truthTest(yes, no, other byte) kernel.Func {
	return func(f *kernel.Frame) error {
		v, out := f.Args[0], kernel.FixedOut[byte](f)
		in, mask := v.Data, kernel.RowMask(v)
		for i := range out {
			switch {
			case v.IsNull(i):
				out[i] = other
			case in[i&mask] != 0:
				out[i] = yes
			default:
				out[i] = no
			}
		}
		f.Out.Valid = nil
		return nil
	}
}

func conditionalFunctions() []*scalar.Function {
	same := scalar.ReturnsArg(0)
	return []*scalar.Function{
		{Name: "coalesce", NonStrict: true, Properties: scalar.NullOnlyIfAllNull | scalar.NeverFails | scalar.Leakproof,
			Doc:       "The first argument that is not NULL; later arguments are evaluated only where needed.",
			Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Same}, Variadic: true, Result: same}}},
		{Name: "nullif", NonStrict: true, Properties: scalar.NeverFails, Doc: "NULL when both arguments are equal, else the first.",
			Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Same, scalar.Same}, Result: same}}},
		{Name: "greatest", NonStrict: true, Properties: scalar.NullOnlyIfAllNull | scalar.NeverFails, Doc: "The largest argument; NULLs are ignored.",
			Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Same}, Variadic: true, Result: same, Make: makeExtreme(1)}}},
		{Name: "least", NonStrict: true, Properties: scalar.NullOnlyIfAllNull | scalar.NeverFails, Doc: "The smallest argument; NULLs are ignored.",
			Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Same}, Variadic: true, Result: same, Make: makeExtreme(-1)}}},
	}
}

// makeExtreme keeps the argument that compares as sign with the best so far.
func makeExtreme(sign int) func(*kernel.CallSite) (kernel.Func, error) {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		order := valueOrder(site.Result)
		if order == nil {
			return nil, execerr.Internalf("values of %s cannot be compared", site.Result)
		}
		var pick []int32
		return func(f *kernel.Frame) error {
			if !slices.ContainsFunc(f.Args, func(v *columnar.Vector) bool { return v.Valid != nil || v.Dict != nil }) {
				switch f.Args[0].Type.ID() {
				case arrow.INT32, arrow.DATE32:
					return extremeIntegers[int32](f, sign)
				case arrow.INT64, arrow.DECIMAL64, arrow.TIMESTAMP:
					return extremeIntegers[int64](f, sign)
				}
			}
			pick = kernel.Sized(pick, f.N)
			vec.FillMissing(pick, f.N)
			for _, row := range vec.Rows(f.Sel, f.N) {
				i, best := int(row), int32(-1)
				for k, v := range f.Args {
					if !v.IsNull(i) && (best < 0 || order(v, i, f.Args[best], i)*sign > 0) {
						best = int32(k)
					}
				}
				pick[i] = best
			}
			return kernel.MergePicks(f, f.Args, pick)
		}, nil
	}
}

// extremeIntegers is makeExtreme for integers without NULLs.
func extremeIntegers[T int32 | int64](f *kernel.Frame, sign int) error {
	out := kernel.FixedOut[T](f)
	f.Out.Valid = nil
	for k, v := range f.Args {
		values, mask := columnar.Values[T](v), kernel.RowMask(v)
		for i := range out {
			switch x := values[i&mask]; {
			case k == 0:
				out[i] = x
			case sign > 0:
				out[i] = max(out[i], x)
			default:
				out[i] = min(out[i], x)
			}
		}
	}
	return nil
}

// valueOrder returns a three-way comparison of single values of one physical
// type with PostgreSQL's order, nil for types without one.
func valueOrder(dt arrow.DataType) func(a *columnar.Vector, i int, b *columnar.Vector, j int) int {
	if vec.HasEncodedKey(dt) {
		return vec.KeyOrder()
	}
	d := coltype.Of(dt)
	if d.Compare == nil {
		return nil
	}
	if d.Layout == coltype.Bytes {
		return func(a *columnar.Vector, i int, b *columnar.Vector, j int) int {
			return d.Compare(a.BytesAt(i), b.BytesAt(j))
		}
	}
	return func(a *columnar.Vector, i int, b *columnar.Vector, j int) int {
		i, j = (i&kernel.RowMask(a))*d.Width, (j&kernel.RowMask(b))*d.Width
		return d.Compare(a.Data[i:i+d.Width], b.Data[j:j+d.Width])
	}
}

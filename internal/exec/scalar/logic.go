package scalar

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/coltype"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
)

// and, or and coalesce have no kernel here: they evaluate their arguments
// lazily and have expression nodes of their own (eval_logic.go, eval_case.go).
func logicFunctions() []*Function {
	boolean := []kind{kBool}
	fs := []*Function{
		{name: "and", infix: true, nonStrict: true, doc: "Three-valued conjunction; the right side is evaluated only for rows where the left is not false.",
			overloads: []overload{{params: []kind{kBool, kBool}, variadic: true, result: returns(catalog.Boolean)}}},
		{name: "or", infix: true, nonStrict: true, doc: "Three-valued disjunction; the right side is evaluated only for rows where the left is not true.",
			overloads: []overload{{params: []kind{kBool, kBool}, variadic: true, result: returns(catalog.Boolean)}}},
		{name: "not", infix: true, total: true, doc: "Three-valued negation.",
			overloads: []overload{{params: boolean, result: returns(catalog.Boolean), make: makeNot}}},
	}
	for _, n := range []struct {
		name string
		null bool
	}{{"is null", true}, {"is not null", false}} {
		fs = append(fs, &Function{name: n.name, infix: true, nonStrict: true, neverNull: true, doc: "Tests for NULL.",
			overloads: []overload{{params: []kind{pAny}, result: returns(catalog.Boolean), make: plain(nullTest(n.null))}}})
	}
	for _, t := range []struct {
		name           string
		yes, no, other byte // result for true, false and NULL
	}{
		{"is true", 1, 0, 0}, {"is not true", 0, 1, 1}, {"is false", 0, 1, 0},
		{"is not false", 1, 0, 1}, {"is unknown", 0, 0, 1}, {"is not unknown", 1, 1, 0},
	} {
		fs = append(fs, &Function{name: t.name, infix: true, nonStrict: true, neverNull: true, doc: "Tests a truth value; never NULL.",
			overloads: []overload{{params: boolean, result: returns(catalog.Boolean), make: plain(truthTest(t.yes, t.no, t.other))}}})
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

// plain makes every call site share nothing but the kernel's code: use it only
// for kernels without scratch state.
func plain(k kernel.Func) func(*kernel.CallSite) (kernel.Func, error) {
	return func(*kernel.CallSite) (kernel.Func, error) { return k, nil }
}

func nullTest(null bool) kernel.Func {
	return func(f *kernel.Frame) error {
		v, out := f.Args[0], kernel.FixedOut[byte](f)
		for i := range out {
			out[i] = kernel.BoolToByte(v.IsNull(i) == null)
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

func conditionalFunctions() []*Function {
	same := returnsArg(0)
	return []*Function{
		{name: "coalesce", nonStrict: true, doc: "The first argument that is not NULL; later arguments are evaluated only where needed.",
			overloads: []overload{{params: []kind{pSame}, variadic: true, result: same}}},
		{name: "nullif", nonStrict: true, doc: "NULL when both arguments are equal, else the first.",
			overloads: []overload{{params: []kind{pSame, pSame}, result: same}}},
		{name: "greatest", nonStrict: true, doc: "The largest argument; NULLs are ignored.",
			overloads: []overload{{params: []kind{pSame}, variadic: true, result: same, make: makeExtreme(1)}}},
		{name: "least", nonStrict: true, doc: "The smallest argument; NULLs are ignored.",
			overloads: []overload{{params: []kind{pSame}, variadic: true, result: same, make: makeExtreme(-1)}}},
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
			pick = kernel.Sized(pick, f.N)
			for i := range f.N {
				best := int32(-1)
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

// valueOrder returns a three-way comparison of single values of one physical
// type with PostgreSQL's order, nil for types without one.
func valueOrder(dt arrow.DataType) func(a *columnar.Vector, i int, b *columnar.Vector, j int) int {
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

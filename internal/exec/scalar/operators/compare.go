package operators

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() { scalar.Register(comparisonFunctions()...) }

func comparisonFunctions() []*scalar.Function {
	doc := map[string]string{
		"=": "Equality.", "<>": "Inequality.", "<": "Less than. Text compares bytewise, NaN is above all numbers.",
		"<=": "Less than or equal.", ">": "Greater than.", ">=": "Greater than or equal.",
	}
	var fs []*scalar.Function
	for _, op := range []string{"=", "<>", "<", "<=", ">", ">="} {
		f := &scalar.Function{Name: op, Infix: true, Doc: doc[op], Total: true, Overloads: []scalar.Overload{{
			Params: []scalar.Kind{scalar.Compared, scalar.Compared}, Result: comparedResult, Make: makeComparison(op),
			Comparer: func(site *kernel.CallSite) (kernel.Comparer, error) {
				comparison, _ := kernel.ComparisonOf(op)
				return siteComparer(comparison, site)
			},
		}}}
		f.Properties = scalar.PropagatesNulls | scalar.NeverFails | scalar.LeakproofComparison
		if op == "<>" {
			f.Aliases = []string{"!="}
			f.AliasProperties = scalar.PropagatesNulls
		}
		fs = append(fs, f)
	}
	for _, d := range []struct {
		name, doc string
		negate    bool
	}{
		{"is distinct from", "Inequality that treats NULL as a value.", false},
		{"is not distinct from", "Equality that treats NULL as a value.", true},
	} {
		fs = append(fs, &scalar.Function{Name: d.name, Infix: true, Doc: d.doc, NonStrict: true, NeverNull: true,
			Properties: scalar.NeverFails | scalar.LeakproofComparison,
			Overloads: []scalar.Overload{{
				Params: []scalar.Kind{scalar.Compared, scalar.Compared}, Result: comparedResult, Make: makeDistinct(d.negate),
			}}})
	}
	return fs
}

// comparedResult refuses types that have no order.
var comparedResult = scalar.ResultRule{Name: "boolean", Of: func(args []arrow.DataType) (arrow.DataType, error) {
	if k := scalar.KindOf(args[0]); k == scalar.None {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "values of type %s cannot be compared", catalog.TypeName(args[0]))
	}
	return catalog.Boolean, nil
}}

// siteComparer makes the comparer of a call.
func siteComparer(op kernel.Comparison, site *kernel.CallSite) (kernel.Comparer, error) {
	c := kernel.NewComparer(op, site)
	if c == nil {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "values of types %s and %s cannot be compared",
			catalog.TypeName(site.Args[0]), catalog.TypeName(site.Args[1]))
	}
	return c, nil
}

func makeComparison(name string) func(*kernel.CallSite) (kernel.Func, error) {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		op, _ := kernel.ComparisonOf(name)
		c, err := siteComparer(op, site)
		if err != nil {
			return nil, err
		}
		return func(f *kernel.Frame) error {
			c.Values(f, kernel.FixedOut[byte](f))
			return nil
		}, nil
	}
}

func makeDistinct(negate bool) func(*kernel.CallSite) (kernel.Func, error) {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		op := kernel.NE
		if negate {
			op = kernel.EQ
		}
		if scalar.KindOf(site.Args[0]) == scalar.Unknown || scalar.KindOf(site.Args[1]) == scalar.Unknown {
			return nil, execerr.Internalf("untyped argument of %s", site.Name)
		}
		site.Consts = make([]*columnar.Vector, 2) // a NULL constant is a value here
		c, err := siteComparer(op, site)
		if err != nil {
			return nil, err
		}
		var plain []byte
		return func(f *kernel.Frame) error {
			plain = kernel.ScratchBytes(plain, f.N)
			compareNonNull(c, f, plain)
			out := kernel.FixedOut[byte](f)
			a, b := f.Args[0], f.Args[1]
			for i := range out {
				switch na, nb := a.IsNull(i), b.IsNull(i); {
				case na || nb:
					out[i] = kernel.BoolToByte((na == nb) == negate)
				default:
					out[i] = plain[i]
				}
			}
			f.Out.Valid = nil
			return nil
		}, nil
	}
}

// compareNonNull runs a comparer unless one side is the NULL constant, whose
// value must not be looked at (its dictionary may be empty).
func compareNonNull(c kernel.Comparer, f *kernel.Frame, out []byte) {
	for _, v := range f.Args {
		if v.Const && v.IsNull(0) {
			return
		}
	}
	if nullableText(f.Args[0]) || nullableText(f.Args[1]) {
		var sel []int32
		for i := range f.N {
			if !f.Args[0].IsNull(i) && !f.Args[1].IsNull(i) {
				sel = append(sel, int32(i))
			}
		}
		sub := *f
		sub.Sel = sel
		if len(sel) > 0 {
			c.Values(&sub, out)
		}
		return
	}
	c.Values(f, out)
}

func nullableText(v *columnar.Vector) bool { return v.Dict != nil && v.Valid != nil }

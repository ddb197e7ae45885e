package scalar_test

import (
	"errors"
	"testing"

	"pgregory.net/rapid"

	"skein/catalog"
	"skein/internal/exec/eval"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/planner"
	"skein/sqlstate"
)

// FuzzCastFromText checks that no text makes a cast fail without a user-facing
// code, and that what is read prints as text that reads back as the same value.
func FuzzCastFromText(f *testing.F) {
	types := scalar.SampleTypes()
	for _, dt := range types {
		for _, s := range scalar.Samples(dt) {
			f.Add(s)
		}
	}
	for _, s := range []string{"P1Y2M3DT4H", "1-2", "{a0eebc999c0b4ef8bb6d6bb9bd380a11}", "1e-400", "2024-02-29T10:00:00+15:59", "-.5e7", "10:00 PM", `\x`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		for _, dt := range types {
			l, err := eval.Const(&planner.Cast{Arg: &planner.Literal{Value: s, DataType: catalog.Text}, DataType: dt})
			var e *sqlstate.Error
			if errors.As(err, &e) && e.Code != sqlstate.InternalError {
				continue
			}
			if err != nil {
				t.Fatalf("%q as %s: %v", s, dt, err)
			}
			v, err := eval.ConstVector(l, 1)
			if err != nil {
				t.Fatal(err)
			}
			printed, _ := casts.FormatValue(nil, v, 0)
			again, err := eval.Const(&planner.Cast{Arg: &planner.Literal{Value: string(printed), DataType: catalog.Text}, DataType: dt})
			if err != nil {
				t.Fatalf("%q as %s prints as %q, which fails: %v", s, dt, printed, err)
			}
			av, _ := eval.ConstVector(again, 1)
			if reprinted, _ := casts.FormatValue(nil, av, 0); string(reprinted) != string(printed) {
				t.Fatalf("%q as %s prints as %q, then %q", s, dt, printed, reprinted)
			}
		}
	})
}

// FuzzKernels evaluates functions over random vectors in all layouts and
// compares with one evaluation per row.
func FuzzKernels(f *testing.F) {
	overloads := scalar.Overloads()
	f.Fuzz(rapid.MakeFuzz(func(t *rapid.T) {
		c := rapid.SampledFrom(overloads).Draw(t, "function")
		matchesRows(t, c.Name, c.DrawTypes(t))
	}))
}

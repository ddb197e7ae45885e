package scalar_test

import (
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/internal/exec/eval"
	"skein/internal/exec/scalar"
	"skein/planner"
)

// The planner takes a function that uses the session for volatile. The evaluator must not fold its calls either.
func TestVolatilePropertiesNeedTheVolatility(t *testing.T) {
	for _, f := range scalar.Functions() {
		if scalar.PropertiesOf(f.Name).Has(scalar.IsVolatile) != (f.Volatility == scalar.Volatile) {
			t.Errorf("%s is declared %s, which contradicts its properties", f.Name, f.Volatility)
		}
	}
}

// checkOverloads runs check on random calls of each overload of the functions with a property. The arguments are literals.
func checkOverloads(t *testing.T, wanted scalar.Properties, check func(*rapid.T, *planner.Call)) {
	for _, o := range scalar.Overloads() {
		if !scalar.PropertiesOf(o.Name).Has(wanted) || o.Result.Of == nil {
			continue
		}
		t.Run(o.Name, rapid.MakeCheck(func(t *rapid.T) {
			if call := drawCall(t, o); call != nil {
				check(t, call)
			}
		}))
	}
}

// drawCall returns nil if the drawn types do not fit the function, or have no samples.
func drawCall(t *rapid.T, o scalar.SampledOverload) *planner.Call {
	types := o.DrawTypes(t)
	if slices.Contains(types, nil) {
		return nil
	}
	signature, err := scalar.Lookup(o.Name).Resolve(types)
	if err != nil {
		return nil
	}
	call := &planner.Call{Func: o.Name, DataType: signature.Result, Null: true}
	for _, dt := range signature.Args {
		if scalar.Samples(dt) == nil {
			return nil
		}
		call.Args = append(call.Args, drawLiteral(t, dt))
	}
	return call
}

func isNull(e planner.Expr) bool { return e.(*planner.Literal).Value == nil }

func hasValue(e planner.Expr) bool { return !isNull(e) }

func TestKernelsTreatNullsAsDeclared(t *testing.T) {
	checkOverloads(t, scalar.IsNeverNull, func(t *rapid.T, call *planner.Call) {
		if result, err := eval.Const(call); err == nil && isNull(result) {
			t.Fatalf("%s is NULL", call)
		}
	})
	checkOverloads(t, scalar.PropagatesNulls, func(t *rapid.T, call *planner.Call) {
		result, err := eval.Const(call)
		if err == nil && slices.ContainsFunc(call.Args, isNull) && hasValue(result) {
			t.Fatalf("%s is %s", call, result)
		}
	})
	checkOverloads(t, scalar.NullOnlyIfAllNull, func(t *rapid.T, call *planner.Call) {
		result, err := eval.Const(call)
		if err == nil && slices.ContainsFunc(call.Args, hasValue) && isNull(result) {
			t.Fatalf("%s is NULL", call)
		}
	})
}

func TestKernelsFailOnlyAsDeclared(t *testing.T) {
	succeeds := func(t *rapid.T, call *planner.Call) {
		if _, err := eval.Const(call); err != nil {
			t.Fatalf("%s fails: %v", call, err)
		}
	}
	for _, property := range []scalar.Properties{scalar.NeverFails, scalar.Leakproof, scalar.LeakproofComparison} {
		checkOverloads(t, property, succeeds)
	}
	checkOverloads(t, scalar.UnaryNeverFails, func(t *rapid.T, call *planner.Call) {
		if len(call.Args) == 1 {
			succeeds(t, call)
		}
	})
	checkOverloads(t, scalar.FloatNeverFails, func(t *rapid.T, call *planner.Call) {
		if len(call.Args) == 1 && arrow.IsFloating(call.Args[0].Type().ID()) {
			succeeds(t, call)
		}
	})
}

func TestKernelsIncreaseAsDeclared(t *testing.T) {
	isLess := func(a, b planner.Expr) bool {
		less, err := eval.Const(&planner.Call{Func: "<", Args: []planner.Expr{a, b}, DataType: catalog.Boolean, Null: true})
		return err == nil && less.Value == true
	}
	increases := func(t *rapid.T, call *planner.Call) {
		dt := call.Args[0].Type()
		switch scalar.KindOf(dt) {
		case scalar.Text, scalar.Time, scalar.Interval: // The properties say nothing about these types.
			return
		}
		other := *call
		other.Args = slices.Clone(call.Args)
		other.Args[0] = drawLiteral(t, dt)
		if isLess(call.Args[0], other.Args[0]) && isLess(&other, call) {
			t.Fatalf("%s is greater than %s", call, &other)
		}
	}
	checkOverloads(t, scalar.IncreasingInFirst, increases)
	for _, property := range []scalar.Properties{scalar.Increasing, scalar.IncreasingInexactly} {
		checkOverloads(t, property, func(t *rapid.T, call *planner.Call) {
			if len(call.Args) == 1 {
				increases(t, call)
			}
		})
	}
}

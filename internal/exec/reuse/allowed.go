package reuse

import (
	"slices"
	"strings"

	"skein/internal/exec/eval"
	"skein/internal/exec/scalar"
	"skein/planner"
)

// aggregates are the functions whose result does not depend on how the rows are divided among states, apart from the
// rounding of floats. any_value may return any row, and the planner uses it for columns that a group's key determines.
var aggregates = []string{
	"count", "count_if", "sum", "avg", "avg_instant", "min", "max", "bool_and", "bool_or", "bit_and", "bit_or", "bit_xor",
	"any_value", "approx_count_distinct", "var_samp", "var_pop", "stddev_samp", "stddev_pop", "covar_pop", "covar_samp", "corr",
	"regr_count", "regr_avgx", "regr_avgy", "regr_sxx", "regr_syy", "regr_sxy", "regr_slope", "regr_intercept", "regr_r2",
}

// forms are the calls that the evaluator implements itself, and whose results depend on their arguments alone.
var forms = []string{
	"and", "or", "coalesce", "nullif", eval.Reduce,
	planner.MapFunc, planner.AnyFunc, planner.AllFunc, planner.ElementFunc, planner.OperandFunc,
	planner.LetFunc, planner.LetValueFunc, planner.PivotCellFunc, planner.PivotReadFunc,
	planner.TolerateFunc, planner.RecheckFunc, planner.OrNullFunc, planner.ErrorOfFunc, planner.UnlessErrorFunc, planner.SpeculateFunc,
}

// AllowsAggregate reports whether a function's states may be cached. That includes its phases, such as avg.state1.
func AllowsAggregate(name planner.AggFunc) bool {
	whole, phase, _ := strings.Cut(string(name), ".")
	isPhase := phase == "" || strings.HasPrefix(phase, "state") || strings.HasPrefix(phase, "merge")
	return isPhase && slices.Contains(aggregates, whole)
}

// allowsFunction accepts the functions that the planner would fold over constants. They get the time zone, the current
// time and other state of the session as arguments.
func allowsFunction(name string) bool {
	if f := scalar.Lookup(name); f != nil {
		return f.Volatility == scalar.Immutable && !planner.Volatile(name)
	}
	return slices.Contains(forms, name)
}

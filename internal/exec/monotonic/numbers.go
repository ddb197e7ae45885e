package monotonic

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/eval"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/planner"
)

func isNumber(e planner.Expr) bool {
	id := e.Type().ID()
	return arrow.IsSignedInteger(id) || arrow.IsDecimal(id) || hasNaN(e.Type())
}

func hasNaN(dt arrow.DataType) bool { return arrow.IsFloating(dt.ID()) || coltype.IsNumeric(dt) }

// isSpecial recognises NaN, and an infinite float, which would hide the overflow of the values before it. The only
// bytes among the values of steps are numerics.
func isSpecial(value any) bool {
	switch v := value.(type) {
	case float64:
		return math.IsNaN(v) || math.IsInf(v, 0)
	case []byte:
		return numeric.Decode(v).IsNaN()
	}
	return false
}

// numberStep describes a call in which the number at a position varies.
func numberStep(c *planner.Call, at int) *step {
	arg, properties := c.Args[at], scalar.PropertiesOf(c.Func)
	switch {
	case properties.Has(scalar.Arithmetic):
		return arithmeticStep(c, at)
	case increases(c, at, properties):
		return &step{arg: arg}
	case properties.Has(scalar.IncreasingInexactly) && len(c.Args) == 1 && hasNaN(c.DataType):
		return &step{arg: arg, inexact: true}
	case properties.Has(scalar.TurnsAtZero):
		return absoluteStep(arg)
	}
	return nil
}

func arithmeticStep(c *planner.Call, at int) *step {
	s := &step{arg: c.Args[at], falls: c.Func == "-" && at == len(c.Args)-1}
	if len(c.Args) == 1 || c.DataType.ID() == arrow.DATE32 {
		return s
	}
	other, isFinite := finiteNumber(c.Args[1-at])
	switch {
	case !isFinite:
		return nil
	case c.Func == "+" || c.Func == "-":
		return s
	case other == 0 || c.Func != "*" && at == 1:
		return nil
	}
	// The places of a numeric quotient depend on the dividend.
	s.falls, s.inexact = other < 0, c.Func == "/" && coltype.IsNumeric(c.DataType)
	return s
}

// finiteNumber returns the approximate value of a literal.
func finiteNumber(e planner.Expr) (float64, bool) {
	if !isNumber(e) {
		return 0, false
	}
	x, ok := converted(e, catalog.Double).(float64)
	return x, ok && !math.IsNaN(x) && !math.IsInf(x, 0)
}

// converted returns the value of a literal in another type, or nil.
func converted(e planner.Expr, dt arrow.DataType) any {
	l, err := eval.Const(&planner.Cast{Arg: e, DataType: dt})
	if err != nil {
		return nil
	}
	return l.Value
}

func absoluteStep(arg planner.Expr) *step {
	dt := arg.Type()
	zero := converted(&planner.Literal{Value: int64(0), DataType: catalog.Integer}, dt)
	return &step{arg: arg, accepts: func(span) bool { return zero != nil }, turns: func(in span) []any {
		if compare(dt, in.low, zero) < 0 && compare(dt, zero, in.high) < 0 {
			return []any{zero}
		}
		return nil
	}}
}

// margin is far above the relative error of a result with 15 significant digits.
const margin = 1e-12

// withMargins returns two multiples of a float or a numeric, one on each side of it.
func withMargins(e planner.Expr) (bounds []planner.Expr) {
	for _, factor := range []float64{1 - margin, 1 + margin} {
		value := converted(&planner.Literal{Value: factor, DataType: catalog.Double}, e.Type())
		bounds = append(bounds, call("*", e.Type(), e, &planner.Literal{Value: value, DataType: e.Type()}))
	}
	return bounds
}

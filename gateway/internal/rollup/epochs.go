package rollup

import (
	"math"
	"slices"
	"time"

	"skein/catalog"
	"skein/exec"
	"skein/planner"
)

// A period can be a number, as floor(extract(epoch FROM at) / 300) * 300 is. It then stands for so many units after 1970.

// minUnit keeps the numbers of all periods exact as a DOUBLE PRECISION.
const minUnit = time.Microsecond

// unitOf returns the time that 1 stands for in a number for which isEpoch holds, or 0 if that is out of range.
func unitOf(epoch planner.Expr) time.Duration {
	nanoseconds := math.Round(secondsPerUnit(epoch) * float64(time.Second))
	if nanoseconds < float64(minUnit) || nanoseconds >= math.MaxInt64 {
		return 0
	}
	return time.Duration(nanoseconds)
}

func secondsPerUnit(e planner.Expr) float64 {
	if c, ok := e.(*planner.Cast); ok {
		return secondsPerUnit(c.Arg)
	}
	c := e.(*planner.Call)
	at, _ := stepArgument(c)
	switch {
	case isTime(c.Args[at]):
		return 1
	case c.Func == "*":
		return secondsPerUnit(c.Args[at]) / constantOf(c.Args[1-at])
	case c.Func == "/":
		return secondsPerUnit(c.Args[at]) * constantOf(c.Args[1])
	}
	return secondsPerUnit(c.Args[at])
}

// hasLeadingFactor reports whether an expression is a product that begins with a positive constant.
func hasLeadingFactor(e planner.Expr) bool {
	c, ok := e.(*planner.Call)
	return ok && c.Func == "*" && isPositive(c.Args[0]) && varies(c.Args[1])
}

// HasLeadingFactor reports whether a period has the form 300 * epoch, which release 0.6 refuses.
func (p *Periods) HasLeadingFactor() bool {
	return slices.ContainsFunc(p.origins, func(o origin) bool { return planner.ContainsExpr(o.period, hasLeadingFactor) })
}

// CallsEpoch reports whether a period is computed by the function epoch, which release 0.6 refuses.
func (p *Periods) CallsEpoch() bool {
	isCall := func(e planner.Expr) bool {
		c, ok := e.(*planner.Call)
		return ok && c.Func == "epoch"
	}
	return slices.ContainsFunc(p.origins, func(o origin) bool { return planner.ContainsExpr(o.period, isCall) })
}

// constantOf returns the value of a constant number, and 0 for any other expression.
func constantOf(e planner.Expr) float64 {
	if varies(e) {
		return 0
	}
	constant, err := exec.EvalConst(cast(e, catalog.Double))
	if err != nil {
		return 0
	}
	value, _ := constant.Value.(float64)
	return value
}

// asTime returns a period as a TIMESTAMPTZ. A number is rounded down to whole units, as the boundary is.
func asTime(period planner.Expr, unit time.Duration) planner.Expr {
	if unit == 0 {
		return cast(period, catalog.TimestampTZ)
	}
	call := func(name string, args ...planner.Expr) *planner.Call {
		return &planner.Call{Func: name, Args: args, DataType: catalog.Double, Null: true}
	}
	seconds := call("*", call("floor", cast(period, catalog.Double)), &planner.Literal{Value: unit.Seconds(), DataType: catalog.Double})
	return &planner.Call{Func: "to_timestamp", Args: []planner.Expr{seconds}, DataType: catalog.TimestampTZ, Null: true}
}

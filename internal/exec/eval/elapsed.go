package eval

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar/casts"
	"skein/planner"
)

// shiftByElapsed rewrites a timestamp plus or minus a computed time, such as an epoch plus
// n * interval '1 microsecond'. The time may then exceed the 292 years that an interval
// holds. It returns x for any other call.
func shiftByElapsed(x *planner.Call) *planner.Call {
	if x.DataType.ID() != arrow.TIMESTAMP || !slices.Contains([]string{"+", "-", "date_add", "date_subtract"}, x.Func) {
		return x
	}
	for i, arg := range x.Args {
		if count, unit := multipleOfTime(arg); count != nil {
			// The call loses its time zone, so that a day has 24 hours.
			out := *x
			out.Args = slices.Clone(x.Args[:2])
			out.Args[i] = &planner.Call{Func: "elapsed", DataType: catalog.Interval, Null: arg.Nullable(), Args: []planner.Expr{
				count, &planner.Literal{Value: arrow.MonthDayNanoInterval{Nanoseconds: unit}, DataType: catalog.Interval},
			}}
			return &out
		}
	}
	return x
}

// multipleOfTime returns the factors of an interval that is a number times a constant
// without months and days. count is nil for any other expression.
func multipleOfTime(e planner.Expr) (count planner.Expr, nanos int64) {
	call, ok := e.(*planner.Call)
	if !ok || call.DataType.ID() != arrow.INTERVAL_MONTH_DAY_NANO {
		return nil, 0
	}
	switch name, converts := strings.CutPrefix(call.Func, "to_"); {
	case converts && casts.Units[name].Nanos != 0:
		return call.Args[0], casts.Units[name].Nanos
	case name == "*":
		for i, arg := range call.Args {
			if iv, ok := constantOf(arg).(arrow.MonthDayNanoInterval); ok && iv.Months == 0 && iv.Days == 0 {
				return call.Args[1-i], iv.Nanoseconds
			}
		}
	case name == "make_interval":
		last := len(call.Args) - 1
		if !slices.ContainsFunc(call.Args[:last], func(arg planner.Expr) bool { return constantOf(arg) != int64(0) }) {
			return call.Args[last], 1e9
		}
	}
	return nil, 0
}

func constantOf(e planner.Expr) any {
	if l, ok := e.(*planner.Literal); ok {
		return l.Value
	}
	return nil
}

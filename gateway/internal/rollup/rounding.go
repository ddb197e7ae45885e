package rollup

import (
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/planner"
	"skein/sqlstate"
)

// A period is the time of a row, under any number of steps that round, shift or convert it. Each step keeps the order of
// times, so all periods before that of an instant have ended by then.

// timeArgument has the functions that are such steps, with the position of the time among their arguments.
var timeArgument = map[string]int{
	"date_trunc": 1, "date_bin": 1, "time_bucket": 1, "timezone": 1, "last_day": 0, "+": 0, "-": 0, "date_add": 0, "date_subtract": 0,
}

func isTime(e planner.Expr) bool { return catalog.CanExpireBy(e.Type()) }

func isColumn(e planner.Expr) bool { _, ok := e.(*planner.Column); return ok }

func varies(e planner.Expr) bool { return planner.ContainsExpr(e, isColumn) }

// replaceTime returns a period with another time of the row.
func replaceTime(period planner.Expr, with func(rowTime planner.Expr) planner.Expr) planner.Expr {
	switch e := period.(type) {
	case *planner.Cast:
		if isTime(e.Arg) {
			return &planner.Cast{Arg: replaceTime(e.Arg, with), DataType: e.DataType}
		}
	case *planner.Call:
		if at, ok := timeArgument[e.Func]; ok && isTime(e.Args[at]) {
			step := *e
			step.Args = slices.Clone(e.Args)
			step.Args[at] = replaceTime(e.Args[at], with)
			return &step
		}
	}
	return with(period)
}

// isPeriod reports whether an expression has the form above. The time of a row is a column, or is read from a value of
// another type, such as a JSON field.
func isPeriod(e planner.Expr) bool {
	var rowTime planner.Expr
	steps := replaceTime(e, func(found planner.Expr) planner.Expr {
		rowTime = found
		return &planner.Literal{DataType: found.Type()}
	})
	if varies(steps) || !varies(rowTime) || planner.IsVolatile(e) {
		return false
	}
	return isColumn(rowTime) || !planner.ContainsExpr(rowTime, mayRound)
}

// mayRound reports whether a part of a row's time suggests that it is rounded in an unknown way.
func mayRound(e planner.Expr) bool {
	switch e := e.(type) {
	case *planner.Cast:
		return isTime(e.Arg)
	case *planner.Call:
		computes := slices.Contains([]string{"*", "%", "-", "||", "concat", "make_date", "make_timestamp", "make_timestamptz"}, e.Func)
		return computes || slices.ContainsFunc(e.Args, isTime)
	}
	return isColumn(e) && isTime(e)
}

// periodAt evaluates a period for a row of an instant. A time without a zone is a local time of the given one.
func periodAt(period planner.Expr, instant time.Time, zone string) (time.Time, error) {
	value, err := exec.EvalConst(cast(replaceTime(period, func(rowTime planner.Expr) planner.Expr {
		var at planner.Expr = &planner.Literal{Value: instant.UnixMicro(), DataType: catalog.TimestampTZ}
		if stamp, ok := rowTime.Type().(*arrow.TimestampType); zone != "" && (!ok || stamp.TimeZone == "") {
			at = &planner.Call{Func: "timezone", Args: []planner.Expr{&planner.Literal{Value: zone, DataType: catalog.Text}, at}, DataType: catalog.Timestamp}
		}
		return cast(at, rowTime.Type())
	}), catalog.TimestampTZ))
	if err != nil {
		return time.Time{}, err
	}
	micros, ok := value.Value.(int64)
	at := time.UnixMicro(micros).UTC()
	if !ok || !time.Unix(0, at.UnixNano()).Equal(at) {
		return time.Time{}, sqlstate.New(sqlstate.FeatureNotSupported, "the period of %s is NULL or out of range", instant.UTC().Format(time.RFC3339)).WithHint(periodHint)
	}
	return at, nil
}

func cast(e planner.Expr, dt arrow.DataType) planner.Expr {
	if arrow.TypeEqual(e.Type(), dt) {
		return e
	}
	return &planner.Cast{Arg: e, DataType: dt}
}

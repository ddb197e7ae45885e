package rollup

import (
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/internal/exec/scalar"
	"skein/planner"
	"skein/sqlstate"
)

// A period is the time of a row, under any number of steps that round, shift or convert it. Each step keeps the order of
// times, so all periods before that of an instant have ended by then. zones.go has the exceptions.

// timeArgument reports whether a call has the form of such a step, and the position of the time among its arguments.
func timeArgument(c *planner.Call) (int, bool) {
	switch properties := scalar.PropertiesOf(c.Func); {
	case properties.Has(scalar.BucketsTime), properties.Has(scalar.ConvertsZone):
		return 1, true
	case properties.Has(scalar.ShiftsTime):
		return 0, true
	case properties.Has(scalar.Increasing):
		return 0, len(c.Args) == 1 && isTime(c)
	}
	return 0, false
}

func isTime(e planner.Expr) bool { return catalog.CanExpireBy(e.Type()) }

func isColumn(e planner.Expr) bool { _, ok := e.(*planner.Column); return ok }

func varies(e planner.Expr) bool { return planner.ContainsExpr(e, isColumn) }

// stepArgument reports whether a call is a step, and which argument has the time.
func stepArgument(c *planner.Call) (int, bool) {
	switch c.Func {
	case "extract_fraction", "date_part":
		return 1, hasField(c.Args[0], "EPOCH") && isTime(c.Args[1])
	case "epoch":
		return 0, isTime(c.Args[0])
	case "to_timestamp", "floor":
		return 0, len(c.Args) == 1 && isEpoch(c.Args[0])
	case "*", "/":
		if hasLeadingFactor(c) {
			return 1, isEpoch(c.Args[1])
		}
		return 0, isEpoch(c.Args[0]) && isPositive(c.Args[1])
	}
	at, ok := timeArgument(c)
	return at, ok && isTime(c.Args[at])
}

// isEpoch reports whether steps compute a number from a time, as in floor(extract(epoch FROM at) / 300).
func isEpoch(e planner.Expr) (ok bool) {
	if isTime(e) || e.Type().ID() == arrow.STRING {
		return false
	}
	switch e := e.(type) {
	case *planner.Cast:
		ok = isEpoch(e.Arg)
	case *planner.Call:
		_, ok = stepArgument(e)
	}
	return ok
}

func isPositive(e planner.Expr) bool { return constantOf(e) > 0 }

// replaceTime returns a period with another time of the row.
func replaceTime(period planner.Expr, with func(rowTime planner.Expr) planner.Expr) planner.Expr {
	switch e := period.(type) {
	case *planner.Cast:
		if isTime(e.Arg) || isEpoch(e.Arg) {
			return &planner.Cast{Arg: replaceTime(e.Arg, with), DataType: e.DataType}
		}
	case *planner.Call:
		if at, ok := stepArgument(e); ok {
			step := *e
			step.Args = slices.Clone(e.Args)
			step.Args[at] = replaceTime(e.Args[at], with)
			return &step
		}
	}
	return with(period)
}

// isPeriod reports whether an expression has the form above. The time of a row is a column, or is read from a value of
// another type, such as a JSON field. It may be the first of several that is not NULL.
func isPeriod(e planner.Expr) bool {
	var rowTime planner.Expr
	steps := replaceTime(e, func(found planner.Expr) planner.Expr {
		rowTime = found
		return &planner.Literal{DataType: found.Type()}
	})
	if varies(steps) || !varies(rowTime) || planner.IsVolatile(e) {
		return false
	}
	return isUnrounded(rowTime)
}

func isUnrounded(rowTime planner.Expr) bool {
	if c, ok := rowTime.(*planner.Call); ok && c.Func == "coalesce" {
		return !slices.ContainsFunc(c.Args, func(e planner.Expr) bool { return !varies(e) || !isUnrounded(e) })
	}
	return isColumn(rowTime) || !planner.ContainsExpr(rowTime, mayRound)
}

// readers are the functions that extract or convert a value without rounding it.
var readers = strings.Fields(`-> ->> #> #>> json_extract json_extract_string json_extract_path json_extract_path_text
	jsonb_extract_path jsonb_extract_path_text field nullif text_timestamptz text_timestamptz_ns epoch_ms`)

// mayRound reports whether a part of a row's time could round it in an unknown way.
func mayRound(e planner.Expr) bool {
	switch e := e.(type) {
	case *planner.Column:
		return isTime(e)
	case *planner.Cast:
		return isTime(e.Arg)
	case *planner.Call:
		return varies(e) && (!keepsTime(e) || slices.ContainsFunc(e.Args, isTime))
	}
	return varies(e)
}

func keepsTime(c *planner.Call) bool {
	switch c.Func {
	case "/":
		return !varies(c.Args[1])
	case "to_timestamp":
		return len(c.Args) == 1 || hasField(c.Args[1], "SS")
	case "to_date":
		return hasField(c.Args[1], "DD")
	}
	return slices.Contains(readers, c.Func)
}

// hasField reports whether a pattern is a constant with a field.
func hasField(pattern planner.Expr, field string) bool {
	constant, ok := pattern.(*planner.Literal)
	if !ok {
		return false
	}
	text, _ := constant.Value.(string)
	return strings.Contains(strings.ToUpper(text), field)
}

func (o origin) rowTime() (rowTime planner.Expr) {
	replaceTime(o.period, func(found planner.Expr) planner.Expr {
		rowTime = found
		return found
	})
	return rowTime
}

// periodAt evaluates the period for a row of an instant. A time without a zone is a local time of the given one.
func (o origin) periodAt(instant time.Time, zone string) (time.Time, error) {
	value, err := exec.EvalConst(asTime(replaceTime(o.period, func(rowTime planner.Expr) planner.Expr {
		var at planner.Expr = &planner.Literal{Value: instant.UnixMicro(), DataType: catalog.TimestampTZ}
		if zone != "" && isLocal(rowTime) {
			at = wallClock(zoneNamed(zone), instant)
		}
		return cast(at, rowTime.Type())
	}), o.unit))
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

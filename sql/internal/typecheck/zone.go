package typecheck

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/internal/exec/eval"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// Operators have no access to the session, so whatever depends on the session's time zone is bound to a call that takes
// the zone as an argument. For UTC, the casts and functions without a zone give the same results and are cheaper.

const utc = "UTC"

// HasZone reports whether a type is TIMESTAMPTZ.
func HasZone(dt arrow.DataType) bool {
	t, ok := dt.(*arrow.TimestampType)
	return ok && t.TimeZone != ""
}

func isStamp(dt arrow.DataType) bool { return dt.ID() == arrow.TIMESTAMP && !HasZone(dt) }

// CastIn returns the cast of e to dt in a session with the given time zone.
// A cast to timetz uses today's offset, so the caller must not keep it for a later statement.
func CastIn(zone string, e planner.Expr, dt arrow.DataType) planner.Expr {
	return castIn(zone, wallClock, e, dt)
}

func castIn(zone string, now present, e planner.Expr, dt arrow.DataType) planner.Expr {
	from, isUTC := e.Type(), zone == "" || zone == utc
	if !isUTC && (holdsZone(from) || holdsZone(dt)) || partTakesTimeOfDay(from, dt) {
		return castPartsIn(zone, now, e, dt)
	}
	if !isUTC && takesSessionOffset(from, dt) {
		return castToTimeTZ(zone, now, e)
	}
	if isUTC || HasZone(from) == HasZone(dt) {
		return castWithoutZone(e, dt)
	}
	if HasZone(from) {
		if sqltype.IsText(dt) {
			return &planner.Call{Func: "timestamptz_text", Args: []planner.Expr{e, zoneName(zone)}, DataType: dt, Null: e.Nullable()}
		}
		return CastIfNeeded(atZone(zone, e), dt)
	}
	switch {
	case sqltype.IsText(from):
		name, out := "text_timestamptz", catalog.TimestampTZ
		if unit := dt.(*arrow.TimestampType).Unit; unit == arrow.Nanosecond {
			name, out = "text_timestamptz_ns", arrow.DataType(&arrow.TimestampType{Unit: unit, TimeZone: utc})
		}
		return CastIfNeeded(&planner.Call{Func: name, Args: []planner.Expr{e, zoneName(zone)}, DataType: out, Null: e.Nullable()}, dt)
	case from.ID() == arrow.DATE32:
		e = &planner.Cast{Arg: e, DataType: &arrow.TimestampType{Unit: dt.(*arrow.TimestampType).Unit}}
	case !isStamp(from):
		return &planner.Cast{Arg: e, DataType: dt}
	}
	return CastIfNeeded(atZone(zone, e), dt)
}

// atZone returns e AT TIME ZONE zone. That converts a TIMESTAMPTZ to the zone's local time, and a TIMESTAMP in the
// zone's local time to an instant.
func atZone(zone string, e planner.Expr) planner.Expr {
	out := &arrow.TimestampType{Unit: e.Type().(*arrow.TimestampType).Unit}
	if !HasZone(e.Type()) {
		out.TimeZone = utc
	}
	return &planner.Call{Func: "timezone", Args: []planner.Expr{zoneName(zone), e}, DataType: out, Null: e.Nullable()}
}

// CastIfNeeded casts e unless it has the type dt. It ignores the time zone of the session.
func CastIfNeeded(e planner.Expr, dt arrow.DataType) planner.Expr {
	if arrow.TypeEqual(e.Type(), dt) {
		return e
	}
	return castWithoutZone(e, dt)
}

// castWithoutZone returns the cast of e to dt. An infinite timestamp has the time of day NULL, which only TRY_CAST can give.
func castWithoutZone(e planner.Expr, dt arrow.DataType) planner.Expr {
	if eval.TakesTimeOfDay(e.Type(), dt) {
		return tryCastStep(e, dt)
	}
	return &planner.Cast{Arg: e, DataType: dt}
}

// partTakesTimeOfDay is eval.TakesTimeOfDay for the parts of arrays and rows.
func partTakesTimeOfDay(from, to arrow.DataType) bool {
	if !coltype.IsNested(from) || from.ID() != to.ID() {
		return false
	}
	takes := false
	coltype.PartsMatch(from, to, func(a, b arrow.DataType) bool {
		takes = eval.TakesTimeOfDay(a, b) || partTakesTimeOfDay(a, b)
		return !takes
	})
	return takes
}

func zoneName(zone string) *planner.Literal {
	return &planner.Literal{Value: zone, DataType: catalog.Text}
}

// Zone returns the name of the session's time zone as a literal.
func (c *Checker) Zone() *planner.Literal { return zoneName(c.timeZone) }

// Cast returns the cast of e in the session's time zone, without checking or folding it.
func (c *Checker) Cast(e planner.Expr, dt arrow.DataType, location int32) planner.Expr {
	if text := maskedText(e, dt); text != nil {
		return c.report.At(text, location)
	}
	if leaf, _ := coltype.Leaf(dt); sqltype.IsText(leaf) && c.FileTimes.Has(e) {
		return c.report.At(CastIfNeeded(c.FileTimes.Text(e), dt), location)
	}
	if sqltype.IsText(dt) && c.Decimals.printsTrimmed(e) {
		return c.report.At(&planner.Call{Func: casts.TrimmedText, Args: []planner.Expr{e}, DataType: dt, Null: e.Nullable()}, location)
	}
	if sqltype.IsText(dt) && e.Type().ID() == arrow.STRUCT {
		e = Padded(e)
	}
	e = c.Decimals.beforeCast(c.Dates.beforeCast(e, dt), dt)
	return c.report.At(castIn(c.timeZone, c.executionTime(location), e, dt), location)
}

// argumentsBeforeZone has the functions that take a time zone as an optional last argument, with the number of
// arguments before it.
var argumentsBeforeZone = map[string]int{
	"date_trunc": 2, "to_char": 2, "to_timestamp": 2, "strftime": 2, "extract": 2, "extract_fraction": 2, "date_part": 2,
	"date_add": 2, "date_subtract": 2, "date_diff": 3, "date_sub": 3, "make_timestamptz": 6, "uuidv7": 1,
}

// localFieldFunctions have one argument and depend on its local time alone.
var localFieldFunctions = strings.Fields(`millennium century decade year isoyear quarter month week yearweek day dayofweek
	isodow dayofyear hour minute second millisecond microsecond dayname monthname last_day`)

// inZone replaces a call that depends on the session's time zone by a call that takes the zone as an argument. args
// have the types of the signature. ok is false if the call needs no change.
func (c *Checker) inZone(s exec.Signature, args []planner.Expr, location int32) (e planner.Expr, ok bool, err error) {
	if s.Name == "timezone" {
		c.Params.noteUse(ParamZoned, args[1])
	}
	zone := c.timeZone
	if zone == utc {
		return nil, false, nil
	}
	stamps := make([]bool, len(args))
	any := false
	for i, a := range args {
		stamps[i] = HasZone(a.Type())
		any = any || stamps[i]
	}
	again := func(name string, args ...planner.Expr) (planner.Expr, bool, error) {
		e, err := c.Call(name, args, location)
		return e, true, err
	}
	if n, ok := argumentsBeforeZone[s.Name]; ok && n == len(args) && (any || HasZone(s.Result) || s.Name == "uuidv7") {
		return again(s.Name, append(args, zoneName(zone))...)
	}
	if any && slices.Contains(localFieldFunctions, s.Name) {
		return again(s.Name, c.report.At(atZone(zone, args[0]), location))
	}
	if !any || len(args) < 2 {
		return nil, false, nil
	}
	switch s.Name {
	case "age":
		return again(s.Name, c.report.At(atZone(zone, args[0]), location), c.report.At(atZone(zone, args[1]), location))
	case "+":
		if stamps[0] && args[1].Type().ID() == arrow.INTERVAL_MONTH_DAY_NANO {
			return again("date_add", args[0], args[1], zoneName(zone))
		}
		if stamps[1] && args[0].Type().ID() == arrow.INTERVAL_MONTH_DAY_NANO {
			return again("date_add", args[1], args[0], zoneName(zone))
		}
	case "-":
		if stamps[0] && args[1].Type().ID() == arrow.INTERVAL_MONTH_DAY_NANO {
			return again("date_subtract", args[0], args[1], zoneName(zone))
		}
	}
	return nil, false, nil
}

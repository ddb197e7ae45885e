package typecheck

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/walltime"
	"skein/internal/exec/eval"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/scalar/timefn"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
)

// A time that gets its offset from a time zone has no date, so it gets the offset that applies today.
// In a zone whose offset changes, such an expression therefore reads the clock.

// present returns an expression for the present instant. Calling it may mark the statement as one that reads the clock.
type present func() planner.Expr

func wallClock() planner.Expr {
	return &planner.Literal{Value: walltime.Now().UnixMicro(), DataType: catalog.TimestampTZ}
}

// anyInstant stands for the present where the result does not depend on it.
func anyInstant() planner.Expr {
	return &planner.Literal{Value: int64(0), DataType: catalog.TimestampTZ}
}

// executionTime is the present of a statement, whose plan may be cached.
func (c *Checker) executionTime(location int32) present {
	if c.Now == nil {
		return wallClock
	}
	return func() planner.Expr { return c.Now(location) }
}

func hasFixedOffset(zone string) bool {
	z, err := casts.NewZone(zone)
	return err == nil && z.IsFixed()
}

// castToTimeTZ casts a text, a time or a timestamptz in a zone other than UTC.
func castToTimeTZ(zone string, now present, e planner.Expr) planner.Expr {
	if HasZone(e.Type()) || hasFixedOffset(zone) {
		now = anyInstant
	}
	call := &planner.Call{Func: timefn.CastTimeTZ, Args: []planner.Expr{e, zoneName(zone), now()}, DataType: coltype.TimeTZ, Null: e.Nullable()}
	if eval.TakesTimeOfDay(e.Type(), coltype.TimeTZ) { // An infinite timestamp gives NULL.
		call.Func, call.Null = eval.TryPrefix+call.Func, true
	}
	return call
}

// takesSessionOffset reports whether the offset of a cast's result may come from the session's time zone.
func takesSessionOffset(from, to arrow.DataType) bool {
	return to == coltype.TimeTZ && (sqltype.IsText(from) || from.ID() == arrow.TIME64 || HasZone(from))
}

// needsTodaysOffset reports whether a valid string constant has a timetz whose offset may be another one tomorrow.
func (c *Checker) needsTodaysOffset(text *planner.Literal, dt arrow.DataType) bool {
	if !coltype.HasTimeTZ(dt) || hasFixedOffset(c.timeZone) {
		return false
	}
	inUTC, err := ir.Evaluate(CastIn(utc, text, dt))
	if err != nil {
		return false
	}
	elsewhere, err := ir.Evaluate(CastIn("UTC+1", text, dt))
	return err == nil && !planner.EqualExpr(inUTC, elsewhere)
}

// TimeAtZone binds AT TIME ZONE for a time or a timetz. zone is a text or an interval.
func (c *Checker) TimeAtZone(e, zone planner.Expr, location int32) (planner.Expr, error) {
	if err := syntax.RequireGate(c.report, compat.TimesWithZone, location, "AT TIME ZONE for a time of day"); err != nil {
		return nil, err
	}
	now := c.executionTime(location)
	name, isConstant := constantText(zone)
	isInterval := !sqltype.IsText(zone.Type())
	if isInterval || isConstant && hasFixedOffset(name) {
		now = anyInstant
	}
	return c.CallInternal(timefn.TimeTZAtZone, []planner.Expr{e, zone, now()}, location)
}

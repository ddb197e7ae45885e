package typecheck

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/scalar/timefn"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
)

// A TIMESTAMP(p) is stored with 0, 3, 6 or 9 places. This file rounds a value as PostgreSQL does before it
// becomes one: first to microseconds, and then to p places.

// unitPlaces returns the places of the seconds in a timestamp type.
func unitPlaces(t *arrow.TimestampType) int { return 3 * int(t.Unit) }

// UnroundedType returns the type in which the values of a column arrive, so that they are rounded only once.
func UnroundedType(dt arrow.DataType) arrow.DataType {
	leaf, dims := coltype.Leaf(dt)
	if t, ok := leaf.(*arrow.TimestampType); ok && t.Unit < arrow.Microsecond {
		return coltype.ArrayOf(withUnit(t, arrow.Microsecond), dims)
	}
	return dt
}

// roundedForCast prepares e for a cast to dt, which is a declared type or an array of that.
func (c *Checker) roundedForCast(e planner.Expr, dt arrow.DataType, declared catalog.Declared) (planner.Expr, error) {
	if leaf, _ := coltype.Leaf(dt); declared.Precise && leaf.ID() == arrow.TIMESTAMP && declared.Digits != 6 && !c.report.Follows(semantics.ExactTimePrecision) {
		return e, nil
	}
	return c.roundedTime(e, dt, declared)
}

// roundedTime prepares e for its conversion to dt, if that is a timestamp, a time, an interval or an array of one.
// A declared precision holds under all value rules.
func (c *Checker) roundedTime(e planner.Expr, dt arrow.DataType, declared catalog.Declared) (planner.Expr, error) {
	leaf, _ := coltype.Leaf(dt)
	places := declared.Digits
	switch t, ok := leaf.(*arrow.TimestampType); {
	case sqltype.RoundsSeconds(dt, declared), ok && declared.Precise && places < unitPlaces(t):
	case !ok || t.Unit >= arrow.Microsecond || !c.mayRoundDifferently(e, dt) || !c.report.Follows(semantics.ExactTimePrecision):
		return e, nil
	default:
		places = unitPlaces(t)
	}
	exact, err := c.Convert(e, UnroundedType(dt))
	if err != nil {
		return nil, err
	}
	return c.build.FoldConstant(c.report.At(roundElements(exact, places), c.report.LocationOf(e)))
}

// mayRoundDifferently reports whether a plain cast of e to dt could differ from PostgreSQL's. A plain cast rounds halves
// up, and PostgreSQL rounds them down before the year 2000.
func (c *Checker) mayRoundDifferently(e planner.Expr, dt arrow.DataType) bool {
	to, _ := coltype.Leaf(dt)
	from, _ := coltype.Leaf(e.Type())
	if t, ok := from.(*arrow.TimestampType); ok && t.Unit <= to.(*arrow.TimestampType).Unit || from.ID() == arrow.DATE32 {
		return false
	}
	if planner.ContainsExpr(e, func(e planner.Expr) bool { p, ok := e.(*planner.Param); return ok && p.Ordinal <= 0 }) { // the clock
		return false
	}
	written := e
	if u, ok := e.(*untyped); ok && u.param == 0 {
		if e, _ = c.settle(u, UnroundedType(dt)); e == nil {
			return false // The conversion reports the error.
		}
	}
	l, constant := e.(*planner.Literal)
	if !constant || sqltype.IsText(l.DataType) {
		return true
	}
	plain, err := c.Convert(written, dt)
	rounded, failed := ir.Evaluate(CastIn(c.timeZone, roundElements(l, unitPlaces(to.(*arrow.TimestampType))), dt))
	return err != nil || failed != nil || !planner.EqualExpr(plain, rounded)
}

// roundElements rounds a timestamp, a time or an interval, or those of an array.
func roundElements(e planner.Expr, places int) planner.Expr {
	if e.Type().ID() == arrow.LIST {
		return mapElements(e, roundElements(elementOf(e), places))
	}
	if e.Type().ID() == catalog.Interval.ID() {
		second := &planner.Literal{Value: "second", DataType: catalog.Text}
		return &planner.Call{Func: "interval_fields", Args: []planner.Expr{e, second, IntegerLiteral(places)}, DataType: e.Type(), Null: e.Nullable()}
	}
	round := casts.RoundTime
	if e.Type() == coltype.TimeTZ {
		round = timefn.RoundTimeTZ
	}
	return &planner.Call{Func: round, Args: []planner.Expr{e, IntegerLiteral(places)}, DataType: e.Type(), Null: e.Nullable()}
}

// Seconds is the part of a catalog.Declared that gives the precision of seconds.
type Seconds struct {
	Precise bool
	Digits  int
	Fields  string
}

// HasSeconds reports whether dt is a time, a timestamp, an interval or an array of one.
func HasSeconds(dt arrow.DataType) bool {
	leaf, _ := coltype.Leaf(dt)
	return coltype.IsTimeOfDay(leaf) || leaf.ID() == arrow.TIMESTAMP || leaf.ID() == catalog.Interval.ID()
}

// SecondsOf returns the precision in the declaration of a type, or the zero value.
func SecondsOf(dt arrow.DataType, d catalog.Declared) Seconds {
	if !d.Precise || !HasSeconds(dt) {
		return Seconds{}
	}
	return Seconds{true, d.Digits, d.Fields}
}

// Rounds reports whether the precision is less than microseconds.
func (s Seconds) Rounds() bool { return s.Precise && s.Digits < 6 }

// Round rounds a value, or the elements of an array, to the precision.
func (s Seconds) Round(e planner.Expr) planner.Expr {
	if !s.Rounds() {
		return e
	}
	return roundElements(e, s.Digits)
}

package typecheck

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
)

// castToIntervalFields casts to an interval with fields or a precision. The fields also
// decide how a string is read, as in INTERVAL '90' DAY.
func (c *Checker) castToIntervalFields(e planner.Expr, t sqltype.Type, location int32) (_ planner.Expr, err error) {
	if e, err = c.DefaultToText(e); err == nil && !sqltype.IsText(e.Type()) {
		e, err = c.ExplicitCast(e, sqltype.Type{DataType: catalog.Interval}, location)
	}
	if err != nil {
		return nil, err
	}
	call := &planner.Call{Func: "interval_fields", DataType: catalog.Interval, Null: e.Nullable(), Args: []planner.Expr{
		e,
		&planner.Literal{Value: t.IntervalField, DataType: catalog.Text},
		&planner.Literal{Value: int64(t.IntervalDigits), DataType: catalog.Integer},
	}}
	if _, constant := e.(*planner.Literal); !constant {
		return c.report.At(call, location), nil
	}
	value, err := ir.Evaluate(call)
	if err != nil {
		return nil, c.report.WithLocation(err, c.report.LocationOf(e))
	}
	return c.report.At(value, location), nil
}

var relativeDays = map[string]int64{"yesterday": -1, "today": 0, "tomorrow": 1}

// relativeTime binds a string such as 'now' or 'tomorrow 09:00' to the time of execution,
// so that cached plans stay right. It returns nil for other strings and types.
func (c *Checker) relativeTime(text string, dt arrow.DataType, location int32) (planner.Expr, error) {
	if id := dt.ID(); c.Now == nil || id != arrow.DATE32 && id != arrow.TIMESTAMP && id != arrow.TIME64 {
		return nil, nil
	}
	word, clock, _ := strings.Cut(strings.ToLower(strings.TrimSpace(text)), " ")
	if word == "now" && clock == "" {
		return c.Convert(c.Now(location), dt)
	}
	days, ok := relativeDays[word]
	if !ok || dt.ID() == arrow.TIME64 || strings.Trim(clock, "0123456789:. apm") != "" {
		return nil, nil
	}
	today := c.Cast(c.Now(location), catalog.Date, location)
	e, err := c.Call("+", []planner.Expr{today, &planner.Literal{Value: days, DataType: catalog.Integer}}, location)
	if err == nil && clock != "" {
		var at planner.Expr
		if at, err = c.Convert(c.report.At(&untyped{text: clock}, location), catalog.Time); err == nil {
			e, err = c.Call("+", []planner.Expr{e, at}, location)
		}
	}
	if err != nil {
		return nil, err
	}
	return c.Convert(e, dt)
}

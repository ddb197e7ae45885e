package typecheck

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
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

// relativeParts splits a string such as 'now' or 'tomorrow 09:00'. It reports false for others, and for other types than those of dates and times.
func relativeParts(text string, dt arrow.DataType) (word, clock string, ok bool) {
	if id := dt.ID(); id != arrow.DATE32 && id != arrow.TIMESTAMP && !coltype.IsTimeOfDay(dt) {
		return "", "", false
	}
	word, clock, _ = strings.Cut(strings.ToLower(strings.TrimSpace(text)), " ")
	_, day := relativeDays[word]
	return word, clock, word == "now" && clock == "" || day && !coltype.IsTimeOfDay(dt) && strings.Trim(clock, "0123456789:. apm") == ""
}

// relativeTime binds a string such as 'now' or 'tomorrow 09:00' to the time of execution,
// so that cached plans stay right. It returns nil for other strings and types.
// It also notes each string whose value depends on the session.
func (c *Checker) relativeTime(text string, dt arrow.DataType, location int32) (planner.Expr, error) {
	word, clock, relative := relativeParts(text, dt)
	if leaf, _ := coltype.Leaf(dt); relative || HasZone(leaf) || leaf == coltype.TimeTZ {
		c.report.NoteTime(location, syntax.TimeConstant{Text: text, Type: dt, Relative: relative})
	}
	if !relative || c.Now == nil {
		return nil, nil
	}
	if word == "now" {
		return c.Convert(c.Now(location), dt)
	}
	today := c.Cast(c.Now(location), catalog.Date, location)
	e, err := c.Call("+", []planner.Expr{today, &planner.Literal{Value: relativeDays[word], DataType: catalog.Integer}}, location)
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

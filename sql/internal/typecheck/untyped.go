package typecheck

import (
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/ir"
)

// untyped is a string constant, NULL or parameter whose type comes from its context. It exists only during binding.
type untyped struct {
	text  string
	null  bool
	param int // 1-based, 0 for a constant
}

// Type is "unknown", which the function registry takes for any type.
func (u *untyped) Type() arrow.DataType { return catalog.Null }

// Nullable holds for NULL and for parameters.
func (u *untyped) Nullable() bool { return u.null || u.param > 0 }

// String prints the constant as SQL.
func (u *untyped) String() string {
	switch {
	case u.param > 0:
		return "$" + strconv.Itoa(u.param)
	case u.null:
		return "NULL"
	}
	return sqllex.QuoteString(u.text)
}

func (u *untyped) Equal(other planner.Expr) bool {
	y, ok := other.(*untyped)
	return ok && *u == *y
}

// IsUntyped reports whether e still awaits a type from its context.
func IsUntyped(e planner.Expr) bool {
	_, ok := e.(*untyped)
	return ok
}

// UntypedString returns a string constant that takes its type from its context.
func UntypedString(text string) planner.Expr { return &untyped{text: text} }

// UntypedNull returns a NULL that takes its type from its context.
func UntypedNull() planner.Expr { return &untyped{null: true} }

// IsUntypedParam reports whether e is a parameter that has no type yet.
func IsUntypedParam(e planner.Expr) bool {
	u, ok := e.(*untyped)
	return ok && u.param != 0
}

// settle gives an untyped expression a type. A parameter keeps the first type
// it gets.
func (c *Checker) settle(u *untyped, dt arrow.DataType) (planner.Expr, error) {
	location := c.report.LocationOf(u)
	switch {
	case pgtypes.IsReference(dt) && !u.null:
		return c.Aliases.named(u, dt, location)
	case pgtypes.IsVector(dt) && !u.Nullable() && !strings.HasPrefix(u.text, "{"):
		return c.Aliases.vectorOf(u, dt, location)
	case pgtypes.IsCharacter(dt) && !u.null: // A parameter may have trailing spaces, so its type is VARCHAR.
		_, dims := coltype.Leaf(dt)
		e, err := c.Convert(u, coltype.ArrayOf(pgtypes.Varchar, dims))
		if err != nil {
			return nil, err
		}
		return c.Aliases.asCharacter(e, 0)
	case u.param > 0:
		return c.report.At(&planner.Param{Ordinal: u.param, DataType: c.Params.infer(u.param, dt)}, location), nil
	case u.null:
		return c.report.At(&planner.Literal{DataType: dt}, location), nil
	}
	c.report.NoteConstant(location, dt)
	text := &planner.Literal{Value: u.text, DataType: catalog.Text}
	if arrow.TypeEqual(dt, catalog.Text) {
		return c.report.At(text, location), nil
	}
	text, err := c.Dates.monthFirst(text, dt)
	if err != nil {
		return nil, c.report.WithLocation(err, location)
	}
	if e, err := c.relativeTime(text.Value.(string), dt, location); e != nil || err != nil {
		return e, err
	}
	literal, err := ir.Evaluate(CastIn(c.timeZone, text, dt))
	if err != nil {
		return nil, c.report.WithLocation(err, location)
	}
	if c.needsTodaysOffset(text, dt) {
		return c.Cast(text, dt, location), nil
	}
	return c.report.At(literal, location), nil
}

// DefaultToText gives an untyped expression the type text. It returns others unchanged.
func (c *Checker) DefaultToText(e planner.Expr) (planner.Expr, error) {
	if u, ok := e.(*untyped); ok {
		if u.param > 0 {
			c.Params.noteDefault(u.param)
		}
		return c.settle(u, catalog.Text)
	}
	return e, nil
}

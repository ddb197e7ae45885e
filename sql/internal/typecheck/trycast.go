package typecheck

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/eval"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// TryCast checks and builds TRY_CAST(e AS t), which is NULL where the cast fails.
func (c *Checker) TryCast(e planner.Expr, t sqltype.Type, location int32) (planner.Expr, error) {
	if IsUntyped(e) && !IsUntypedParam(e) {
		return c.castOrNull(e, t, location)
	}
	e, err := c.DefaultToText(e)
	if err != nil {
		return nil, err
	}
	if c.Shapes.IsVariant(e) && sqltype.IsText(t.DataType) {
		if e, err = c.Shapes.Unquoted(e); err != nil {
			return nil, err
		}
	}
	if sqltype.IsText(t.DataType) {
		if e, err = c.Shapes.Released(e); err != nil {
			return nil, err
		}
		e = c.FileTimes.Text(e)
	}
	if _, constant := e.(*planner.Literal); constant && c.Dates.mayApply(e.Type(), t.DataType) { // Its value decides its order.
		return c.castOrNull(e, t, location)
	}
	e = c.Dates.beforeTry(e, t.DataType)
	// The cast of a placeholder shows which steps belong to the cast and not to e.
	c.Dates.placeholder = &planner.Column{DataType: e.Type(), Null: true}
	cast, err := c.ExplicitCast(c.Dates.placeholder, t, location)
	if err != nil {
		return nil, err
	}
	tried := c.report.At(trySteps(cast, e), location)
	if _, constant := e.(*planner.Literal); constant {
		return c.build.Fold(tried)
	}
	return tried, nil
}

// castOrNull is TryCast for a constant.
func (c *Checker) castOrNull(e planner.Expr, t sqltype.Type, location int32) (planner.Expr, error) {
	cast, err := c.ExplicitCast(e, t, location)
	if eval.IsDataError(err) {
		return c.report.At(&planner.Literal{DataType: t.DataType}, location), nil
	}
	return cast, err
}

// trySteps makes each step of a cast give NULL on failure, and replaces the placeholder by value.
func trySteps(step, value planner.Expr) planner.Expr {
	switch x := step.(type) {
	case *planner.Column:
		return value
	case *planner.Cast:
		return tryCastStep(trySteps(x.Arg, value), x.DataType)
	case *planner.Call:
		if x.Func == eval.TryCast {
			return tryCastStep(trySteps(x.Args[0], value), x.DataType)
		}
		tried := &planner.Call{Func: eval.TryPrefix + strings.TrimPrefix(x.Func, eval.TryPrefix), DataType: x.DataType, Null: true}
		for _, arg := range x.Args {
			tried.Args = append(tried.Args, trySteps(arg, value))
		}
		return tried
	}
	return step
}

// tryCastStep returns a planner.Cast in the form that gives NULL on failure.
func tryCastStep(e planner.Expr, dt arrow.DataType) planner.Expr {
	name := &planner.Literal{Value: catalog.TypeName(dt), DataType: catalog.Text}
	return &planner.Call{Func: eval.TryCast, Args: []planner.Expr{e, name}, DataType: dt, Null: true}
}

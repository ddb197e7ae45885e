package infobind

import (
	"context"

	"skein/catalog"
	"skein/planner"
	"skein/sqlstate"
)

// SettingCatalog is a Catalog that knows the session's settings.
type SettingCatalog interface {
	// Setting returns a value as SHOW does, or an error with code UndefinedObject. The
	// value becomes a constant, so the bound statement is good for one execution.
	Setting(ctx context.Context, name string) (string, error)
}

// currentSetting binds current_setting(name [, missing_ok]).
func (b *Binder) currentSetting(args []planner.Expr, location int32) (planner.Expr, error) {
	values := []any{"", false}
	for i, arg := range args {
		to := catalog.Text
		if i == 1 {
			to = catalog.Boolean
		}
		arg, err := b.types.Convert(arg, to)
		if err != nil {
			return nil, err
		}
		constant, ok := arg.(*planner.Literal)
		if !ok {
			return nil, b.Unsupported(location, "current_setting with an argument that is not constant")
		}
		values[i] = constant.Value
	}
	if b.env.Settings == nil {
		return nil, b.Unsupported(location, "current_setting without a session's settings")
	}
	out := &planner.Literal{DataType: catalog.Text}
	if name, ok := values[0].(string); ok && values[1] != nil {
		value, err := b.env.Settings.Setting(b.ctx, name)
		if err == nil {
			out.Value = value
		} else if values[1] == false || sqlstate.CodeOf(err) != sqlstate.UndefinedObject {
			return nil, b.WithLocation(err, location)
		}
	}
	return b.At(out, location), nil
}

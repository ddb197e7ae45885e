package querybind

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/dialect"
	"skein/sql/internal/ir"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// VariableSetting returns the name of the custom setting that holds one of DuckDB's variables, as the SQL of a constant.
func VariableSetting(name string) string { return dialect.VariablePrefix + strings.ToLower(name) }

// getVariable binds getvariable(name) to the variable's present value, or to NULL if it has none.
func (b *ExprBinder) getVariable(f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	settings, view := b.Env.Session.Settings, b.names.view
	if settings == nil || c.stored || view != nil && !view.late {
		return nil, b.Unsupported(f.Location, "getvariable in a definition other than a macro").WithHint("Use current_setting, with a cast.")
	}
	if len(f.Args) != 1 || b.OnlyFields(f, "funcname", "args") != nil {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "getvariable takes the name of one variable")
	}
	e, err := b.ConstantExpr(f.Args[0], catalog.Text, "the argument of getvariable")
	if err != nil {
		return nil, err
	}
	constant, err := ir.EvaluateUntil(b.Ctx, e)
	if err != nil {
		return nil, b.WithLocation(err, f.Location)
	}
	name, _ := constant.Value.(string)
	text, err := settings.Setting(b.Ctx, VariableSetting(name))
	if err != nil && sqlstate.CodeOf(err) != sqlstate.UndefinedObject {
		return nil, err
	}
	if text == "" {
		return b.At(typecheck.UntypedNull(), f.Location), nil
	}
	return BindStored(b.Ctx, b.session, text, nil, func(own *ExprBinder, n *pgquery.Node) (planner.Expr, error) {
		value, err := own.Expr(n, &ExprContext{Scope: &Scope{}, Clause: "a variable", noColumns: "a variable"})
		if err != nil {
			return nil, err
		}
		return own.build.Fold(value)
	})
}

package querybind

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/inline"
	"skein/sqlstate"
)

// inFunction reports whether the text that is being bound is the body of a function.
func (b *Resolver) inFunction() bool { return b.view != nil && b.view.call != nil }

// argument binds the parameter of the function at a position, counted from 1.
func (b *ExprBinder) argument(position int, c *ExprContext, location int32) (planner.Expr, error) {
	call := b.names.view.call
	if position < 1 || position > len(call.Args) {
		return nil, b.ErrorAt(sqlstate.UndefinedParameter, location, "there is no parameter $%d", position)
	}
	value := call.Args[position-1]
	switch {
	case inline.Constant(value):
		return value, b.step(planner.ExprSize(value))
	case c.noColumns != "":
		return nil, b.Unsupported(location, "an argument that is not constant in %s", c.noColumns)
	case call.Function.Macro:
		if err := b.checkMacroArgument(value, c, location); err != nil {
			return nil, err
		}
	}
	return b.Columns.frame.argument(value, cmp.Or(call.Function.Params[position-1].Name, "argument")), b.step(inline.Size(value))
}

// namedArgument binds [function.]parameter[.field...]. It returns nil for another name.
func (b *ExprBinder) namedArgument(ref *pgquery.ColumnRef, c *ExprContext) (planner.Expr, error) {
	if !b.names.inFunction() {
		return nil, nil
	}
	f, name, offset := b.names.view.call.Function, ref.Fields, b.Statement().Offset(ref.Location)
	position := func(n *pgquery.Node) int {
		return 1 + slices.IndexFunc(f.Params, func(p catalog.Column) bool { return p.Name != "" && p.Name == n.GetString_().GetSval() })
	}
	if slices.Contains(f.Qualifiers, offset) {
		name = name[1:]
	} else if b.names.view.Defining && !f.Macro && len(name) > 1 && name[0].GetString_().GetSval() == b.names.view.call.Name && position(name[1]) > 0 {
		name, f.Qualifiers = name[1:], append(f.Qualifiers, offset)
	}
	if position(name[0]) == 0 {
		return nil, nil
	}
	e, err := b.argument(position(name[0]), c, ref.Location)
	if err != nil || len(name) == 1 {
		return e, err
	}
	return b.path(e, name[1:], c, ref.Location)
}

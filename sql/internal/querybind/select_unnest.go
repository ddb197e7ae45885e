package querybind

import (
	"cmp"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/syntax"
)

// selectUnnested adds the columns of unnest(struct), or of an unnest with options, to the select list. It reports false
// for other entries.
func selectUnnested(s *Selection, t *pgquery.ResTarget) (bool, error) {
	b, f := s.Binder.Scalar, t.Val.GetFuncCall()
	if !b.Semantics.Has(semantics.DuckDBFunctions) || f == nil || len(f.Funcname) != 1 || lastName(f.Funcname) != "unnest" || len(f.Args) == 0 {
		return false, nil
	}
	options := f.Args[1:]
	depth := unnestDepth(options)
	if depth == 0 {
		return false, nil
	}
	rewind := b.Columns.frame.mark()
	e, err := b.Expr(f.Args[0], s.Context)
	if err != nil {
		return true, err
	}
	if b.types.Shapes.Of(e).WasStruct { // Release 0.6 makes columns of it, and not rows.
		return true, b.Unsupported(f.Location, "unnest of a map").WithHint("Use unnest(map_entries(...)).")
	}
	if id := e.Type().ID(); id != arrow.STRUCT && (id != arrow.LIST || len(options) == 0) || !b.Follows(semantics.DuckDBFunctions) {
		rewind()
		return false, nil
	}
	isPlain := len(options) == 0 || len(options) == 1 && options[0].GetNamedArgExpr().Arg.GetAConst().GetBoolval().GetBoolval()
	if !isPlain {
		if err := syntax.AdmitForm(b.Reporter, f.Location, "this option of unnest"); err != nil {
			return true, err
		}
	}
	for ; depth > 0 && e.Type().ID() == arrow.LIST; depth-- {
		element := b.types.Shapes.Of(e).Part(0)
		if e, err = b.setOf(e, s.Context, f.Location); err != nil {
			return true, err
		}
		b.types.Shapes.Set(e, element)
	}
	fields := fieldsAtDepth(b, Target{e, cmp.Or(t.Name, "unnest")}, depth)
	s.Targets = append(s.Targets, fields...)
	return true, cmp.Or(b.OnlyFields(f, "funcname", "args"), b.step(len(fields)*planner.ExprSize(e)))
}

// unnestDepth returns how many levels the options recursive and max_depth open. It returns 0 for other arguments.
func unnestDepth(options []*pgquery.Node) int {
	depth, bound := 1, 0
	for _, n := range options {
		option := n.GetNamedArgExpr()
		value := option.GetArg().GetAConst()
		switch number := int(value.GetIval().GetIval()); {
		case option.GetName() == "max_depth" && number > 0:
			bound = number
		case option.GetName() != "recursive", value.GetBoolval() == nil && value.GetIval() == nil:
			return 0
		case value.GetBoolval().GetBoolval(), number != 0:
			depth = math.MaxInt
		}
	}
	return cmp.Or(bound, depth)
}

// fieldsAtDepth opens some levels of structs.
func fieldsAtDepth(b *ExprBinder, t Target, depth int) (leaves []Target) {
	if depth == 0 || t.Expr.Type().ID() != arrow.STRUCT {
		return []Target{t}
	}
	for _, field := range b.shapedFields(t.Expr, "") {
		leaves = append(leaves, fieldsAtDepth(b, field, depth-1)...)
	}
	return leaves
}

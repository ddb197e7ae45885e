package querybind

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/duckbind"
	"skein/sql/internal/typecheck"
)

// duckDBSeries binds DuckDB's generate_series, which starts at 0 by default, and is a list outside FROM.
func duckDBSeries(b *ExprBinder, f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	args, err := b.exprs(f.Args, c)
	if err = cmp.Or(b.OnlyFields(f, "funcname", "args"), err); err != nil {
		return nil, err
	}
	if len(args) == 1 {
		args = []planner.Expr{typecheck.IntegerLiteral(0), args[0]}
	}
	set, err := b.functions(c).Series(args, f.Location)
	if err != nil {
		return nil, err
	}
	if f == c.entry {
		return set, b.checkSetAllowed(c, f.Location)
	}
	return duckbind.At(b.Reporter, b.types, f.Location).Series(args, set)
}

// selectUnnested adds the columns of unnest(struct) or unnest(value, recursive := true) to the select list. It reports
// false for other entries.
func selectUnnested(s *Selection, t *pgquery.ResTarget) (bool, error) {
	b, f := s.Binder.Scalar, t.Val.GetFuncCall()
	if !b.Semantics.Has(semantics.DuckDBFunctions) || f == nil || len(f.Funcname) != 1 || lastName(f.Funcname) != "unnest" || len(f.Args) == 0 {
		return false, nil
	}
	option := f.Args[len(f.Args)-1].GetNamedArgExpr()
	recursive := len(f.Args) == 2 && option.GetName() == "recursive" && option.Arg.GetAConst().GetBoolval().GetBoolval()
	if len(f.Args) > 1 && !recursive {
		return false, nil
	}
	rewind := b.Columns.frame.mark()
	e, err := b.Expr(f.Args[0], s.Context)
	if err != nil {
		return true, err
	}
	if id := e.Type().ID(); id != arrow.STRUCT && (id != arrow.LIST || !recursive) || !b.Follows(semantics.DuckDBFunctions) {
		rewind()
		return false, nil
	}
	for e.Type().ID() == arrow.LIST {
		if e, err = b.setOf(e, s.Context, f.Location); err != nil {
			return true, err
		}
	}
	fields := fieldsOf(e, cmp.Or(t.Name, "unnest"))
	if recursive {
		fields = innermostFields(fields)
	}
	s.Targets = append(s.Targets, fields...)
	return true, cmp.Or(b.OnlyFields(f, "funcname", "args"), b.step(len(fields)*planner.ExprSize(e)))
}

func innermostFields(fields []Target) (leaves []Target) {
	for _, f := range fields {
		if f.Expr.Type().ID() == arrow.STRUCT {
			leaves = append(leaves, innermostFields(fieldsOf(f.Expr, ""))...)
		} else {
			leaves = append(leaves, f)
		}
	}
	return leaves
}

package querybind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/aggregate"
	"skein/planner"
	"skein/sql/internal/funcbind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// maxTopValues is the greatest n for which a heap of n rows is expected to beat a sort of all rows.
const maxTopValues = 1 << 16

// topValues binds min(x, n), max(x, n), arg_min(x, key, n) and arg_max(x, key, n) to an aggregate that keeps n rows. It
// returns nil for other calls, and if n may vary. funcbind.Expand then makes them a slice of all rows.
func topValues(b *ExprBinder, name string, f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	single, ok := aggregate.Resolve(name)
	if !ok || len(f.Args) != len(single.Params)+1 || f.AggWithinGroup || f.AggDistinct && len(f.Args) > 2 {
		return nil, nil
	}
	if f.AggFilter.GetSetToDefault() != nil { // This stands for IGNORE NULLS, which the slice refuses as a syntax error.
		return nil, nil
	}
	fn, last := aggregate.Get(single.Name+aggregate.TopSuffix), f.Args[len(f.Args)-1]
	written := last.GetAConst().GetIval().GetIval()
	if fn.New == nil || !isFixed(last) || written < 0 || written > maxTopValues {
		return nil, nil
	}
	n, err := b.Expr(last, c)
	if err != nil || !typecheck.IsUntyped(n) && !sqltype.IsInteger(n.Type()) || planner.ContainsExpr(n, mayVary) {
		return nil, err
	}
	b.NoteNewForm()
	var values planner.Expr
	if f = funcbind.GuardKeys(name, f); f.Over != nil {
		values, err = b.windows.windowCall(name, fn, f, c)
	} else {
		values, err = b.aggregates.aggregate(fn, f, c)
	}
	if err != nil || written > 0 {
		return values, err
	}
	// The slice gives 0, NULL and a negative n their meaning.
	return b.functions(c).Call("list_slice", []planner.Expr{values, &planner.Literal{Value: int64(1), DataType: catalog.BigInt}, n}, f.Location)
}

// isFixed reports whether an expression has only constants, parameters, casts and operators.
func isFixed(n *pgquery.Node) bool {
	if cast := n.GetTypeCast(); cast != nil {
		return isFixed(cast.Arg)
	}
	if op := n.GetAExpr(); op != nil {
		return isFixed(op.Lexpr) && isFixed(op.Rexpr)
	}
	return n.GetAConst() != nil || n.GetParamRef() != nil
}

// mayVary reports whether a node of an expression may differ between rows. The parameter of an inlined function can.
func mayVary(e planner.Expr) bool {
	switch e.(type) {
	case *planner.Literal, *planner.Param, *planner.Cast, *planner.Call:
		return planner.IsVolatile(e)
	}
	return !typecheck.IsUntyped(e)
}

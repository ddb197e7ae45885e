package querybind

import (
	"cmp"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/eval"
	"skein/planner"
	"skein/sql/internal/duckbind"
	"skein/sql/internal/funcbind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// gatedCall binds the calls of DuckDB's dialect that release 0.6 lacks, and that need more than their bound arguments.
type gatedCall struct {
	*ExprBinder
	call    *pgquery.FuncCall
	context *ExprContext
}

// bind returns nil for other calls.
func (g gatedCall) bind(name string) (planner.Expr, error) {
	var form func() (planner.Expr, error)
	n, isAggregate := len(g.call.Args), false
	switch {
	case name == "try" && n == 1:
		form = g.try
	case name == "alias" && n == 1:
		form = g.alias
	case name == "ago" && n == 1:
		form = g.ago
	case (name == "get_current_time" || name == "current_localtime") && n == 0:
		form = g.localTime
	case name == "histogram" && n == 1:
		form, isAggregate = g.histogram, true
	case name == "approx_top_k" && n == 2:
		form, isAggregate = g.mostFrequent, true
	case (name == "first_value" || name == "last_value") && n == 1 && g.call.Over != nil && len(g.call.AggOrder) > 0:
		form, isAggregate = func() (planner.Expr, error) { return g.Expr(funcbind.AsAggregate(name, g.call), g.context) }, true
	case name == "json_group_structure" && n == 1:
		form, isAggregate = g.groupStructure, true
	}
	if form == nil || !g.FollowsDuckDB() {
		return nil, nil
	}
	err := syntax.AdmitForm(g.Reporter, g.call.Location, "the function "+name)
	if !isAggregate {
		err = cmp.Or(err, g.OnlyFields(g.call, "funcname", "args"))
	}
	if err != nil {
		return nil, err
	}
	return form()
}

func (g gatedCall) duckDB() *duckbind.Binder {
	return duckbind.At(g.Reporter, g.types, g.call.Location)
}

// try also covers a constant expression that fails while it is bound.
func (g gatedCall) try() (planner.Expr, error) {
	e, err := g.Expr(g.call.Args[0], g.context)
	if err == nil {
		return g.duckDB().Try(e)
	}
	cast := g.call.Args[0].GetTypeCast()
	if !eval.IsDataError(err) || syntax.NamesColumn(g.call.Args[0]) {
		return nil, err
	}
	if cast == nil {
		return typecheck.UntypedNull(), nil
	}
	t, err := sqltype.Resolve(g.Reporter, cast.TypeName)
	return &planner.Literal{DataType: t.DataType}, err
}

// alias is the name that its argument would have as an output column.
func (g gatedCall) alias() (planner.Expr, error) {
	n := g.call.Args[0]
	e, err := g.Expr(n, g.context)
	if err != nil {
		return nil, err
	}
	name := syntax.ExpressionName(g.Statement(), n)
	if pick, ok := g.picked[n.GetFuncCall()]; ok {
		name = pick.Name
	} else if column, ok := e.(*planner.Column); ok && n.GetColumnRef() != nil {
		name = column.Name
	}
	return &planner.Literal{Value: name, DataType: catalog.Text}, nil
}

func (g gatedCall) ago() (planner.Expr, error) {
	age, err := g.typedExpr(g.call.Args[0], catalog.Interval, g.context)
	if err != nil {
		return nil, err
	}
	return g.types.Operators.Arithmetic("-", g.now(g.call.Location), age, g.call.Location)
}

func (g gatedCall) localTime() (planner.Expr, error) {
	return g.sqlValue(&pgquery.SQLValueFunction{Op: pgquery.SQLValueFunctionOp_SVFOP_LOCALTIME, Typmod: -1, Location: g.call.Location}, g.context)
}

// values returns the list of the first argument's values in a group or a frame.
func (g gatedCall) values() (planner.Expr, error) {
	return g.Expr(funcbind.Collected(g.call), g.context)
}

func (g gatedCall) histogram() (planner.Expr, error) {
	values, err := g.values()
	if err != nil {
		return nil, err
	}
	return g.duckDB().Call("list_histogram", []planner.Expr{values})
}

func (g gatedCall) mostFrequent() (planner.Expr, error) {
	values, err := g.values()
	if err != nil {
		return nil, err
	}
	k, err := g.Expr(g.call.Args[1], g.context)
	if err != nil {
		return nil, err
	}
	return g.duckDB().MostFrequent(values, k)
}

func (g gatedCall) groupStructure() (planner.Expr, error) {
	values, err := g.values()
	if err != nil {
		return nil, err
	}
	structure, err := g.duckDB().Call("json_structure", []planner.Expr{values})
	if err != nil {
		return nil, err
	}
	return g.types.Call("->", []planner.Expr{structure, typecheck.IntegerLiteral(0)}, g.call.Location)
}

// collated applies the COLLATE NOCASE or NOACCENT of an operand to a comparison, in DuckDB's dialect.
func (b *ExprBinder) collated(e *pgquery.A_Expr) (*pgquery.A_Expr, error) {
	folded := funcbind.FoldedComparison(e)
	if folded == nil || !b.FollowsDuckDB() {
		return e, nil
	}
	return folded, syntax.AdmitForm(b.Reporter, e.Location, "this collation")
}

// collatedKey is collated for a key of ORDER BY.
func (b *ExprBinder) collatedKey(n *pgquery.Node) (*pgquery.Node, error) {
	folded := funcbind.FoldedKey(n)
	if folded == nil || !b.FollowsDuckDB() {
		return n, nil
	}
	return folded, syntax.AdmitForm(b.Reporter, syntax.Location(n), "this collation")
}

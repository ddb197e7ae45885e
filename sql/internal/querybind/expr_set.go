package querybind

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/internal/exec/scalar"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// callOrSet binds a function call. For a set-returning function, the result stands for
// each row of the set in turn.
func (b *ExprBinder) callOrSet(f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	if e, err := b.userCall(f, c); e != nil || err != nil {
		return e, err
	}
	name, _ := b.functionName(f) // funcCall reports a bad name
	if e, err := (lambdaBinder{b, c}).call(name, f); e != nil || err != nil {
		return e, err
	}
	if name == "generate_series" && len(f.Funcname) == 1 && (f != c.entry || len(f.Args) == 1) && b.Follows(semantics.DuckDBFunctions) { // Generated SQL names pg_catalog.
		return duckDBSeries(b, f, c)
	}
	if name == "generate_series" {
		if err := cmp.Or(b.OnlyFields(f, "funcname", "args"), b.checkSetAllowed(c, f.Location)); err != nil {
			return nil, err
		}
		args, err := b.exprs(f.Args, c)
		if err != nil {
			return nil, err
		}
		return b.functions(c).Series(args, f.Location)
	}
	if name == "pg_typeof" {
		if e := typeOfRowVariable(b, f, c); e != nil {
			return e, nil
		}
	}
	if name == "getvariable" {
		return b.getVariable(f, c)
	}
	if name == "range" {
		return b.rangeCall(f, c, false)
	}
	if name == "regexp_matches" && (!c.Sets || f != c.entry && b.Follows(semantics.DuckDBFunctions)) { // DuckDB's function of this name is a predicate.
		b.NoteNewForm()
		f = proto.CloneOf(f)
		name, f.Funcname = "regexp_like", []*pgquery.Node{pgquery.MakeStrNode("regexp_like")}
	}
	if chained := b.chainedCall(f, c); chained != nil {
		b.NoteNewForm()
		return b.callOrSet(chained, c)
	}
	if (name == "lower" || name == "upper") && len(f.Args) == 1 && sqltype.CasesASCII(f.Args[0]) {
		e, err := b.Expr(sqltype.InASCIICase(f.Args[0], name == "upper", f.Location), c)
		return e, cmp.Or(err, b.OnlyFields(f, "funcname", "args"))
	}
	if strings.HasPrefix(name, "regexp_") || name == "substring" && len(f.Args) > 1 && f.Args[1].GetAConst().GetSval() != nil {
		defer func(outer semantics.Set) { b.Semantics = outer }(b.Semantics)
		if err := sqltype.UseASCIIClasses(b.Reporter, f.Location, f.Args...); err != nil {
			return nil, err
		}
	}
	e, err := b.funcCall(f, c)
	if err == nil && name == "initcap" {
		err = sqltype.CheckASCIICase(b.Reporter, name, f.Location, f.Args...)
	}
	switch fn := scalar.Lookup(name); {
	case err != nil:
		return nil, err
	case name == "array_fill":
		return b.types.FillDimensions(e, f.Location)
	case fn != nil && fn.SetReturning && typecheck.SetList(e) == nil:
		return b.setOf(e, c, f.Location)
	}
	return e, nil
}

// fromCall binds a function that is an entry of FROM, where range returns rows.
func (b *ExprBinder) fromCall(n *pgquery.Node, c *ExprContext) (planner.Expr, error) {
	if f := n.GetFuncCall(); f != nil {
		if name, _ := b.functionName(f); name == "range" { // Expr reports a bad name
			return b.rangeCall(f, c, true)
		}
	}
	return b.Expr(n, c)
}

func (b *ExprBinder) rangeCall(f *pgquery.FuncCall, c *ExprContext, rows bool) (planner.Expr, error) {
	args, err := b.exprs(f.Args, c)
	if err = cmp.Or(b.OnlyFields(f, "funcname", "args"), err); err != nil {
		return nil, err
	}
	return b.functions(c).Range(args, rows, f.Location)
}

// setOf returns the set of the elements of a list.
func (b *ExprBinder) setOf(list planner.Expr, c *ExprContext, location int32) (planner.Expr, error) {
	return b.At(typecheck.SetValue(list), location), b.checkSetAllowed(c, location)
}

func (b *ExprBinder) checkSetAllowed(c *ExprContext, location int32) error {
	if !c.Sets {
		return b.Unsupported(location, "a set-returning function in %s", c.Clause).WithHint("Move the call to FROM.")
	}
	b.sets = true
	return nil
}

// ExpandSets plans the sets in exprs over node, innermost first, and rewrites exprs in
// place. It also returns the position column of each level.
func (b *ExprBinder) ExpandSets(node planner.Node, exprs []planner.Expr) (_ planner.Node, positions []planner.Expr, _ error) {
	if !b.sets {
		return node, nil, nil
	}
	for _, e := range exprs {
		if planner.ContainsExpr(e, isConditionalSet) {
			return nil, nil, b.Unsupported(b.LocationOf(e), "a set-returning function in CASE or COALESCE").WithHint("Move the call to FROM.")
		}
	}
	for slices.ContainsFunc(exprs, typecheck.HasSet) {
		if err := b.step(ir.Width(node)); err != nil {
			return nil, nil, err
		}
		u := &planner.Unnest{Input: node}
		typecheck.ExpandSets(u, exprs)
		node, positions = u, append(positions, planner.ColumnOf(u.Schema(), ir.Width(u.Input)))
	}
	return node, positions, nil
}

func isConditionalSet(e planner.Expr) bool {
	_, isCase := e.(*planner.Case)
	call, isCall := e.(*planner.Call)
	return (isCase || isCall && call.Func == "coalesce") && typecheck.HasSet(e)
}

// planSets plans the sets in the select list. Their positions break the ties of ORDER
// BY, so the rows of one set stay in order.
func (s *Selection) planSets() error {
	exprs := make([]planner.Expr, len(s.Targets))
	for i, t := range s.Targets {
		exprs[i] = t.Expr
	}
	node, positions, err := s.Binder.Scalar.ExpandSets(s.Node, exprs)
	if err != nil {
		return err
	}
	s.Node = node
	for i, e := range exprs {
		s.Targets[i].Expr = e
	}
	if len(s.keys) > 0 && len(s.Stmt.DistinctClause) == 0 && s.Stmt.LimitOption != pgquery.LimitOption_LIMIT_OPTION_WITH_TIES {
		for _, position := range positions {
			s.keys = append(s.keys, planner.SortKey{Column: len(s.Targets)})
			s.Targets = append(s.Targets, Target{position, "ordinality"})
		}
	}
	return nil
}

package bind

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/exec/scalar"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/typecheck"
)

// callOrSet binds a function call. For a set-returning function, the result stands for
// each row of the set in turn.
func (b *exprBinder) callOrSet(f *pgquery.FuncCall, c *exprContext) (planner.Expr, error) {
	name, _ := b.functionName(f) // funcCall reports a bad name
	if name == "generate_series" {
		if err := cmp.Or(b.OnlyFields(f, "funcname", "args"), b.checkSetAllowed(c, f.Location)); err != nil {
			return nil, err
		}
		args, err := b.exprs(f.Args, c)
		if err != nil {
			return nil, err
		}
		return b.types.Series(args, f.Location)
	}
	e, err := b.funcCall(f, c)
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

// setOf returns the set of the elements of a list.
func (b *exprBinder) setOf(list planner.Expr, c *exprContext, location int32) (planner.Expr, error) {
	return b.At(typecheck.SetValue(list), location), b.checkSetAllowed(c, location)
}

func (b *exprBinder) checkSetAllowed(c *exprContext, location int32) error {
	if !c.sets {
		return b.Unsupported(location, "a set-returning function in %s", c.clause).WithHint("Move the call to FROM.")
	}
	b.sets = true
	return nil
}

// expandSets plans the sets in exprs over node, innermost first, and rewrites exprs in
// place. It also returns the position column of each level.
func (b *exprBinder) expandSets(node planner.Node, exprs []planner.Expr) (_ planner.Node, positions []planner.Expr, _ error) {
	if !b.sets {
		return node, nil, nil
	}
	for _, e := range exprs {
		if ir.Contains(e, isConditionalSet) {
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

// expandRow plans the one row of INSERT ... VALUES if it contains sets.
func (n *insertion) expandRow(row []planner.Expr) (_ planner.Node, err error) {
	p := &planner.Project{Input: ir.OneRow(), Exprs: row}
	for i, c := range n.table.Columns {
		p.Names = append(p.Names, c.Name)
		if p.Input, row[i], err = n.decorrelator.Attach(p.Input, row[i]); err != nil {
			return nil, err
		}
	}
	p.Input, _, err = n.scalar.expandSets(p.Input, row)
	return p, err
}

// planSets plans the sets in the select list. Their positions break the ties of ORDER
// BY, so the rows of one set stay in order.
func (s *selection) planSets() error {
	exprs := make([]planner.Expr, len(s.targets))
	for i, t := range s.targets {
		exprs[i] = t.expr
	}
	node, positions, err := s.scalar.expandSets(s.node, exprs)
	if err != nil {
		return err
	}
	s.node = node
	for i, e := range exprs {
		s.targets[i].expr = e
	}
	if len(s.keys) > 0 && len(s.stmt.DistinctClause) == 0 && s.stmt.LimitOption != pgquery.LimitOption_LIMIT_OPTION_WITH_TIES {
		for _, position := range positions {
			s.keys = append(s.keys, planner.SortKey{Column: len(s.targets)})
			s.targets = append(s.targets, target{position, "ordinality"})
		}
	}
	return nil
}

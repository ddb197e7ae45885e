package pivotbind

import (
	"slices"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// Row is a bound entry of UNPIVOT. Each row of the source yields one such row.
type Row struct {
	Name   string
	Values []planner.Expr
}

// Unpivot completes a projection of the source's other columns with the name column and the value
// columns.
func (c *Clause) Unpivot(types *typecheck.Checker, p *planner.Project, rows []Row) (planner.Node, error) {
	names, err := c.newColumns()
	if err != nil {
		return nil, err
	}
	lists := make([][]planner.Expr, len(names))
	for _, row := range rows {
		if len(row.Values) != len(names)-1 {
			return nil, c.malformed(c.report.LocationOf(row.Values[0]), "UNPIVOT has %d columns for %d values", len(row.Values), len(names)-1)
		}
		lists[0] = append(lists[0], &planner.Literal{Value: row.Name, DataType: catalog.Text})
		for i, e := range row.Values {
			lists[i+1] = append(lists[i+1], e)
		}
	}
	firstValue := len(p.Exprs) + 1
	for i, elements := range lists {
		if elements, _, err = types.Unify("UNPIVOT", elements); err != nil {
			return nil, err
		}
		list, err := types.List(elements, c.Location)
		if err != nil {
			return nil, err
		}
		p.Exprs, p.Names = append(p.Exprs, typecheck.SetValue(list)), append(p.Names, names[i])
	}
	c.Deduplicate(p.Names)
	unnest := &planner.Unnest{Input: p.Input}
	typecheck.ExpandSets(unnest, p.Exprs)
	unnest.Fanout, p.Input = uint64(len(rows)), unnest
	if c.query.TargetList[0].GetResTarget().Name == "nulls" { // INCLUDE NULLS
		return p, nil
	}
	var present []planner.Expr
	for _, e := range p.Exprs[firstValue:] {
		present = append(present, &planner.Call{Func: "is not null", Args: []planner.Expr{e}, DataType: catalog.Boolean})
	}
	p.Input = &planner.Filter{Input: unnest, Predicate: planner.And(present...)}
	return p, nil
}

// newColumns returns the name column, followed by the value columns.
func (c *Clause) newColumns() (names []string, _ error) {
	values := c.values[0].GetResTarget()
	for _, n := range slices.Concat(c.Keys[0].Exprs, Parts(values.Val)) {
		names = append(names, syntax.NewName(c.report, plainName(n), syntax.Location(n)))
	}
	if len(c.values) > 1 || values.Name != "" || len(c.Keys) > 1 || len(c.Keys[0].Exprs) > 1 || len(c.query.GroupClause) > 0 || slices.Contains(names, "") {
		return nil, c.malformed(c.Location, "UNPIVOT takes the names of its value columns, FOR, one name, IN and a list")
	}
	return names, nil
}

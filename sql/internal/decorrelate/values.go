package decorrelate

import (
	"slices"

	"skein/planner"
	"skein/sql/internal/ir"
)

// Values returns the plan of a VALUES list. A row that contains a subquery becomes a
// branch of a union.
func (d *Decorrelator) Values(v *planner.Values) (planner.Node, error) {
	var branches []planner.Node
	for rows := v.Rows; len(rows) > 0; {
		plain := slices.IndexFunc(rows, func(row []planner.Expr) bool { return slices.ContainsFunc(row, HasSubquery) })
		if plain < 0 {
			plain = len(rows)
		}
		if plain > 0 {
			branches, rows = append(branches, &planner.Values{Fields: v.Fields, Rows: rows[:plain]}), rows[plain:]
			continue
		}
		p := &planner.Project{Input: ir.OneRow()}
		for i, e := range rows[0] {
			var err error
			if p.Input, e, err = d.Attach(p.Input, e); err != nil {
				return nil, err
			}
			p.Exprs, p.Names = append(p.Exprs, e), append(p.Names, v.Fields.Field(i).Name)
		}
		branches, rows = append(branches, p), rows[1:]
	}
	if len(branches) == 1 {
		return branches[0], nil
	}
	return &planner.Union{Branches: branches}, nil
}

package tabledef

import (
	"cmp"

	"skein/catalog"
	"skein/internal/exec/shapefit"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// PlanWidening plans the rewrite that gives a materialized view the types of some columns.
func PlanWidening(b *Binder, view *catalog.Table, columns []catalog.Column) (_ *AlterPlan, err error) {
	a := newAlterer(b, view, nil)
	a.needs(ByRewrite)
	for i, wide := range columns {
		c, was := &a.table.Columns[i], a.table.Columns[i]
		if catalog.TypeName(wide.Type) == catalog.TypeName(was.Type) {
			continue
		}
		c.Type, c.Declared, c.Domain, c.ArrowType, c.Missing = wide.Type, wide.Declared, nil, "", "NULL"
		if shapefit.IsInferred(&was) {
			c.ArrowType = wide.ArrowType
			a.plan.values[c.ID], err = a.widened(planner.ColumnOf(view.ArrowSchema(), i), &was, c)
		} else {
			a.plan.values[c.ID], err = a.converted(&was, c, nil)
		}
		if err != nil {
			return nil, err
		}
	}
	return a.plan, cmp.Or(a.checkIndexes(), a.verifyExpressions())
}

// Widens reports whether a plan changes the type of some column of its table old, and each such type to a wider one.
func (p *AlterPlan) Widens(old *catalog.Table) (some bool) {
	for i, was := range old.Columns {
		at := p.Table.ColumnByID(old.ColumnID(i))
		if at < 0 || catalog.TypeName(p.Table.Columns[at].Type) == catalog.TypeName(was.Type) {
			continue
		}
		if some = sqltype.Holds(p.Table.Columns[at].Type, was.Type); !some {
			return false
		}
	}
	return some
}

package tabledef

import (
	"cmp"

	"skein/catalog"
	"skein/internal/types/arrowtype"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// PlanWiderColumn plans the rewrite that gives a column the type that shapefit.Widen has returned.
func PlanWiderColumn(b *Binder, t *catalog.Table, wide catalog.Column) (_ *AlterPlan, err error) {
	a, at := newAlterer(b, t, nil), t.Column(wide.Name)
	a.needs(ByRewrite)
	a.plan.RebindsReaders = true
	c, was := &a.table.Columns[at], a.table.Columns[at]
	c.Type, c.ArrowType, c.Missing = wide.Type, wide.ArrowType, "NULL"
	a.plan.values[c.ID], err = a.widened(planner.ColumnOf(t.ArrowSchema(), at), &was, c)
	if err != nil {
		return nil, err
	}
	if err := a.convertConstantDefault(&was, c); err != nil {
		return nil, err
	}
	return a.plan, cmp.Or(a.checkIndexes(), a.verifyExpressions())
}

// formerTypesOf returns what a column remembers of its types before it was widened.
func formerTypesOf(c *catalog.Column) string {
	return arrowtype.ShapeOf(c.ArrowType).FormerTypes().Remembered()
}

// widened converts a value of the inferred column was to its wider type.
func (a *alterer) widened(old planner.Expr, was, c *catalog.Column) (planner.Expr, error) {
	return a.assignNow(a.types.Traits.Set(old, typecheck.ColumnTraits(was)), c)
}

// convertConstantDefault rewrites a default that is stored as a constant of the old type. Each write converts any other one.
func (a *alterer) convertConstantDefault(was, c *catalog.Column) error {
	if was.Default == "" || was.Calls.IsLive() {
		return nil
	}
	value, err := querybind.StoredDefault(a.scalar.Ctx, a.session, was)
	if _, isConstant := value.(*planner.Literal); err != nil || !isConstant {
		return err
	}
	if value, err = a.widened(value, was, c); err != nil {
		return err
	}
	constant, err := ir.EvaluateUntil(a.scalar.Ctx, value)
	if err != nil {
		return err
	}
	c.Default, c.WrittenDefault = sqltype.FormatLiteral(constant), ""
	return nil
}

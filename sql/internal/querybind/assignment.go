package querybind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sqlstate"
)

// PartialAssignment binds SET a[i] = x or SET s.f = x. old is the column after the earlier
// assignments of the list, or nil if there are none.
func (b *Binder) PartialAssignment(c *catalog.Column, old planner.Expr, r *pgquery.ResTarget, val *pgquery.Node, bind valueBinder) (planner.Expr, error) {
	err := b.CheckWritable(c, false, r.Location)
	if err == nil && old == nil {
		ref := &pgquery.ColumnRef{Location: r.Location}
		for _, name := range []string{b.Resolver.targetAlias, c.Name} {
			ref.Fields = append(ref.Fields, &pgquery.Node{Node: &pgquery.Node_String_{String_: &pgquery.String{Sval: name}}})
		}
		b.Resolver.columns.exempt = true // The statement does not show the rest of the value.
		old, err = bind(&pgquery.Node{Node: &pgquery.Node_ColumnRef{ColumnRef: ref}}, c.Type)
		b.Resolver.columns.exempt = false
	}
	if err != nil {
		return nil, err
	}
	return b.Scalar.parts.assignPart(old, r, r.Indirection, val, bind)
}

// ColumnDefault is a column's default within the statement that is being bound.
func (b *Binder) ColumnDefault(c *catalog.Column) (planner.Expr, error) {
	return b.defaultIn(b.Resolver.target, c)
}

// defaultIn is ColumnDefault for a column of any table.
func (b *Binder) defaultIn(t *catalog.Table, c *catalog.Column) (planner.Expr, error) {
	e, err := DefaultOf(b, t, c)
	if err == nil && planner.HasParams(e) {
		b.Scalar.Clock = true
	}
	return e, err
}

// CheckWritable refuses an explicit value for a column that is always generated.
func (b *Binder) CheckWritable(c *catalog.Column, overriding bool, location int32) error {
	switch {
	case c.Generated != "":
		return b.ErrorAt(sqlstate.GeneratedAlways, location, "generated column %q cannot be given a value", c.Name).
			WithHint("Leave the column out, or write DEFAULT.").Because(sqlstate.BadValue, sqlstate.Object{Column: c.Name})
	case c.Identity == catalog.IdentityAlways && !overriding:
		return b.ErrorAt(sqlstate.GeneratedAlways, location, "column %q is GENERATED ALWAYS AS IDENTITY and cannot be given a value", c.Name).
			WithHint("Leave the column out, or write DEFAULT. INSERT also accepts OVERRIDING SYSTEM VALUE.").Because(sqlstate.BadValue, sqlstate.Object{Column: c.Name})
	}
	return nil
}

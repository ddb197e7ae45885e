package tabledef

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

const maxForeignKeys = 256

// referentialActions has the actions by the parser's codes.
var referentialActions = map[string]catalog.ReferentialAction{
	"a": catalog.NoAction, "r": catalog.Restrict, "c": catalog.Cascade, "n": catalog.SetNull, "d": catalog.SetDefault,
}

// foreignKeys binds the foreign keys of CREATE TABLE, which may reference any of its keys.
func (c *creation) foreignKeys() error {
	for _, n := range c.stmt.TableElts {
		clauses, err := columnClauses(c.Binder, n.GetColumnDef())
		if err != nil {
			return err
		}
		columns := []string{n.GetColumnDef().GetColname()}
		if k := n.GetConstraint(); k != nil {
			clauses, columns = []*pgquery.Constraint{k}, syntax.Strings(k.FkAttrs)
		}
		for _, k := range clauses {
			if k.Contype == pgquery.ConstrType_CONSTR_FOREIGN {
				if err := c.foreignKey(k, columns); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// foreignKey appends a foreign key on the named columns.
func (c *creation) foreignKey(k *pgquery.Constraint, columns []string) error {
	t := c.table
	switch {
	case k.FkMatchtype == "f" && len(columns) > 1:
		return c.Unsupported(k.Location, "MATCH FULL on several columns").WithHint("Add a CHECK that all of them are NULL or none is.")
	case len(k.FkDelSetCols) > 0:
		return c.Unsupported(k.Location, "a list of columns after SET NULL or SET DEFAULT")
	case len(t.ForeignKeys) == maxForeignKeys:
		return c.ErrorAt(sqlstate.ProgramLimitExceeded, k.Location, "a table can have at most %d foreign keys", maxForeignKeys)
	}
	err := c.OnlyFields(k, "contype", "conname", "pktable", "fk_attrs", "pk_attrs", "fk_matchtype", "fk_upd_action", "fk_del_action", "initially_valid", "skip_validation",
		"deferrable", "initdeferred")
	if err != nil {
		return err
	}
	r := catalog.Reference{Child: t, Key: catalog.ForeignKey{
		Name: k.Conname, OnDelete: referentialActions[k.FkDelAction], OnUpdate: referentialActions[k.FkUpdAction],
	}}
	r.Key.Deferral, err = deferralOf(c.Binder, k)
	if err != nil {
		return err
	}
	ordinals, err := c.ordinals(columns, k.Location)
	if err != nil {
		return err
	}
	stem := t.Name
	for _, at := range ordinals {
		r.Key.Columns, stem = append(r.Key.Columns, t.ColumnID(at)), stem+"_"+t.Columns[at].Name
	}
	if r.Key.Name == "" {
		r.Key.Name = catalog.DerivedName(stem, "fkey", c.hasConstraint)
	}
	if err := c.unusedName(r.Key.Name, k.Location); err != nil {
		return err
	}
	if err := c.referencedKey(&r, k); err != nil {
		return err
	}
	if err := r.CheckMirrors(); err != nil {
		return err
	}
	t.ForeignKeys = append(t.ForeignKeys, r.Key)
	return c.checkReference(r, k.Location)
}

// referencedKey sets the parent and its columns.
func (c *creation) referencedKey(r *catalog.Reference, k *pgquery.Constraint) (err error) {
	location := k.Pktable.Location
	r.Parent, err = c.parent(k.Pktable)
	if err != nil {
		return err
	}
	if r.Parent != r.Child {
		r.Key.Parent = r.Parent.ID
	}
	ordinals := r.Parent.PrimaryKey
	if len(k.PkAttrs) > 0 {
		if ordinals, err = (&creation{Binder: c.Binder, table: r.Parent}).ordinals(syntax.Strings(k.PkAttrs), location); err != nil {
			return err
		}
	}
	for _, at := range ordinals {
		r.Key.ParentColumns = append(r.Key.ParentColumns, r.Parent.ColumnID(at))
	}
	switch {
	case len(ordinals) == 0:
		return c.ErrorAt(sqlstate.UndefinedObject, location, "referenced table %q has no primary key", r.Parent.Name).
			WithHint("Name the columns of a UNIQUE constraint, or add a key first.")
	case len(ordinals) != len(r.Key.Columns):
		return c.ErrorAt(sqlstate.InvalidForeignKey, location, "foreign key %q has %d columns, but references %d", r.Key.Name, len(r.Key.Columns), len(ordinals))
	case r.ParentKeyName() == "":
		wanted := slices.Sorted(slices.Values(ordinals))
		if name := deferrableKeyOn(r.Parent, func(key []int) bool { return slices.Equal(slices.Sorted(slices.Values(key)), wanted) }); name != "" {
			return c.ErrorAt(sqlstate.ObjectNotInState, location, "cannot reference the deferrable unique constraint %q of table %q", name, r.Parent.Name).
				WithHint("Reference a key that is not deferrable.")
		}
		return c.ErrorAt(sqlstate.InvalidForeignKey, location, "referenced table %q has no unique key on (%s)", r.Parent.Name, ddltext.ColumnNames(r.Parent, ordinals)).
			WithHint("Add one with ALTER TABLE %s ADD UNIQUE (%s).", ddltext.QuoteIdent(r.Parent.Name), ddltext.ColumnNames(r.Parent, ordinals))
	case r.Parent != r.Child:
		return c.lookup.Resolver.RequireColumns(r.Parent, privilege.References, location, ordinals...)
	}
	return nil
}

// parent finds a referenced table, which may be the one that is defined.
func (c *creation) parent(name *pgquery.RangeVar) (*catalog.Table, error) {
	if err := c.CheckTableRef(name); err != nil {
		return nil, err
	}
	t, creates := c.table, c.stmt != nil
	temporary := t.Temporary != nil || c.temporary
	if creates && name.Relname == t.Name &&
		(name.Schemaname == t.Schema || temporary && name.Schemaname == querybind.TempSchema || name.Schemaname == "" && t.Schema == querybind.CurrentSchema(c.session)) {
		return t, nil
	}
	parent, err := c.lookup.Resolver.Table(name)
	if err == nil && !parent.ReadOnly() {
		err = c.lookup.Resolver.RequireColumns(parent, privilege.References, name.Location)
	}
	switch {
	case sqlstate.CodeOf(err) == sqlstate.UndefinedTable && creates && name.Relname == t.Name && name.Schemaname == "":
		return t, nil
	case err != nil:
		return nil, err
	case parent.ReadOnly():
		return nil, c.ErrorAt(sqlstate.WrongObjectType, name.Location, "referenced relation %q is not a table", parent.Name)
	case !creates && parent.ID == t.ID, creates && parent.Schema == t.Schema && parent.Name == t.Name:
		return t, nil
	case temporary != (parent.Temporary != nil):
		return nil, c.ErrorAt(sqlstate.InvalidTableDefinition, name.Location, "a foreign key cannot join a temporary table and a permanent one")
	}
	return parent, nil
}

// checkReference checks the referencing columns against the referenced ones and the actions.
func (c *creation) checkReference(r catalog.Reference, location int32) error {
	assigns := func(a catalog.ReferentialAction) bool { return a == catalog.SetNull || a == catalog.SetDefault }
	parents := r.ParentOrdinals()
	for i, at := range r.ChildOrdinals() {
		switch from, to := &r.Child.Columns[at], &r.Parent.Columns[parents[i]]; {
		case !catalog.CanReference(from.Type, to.Type):
			return c.ErrorAt(sqlstate.DatatypeMismatch, location, "column %q of type %s cannot reference column %q of type %s",
				from.Name, catalog.TypeName(from.Type), to.Name, catalog.TypeName(to.Type)).WithHint("Give both the same type, or two integer types.")
		case from.Generated != "" && (assigns(r.Key.OnDelete) || assigns(r.Key.OnUpdate) || r.Key.OnUpdate == catalog.Cascade):
			return c.ErrorAt(sqlstate.SyntaxError, location, "foreign key %q cannot assign to generated column %q", r.Key.Name, from.Name)
		}
	}
	return nil
}

// addForeignKey is ALTER TABLE ... ADD FOREIGN KEY.
func (a *alterer) addForeignKey(k *pgquery.Constraint, columns []string) error {
	if err := a.foreignKey(k, columns); err != nil {
		return err
	}
	key := &a.table.ForeignKeys[len(a.table.ForeignKeys)-1]
	if key.Parent != 0 {
		a.plan.Parents = append(a.plan.Parents, key.Parent)
	}
	key.NotValid = k.SkipValidation
	if !key.NotValid {
		a.plan.ForeignKeys = append(a.plan.ForeignKeys, *key)
	}
	a.needs(ByValidation) // also with NOT VALID, to fence off the writes that do not check the constraint yet
	return nil
}

// keepsForeignKeys refuses to give new values to a column on either side of a foreign key.
func (a *alterer) keepsForeignKeys(c *catalog.Column) error {
	refuse := func(key catalog.ForeignKey, child *catalog.Table) error {
		return a.columnError(sqlstate.DependentObjects, c.Name, "cannot be converted because foreign key %q of table %s uses it", key.Name, child.QualifiedName()).
			WithHint("Drop the foreign key first, and add it again afterwards.")
	}
	for _, key := range a.table.ForeignKeys {
		if slices.Contains(key.Columns, c.ID) || key.Parent == 0 && slices.Contains(key.ParentColumns, c.ID) {
			return refuse(key, a.table)
		}
	}
	for _, r := range a.lookup.Env.Relations.ReferencesTo(a.old) {
		if r.Key.Parent != 0 && slices.Contains(r.Key.ParentColumns, c.ID) {
			return refuse(r.Key, r.Child)
		}
	}
	return nil
}

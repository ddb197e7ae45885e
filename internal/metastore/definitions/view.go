package definitions

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tablecheck"
	"skein/internal/metastore/tableset"
	"skein/internal/privilege"
	"skein/internal/schema/tableoption"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

func init() {
	register(createView)
}

func createView(s *Set, r *metastore.CreateView) metastore.Answer {
	if r.View == nil || r.View.Kind() != catalog.KindView || len(r.View.Tablets) > 0 {
		return metastore.Reject(sqlstate.New(sqlstate.InvalidTableDefinition, "a view has a query and no tablets"))
	}
	if err := checkRowSecurityGate(s.host.Compatibility()); err != nil && (r.View.View.Barrier || r.View.View.Invoker) {
		return metastore.Reject(err)
	}
	v := *r.View
	v.Columns = slices.Clone(v.Columns)
	v.AssignColumnIDs()
	if err := cmp.Or(tablecheck.Table(&v), s.checkSchema(&v), checkRelationName(s, &v), checkSources(s, &v), updateCopies(s, &v), s.tables.CheckCapacity()); err != nil {
		return metastore.Reject(err)
	}
	name := tableset.Name{Schema: v.Schema, Name: v.Name}
	old := s.tables.Relation(s.tables.Named(name))
	switch {
	case r.Reshapes != "":
		if err := reshape(s, old, &v, r.Reshapes); err != nil {
			return metastore.Reject(err)
		}
	case old != nil && r.Replace:
		if err := cmp.Or(checkReplace(s, old, &v), redefine(s, old, &v, r.Retype && sameQuery(old.View, v.View))); err != nil {
			return metastore.Reject(err)
		}
		v.ACL = old.ACL
	case s.tables.Named(name) != 0:
		return metastore.Reject(duplicateTable(name))
	default:
		v.ID, v.ACL = s.Counters.NextTable, s.roles.policy.OrInitial().NewACL(privilege.Table, v.ACL.OwnerName(), v.Schema)
		s.Counters.NextTable++
	}
	s.Counters.Version++
	v.Version = s.Counters.Version
	s.tables.Update(&v)
	if old != nil && r.Retype {
		retypeReaders(s, &v)
	}
	return s.Accepted(nil)
}

// reshape lets v take the place of old, which must still have a query. It gives v the id, comments and grants of old, and
// updates the readers. It fails if v lacks a column that a reader uses.
func reshape(s *Set, old, v *catalog.Table, query string) *sqlstate.Error {
	if old == nil || old.Kind() != catalog.KindView || old.View.Query != query {
		return sqlstate.New(sqlstate.SerializationFailure, "another statement has changed or dropped view %s", v.QualifiedName()).
			WithHint("Run the statement again.")
	}
	if err := checkReplace(s, old, v); err != nil {
		return err
	}
	if viewReader(v).needsAny(s.withDependents(relationRef(old.ID))) {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "view %s would depend on itself", old.QualifiedName())
	}
	v.ID, v.Comment, v.ACL = old.ID, old.Comment, aclByColumnName(old, v)
	for i, c := range v.Columns {
		if was := old.Column(c.Name); was >= 0 {
			v.Columns[i].Comment = old.Columns[was].Comment
		}
	}
	readers, err := redirectedReaders(s, old, v, false)
	updateReaders(s, readers...)
	return err
}

// sameQuery reports whether two definitions compute the same rows. old is nil for a table.
func sameQuery(old, v *catalog.View) bool {
	return old != nil && old.Query == v.Query && old.NumericRules == v.NumericRules && slices.Equal(old.Objects, v.Objects) &&
		slices.EqualFunc(old.Sources, v.Sources, func(a, b catalog.ViewSource) bool { return a.Table == b.Table })
}

// retypeReaders records the column types of view v in the views that read it.
func retypeReaders(s *Set, v *catalog.Table) {
	for _, reader := range readersOf(s, v.ID) {
		reader.View = reader.View.Retyped(v)
		if reader.View != nil {
			updateReaders(s, reader)
		}
	}
}

// redefine checks that v may replace old, and gives it old's id and comments. unchanged
// says that both have the same query.
func redefine(s *Set, old, v *catalog.Table, unchanged bool) *sqlstate.Error {
	incompatible := func(format string, args ...any) *sqlstate.Error {
		return sqlstate.New(sqlstate.InvalidTableDefinition, format, args...).
			WithHint("CREATE OR REPLACE VIEW can only add columns at the end. Drop the view first.")
	}
	if old.Kind() != catalog.KindView {
		return sqlstate.New(sqlstate.WrongObjectType, "%s is a %s, not a view", old.QualifiedName(), old.Kind())
	}
	if len(v.Columns) < len(old.Columns) {
		return incompatible("cannot drop columns from view %s", old.QualifiedName())
	}
	above := s.withDependents(relationRef(old.ID))
	for i, was := range old.Columns {
		now := &v.Columns[i]
		if now.Name != was.Name {
			return incompatible("cannot change name of view column %q to %q", was.Name, now.Name)
		}
		// The digits of a computed decimal follow its expression. They may change unless
		// another view has derived its own types from them. Readers bind the query anew,
		// so those of an unchanged query have its present types already.
		resized := (len(above) == 1 || unchanged) && arrow.IsDecimal(was.Type.ID()) && arrow.IsDecimal(now.Type.ID())
		if from, to := catalog.TypeName(was.Type), catalog.TypeName(now.Type); from != to && !resized && !sameNumbers(was.Type, now.Type) {
			return incompatible("cannot change data type of view column %q from %s to %s", was.Name, from, to)
		}
		now.Comment = was.Comment
	}
	if viewReader(v).needsAny(above) {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "view %s would depend on itself", old.QualifiedName())
	}
	v.ID, v.Comment = old.ID, old.Comment
	return nil
}

// sameNumbers reports whether two types of a view's column differ only in that one has a numeric for a decimal, or for its
// Fixed type. Other views can read either.
func sameNumbers(a, b arrow.DataType) bool {
	switch {
	case coltype.IsNested(a):
		return coltype.HasNumeric(a) != coltype.HasNumeric(b) && coltype.PartsMatch(a, b, func(x, y arrow.DataType) bool {
			return arrow.TypeEqual(x, y) || sameNumbers(x, y)
		})
	case coltype.IsNumeric(a):
		return arrow.IsDecimal(b.ID())
	}
	return coltype.IsNumeric(b) && (arrow.IsDecimal(a.ID()) || arrow.TypeEqual(a, coltype.FixedType(b)))
}

// alterView renames a view or its columns, moves it to another schema, or sets its options.
func alterView(s *Set, old *catalog.Table, actions []metastore.AlterAction) metastore.Answer {
	v := *old
	v.Columns = slices.Clone(v.Columns)
	for i := range actions {
		if _, err := alter(s, &v, &actions[i]); err != nil {
			return metastore.Reject(err)
		}
	}
	if err := tablecheck.Table(&v); err != nil {
		return metastore.Reject(err)
	}
	s.Counters.Version++
	v.Version = s.Counters.Version
	s.tables.Release(tableset.Name{Schema: old.Schema, Name: old.Name})
	s.tables.Update(&v)
	return s.Accepted(&v)
}

// checkViewAction refuses an action that would make a view differ from its query.
func checkViewAction(t *catalog.Table, kind metastore.AlterKind) *sqlstate.Error {
	renames := kind == metastore.AlterRenameTable || kind == metastore.AlterRenameColumn || kind == metastore.AlterSetSchema
	o := kind.Option()
	onStorage := o != nil && o.AppliesTo(catalog.KindMaterializedView)
	if t.View == nil || renames || t.View.Materialized && onStorage {
		return nil
	}
	return sqlstate.New(sqlstate.WrongObjectType, "%s is a %s, not a table", t.QualifiedName(), t.Kind())
}

// checkPublished checks a hidden table t against the relation old that it replaces,
// which may be nil. A refreshed materialized view takes old's definition, indexes, options and comments.
func checkPublished(s *Set, old, t *catalog.Table, replace bool) *sqlstate.Error {
	switch {
	case old != nil && old.Kind() != t.Kind():
		return sqlstate.New(sqlstate.WrongObjectType, "%s is a %s, not a %s", old.QualifiedName(), old.Kind(), t.Kind())
	case t.View == nil:
		return nil
	case !replace:
		return checkSources(s, t)
	case old != nil && old.HasFrozenPeriods():
		return sqlstate.New(sqlstate.ObjectNotInState, "materialized view %s has frozen periods, so it cannot be emptied or replaced", old.QualifiedName()).
			WithHint("RESET (refresh_every) pauses the view. To give the periods up, use RESET (freeze_after, frozen_before) first.")
	case old == nil || old.View.Query != t.View.Query || !old.ArrowSchema().Equal(t.ArrowSchema()):
		return sqlstate.New(sqlstate.UndefinedTable, "materialized view %s was dropped or altered during its refresh", t.QualifiedName())
	}
	indexes := slices.Clone(old.Indexes)
	for i, x := range indexes {
		enforced := func(y catalog.Index) bool {
			return x.Unique == y.Unique && x.Digest == y.Digest && slices.Equal(x.Columns, y.Columns)
		}
		if (x.Unique || x.Computed()) && !slices.ContainsFunc(t.Indexes, enforced) {
			return sqlstate.New(sqlstate.SerializationFailure, "materialized view %s got index %q during its refresh", t.QualifiedName(), x.Name).
				WithHint("Run the statement again.")
		}
		indexes[i].NotValid = false // The refresh has checked every row.
	}
	definition := *old.View
	definition.Unpopulated, definition.Completeness = t.View.Unpopulated, t.View.Completeness
	t.View, t.Comment, t.Columns, t.Indexes = &definition, old.Comment, old.Columns, indexes
	tableoption.CopyAfterRefresh(t, old, s.host.Compatibility())
	return nil
}

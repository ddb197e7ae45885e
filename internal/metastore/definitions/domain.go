package definitions

import (
	"cmp"
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

// Invariant: the columns of visible relations, of functions and of domains have the present versions of their domains.
// A hidden or retired table is checked when it becomes visible.

// updateDomains gives a relation the present versions of its domains. It refuses a table whose rows were checked against
// fewer constraints.
func updateDomains(s *Set, t *catalog.Table) *sqlstate.Error {
	for i := range t.Columns {
		if o := t.Columns[i].StaleDomain(s.objects.get); o != nil && t.View == nil {
			return sqlstate.New(sqlstate.SerializationFailure, "another statement has changed or dropped domain %s while %s was defined", o.QualifiedName(), t.QualifiedName()).
				WithHint("Run the transaction again.")
		}
	}
	t.Columns = catalog.ColumnsWithDomains(t.Columns, s.objects.get)
	return nil
}

// withCurrentCopies returns a domain or a function with a catalog's versions of the objects that it has copies of.
func withCurrentCopies(o *catalog.Object, object func(catalog.ObjectID) *catalog.Object) (*catalog.Object, *sqlstate.Error) {
	if o.Domain == nil {
		return functionWithDomains(o, object), nil
	}
	t, err := o.DomainTable().WithEnums(object)
	if err == nil {
		t, err = t.WithFunctions(object)
	}
	if err != nil {
		return nil, err
	}
	t.Columns = catalog.ColumnsWithDomains(t.Columns, object)
	if t.Columns[0].DomainID() != o.Domain.Base.DomainID() {
		return nil, sqlstate.New(sqlstate.UndefinedObject, "the base type of domain %s was dropped", o.QualifiedName())
	}
	return o.WithDomainTable(t), nil
}

func functionWithDomains(o *catalog.Object, object func(catalog.ObjectID) *catalog.Object) *catalog.Object {
	out := *o
	if f := o.Function; f != nil {
		out.Function = new(*f)
		out.Function.Params, out.Function.Results = catalog.ColumnsWithDomains(f.Params, object), catalog.ColumnsWithDomains(f.Results, object)
	}
	return &out
}

// domainsUsing returns the domains that are based on a type or call a function.
func (s *objectSet) domainsUsing(id catalog.ObjectID) []*catalog.Object {
	return slices.DeleteFunc(s.find(tableset.Uses(id)), func(o *catalog.Object) bool { return o.Domain == nil })
}

// relationsWithDomain returns the visible relations that have a column of a domain.
func relationsWithDomain(s *Set, id catalog.ObjectID) []catalog.TableID {
	return s.tables.Relations(tableset.Uses(id), func(r *tableset.Record) bool { return !r.Hidden && domainColumn(r.Table, id) >= 0 })
}

func domainColumn(t *catalog.Table, id catalog.ObjectID) int {
	return slices.IndexFunc(t.Columns, func(c catalog.Column) bool { return c.HasDomain(id) })
}

// changedDomains returns the new versions of the domains that depend on o, which replaces old. It stores nothing.
// See DefineObject for checked.
func changedDomains(s *Set, old, o *catalog.Object, checked []catalog.TableID) (list []*catalog.Object, _ *sqlstate.Error) {
	if old == nil {
		return nil, nil
	}
	changed := map[catalog.ObjectID]*catalog.Object{o.ID: o}
	object := func(id catalog.ObjectID) *catalog.Object { return cmp.Or(changed[id], s.objects.get(id)) }
	for queue := s.objects.domainsUsing(o.ID); len(queue) > 0; queue = queue[1:] {
		d, err := withCurrentCopies(queue[0], object)
		if err != nil {
			return nil, err
		}
		d.Revision++
		changed[d.ID], queue = d, append(queue, s.objects.domainsUsing(d.ID)...)
	}
	checked = slices.Sorted(slices.Values(checked))
	for _, id := range slices.Sorted(maps.Keys(changed)) {
		if changed[id].Domain != nil {
			list = append(list, changed[id])
		}
		if o.Domain == nil || o.Domain.Epoch == old.Domain.Epoch {
			continue
		}
		for _, user := range relationsWithDomain(s, id) {
			if _, ok := slices.BinarySearch(checked, user); !ok && s.tables.Relation(user).View == nil {
				return nil, sqlstate.New(sqlstate.SerializationFailure, "table %s has come to use domain %s while its constraints were changed", s.tables.Relation(user).QualifiedName(), o.QualifiedName()).
					WithHint("Run the transaction again.")
			}
		}
	}
	return list, nil
}

// storeDomains stores the result of changedDomains, and updates the copies. Tables keep their versions, because a
// transaction that changes constraints alters them as well.
func storeDomains(s *Set, domains []*catalog.Object) {
	for _, d := range domains {
		s.objects.put(d)
	}
	for _, d := range domains {
		for _, id := range relationsWithDomain(s, d.ID) {
			r := *cmp.Or(s.tables.Stored(id), s.tables.View(id))
			r.Table = new(*r.Table)
			r.Table.Columns = catalog.ColumnsWithDomains(r.Table.Columns, s.objects.get)
			s.tables.Store(&r)
		}
		for _, o := range s.objects.find(tableset.Uses(d.ID)) {
			if f := o.Function; f != nil && catalog.HasDomains(slices.Concat(f.Params, f.Results)) {
				o = functionWithDomains(o, s.objects.get)
				o.Revision++
				s.objects.put(o)
			}
		}
	}
}

// checkDomainDrops refuses to drop a domain while a table that stays has a column of it, and a function while a domain
// that stays calls it. That holds with CASCADE too, for which a gateway first drops those columns and constraints.
func checkDomainDrops(s *Set, dropping []ref, cascade bool) *sqlstate.Error {
	if cascade && idsOf[catalog.ObjectID](objectKind, dropping) != nil {
		dropping = s.withDependents(dropping...)
	}
	for _, id := range idsOf[catalog.ObjectID](objectKind, dropping) {
		switch o := s.objects.get(id); {
		case o == nil:
		case o.Domain != nil:
			for _, user := range relationsWithDomain(s, id) {
				if t := s.tables.Relation(user); t.View == nil && !slices.Contains(dropping, relationRef(user)) {
					return sqlstate.New(sqlstate.DependentObjects, "cannot drop %s because column %q of table %s depends on it", o, t.Columns[domainColumn(t, id)].Name, t.QualifiedName()).
						WithHint("Use DROP DOMAIN ... CASCADE to drop the column too, or change the column's type.")
				}
			}
		case o.Function != nil:
			for _, d := range s.objects.domainsUsing(id) {
				if !slices.Contains(dropping, objectRef(d.ID)) {
					return sqlstate.New(sqlstate.DependentObjects, "cannot drop %s because domain %s depends on it", o, d.QualifiedName()).
						WithHint("Drop the domain's constraint or default first.")
				}
			}
		}
	}
	return nil
}

// undropDomains is updateDomains for an undropped table. A column whose values may violate its domain gets the base type.
func undropDomains(s *Set, t *catalog.Table, left *metastore.Undropped) {
	current := catalog.ColumnsWithDomains(t.Columns, s.objects.get)
	for i, c := range t.Columns {
		if o := c.StaleDomain(s.objects.get); o != nil {
			current[i].Domain = nil
			notef(left, "column %q came back with its base type, and without the default and constraints of domain %s, which was dropped or has new constraints; "+
				"ALTER COLUMN ... TYPE gives it a domain again", c.Name, o.QualifiedName())
		}
	}
	t.Columns = current
}

// In PostgreSQL each table and view has a type of its name, so it could not restore a dump in which a domain has that name too.

// checkDomainName refuses a domain with the name of a table or view.
func checkDomainName(s *Set, o *catalog.Object) *sqlstate.Error {
	if t := s.tables.Relation(s.tables.Named(tableset.Name{Schema: o.Schema, Name: o.Name})); t != nil && o.Domain != nil {
		return sharedName(o, t)
	}
	return nil
}

// checkRelationName refuses a table or view with the name of a domain.
func checkRelationName(s *Set, t *catalog.Table) *sqlstate.Error {
	for _, o := range s.objects.find(tableset.Called(tableset.Name{Schema: t.Schema, Name: t.Name})) {
		if o.Domain != nil {
			return sharedName(o, t)
		}
	}
	return nil
}

func sharedName(o *catalog.Object, t *catalog.Table) *sqlstate.Error {
	return sqlstate.New(sqlstate.DuplicateObject, "%s already exists", o).WithHint("A domain and a %s of one schema need different names.", t.Kind())
}

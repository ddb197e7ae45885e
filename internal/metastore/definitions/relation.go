package definitions

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
	"skein/internal/metastore/tableset"
	"skein/internal/privilege"
	"skein/sqlstate"
)

const relationKind kindID = 1

func init() {
	registerKind(relationKind, newRelationSet)
}

// relationSet is the kind of tables and views. Their records are in the Set's tables, which the host shares.
type relationSet struct {
	standalone
	tables *tableset.Set
}

func newRelationSet(s *Set) kind { return relationSet{tables: s.tables} }

func relationRef(id catalog.TableID) ref { return ref{kind: relationKind, id: uint64(id)} }

func viewReader(v *catalog.Table) reader {
	return reader{ref: relationRef(v.ID), View: v.View, uses: v.View.Uses(v.Columns), name: v.Name}
}

func (relationSet) clone(into *Set) kind { return newRelationSet(into) }

func (k relationSet) load(record byte, number uint64, value []byte) (bool, error) {
	return k.tables.Load(record, number, value)
}

func (k relationSet) snapshot(snap *metastore.MetaSnapshot) { k.tables.Snapshot(snap) }

// list leaves out the retired tables, the internal ones and the state tables.
func (k relationSet) list(_ *Set, in *scope) (list []entry) {
	var relations []*catalog.Table
	if in == nil {
		relations = append(k.tables.ActiveList(), k.tables.ViewList()...)
	} else {
		for _, r := range k.tables.Select(idsIn[catalog.TableID](in), in.terms...) {
			if r.IsActive() {
				relations = append(relations, r.Table)
			}
		}
	}
	for _, t := range relations {
		if t.StateOf != 0 {
			continue
		}
		list = append(list, entry{
			Object: privilege.Object{Kind: privilege.Table, ID: uint64(t.ID)}, ref: relationRef(t.ID),
			acl: t.ACL, schema: t.Schema, temporary: t.Temporary, hidden: k.tables.Relation(t.ID) == nil,
		})
	}
	return list
}

func (k relationSet) record(r ref) *tableset.Record {
	return cmp.Or(k.tables.Stored(catalog.TableID(r.id)), k.tables.View(catalog.TableID(r.id)))
}

func (k relationSet) describe(r ref) string { return access.DescribeRelation(k.record(r).Table) }

func (k relationSet) setACL(s *Set, r ref, acl *privilege.ACL) {
	old := k.record(r)
	s.history.sealAgainst(old, acl)
	record, t := *old, *old.Table
	record.Table, t.ACL = &t, acl
	k.tables.Put(&record)
}

func (k relationSet) comment(_ *Set, r *metastore.Comment) (bool, *sqlstate.Error) {
	if r.Relation == 0 {
		return false, nil
	}
	return true, k.setComment(r)
}

// setComment keeps the relation's version, so running plans and writes go on.
func (k relationSet) setComment(r *metastore.Comment) *sqlstate.Error {
	old := k.tables.Relation(r.Relation)
	if old == nil {
		return sqlstate.New(sqlstate.UndefinedTable, "another statement has dropped or replaced the relation")
	}
	if err := k.tables.CheckCapacity(); err != nil && r.Text != "" {
		return err
	}
	t := *old
	switch {
	case r.Column != "":
		at := t.Column(r.Column)
		if at < 0 {
			return undefinedColumn(&t, r.Column)
		}
		t.Columns = slices.Clone(t.Columns)
		t.Columns[at].Comment = r.Text
	case len(t.PrimaryKey) > 0 && r.Constraint == t.PrimaryKeyName():
		t.KeyComment = r.Text
	case t.IndexNamed(r.Constraint) >= 0:
		t.Indexes = slices.Clone(t.Indexes)
		t.Indexes[t.IndexNamed(r.Constraint)].Comment = r.Text
	case t.ForeignKeyNamed(r.Constraint) >= 0:
		t.ForeignKeys = slices.Clone(t.ForeignKeys)
		t.ForeignKeys[t.ForeignKeyNamed(r.Constraint)].Comment = r.Text
	case r.Constraint != "":
		at := slices.IndexFunc(t.Checks, func(c catalog.Check) bool { return c.Name == r.Constraint })
		if at < 0 {
			return sqlstate.New(sqlstate.UndefinedObject, "constraint %q of table %s does not exist", r.Constraint, t.QualifiedName())
		}
		t.Checks = slices.Clone(t.Checks)
		t.Checks[at].Comment = r.Text
	default:
		t.Comment = r.Text
	}
	k.tables.Update(&t)
	return nil
}

func (k relationSet) remove(s *Set, r ref) {
	switch id := catalog.TableID(r.id); {
	case k.tables.View(id) != nil:
		k.tables.RemoveView(id)
	case k.tables.Active(id) != nil:
		removeTable(s, id, metastore.TableDropped, 0)
		if s.Now == 0 { // The entries of earlier releases replay as they did.
			s.remove(s.partRefs([]ref{r}))
		}
	}
}

func (k relationSet) readers(in *scope) (list []reader) {
	for _, r := range k.tables.Select(idsIn[catalog.TableID](in), in.terms...) {
		if r.Table.View != nil && !r.Hidden {
			list = append(list, viewReader(r.Table))
		}
	}
	return list
}

func (k relationSet) setQuery(r reader) {
	v := *k.record(r.ref).Table
	v.View = r.View
	k.tables.Update(&v)
}

func (k relationSet) dependents(of ref) []ref { return readerRefs(needing(k, of)) }

func (k relationSet) restrict(dropping []ref) *sqlstate.Error {
	return restrictChildren(k.tables, "drop", "Use DROP TABLE ... CASCADE to drop the foreign key too.", idsOf[catalog.TableID](relationKind, dropping)...)
}

func (k relationSet) schemaNotEmpty(schema string, members []ref) *sqlstate.Error {
	first := k.record(members[0]).Table
	return sqlstate.New(sqlstate.DependentObjects, "cannot drop schema %q because %d tables are in it", schema, len(idsOf[uint64](relationKind, members))).
		WithDetail("%s %s is one of them", first.Kind(), first.QualifiedName()).
		WithHint("Use DROP SCHEMA ... CASCADE to drop them too.")
}

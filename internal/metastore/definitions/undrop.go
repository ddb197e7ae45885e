package definitions

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
	"skein/internal/metastore/tablecheck"
	"skein/internal/metastore/tableset"
	"skein/internal/privilege"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

func init() {
	register(undropTable)
}

func undropTable(s *Set, r *metastore.UndropTable) metastore.Answer {
	old := s.tables.Stored(r.ID)
	if old == nil || old.Retired == nil || !old.Public().CanUndrop() {
		return metastore.Reject(sqlstate.New(sqlstate.UndefinedTable, "another statement has undropped the table, or its history has just ended").
			WithHint("skein.table_history lists what can be brought back."))
	}
	t, name := *old.Table, tableset.Name{Schema: r.Schema, Name: r.Name}
	t.Mirror = ""
	t.Schema, t.Name, t.ACL = r.Schema, r.Name, aclOfEarlier(old.Table, s.tables.Newest(old.Lineage()).Table)
	if err := s.checkSchema(&t); err != nil {
		return metastore.Reject(err.WithHint("Create the schema, or name another one with UNDROP TABLE ... AS schema.name."))
	}
	if err := checkRelationName(s, &t); err != nil {
		return metastore.Reject(err.WithHint("Rename that domain first, or use UNDROP TABLE ... AS new_name."))
	}
	if s.tables.Named(name) != 0 {
		return metastore.Reject(duplicateTable(name).WithHint("Rename that relation first, or use UNDROP TABLE ... AS new_name."))
	}
	if len(old.Retired.Sequences) > 0 && s.sequences.byID.Len() >= maxSequences {
		return metastore.Reject(sqlstate.New(sqlstate.ProgramLimitExceeded, "there are already %d sequences", s.sequences.byID.Len()))
	}
	if err := cmp.Or(tablecheck.Table(&t), s.tables.CheckCapacity()); err != nil {
		return metastore.Reject(err)
	}
	left := &metastore.Undropped{}
	if keys := visibleKeys(s.tables, old); r.Checked != nil && !keysChecked(s.tables, old, keys, r.Checked) {
		answer := s.Accepted(nil)
		answer.Undropped = &metastore.Undropped{Keys: keys}
		return answer
	}
	if err := undropCopies(s, &t, r.Actor, left); err != nil {
		return metastore.Reject(err)
	}
	undropPolicies(s, &t, old.Table.WriteEpoch, left)
	s.Counters.Version++
	if t.ACL.OwnerName() == privilege.Nobody {
		t.ACL = t.ACL.WithOwner(privilege.Table, r.Actor)
	}
	history := old.History.Superseded(old.Table, old.Retired.At)
	history.Since = s.Now
	if old.Retired.Cause == metastore.TableReplaced { // The table that replaced it continues the lineage.
		if s.history.Kept() {
			t.ACL = withoutLaterReaders(t.ACL, metastore.SealOf(old.Public()).Readers, left)
		}
		s.history.passSeal(old, old.Public())
		history.Lineage = s.Counters.NextTable
		s.Counters.NextTable++
	}
	// Writers from before the drop have an older epoch.
	t.Version, t.WriteEpoch, t.Defined = s.Counters.Version, s.Counters.Version, s.Now
	renameIndexes(s.tables, &t, left)
	sortForeignKeys(s.tables, &t, old.Retired.Referrers, left)
	if r.Checked != nil {
		addCheckedKeys(s, &t, r.Checked, left)
	}
	restoreReplicas(s, &t, old.Retired.Replicas, left)
	owned := s.sequences.relink(&t, old.Retired.Sequences, left)
	for _, view := range old.Retired.Views {
		notef(left, "view %s was dropped with the table, and did not come back", view)
	}
	for _, function := range old.Retired.Functions {
		notef(left, "function %s was dropped with the table, and did not come back", function)
	}
	for _, policy := range old.Retired.Policies {
		notef(left, "%s was dropped with the table, and did not come back", policy)
	}
	s.tables.Store(&tableset.Record{Table: &t, CreatedUnixMS: old.CreatedUnixMS, History: history})
	s.sequences.apply(sequenceChanges{stored: owned})
	s.HistoryGrew = true
	answer := s.Accepted(s.tables.Stored(t.ID).Table)
	answer.Undropped = left
	return answer
}

// undropCopies is updateCopies for an undropped table. Its dropped types are recreated in its schema.
func undropCopies(s *Set, t *catalog.Table, actor string, left *metastore.Undropped) *sqlstate.Error {
	var revived []*catalog.Object
	taken := func(name string) bool {
		return slices.ContainsFunc(append(s.objects.find(tableset.Called(tableset.Name{Schema: t.Schema, Name: name})), revived...), func(o *catalog.Object) bool { return o.Function == nil && o.Schema == t.Schema && o.Name == name })
	}
	owner := t.ACL.OwnerName()
	if owner == privilege.Nobody {
		owner = actor
	}
	for _, e := range catalog.EnumsOf(t.Columns) {
		if s.objects.get(catalog.ObjectID(e.Object)) != nil {
			continue
		}
		o := &catalog.Object{
			ID: catalog.ObjectID(e.Object), Schema: t.Schema, Name: e.TypeName, Revision: s.Counters.Version, // above its earlier ones
			ACL: s.roles.policy.OrInitial().NewACL(privilege.Type, owner, t.Schema), Enum: &catalog.Enum{Values: lastValues(s.tables, e)},
		}
		if taken(o.Name) {
			o.Name = catalog.DerivedName(t.Name, "enum", taken)
		}
		if err := checkObject(s, o); err != nil {
			return err
		}
		revived = append(revived, o)
		notef(left, "type %s was dropped, and came back as %s", catalog.QualifiedTypeName(e), o.QualifiedName())
	}
	object := func(id catalog.ObjectID) *catalog.Object {
		if at := slices.IndexFunc(revived, func(o *catalog.Object) bool { return o.ID == id }); at >= 0 {
			return revived[at]
		}
		return s.objects.get(id)
	}
	current := t
	for _, e := range catalog.EnumsOf(t.Columns) {
		r, _ := catalog.NewRelabeling(e, object(catalog.ObjectID(e.Object)).Enum.Values)
		var lost []string
		current, lost = current.WithoutStaleLabels(r)
		for _, what := range lost {
			notef(left, "%s did not come back, because it may spell a label of type %s that was renamed", what, catalog.QualifiedTypeName(e))
		}
	}
	if current.Callers() != nil {
		var lost []string
		current, lost = current.WithoutStaleCalls(object)
		left.Notices = append(left.Notices, lost...)
	}
	current, err := current.WithEnums(object)
	if err == nil {
		current, err = current.WithFunctions(object)
	}
	if err != nil {
		return err
	}
	*t = *current
	undropDomains(s, t, left)
	for _, o := range revived {
		s.objects.put(o)
	}
	return nil
}

// lastValues returns the values of a dropped type, so that they suit all retired tables. Some of those
// may have an earlier version of the type. A type never loses a value.
func lastValues(tables *tableset.Set, e *coltype.EnumType) []coltype.EnumValue {
	values := e.Values
	for _, r := range tables.Retired() {
		for _, other := range catalog.EnumsOf(r.Table.Columns) {
			if _, keeps := catalog.RenamedLabels(values, other.Values); other.Object == e.Object && keeps && len(other.Values) > len(values) {
				values = other.Values
			}
		}
	}
	return values
}

func notef(u *metastore.Undropped, format string, args ...any) {
	u.Notices = append(u.Notices, fmt.Sprintf(format, args...))
}

// withoutLaterReaders takes SELECT from the grantees that did not have it when their table was replaced.
func withoutLaterReaders(acl *privilege.ACL, readers []string, left *metastore.Undropped) *privilege.ACL {
	for _, role := range access.Readers(acl) {
		if role != acl.OwnerName() && !slices.Contains(readers, role) {
			acl, _ = acl.Without(privilege.Table, privilege.Grant{Grantor: acl.OwnerName(), Grantee: role, Privileges: privilege.Select}, true) // cannot fail with cascade
			notef(left, "role %q has no SELECT on the table, because it got that only after the table was replaced", role)
		}
	}
	return acl
}

// restoreReplicas restores the replica count that t had before a drain lowered it, if the cluster has enough nodes.
func restoreReplicas(s *Set, t *catalog.Table, was int, left *metastore.Undropped) {
	if was == 0 || t.AllReplicas {
		return
	}
	if _, err := setReplicas(s, t, was); err != nil {
		notef(left, "the table came back with replicas = %d instead of %d, because nodes were drained", t.Replicas, was)
	}
}

// hasConstraint reports whether an index, a foreign key or a check of t has a name.
func hasConstraint(t *catalog.Table, name string) bool {
	return t.IndexNamed(name) >= 0 || t.ForeignKeyNamed(name) >= 0 || slices.ContainsFunc(t.Checks, func(c catalog.Check) bool { return c.Name == name })
}

// renameIndexes gives new names to those indexes of t whose names other tables of its schema have taken.
func renameIndexes(tables *tableset.Set, t *catalog.Table, left *metastore.Undropped) {
	others := map[string]bool{}
	for _, r := range tables.Find(tableset.InSchema(t.Schema)) {
		if other := r.Table; !r.Hidden {
			for _, x := range other.Indexes {
				others[x.Name] = true
			}
			if len(other.PrimaryKey) > 0 {
				others[other.PrimaryKeyName()] = true
			}
		}
	}
	taken := func(name string) bool { return others[name] || hasConstraint(t, name) }
	rename := func(name *string, label string) {
		if was := *name; others[was] {
			*name = catalog.DerivedName(t.Name, label, taken)
			notef(left, "index %q came back as %q, because its name is taken", was, *name)
		}
	}
	rename(&t.KeyName, "pkey")
	t.Indexes = slices.Clone(t.Indexes)
	for i := range t.Indexes {
		rename(&t.Indexes[i].Name, "idx")
	}
}

// relink updates the defaults of t to the new names of their sequences. It returns the sequences that are undropped
// with t.
func (s *sequenceSet) relink(t *catalog.Table, sequences []*metastore.SequenceState, left *metastore.Undropped) (owned []metastore.SequenceState) {
	t.Columns = slices.Clone(t.Columns)
	chosen := map[string]bool{t.Name: true}
	taken := func(name string) bool {
		return chosen[name] || s.tables.Named(tableset.Name{Schema: t.Schema, Name: name}) != 0
	}
	var renames []string
	for _, was := range sequences {
		now := s.byID.Get(was.ID)
		if was.OwnerTable == t.ID {
			q := *was
			q.Schema, q.ACL = t.Schema, q.ACL.WithOwner(privilege.Sequence, t.ACL.OwnerName())
			if taken(q.Name) {
				q.Name = catalog.DerivedName(t.Name+"_"+t.Columns[t.ColumnByID(q.OwnerColumn)].Name, "seq", taken)
				notef(left, "sequence %q came back as %q, because its name is taken", was.Name, q.Name)
			}
			now, chosen[q.Name], owned = &q, true, append(owned, q)
		}
		if now != nil {
			renames = append(renames, was.Reference(), now.Reference())
			continue
		}
		for i := range t.Columns {
			if c := &t.Columns[i]; strings.Contains(c.Default, was.Reference()) {
				c.SetDefault("")
				notef(left, "the default of column %q did not come back, because sequence %s is gone", c.Name, was.QualifiedName())
			}
		}
	}
	renamer := strings.NewReplacer(renames...)
	for i := range t.Columns {
		t.Columns[i].Default = renamer.Replace(t.Columns[i].Default)
	}
	return owned
}

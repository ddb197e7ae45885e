package definitions

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

// checkForeignKeys rejects a table whose foreign keys were bound against stale metadata.
//
// For each key that is not in known, one of locks must cover the visible parent. Writers that have not seen the key
// then cannot commit to the parent.
func checkForeignKeys(tables *tableset.Set, t *catalog.Table, hidden bool, known []catalog.ForeignKey, locks *metastore.ParentLocks) *sqlstate.Error {
	for _, key := range t.ForeignKeys {
		parent := &tableset.Record{Table: t, Hidden: hidden}
		if key.Parent != 0 {
			parent = tables.Active(key.Parent)
		}
		if parent == nil || parent.Hidden && !hidden || !(catalog.Reference{Key: key, Child: t, Parent: parent.Table}).Fits() {
			return sqlstate.New(sqlstate.SerializationFailure, "another statement has dropped or altered the table that foreign key %q references", key.Name).
				WithHint("Run the statement again.")
		}
		if parent.Table.TTL != nil {
			return referencedTTL(parent.Table, t, key)
		}
		same := func(k catalog.ForeignKey) bool {
			return k.Parent == key.Parent && slices.Equal(k.ParentColumns, key.ParentColumns)
		}
		if key.Parent == 0 || parent.Hidden || slices.ContainsFunc(known, same) {
			continue
		}
		if lock := parent.Table.Lock; lock == nil || locks == nil || !slices.Contains(locks.Epochs, lock.Epoch) {
			return concurrentChange(parent.Table)
		}
	}
	return nil
}

// children returns the other tables that reference a table, ordered by id.
func children(tables *tableset.Set, id catalog.TableID) []*tableset.Record {
	return tables.Find(tableset.ChildOf(id))
}

// restrictChildren refuses to drop or replace tables that a further visible table references.
func restrictChildren(tables *tableset.Set, verb, hint string, ids ...catalog.TableID) *sqlstate.Error {
	for _, id := range ids {
		for _, child := range children(tables, id) {
			if keys := child.Table.ForeignKeys; !child.Hidden && !slices.Contains(ids, child.Table.ID) {
				key := keys[slices.IndexFunc(keys, func(k catalog.ForeignKey) bool { return k.Parent == id })]
				return sqlstate.New(sqlstate.DependentObjects, "cannot %s table %s because foreign key %q of table %s references it",
					verb, tables.Relation(id).QualifiedName(), key.Name, child.Table.QualifiedName()).WithHint("%s", hint)
			}
		}
	}
	return nil
}

// dropForeignKeysTo removes the foreign keys of visible tables that reference a table. The
// children keep their versions, because fewer checks do no harm.
func dropForeignKeysTo(tables *tableset.Set, id catalog.TableID) {
	for _, child := range children(tables, id) {
		if t := *child.Table; !child.Hidden {
			t.ForeignKeys = slices.DeleteFunc(slices.Clone(t.ForeignKeys), func(k catalog.ForeignKey) bool { return k.Parent == id })
			putChild(tables, &tableset.Record{Table: &t, CreatedUnixMS: child.CreatedUnixMS})
		}
	}
}

// putChild stores a table whose foreign keys were updated for a change of their parent. A transaction that has locked
// the table loses its lock, because its draft has the old keys.
func putChild(tables *tableset.Set, r *tableset.Record) {
	if lock := r.Table.Lock; lock != nil && lock.Holder != "" {
		tables.Counters.Version++
		r.Table.Version = tables.Counters.Version
	}
	tables.Put(r)
}

// followParent returns the changed children of a table that is altered. Their foreign keys get
// the table's new id. A key that no longer fits is an error, or is dropped with cascade.
// followParent treats the table's references to itself in place.
func followParent(tables *tableset.Set, id catalog.TableID, altered *catalog.Table, cascade bool) (changed []*tableset.Record, err *sqlstate.Error) {
	follow := func(child *catalog.Table, hidden bool, from, to catalog.TableID) (keys []catalog.ForeignKey) {
		for _, key := range child.ForeignKeys {
			if key.Parent != from {
				keys = append(keys, key)
			} else {
				key.Parent = to
				if hidden || (catalog.Reference{Key: key, Child: child, Parent: altered}).Fits() {
					keys = append(keys, key)
				} else if !cascade {
					err = sqlstate.New(sqlstate.DependentObjects, "cannot alter table %s because foreign key %q of table %s needs the key that it references",
						altered.QualifiedName(), key.Name, child.QualifiedName()).WithHint("Use CASCADE to drop the foreign key too.")
				}
			}
		}
		return keys
	}
	altered.ForeignKeys = follow(altered, false, 0, 0)
	for _, record := range children(tables, id) {
		child := *record.Table
		child.ForeignKeys = follow(&child, record.Hidden, id, altered.ID)
		if altered.ID != id || len(child.ForeignKeys) < len(record.Table.ForeignKeys) {
			changed = append(changed, &tableset.Record{Table: &child, Hidden: record.Hidden, Retired: record.Retired, CreatedUnixMS: record.CreatedUnixMS})
		}
	}
	return changed, err
}

// checkTTL refuses a TTL on a table that a visible one references. id is the table's before a
// rewrite. checkForeignKeys refuses a new reference to a table with a TTL. Expiry thus never
// removes a referenced row.
func checkTTL(tables *tableset.Set, id catalog.TableID, t *catalog.Table) *sqlstate.Error {
	if t.TTL == nil {
		return nil
	}
	for _, child := range children(tables, id) {
		for _, key := range child.Table.ForeignKeys {
			if !child.Hidden && key.Parent == id {
				return referencedTTL(t, child.Table, key)
			}
		}
	}
	return nil
}

func referencedTTL(parent, child *catalog.Table, key catalog.ForeignKey) *sqlstate.Error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "table %s cannot both have a ttl and be referenced by foreign key %q of table %s",
		parent.QualifiedName(), key.Name, child.QualifiedName()).
		WithHint("Do without the foreign key, or without the ttl: a scheduled DELETE applies the key's ON DELETE action.")
}

// referrers returns the foreign keys of other visible tables that reference a table.
func referrers(tables *tableset.Set, id catalog.TableID) (keys []metastore.ChildKey) {
	for _, child := range children(tables, id) {
		for _, key := range child.Table.ForeignKeys {
			if key.Parent == id && !child.Hidden {
				keys = append(keys, metastore.ChildKey{Child: child.Table.ID, Key: key})
			}
		}
	}
	return keys
}

// followChild gives the referrers of retired tables the new id of a rewritten child.
func followChild(tables *tableset.Set, from, to catalog.TableID) {
	for _, parent := range tables.Find(tableset.ReferredBy(from)) {
		keys, changed := slices.Clone(parent.Retired.Referrers), false
		for i := range keys {
			if keys[i].Child == from {
				keys[i].Child, changed = to, true
			}
		}
		if changed {
			tables.Amend(parent, func(r *tableset.Record) { r.Retired.Referrers = keys })
		}
	}
}

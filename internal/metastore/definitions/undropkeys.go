package definitions

import (
	"fmt"
	"reflect"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tablecheck"
	"skein/internal/metastore/tableset"
)

// visibleKeys returns the foreign keys between a retired table and visible ones.
func visibleKeys(tables *tableset.Set, r *tableset.Record) []metastore.ChildKey {
	keys := slices.Clone(r.Retired.Referrers)
	for _, k := range r.Table.ForeignKeys {
		keys = append(keys, metastore.ChildKey{Child: r.Table.ID, Key: k})
	}
	return slices.DeleteFunc(keys, func(k metastore.ChildKey) bool { return tables.Relation(k.Other(r.Table.ID)) == nil })
}

func verdictOn(c *metastore.CheckedKeys, k metastore.ChildKey) (metastore.CheckedKey, bool) {
	for _, checked := range c.Keys {
		if reflect.DeepEqual(checked.ChildKey, k) {
			return checked, true
		}
	}
	return metastore.CheckedKey{}, false
}

func holdsLock(c *metastore.CheckedKeys, t *catalog.Table) bool {
	return t != nil && t.Lock != nil && c.Locks != nil && slices.Contains(c.Locks.Epochs, t.Lock.Epoch)
}

// keysChecked reports whether each key of a retired table was refused, or checked against rows that cannot have changed since.
func keysChecked(tables *tableset.Set, r *tableset.Record, keys []metastore.ChildKey, c *metastore.CheckedKeys) bool {
	return !slices.ContainsFunc(keys, func(k metastore.ChildKey) bool {
		verdict, found := verdictOn(c, k)
		return !found || c.Ended != r.Retired.At || verdict.Refusal == "" && !holdsLock(c, tables.Relation(k.Other(r.Table.ID)))
	})
}

// addCheckedKeys takes the keys out of left, and gives them to t and to its children. Releasing the locks
// gives the other tables new write epochs, so only writers that know the keys can commit.
func addCheckedKeys(s *Set, t *catalog.Table, c *metastore.CheckedKeys, left *metastore.Undropped) {
	for _, k := range left.Keys {
		other := *s.tables.Relation(k.Other(t.ID))
		child, parent := t, &other
		if k.Child != t.ID {
			child, parent = parent, child
		}
		verdict, _ := verdictOn(c, k)
		if verdict.Refusal == "" {
			verdict.Refusal = addKey(child, parent, k.Key)
		}
		if verdict.Refusal != "" {
			notef(left, "foreign key %q did not come back, because %s", k.Key.Name, verdict.Refusal)
		} else if child != t {
			s.tables.Update(child)
		}
	}
	left.Keys = nil
	for _, k := range c.Keys {
		if other := s.tables.Relation(k.Other(t.ID)); holdsLock(c, other) {
			unlockTable(s, &metastore.UnlockTable{ID: other.ID, Epoch: other.Lock.Epoch})
		}
	}
}

// addKey gives a child a foreign key, or says why it cannot have it.
func addKey(child, parent *catalog.Table, key catalog.ForeignKey) (refusal string) {
	switch {
	case !(catalog.Reference{Key: key, Child: child, Parent: parent}).Fits():
		return "its columns, or the key that it references, are gone or have other types"
	case parent.Mirror != "" || child.Mirror != "":
		return "the other table belongs to a mirror"
	case parent.TTL != nil:
		return fmt.Sprintf("table %s has a ttl", parent.QualifiedName())
	case hasConstraint(child, key.Name) || len(child.PrimaryKey) > 0 && child.PrimaryKeyName() == key.Name:
		return fmt.Sprintf("table %s has another constraint of that name", child.QualifiedName())
	}
	with := *child
	with.ForeignKeys = append(slices.Clip(child.ForeignKeys), key)
	if err := tablecheck.Table(&with); err != nil {
		return err.Message
	}
	*child = with
	return ""
}

// sortForeignKeys leaves t with its references to itself. A key whose other table is dropped too
// passes to that table, and is tried when that is undropped.
func sortForeignKeys(tables *tableset.Set, t *catalog.Table, referrers []metastore.ChildKey, left *metastore.Undropped) {
	keys := slices.Clone(referrers)
	t.ForeignKeys = slices.DeleteFunc(slices.Clone(t.ForeignKeys), func(k catalog.ForeignKey) bool {
		if k.Parent != 0 {
			keys = append(keys, metastore.ChildKey{Child: t.ID, Key: k})
		}
		return k.Parent != 0
	})
	for _, k := range keys {
		id, role := k.Child, "the table that had it"
		if id == t.ID {
			id, role = k.Key.Parent, "the table that it references"
		}
		switch other := tables.Stored(id); {
		case other != nil && !other.Hidden:
			left.Keys = append(left.Keys, k)
		case other == nil || other.Retired == nil || !other.Public().CanUndrop():
			notef(left, "foreign key %q did not come back, because %s is gone", k.Key.Name, role)
		default:
			notef(left, "foreign key %q did not come back, because table %s is %s; UNDROP of that table tries it again", k.Key.Name, other.Table.QualifiedName(), other.Retired.Cause)
			tables.Amend(other, func(r *tableset.Record) {
				if id == k.Child {
					r.Table.ForeignKeys = append(slices.Clip(r.Table.ForeignKeys), k.Key)
				} else {
					r.Retired.Referrers = append(slices.Clip(r.Retired.Referrers), k)
				}
			})
		}
	}
}

package constraint

import (
	"fmt"

	"skein/catalog"
	"skein/columnar"
	"skein/consensus"
)

// Pending has the keys of the writes to one table that must be validated.
type Pending struct {
	Unique     UniqueKeys
	References References
}

// UniqueKeys has the values that rows give to unique indexes, by place in Table.Indexes.
type UniqueKeys map[int]*Keys

// References is what writes to one table mean to foreign keys.
type References struct {
	added   map[string]*Keys // the keys of new children, by the name of the foreign key
	removed map[string]*Keys // the keys that parents have lost, by RemovedName
}

// entry returns the keys under a name, which it adds if there are none.
func entry[M ~map[K]*Keys, K comparable](m *M, name K) *Keys {
	if *m == nil {
		*m = M{}
	}
	if (*m)[name] == nil {
		(*m)[name] = &Keys{}
	}
	return (*m)[name]
}

func mergeAll[M ~map[K]*Keys, K comparable](into *M, from M) {
	for name, keys := range from {
		entry(into, name).Merge(keys)
	}
}

// Note records the keys of written rows. Nil stands for rows that the gateway does not see.
// Assigns reports whether the write may give new values to some columns.
func (p *Pending) Note(table *catalog.Table, rows *columnar.Batch, assigns func(columns []int) bool) {
	note := func(keys *Keys, columns []int) {
		if rows == nil {
			keys.Merge(Many())
		} else {
			keys.Add(rows, columns)
		}
	}
	for i, x := range table.Indexes {
		if columns := table.Ordinals(x.Columns); x.Unique && assigns(columns) {
			note(entry(&p.Unique, i), columns)
		}
	}
	for _, key := range table.ForeignKeys {
		if columns := table.Ordinals(key.Columns); assigns(columns) {
			note(entry(&p.References.added, key.Name), columns)
		}
	}
}

// Empty reports whether there is nothing to validate.
func (p *Pending) Empty() bool { return len(p.Unique) == 0 && p.References.Empty() }

// Merge adds the keys of other.
func (p *Pending) Merge(other Pending) {
	mergeAll(&p.Unique, other.Unique)
	p.References.Merge(other.References)
}

// Listed reports whether all values are known.
func (k UniqueKeys) Listed() bool {
	for _, keys := range k {
		if !keys.Listed() {
			return false
		}
	}
	return true
}

// RemovedName is the same for all foreign keys that reference the same columns.
func RemovedName(r catalog.Reference) string { return fmt.Sprint(r.Key.ParentColumns) }

// Remove records that a write takes values from the columns that ref references. It serves all
// foreign keys on those columns.
func (r *References) Remove(ref catalog.Reference, keys *Keys) {
	entry(&r.removed, RemovedName(ref)).Merge(keys)
}

// Empty reports whether no foreign key is affected.
func (r *References) Empty() bool { return len(r.added)+len(r.removed) == 0 }

// Merge adds the keys of other.
func (r *References) Merge(other References) {
	mergeAll(&r.added, other.added)
	mergeAll(&r.removed, other.removed)
}

// Each calls f for the foreign keys that the writes to a table bear on.
func (r *References) Each(meta *consensus.MetaSnapshot, table catalog.TableID, f func(ReferenceCheck) error) error {
	var checks []ReferenceCheck
	if len(r.removed) > 0 {
		for _, ref := range meta.ReferencesTo(table) {
			checks = append(checks, ReferenceCheck{Reference: ref, Keys: r.removed[RemovedName(ref)], Removed: true})
		}
	}
	for _, ref := range meta.ReferencesFrom(table) {
		checks = append(checks, ReferenceCheck{Reference: ref, Keys: r.added[ref.Key.Name]})
	}
	for _, c := range checks {
		if c.Keys == nil {
			continue
		}
		if err := f(c); err != nil {
			return err
		}
	}
	return nil
}

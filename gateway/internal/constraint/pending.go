package constraint

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/retry"
	"skein/internal/exec/indexkey"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// Pending has the keys of the writes to one table that must be validated.
type Pending struct {
	Unique     UniqueKeys
	References References
}

// UniqueKeys holds the new values of unique indexes, by indexkey.Name.
type UniqueKeys keysByColumns

// ReferencedKeys has values of the keys that foreign keys reference in one table, under the ColumnsName of each.
type ReferencedKeys = keysByColumns

// References records how the writes to one table affect foreign keys.
type References struct {
	added    keysByColumns // the keys of new children
	removed  keysByColumns // the keys removed from parent rows
	replaced keysByColumns // the keys of the children that updates have replaced
	acted    keysByColumns // the removed keys for which a deferrable foreign key runs an action, by actedName
}

// keysByColumns holds keys by the ColumnsName of their columns. An entry serves all constraints on those columns,
// regardless of their names.
type keysByColumns = map[string]*Keys

// ColumnsName identifies a key by its column ids, which no ALTER TABLE changes or reuses.
func ColumnsName(ids []int) string { return fmt.Sprint(ids) }

// entry returns the keys under a name, which it adds if there are none.
func entry[M ~keysByColumns](m *M, name string) *Keys {
	if *m == nil {
		*m = M{}
	}
	if (*m)[name] == nil {
		(*m)[name] = &Keys{}
	}
	return (*m)[name]
}

func mergeAll[M ~keysByColumns](into *M, from M) {
	for name, keys := range from {
		entry(into, name).Merge(keys)
	}
}

// Note records the keys of written rows. rows is nil if the rows bypass the gateway, and all values are then assumed.
// assigns reports whether the write may change any of the given columns.
func (p *Pending) Note(ctx context.Context, budget *exec.Budget, table *catalog.Table, rows *columnar.Batch, assigns func(columns []int) bool) error {
	var noted []*Keys
	// lacks reports whether the rows' values have yet to be added to keys.
	lacks := func(keys *Keys) bool {
		if slices.Contains(noted, keys) { // for another constraint on the same columns
			return false
		}
		if noted = append(noted, keys); rows == nil {
			keys.Merge(Many())
		}
		return !keys.all
	}
	for _, x := range table.Indexes {
		if !x.Unique || !assigns(table.Ordinals(x.Columns)) {
			continue
		}
		if keys := entry(&p.Unique, indexkey.Name(x)); lacks(keys) {
			key, err := indexkey.Of(ctx, table, x)
			if err == nil {
				err = key.Eval(ctx, budget, rows, func(values *columnar.Batch) error { keys.addValues(values); return nil })
			}
			if err != nil {
				return err
			}
		}
	}
	for _, key := range table.ForeignKeys {
		if columns := table.Ordinals(key.Columns); assigns(columns) {
			if keys := entry(&p.References.added, ColumnsName(key.Columns)); lacks(keys) {
				keys.Add(rows, columns)
			}
		}
	}
	return nil
}

// KeyColumns returns the ordinals of the columns that Note reads.
func KeyColumns(table *catalog.Table) (ordinals []int) {
	for _, x := range table.Indexes {
		if x.Unique {
			ordinals = append(ordinals, table.Ordinals(x.Columns)...)
		}
	}
	for _, key := range table.ForeignKeys {
		ordinals = append(ordinals, table.Ordinals(key.Columns)...)
	}
	slices.Sort(ordinals)
	return slices.Compact(ordinals)
}

// Retain removes the keys of constraints that the table does not have. It is for a transaction that has itself dropped
// those constraints.
func (p *Pending) Retain(table *catalog.Table) {
	maps.DeleteFunc(p.Unique, func(name string, _ *Keys) bool { return uniqueIndex(table, name) < 0 })
	maps.DeleteFunc(p.References.added, func(name string, _ *Keys) bool {
		return !slices.ContainsFunc(table.ForeignKeys, func(k catalog.ForeignKey) bool { return ColumnsName(k.Columns) == name })
	})
}

func uniqueIndex(table *catalog.Table, name string) int {
	return slices.IndexFunc(table.Indexes, func(x catalog.Index) bool { return x.Unique && indexkey.Name(x) == name })
}

// each calls f for the unique indexes that have values, in the table's order. It fails if values have no index.
func (k UniqueKeys) each(ctx context.Context, table *catalog.Table, f func(*indexkey.Key, *Keys) error) error {
	for name := range k {
		if uniqueIndex(table, name) < 0 {
			return errConstraintGone(table)
		}
	}
	for i, x := range table.Indexes {
		if name := indexkey.Name(x); k[name] != nil && uniqueIndex(table, name) == i {
			key, err := indexkey.Of(ctx, table, x)
			if err == nil {
				err = f(key.Tolerant(), k[name])
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// errConstraintGone refuses keys that cannot be checked.
func errConstraintGone(table *catalog.Table) error {
	return retry.AsStale(sqlstate.New(sqlstate.SerializationFailure, "a constraint of table %s changed while rows were written to it", table.QualifiedName()).
		WithHint("Run the statement again."))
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

// Remove records that a write removes values from the columns that ref references. The record serves all foreign keys
// on those columns.
func (r *References) Remove(ref catalog.Reference, keys *Keys) {
	entry(&r.removed, ColumnsName(ref.Key.ParentColumns)).Merge(keys)
}

// Replace records the old foreign keys of updated child rows. ordinals gives the table ordinal of each column of old.
func (r *References) Replace(table *catalog.Table, old *columnar.Batch, ordinals []int) {
	var noted []string
	for _, key := range table.ForeignKeys {
		name, columns := ColumnsName(key.Columns), table.Ordinals(key.Columns)
		for i, at := range columns {
			columns[i] = slices.Index(ordinals, at)
		}
		if slices.Contains(columns, -1) || slices.Contains(noted, name) {
			continue
		}
		if noted = append(noted, name); entry(&r.replaced, name).Listed() {
			r.replaced[name].Add(old, columns)
		}
	}
}

// Removed returns the values that were removed from parent rows.
func (r *References) Removed() ReferencedKeys { return r.removed }

// Empty reports whether no foreign key is affected.
func (r *References) Empty() bool { return len(r.added)+len(r.removed) == 0 }

// Merge adds the keys of other.
func (r *References) Merge(other References) {
	mergeAll(&r.added, other.added)
	mergeAll(&r.removed, other.removed)
	mergeAll(&r.replaced, other.replaced)
	mergeAll(&r.acted, other.acted)
}

// Each calls f for each foreign key that the writes to a table affect. It fails if the metadata lacks the foreign key
// of new children. Removed keys need no check if nothing references them.
func (r *References) Each(meta *metastore.MetaSnapshot, table *catalog.Table, f func(ReferenceCheck) error) error {
	var checks []ReferenceCheck
	if len(r.removed) > 0 {
		for _, ref := range meta.ReferencesTo(table.ID) {
			if keys := r.removed[ColumnsName(ref.Key.ParentColumns)]; keys != nil {
				checks = append(checks, ReferenceCheck{Reference: ref, Keys: keys, Removed: true, acted: r.actedOn(ref)})
			}
		}
	}
	missed := maps.Clone(r.added)
	for _, ref := range meta.ReferencesFrom(table.ID) {
		if name := ColumnsName(ref.Key.Columns); r.added[name] != nil {
			checks = append(checks, ReferenceCheck{Reference: ref, Keys: r.added[name], replaced: r.replaced[name]})
			delete(missed, name)
		}
	}
	if len(missed) > 0 {
		return errConstraintGone(table)
	}
	for _, c := range checks {
		if err := f(c); err != nil {
			return err
		}
	}
	return nil
}

package txn

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/consensus"
	"skein/gateway/internal/unique"
	"skein/sqlstate"
)

// A write that adds children or removes referenced keys is validated between its prepare and its
// commit. That alone prevents orphans. A Transaction also locks and checks the keys of each
// statement, so that writers queue and the statement reports the error.

// references is what writes to one table mean to foreign keys.
type references struct {
	added   keysByName // the keys of new children, by the name of the foreign key
	removed keysByName // the keys that parents have lost, by removedName
}

type keysByName map[string]*unique.Keys

func (k *keysByName) of(name string) *unique.Keys {
	if *k == nil {
		*k = keysByName{}
	}
	if (*k)[name] == nil {
		(*k)[name] = &unique.Keys{}
	}
	return (*k)[name]
}

// removedName is the same for all foreign keys that reference the same columns.
func removedName(r catalog.Reference) string { return fmt.Sprint(r.Key.ParentColumns) }

func (r *references) empty() bool { return len(r.added)+len(r.removed) == 0 }

func (r *references) merge(other references) {
	for name, keys := range other.added {
		r.added.of(name).Merge(keys)
	}
	for name, keys := range other.removed {
		r.removed.of(name).Merge(keys)
	}
}

// each calls f for the foreign keys that the writes to a table bear on.
func (r *references) each(meta *consensus.MetaSnapshot, table catalog.TableID, f func(referenceCheck) error) error {
	var checks []referenceCheck
	if len(r.removed) > 0 {
		for _, ref := range meta.ReferencesTo(table) {
			checks = append(checks, referenceCheck{Reference: ref, keys: r.removed[removedName(ref)], removed: true})
		}
	}
	for _, ref := range meta.ReferencesFrom(table) {
		checks = append(checks, referenceCheck{Reference: ref, keys: r.added[ref.Key.Name]})
	}
	for _, c := range checks {
		if c.keys == nil {
			continue
		}
		if err := f(c); err != nil {
			return err
		}
	}
	return nil
}

// noteReferences records the foreign keys of rows. Nil stands for rows that the gateway does not see.
func (w *Writer) noteReferences(rows *columnar.Batch) {
	for _, key := range w.table.ForeignKeys {
		switch columns := w.table.Ordinals(key.Columns); {
		case !w.assigns(columns):
		case rows == nil:
			w.references.added.of(key.Name).Merge(unique.Many())
		default:
			w.references.added.of(key.Name).Add(rows, columns)
		}
	}
}

// RemoveKeys records that the write takes values from the columns that r references. It serves all
// foreign keys on those columns. The writer must belong to a Transaction.
func (w *Writer) RemoveKeys(r catalog.Reference, keys *unique.Keys) {
	w.references.removed.of(removedName(r)).Merge(keys)
}

// Catalog returns the present metadata with the transaction's own changes. T may be nil.
func (m *Manager) Catalog(t *Transaction) *consensus.MetaSnapshot {
	preview, _ := t.Preview()
	return preview.Apply(m.cluster.Current().Meta)
}

// checkReferences locks and checks the keys that a statement has left unchecked in its level.
func (t *Transaction) checkReferences(ctx context.Context, l *level) error {
	for _, id := range slices.Sorted(maps.Keys(l.tables)) {
		writes := l.tables[id]
		if writes.unchecked.empty() {
			continue
		}
		if err := writes.unchecked.each(t.manager.Catalog(t), id, func(c referenceCheck) error { return t.checkReference(ctx, c) }); err != nil {
			return err
		}
		writes.references.merge(writes.unchecked)
		writes.unchecked = references{}
	}
	return nil
}

func (t *Transaction) checkReference(ctx context.Context, c referenceCheck) error {
	if c.Hidden || !c.removed && t.buffersParents(c) {
		return nil
	}
	if err := t.lockReference(ctx, c); err != nil {
		return err
	}
	concurrent, err := t.checkLatest(ctx, sqlstate.ForeignKeyViolation, func(ctx context.Context) error { return c.run(ctx, t.manager.query, nil) })
	switch {
	case !concurrent:
		return err
	case c.keys.Listed(): // The locks keep another attempt from meeting the same fate.
		return Conflict(c.concurrentChange())
	}
	return c.concurrentChange()
}

// buffersParents reports whether all parents of new children are rows in the transaction's
// buffers. A query would have to stage them.
func (t *Transaction) buffersParents(c referenceCheck) bool {
	all, err := t.writesTo(c.Parent)
	if err != nil || !c.keys.Listed() || !slices.Equal(c.ParentOrdinals(), c.Parent.PrimaryKey) {
		return false
	}
	return !slices.ContainsFunc(c.keys.Encoded(), func(key []byte) bool {
		return !slices.ContainsFunc(all, func(w *tableWrites) bool { _, ok := w.keys[string(key)]; return ok })
	})
}

// lockReference locks the listed keys on the parent's first tablet: shared for new children, and
// exclusive for removed keys. Their first byte is that of no primary key or unique value.
func (t *Transaction) lockReference(ctx context.Context, c referenceCheck) error {
	if t.optimistic || t.created(c.Parent.ID) {
		return nil
	}
	wanted := claims{}
	prefix := slices.Clip(append([]byte{0xfe}, removedName(c.Reference)...))
	for key := range c.keys.Set() {
		claim, name := wanted.of(c.Parent.Tablets[0].ID), binary.BigEndian.AppendUint64(prefix, xxhash.Sum64String(key))
		if c.removed {
			claim.keys = append(claim.keys, name)
		} else {
			claim.shared = append(claim.shared, name)
		}
	}
	return t.lock(ctx, c.Parent, false, wanted)
}

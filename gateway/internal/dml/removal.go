package dml

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/txn"
	"skein/internal/types/datum"
	"skein/internal/types/keyimage"
)

// removal holds the values that one statement removes from some referenced columns, by deleting or updating rows.
type removal struct {
	references []catalog.Reference // all have the same ParentColumns
	updates    bool
	keys       constraint.Keys
	// rows has each old key, followed by the new one after an update. It is nil if all the
	// references have NO ACTION.
	rows   *catalog.Table
	append coordinator.BatchFunc
}

func (r *removal) action(key catalog.ForeignKey) catalog.ReferentialAction {
	if r.updates {
		return key.OnUpdate
	}
	return key.OnDelete
}

// removals are those of one statement.
type removals struct {
	list    []*removal
	results *coordinator.Results // holds their rows; nil until there are any
}

func (r *removals) close() {
	if r.results != nil {
		_ = r.results.Close() // A spill file that stays is removed at the next start.
	}
	*r = removals{}
}

// keyWatch tracks the referenced keys that a statement removes. A nil keyWatch does nothing.
type keyWatch struct {
	c          *change
	referenced []int                 // ordinals of the columns whose old values the rows have
	groups     [][]catalog.Reference // by their ParentColumns
}

// watchKeys returns the keyWatch of some columns of the writer's table, or nil if no foreign key
// references them.
func (c *change) watchKeys(referenced []int) (*keyWatch, error) {
	if len(referenced) == 0 {
		return nil, nil
	}
	groups := c.executor.referencesWithin(c.env.Tx, c.w.Table(), referenced)
	switch {
	case len(groups) == 0:
		return nil, nil
	case c.env.Tx == nil: // The foreign key is newer than the choice of firstStep.
		return nil, cluster.TabletsChanged(c.w.Table())
	}
	return &keyWatch{c: c, referenced: referenced, groups: groups}, nil
}

// referencesWithin returns the foreign keys that reference only some columns of a table, grouped by their ParentColumns.
func (e *Executor) referencesWithin(tx *txn.Transaction, table *catalog.Table, columns []int) (groups [][]catalog.Reference) {
	for _, r := range e.txns.Catalog(tx).ReferencesTo(table.ID) {
		if slices.ContainsFunc(table.Ordinals(r.Key.ParentColumns), func(at int) bool { return !slices.Contains(columns, at) }) {
			continue
		}
		sameKey := func(g []catalog.Reference) bool { return slices.Equal(g[0].Key.ParentColumns, r.Key.ParentColumns) }
		if at := slices.IndexFunc(groups, sameKey); at >= 0 {
			groups[at] = append(groups[at], r)
		} else {
			groups = append(groups, []catalog.Reference{r})
		}
	}
	return groups
}

// referencedColumns is catalog.Table.Referenced for all foreign keys.
func (c *change) referencedColumns(table *catalog.Table, assigned []int) []int {
	return table.Referenced(c.executor.txns.Catalog(c.env.Tx).ReferencesTo(table.ID), assigned)
}

// replaces passes the old foreign keys of updated rows to the writer. The rows end with the old values of
// the columns foreignKeys, and then of referenced.
func (c *change) replaces(rows *columnar.Batch, foreignKeys, referenced []int) {
	from := len(rows.Cols) - len(referenced) - len(foreignKeys)
	c.w.Replaces(&columnar.Batch{Cols: rows.Cols[from:], Len: rows.Len, Sel: rows.Sel}, foreignKeys)
}

// deleted records deleted rows, whose last columns are the old values.
func (w *keyWatch) deleted(ctx context.Context, rows *columnar.Batch) error {
	if w == nil || rows.Rows() == 0 {
		return nil
	}
	return w.note(ctx, rows, false)
}

// updated records updated rows, which begin with the table's new columns and end with the old values.
func (w *keyWatch) updated(ctx context.Context, rows *columnar.Batch) error {
	if w == nil || rows.Rows() == 0 {
		return nil
	}
	return w.c.withGenerated(ctx, func(ctx context.Context, rows *columnar.Batch) error { return w.note(ctx, rows, true) })(rows)
}

func (w *keyWatch) note(ctx context.Context, rows *columnar.Batch, updates bool) (err error) {
	old := rows.Cols[len(rows.Cols)-len(w.referenced):]
	for _, group := range w.groups {
		key := w.c.w.Table().Ordinals(group[0].Key.ParentColumns)
		lost, places := &columnar.Batch{Len: rows.Len, Sel: make([]int32, 0, rows.Rows())}, make([]int, len(key))
		for i, at := range key {
			lost.Cols, places[i] = append(lost.Cols, old[slices.Index(w.referenced, at)]), i
		}
		if updates {
			lost.Cols = append(lost.Cols, constraint.Columns(rows, key)...)
		}
		var before, after []byte
		_ = batchutil.EachRow(rows, func(row int) error {
			if updates {
				before, after = appendKeyImage(before[:0], lost.Cols[:len(key)], row), appendKeyImage(after[:0], lost.Cols[len(key):], row)
			}
			if !constraint.HasNull(lost.Cols[:len(key)], row) && (!updates || !bytes.Equal(before, after)) {
				lost.Sel = append(lost.Sel, int32(row))
			}
			return nil
		})
		if len(lost.Sel) == 0 {
			continue
		}
		var keys constraint.Keys
		keys.Add(lost, places)
		w.c.w.RemoveKeys(group[0], &keys)
		r := w.c.removal(ctx, group, updates)
		for _, ref := range group {
			if ref.Key.Deferral.Deferrable() && r.action(ref.Key) != catalog.NoAction {
				w.c.w.ActOnKeys(ref, &keys)
			}
		}
		if r.keys.Merge(&keys); r.rows != nil {
			err = errors.Join(err, r.append(lost))
		}
	}
	return err
}

// appendKeyImage is catalog.AppendKey, but tells equal values apart, such as 1.0 and 1.00. As in PostgreSQL, a change from
// one to the other runs a key's ON UPDATE actions.
func appendKeyImage(dst []byte, key []*columnar.Vector, row int) []byte {
	dst = catalog.AppendKey(dst, key, row)
	for _, v := range key {
		if !keyimage.Unique(v.Type) {
			dst = datum.Pack(dst, v, row)
		}
	}
	return dst
}

// removal returns the statement's removal for a group of references, and creates it if needed.
func (c *change) removal(ctx context.Context, group []catalog.Reference, updates bool) *removal {
	all, first := &c.removals, group[0]
	for _, r := range all.list {
		if known := r.references[0]; r.updates == updates && known.Parent.ID == first.Parent.ID && slices.Equal(known.Key.ParentColumns, first.Key.ParentColumns) {
			return r
		}
	}
	r := &removal{references: group, updates: updates}
	all.list = append(all.list, r)
	if !slices.ContainsFunc(group, func(ref catalog.Reference) bool { return r.action(ref.Key) != catalog.NoAction }) {
		return r
	}
	r.rows = &catalog.Table{ID: catalog.TableID(math.MaxInt64 - len(all.list)), Schema: "removed", Name: first.Parent.Name, System: true}
	columns := first.ParentOrdinals()
	if updates {
		columns = append(columns, columns...)
	}
	for i, at := range columns {
		r.rows.Columns = append(r.rows.Columns, catalog.Column{Name: fmt.Sprint("key", i), Type: first.Parent.Columns[at].Type, Nullable: true})
	}
	if all.results == nil {
		all.results = c.executor.coordinator.NewResults(c.env.State)
	}
	r.append = all.results.Add(r.rows)
	return r
}

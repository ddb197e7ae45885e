package txn

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// DeferredChecks postpones the keyChecker's work for deferred constraints. The statement lock guards it.
//
// It decides only when a transaction waits and which error it gets. The WriteSet records the same keys for the
// validation after the prepare, which enforces all constraints alike.
type DeferredChecks struct {
	t      *Transaction
	levels deferredLevels
}

func (d *DeferredChecks) top() *deferredLevel { return d.levels.top(len(d.t.levels) - 1) }

func (d *DeferredChecks) defersReference(r catalog.Reference) bool {
	return d.levels.modes().defers(Constraint{r.Child.ID, r.Key.Name}, r.Key.Deferral)
}

// divideUnique divides new values by the modes of their constraints.
func (d *DeferredChecks) divideUnique(table *catalog.Table, values constraint.UniqueKeys) (now, later constraint.UniqueKeys) {
	return values.Defer(table, func(x catalog.Index) bool { return d.levels.modes().defers(Constraint{table.ID, x.Name}, x.Deferral) })
}

// addUnique defers the check of new values. It locks those that are free, so that the first writer of a value
// keeps it, and the second waits at its commit.
func (d *DeferredChecks) addUnique(ctx context.Context, table *catalog.Table, values constraint.UniqueKeys) error {
	if len(values) == 0 {
		return nil
	}
	for name, keys := range values {
		d.top().add(deferredKey{table.ID, addsUnique, name}, keys)
	}
	return d.lockFree(ctx, table, values)
}

// addReference defers as much of a statement's check as it can, and runs the rest.
func (d *DeferredChecks) addReference(ctx context.Context, c constraint.ReferenceCheck) error {
	now, later := c.Defer()
	if later != nil {
		d.top().add(keyOf(c.Reference, c.Removed), later)
	}
	if now == nil {
		return nil
	}
	return d.t.keys.checkReference(ctx, *now)
}

func keyOf(r catalog.Reference, removed bool) deferredKey {
	if removed {
		return deferredKey{r.Parent.ID, removesParent, constraint.ColumnsName(r.Key.ParentColumns)}
	}
	return deferredKey{r.Child.ID, addsChild, constraint.ColumnsName(r.Key.Columns)}
}

// Set is SET CONSTRAINTS. A nil list stands for ALL. It runs the pending checks of the constraints that become
// immediate, and changes nothing if one fails. The caller does not run inside Write.
func (d *DeferredChecks) Set(ctx context.Context, state stmtstate.State, list []Constraint, deferred bool) error {
	t := d.t
	return t.withStatementLock(ctx, state, func(ctx context.Context) error {
		at := len(t.levels)
		t.beginLevel("")
		d.top().modes = d.levels.modes().with(list, deferred)
		if !deferred {
			for _, key := range d.levels.keys() {
				if err := d.check(ctx, key, false); err != nil {
					t.undo(at)
					return err
				}
			}
		}
		t.merge(at)
		return nil
	})
}

// checkAll runs all pending checks.
func (d *DeferredChecks) checkAll(ctx context.Context) error {
	if len(d.levels) == 0 {
		return nil
	}
	for _, key := range d.levels.keys() {
		if err := d.check(ctx, key, true); err != nil {
			return err
		}
	}
	return nil
}

// Settle runs the pending checks of the writes to some tables, before a statement takes their rows or constraints away.
// verb names that statement in the error. The caller runs inside Write.
func (d *DeferredChecks) Settle(ctx context.Context, verb string, tables ...*catalog.Table) error {
	for _, key := range d.levels.keys() {
		at := slices.IndexFunc(tables, func(t *catalog.Table) bool { return t.ID == key.table })
		if at < 0 {
			continue
		}
		if err := d.check(ctx, key, true); err != nil {
			return refusePending(err, verb, tables[at])
		}
	}
	return nil
}

// refusePending turns the violation of a constraint that is still deferred into error 55006. It returns any other err as is.
func refusePending(err error, verb string, table *catalog.Table) error {
	if code := sqlstate.CodeOf(err); code != sqlstate.ForeignKeyViolation && code != sqlstate.UniqueViolation {
		return err
	}
	return sqlstate.New(sqlstate.ObjectInUse, "cannot %s table %q because it has pending checks of deferred constraints", verb, table.Name).
		WithDetail("%s", describeCause(err)).WithHint("Correct the rows first.")
}

// Follow keeps the modes of a table's constraints through an ALTER TABLE, which may have given the table a new id, and
// renamed or dropped constraints. A new constraint does not inherit the mode of a dropped one with its name.
// The caller runs inside Write.
func (d *DeferredChecks) Follow(before *catalog.Table, renamed map[string]string, dropped []string) {
	old := d.levels.modes().named
	if len(old) == 0 {
		return
	}
	now, ok := d.t.Catalog.present().TableNamed(before.Schema, before.Name)
	if !ok { // A renamed table keeps its id.
		return
	}
	named := maps.Clone(old)
	for c, deferred := range old {
		if c.Table != before.ID {
			continue
		}
		delete(named, c)
		name := cmp.Or(renamed[c.Name], c.Name)
		// A constraint is also dropped with one of its columns, or earlier with its parent.
		if columns := constrainedColumns(before, c.Name); columns != nil && slices.Equal(columns, constrainedColumns(now, name)) && !slices.Contains(dropped, c.Name) {
			named[Constraint{now.ID, name}] = deferred
		}
	}
	d.top().modes.named = named
}

// constrainedColumns returns the column ids of a foreign key or an index, or nil.
func constrainedColumns(table *catalog.Table, name string) []int {
	if at := table.ForeignKeyNamed(name); at >= 0 {
		return table.ForeignKeys[at].Columns
	}
	if at := table.IndexNamed(name); at >= 0 {
		return table.Indexes[at].Columns
	}
	return nil
}

// check runs the pending checks of a key, and skips those of deferred constraints unless forced.
func (d *DeferredChecks) check(ctx context.Context, key deferredKey, forced bool) error {
	t, values := d.t, d.levels.values(key)
	if err := t.manager.cluster.Lease.Confirm(ctx, t.Locks.state); err != nil {
		return err
	}
	// No statement is bound again if the other table of a foreign key is altered or split, so the check repeats itself.
	return retry.Usual.Do(ctx, t.manager.cluster.Pause(t.Locks.state, t), func(a retry.Attempt) (again bool, err error) {
		if a.Cause != nil {
			t.Snapshot.Renew()
		}
		table, remains := metastore.VisibleTable(t.Catalog.present(), key.table), false
		switch {
		case table == nil: // Its writes are not committed.
		case key.change == addsUnique:
			remains, err = d.checkUnique(ctx, table, constraint.UniqueKeys{key.columns: values}, forced)
		default:
			remains, err = d.checkReferences(ctx, key, values, forced)
		}
		if err == nil && !remains {
			d.top().markChecked(key)
		}
		return retry.NeedsReplan(err) || IsConflict(err) && t.Snapshot.movable, t.manager.Redact(ctx, t, err, constraint.Written{Table: table})
	})
}

func (d *DeferredChecks) checkUnique(ctx context.Context, table *catalog.Table, values constraint.UniqueKeys, forced bool) (remains bool, _ error) {
	d.t.Catalog.removeDroppedKeys(table, &constraint.Pending{Unique: values})
	if _, later := d.divideUnique(table, values); len(later) > 0 && !forced {
		return true, nil
	}
	return false, d.t.keys.findDuplicate(ctx, table, func() error { return d.lockUnique(ctx, table, values) }, values.Collisions)
}

func (d *DeferredChecks) checkReferences(ctx context.Context, key deferredKey, values *constraint.Keys, forced bool) (remains bool, _ error) {
	meta, removed := d.t.Catalog.present(), key.change == removesParent
	references := meta.ReferencesFrom
	if removed {
		references = meta.ReferencesTo
	}
	for _, r := range references(key.table) {
		if keyOf(r, removed) != key {
			continue
		}
		if !forced && d.defersReference(r) {
			remains = true
			continue
		}
		c := constraint.ReferenceCheck{Reference: r, Keys: values, Removed: removed}
		concurrent, err := d.t.keys.findOrphan(ctx, c, func() error { return d.lockReference(ctx, c) })
		if concurrent && !removed && !d.t.Snapshot.readCommitted() { // The transaction still sees the parent.
			err = c.ConcurrentChange()
		}
		if err != nil {
			return false, err
		}
	}
	return remains, nil
}

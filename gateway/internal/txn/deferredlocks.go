package txn

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/constraint"
	"skein/sqlstate"
)

func isBusy(err error) bool { return sqlstate.CodeOf(err) == sqlstate.LockNotAvailable }

// lockFree locks those new unique values that take no wait. Values that are too many to list are locked all or none.
func (d *DeferredChecks) lockFree(ctx context.Context, table *catalog.Table, values constraint.UniqueKeys) error {
	l, wanted, how := &d.t.Locks, claims{}, LockMode{NoWait: true, keysOnly: true}
	l.claimValues(wanted, table, values)
	_, err := l.lockTablets(ctx, table, how, wanted)
	if c := wanted.of(table.Tablets[0].ID); isBusy(err) && len(c.keys) > 1 {
		var busy []bool
		if busy, err = l.busyValues(ctx, table, c.keys); err != nil {
			return err
		}
		var free [][]byte
		for i, key := range c.keys {
			if !busy[i] {
				free = append(free, key)
			}
		}
		c.keys = free
		_, err = l.lockTablets(ctx, table, how, wanted)
	}
	if isBusy(err) { // The check takes the missing locks.
		return nil
	}
	return err
}

// lockUnique locks pending unique values for their check. It does not wait for a value that the transaction has
// overwritten, such as the placeholder of a swap. Finding those takes a query, so it first tries all values.
func (d *DeferredChecks) lockUnique(ctx context.Context, table *catalog.Table, values constraint.UniqueKeys) error {
	lock := func(values constraint.UniqueKeys, noWait bool) error {
		wanted := claims{}
		d.t.Locks.claimValues(wanted, table, values)
		return d.t.Locks.lock(ctx, table, LockMode{NoWait: noWait}, wanted)
	}
	if err := lock(values, true); !isBusy(err) {
		return err
	}
	remaining, err := values.Remaining(ctx, d.t.queries(), d.latest(), table)
	if err != nil {
		return err
	}
	return lock(remaining, false)
}

// lockReference is lockUnique for the pending keys of a foreign key.
func (d *DeferredChecks) lockReference(ctx context.Context, c constraint.ReferenceCheck) (err error) {
	if !c.Removed {
		if err = d.t.Locks.lockReference(ctx, c, true); !isBusy(err) {
			return err
		}
		if c, err = c.Remaining(ctx, d.t.queries(), d.latest()); err != nil {
			return err
		}
	}
	return d.t.Locks.lockReference(ctx, c, false)
}

// latest returns a read that does not fix the snapshot.
func (d *DeferredChecks) latest() constraint.Read {
	return constraint.Read{At: d.t.manager.cluster.Clock.Now()}
}

package txn

import (
	"slices"

	"skein/catalog"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/retry"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sqlstate"
)

// checkDefinitions fails if a query would use a definition that is newer than the snapshot. If nothing has been read
// from the snapshot yet, it advances the snapshot instead.
func (c *CatalogChanges) checkDefinitions(scans []*planner.Scan, verify func(at uint64) error) error {
	check := func(at uint64) error {
		for _, scan := range scans {
			if c.missesRows(scan.Table.ID, at) {
				return ConcurrentUpdate(scan.Table)
			}
			if slices.ContainsFunc(scan.Projection, func(column int) bool { return column >= 0 && scan.Table.Columns[column].Added > at }) {
				return TooNew(scan.Table)
			}
		}
		return verify(at)
	}
	err := check(c.snapshot.At())
	if IsConflict(err) && !c.snapshot.read && c.snapshot.Renew() {
		err = check(c.snapshot.At())
	}
	return err
}

// removeDroppedKeys removes the keys of the constraints that the transaction has dropped from a table.
func (c *CatalogChanges) removeDroppedKeys(table *catalog.Table, pending *constraint.Pending) {
	if preview := c.published(); preview != nil && preview.Has(table.ID) {
		pending.Retain(preview.Table(table))
	}
}

// stored returns a table from the gateway's latest metadata, with the transaction's changes.
func (c *CatalogChanges) stored(id catalog.TableID) (*catalog.Table, bool) {
	table, ok := c.manager.cluster.Current().TableByID(id)
	if !ok {
		return nil, false
	}
	if preview := c.published(); preview != nil && slices.Contains(preview.Drafts, id) {
		return preview.Table(table), true
	}
	return table, true
}

// use takes the snapshot, and refuses a table that is newer than it.
func (c *CatalogChanges) use(table *catalog.Table) error {
	c.snapshot.At()
	if c.tableLocks[table.ID] != nil {
		return c.checkLocked(table)
	}
	if metastore.VisibleTable(c.snapshot.meta, table.ID) != nil || c.created(table.ID) || metastore.IsInternal(table.ID) || table.StateOf != 0 {
		return nil
	}
	if metastore.VisibleTable(c.manager.cluster.Current().Meta, table.ID) == nil {
		return retry.AsStale(sqlstate.New(sqlstate.SerializationFailure, "table %s was dropped or replaced while the statement ran", table.QualifiedName()))
	}
	return Conflict(sqlstate.New(sqlstate.SerializationFailure, "table %s was created or replaced after the transaction's snapshot", table.QualifiedName()).
		WithHint("Roll back, and run the transaction again."))
}

// current returns the latest version of a planned table, which may have more tablets than the plan.
func (c *CatalogChanges) current(planned *catalog.Table) *catalog.Table {
	if table, ok := c.stored(planned.ID); ok {
		return table
	}
	return planned
}

// latest returns a table with its present tablets. It fails if the table has changed otherwise.
func (c *CatalogChanges) latest(written *catalog.Table) (*catalog.Table, error) {
	table, ok := c.stored(written.ID)
	switch {
	case !ok:
		return nil, errChanged(written, "was dropped or replaced")
	case !writable(written, table) || table.Lock != nil:
		return nil, errChanged(written, "was altered")
	}
	return table, nil
}

package txn

import (
	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/readset"
	"skein/internal/metastore"
	"skein/planner"
)

// ReadSet is what a serializable transaction has read. It stays empty under the other levels. A rollback to a savepoint
// keeps it, because the client has seen the rows. Its methods need the statement lock.
type ReadSet struct {
	snapshot *Snapshot
	catalog  *CatalogChanges
	set      readset.Set
}

// Has reports whether the commit will check reads of a table.
func (r *ReadSet) Has(id catalog.TableID) bool { return r.set.Has(id) }

// Mark returns a function that forgets the reads of the tables and snapshots that are first read after the call. It is
// for a statement that runs again, and whose earlier results nobody has seen.
func (r *ReadSet) Mark() (forget func()) {
	n := len(r.set.Reads())
	return func() { r.set.Truncate(n) }
}

// AddTable records a read of all rows of a table, for a statement that reads the snapshot with historical scans.
func (r *ReadSet) AddTable(table *catalog.Table) {
	r.add(table, func() planner.Expr { return nil })
}

// addScans records the scans of a query. bind is as in Transaction.View.
func (r *ReadSet) addScans(scans []*planner.Scan, bind planner.Binder) {
	for _, scan := range scans {
		r.add(scan.Table, func() planner.Expr { return readset.OfScan(scan, bind) })
	}
}

// addKeys records that a write has failed, and so has told the client that one of the primary keys of its rows exists. rows
// is nil if they are not known.
func (r *ReadSet) addKeys(table *catalog.Table, rows []*columnar.Batch) {
	if len(table.PrimaryKey) > 0 {
		r.add(table, func() planner.Expr { return readset.OfKeys(table, rows) })
	}
}

// add calls condition only if it is needed.
func (r *ReadSet) add(table *catalog.Table, condition func() planner.Expr) {
	if !r.snapshot.serializable() || r.catalog.isPrivate(table) || isBookkeeping(table) {
		return
	}
	r.catalog.noteRead(table.ID)
	if lock := r.catalog.tableLocks[table.ID]; lock != nil {
		// The columns of a draft may be rolled back. The whole table costs nothing while it stays locked.
		r.set.Add(lock.Table, r.snapshot.At(), nil)
	} else {
		r.set.Add(table, r.snapshot.At(), condition())
	}
}

// isBookkeeping reports whether a table has the server's own records, such as the query history or the state of a view.
func isBookkeeping(table *catalog.Table) bool {
	return table.System || metastore.IsInternal(table.ID) || table.StateOf != 0
}

// isPrivate reports whether no other session can read or change a table before the transaction commits.
func (c *CatalogChanges) isPrivate(table *catalog.Table) bool {
	return c.created(table.ID) || table.Temporary != nil
}

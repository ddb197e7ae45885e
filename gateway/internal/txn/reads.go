package txn

import (
	"slices"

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
	// The checks of keys read the latest rows, so the transaction may know of changes after its snapshot. checkedLatest says that
	// such a check has read a shared table, and undidChecked that a write was rolled back after it had passed its checks.
	checkedLatest, undidChecked bool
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

// noteLatest records a query that checks keys.
func (r *ReadSet) noteLatest(scans []*planner.Scan) {
	r.checkedLatest = r.checkedLatest || slices.ContainsFunc(scans, func(s *planner.Scan) bool { return r.isChecked(s.Table) })
}

// addUndone records what the client has learned from a write that is being rolled back: that its keys were free, that its
// parents existed, and that it has left no orphans. The commit will not validate that any more.
func (r *ReadSet) addUndone(w *tableWrites) {
	var checked []*catalog.Table
	isStaged := false
	for _, tablet := range w.tablets {
		isStaged = isStaged || len(tablet.staged) > 0
	}
	hasKey := len(w.table.PrimaryKey) > 0 && r.isChecked(w.table)
	if len(w.pending.Unique) > 0 || hasKey && isStaged {
		checked = append(checked, w.table)
	} else if hasKey && w.rows > 0 {
		r.addKeys(w.table, w.buffer)
		r.undidChecked = true
	}
	if !w.pending.References.Empty() {
		meta := r.catalog.present()
		for _, reference := range meta.ReferencesFrom(w.table.ID) {
			checked = append(checked, reference.Parent)
		}
		for _, reference := range meta.ReferencesTo(w.table.ID) {
			checked = append(checked, reference.Child)
		}
	}
	for _, table := range checked {
		r.AddTable(table)
		r.undidChecked = r.undidChecked || r.isChecked(table)
	}
}

// isChecked reports whether the commit checks the reads of a table.
func (r *ReadSet) isChecked(table *catalog.Table) bool {
	return r.snapshot.serializable() && !r.catalog.isPrivate(table) && !isBookkeeping(table)
}

// add calls condition only if it is needed.
func (r *ReadSet) add(table *catalog.Table, condition func() planner.Expr) {
	if !r.isChecked(table) {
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

package storage

import (
	"cmp"
	"slices"

	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/storage/internal/chunks"
	"skein/storage/internal/command"
	"skein/storage/internal/manifest"
)

// manyPages is the most changed tombstone pages of a segment that get one record each. Above it, all pages share one
// record.
const manyPages = 8

// stageDelete stages a list of rows to delete.
func (a *applier) stageDelete(c command.StageDelete) (command.Result, error) {
	tx := a.replicated.txns[c.Txn]
	if tx != nil && tx.deletes[c.Seq] != nil {
		return command.Result{Outcome: tx.outcome()}, nil
	}
	if tx != nil && tx.prepared {
		return refuse(command.Prepared, "transaction %s is prepared: it cannot stage further deletes", c.Txn), nil
	}
	if c.Seq >= rowid.MaxSegments || len(c.Rows) > command.MaxDeleteRows {
		return a.abort(c.Txn, sqlstate.New(sqlstate.ProgramLimitExceeded,
			"a transaction deletes more than %d lists of %d rows in one tablet", rowid.MaxSegments, command.MaxDeleteRows).
			WithHint("Delete the rows in several transactions."))
	}
	d := &stagedDelete{snapshot: c.Snapshot, index: a.index, rows: rowid.NewSet(c.Rows)}
	d.asSet = len(c.Set) > 0
	if d.asSet {
		var why *sqlstate.Error
		d.rows, why = rowid.DecodePiece(c.Set)
		if why != nil {
			return a.abort(c.Txn, why)
		}
	}
	return command.Result{Outcome: command.Staged}, a.saveDelete(a.replicated.transaction(c.Txn), c.Seq, d)
}

func (a *applier) saveDelete(tx *transaction, seq uint32, d *stagedDelete) error {
	d.saved = true
	tx.deletes[seq] = d
	return a.set(stagedDeleteKey(tx.id, seq), d.encode())
}

// truncate stages the deletion of all rows and, given a timestamp, commits.
func (a *applier) truncate(c command.Truncate) (command.Result, error) {
	tx := a.replicated.transaction(c.Txn)
	if tx.prepared {
		if tx.truncates() && c.Timestamp == 0 {
			return command.Result{Outcome: command.Prepared}, nil
		}
		return refuse(command.Prepared, "transaction %s is prepared: it cannot truncate", c.Txn), nil
	}
	if !tx.truncates() {
		if err := a.saveDelete(tx, truncateSeq, &stagedDelete{index: a.index}); err != nil {
			return command.Result{}, err
		}
	}
	if c.Timestamp == 0 {
		return command.Result{Outcome: command.Staged}, nil
	}
	return a.commit(command.Commit{
		Txn: c.Txn, Timestamp: c.Timestamp, Segments: uint32(len(tx.segments)), Deletes: tx.lists(), Bounds: c.Bounds,
	})
}

// checkDeletes reports a write conflict: a row that the transaction deletes or locks is already deleted, or a prepared
// transaction holds it. A row that compaction removed counts as deleted, so all replicas reach the same result.
func (a *applier) checkDeletes(tx *transaction) (*sqlstate.Error, error) {
	e := tx.effect
	e.deleted = e.rows.GetCardinality()
	for _, other := range a.replicated.txns {
		if other == tx || !other.prepared {
			continue
		}
		if o := other.effect; tx.truncates() || other.truncates() || e.rows.Intersects(&o.rows) || e.rows.Intersects(&o.locked) || e.locked.Intersects(&o.rows) {
			return a.concurrentDelete(), nil
		}
	}
	if e.deleted > 0 && e.rows.Maximum() >= a.replicated.counters.nextRow {
		return sqlstate.New(sqlstate.ProtocolViolation, "transaction %s deletes row %d, which never was", tx.id, e.rows.Maximum()), nil
	}
	for _, rows := range [...]*rowid.Set{&e.rows, &e.locked} {
		if rows.IsEmpty() {
			continue
		}
		if gone, err := anyDeleted(a.chunks(), a.local.manifest, rows); err != nil {
			return nil, err
		} else if gone {
			return a.concurrentDelete(), nil
		}
	}
	if tx.truncates() {
		e.deleted = a.replicated.rows
	}
	return nil, nil
}

// anyDeleted reports whether one of the rows is deleted.
func anyDeleted(r *chunks.Reader, entries []*manifest.Entry, set *rowid.Set) (bool, error) {
	gone := false
	missing, rest, err := manifest.LocateDense(r, entries, set, func(i int, rows manifest.Rows) {
		gone = gone || entries[i].Dropped != 0 || entries[i].Deletes.HasAny(rows)
	})
	if gone || missing > 0 || err != nil {
		return err == nil, err
	}
	for ids := range rowid.Chunks(rest, command.MaxDeleteRows) {
		missing, err := manifest.Locate(r, entries, ids, func(i int, rows []uint32) {
			seg := entries[i]
			gone = gone || seg.Dropped != 0 || seg.Deletes != nil && slices.ContainsFunc(rows, func(row uint32) bool {
				_, dead := seg.Deletes.DeletedAt(int(row))
				return dead
			})
		})
		if gone || missing > 0 || err != nil {
			return err == nil, err
		}
	}
	return false, nil
}

func (a *applier) concurrentDelete() *sqlstate.Error {
	return sqlstate.New(sqlstate.SerializationFailure,
		"could not serialize access to %q due to concurrent update", a.t.Table().Name).
		WithHint("Run the transaction again.")
}

// cloneManifest copies the manifest's array before its first change, because readers share the published one.
func (a *applier) cloneManifest() {
	if !a.manifestCloned {
		a.local.manifest = append(make([]*manifest.Entry, 0, len(a.local.manifest)+16), a.local.manifest...)
		a.manifestCloned = true
	}
}

// commitAt applies a checked transaction's deletes and inserts at ts, and records the outcome. Rows get their RowIDs
// here, in log order, so the ids are the same on all replicas. [manifest.Places] explains what becomes of them.
func (a *applier) commitAt(tx *transaction, ts uint64) (command.Result, error) {
	a.assertDeletesAreFree(tx)
	e := tx.effect
	if tx.truncates() {
		if err := a.dropAll(ts); err != nil {
			return command.Result{}, err
		}
	}
	if err := a.deleteRows(&e.rows, ts); err != nil {
		return command.Result{}, err
	}
	segments, why := tx.inOrder(uint32(len(tx.segments)))
	if why != nil {
		return command.Result{}, why
	}
	a.local.prechecks.noteCommit(segments, a.replicated.counters.nextRow)
	if err := a.indexCommit(segments); err != nil {
		return command.Result{}, err
	}
	for _, s := range segments {
		if err := a.appendSegment(s, e.dead[s.seq], ts); err != nil {
			return command.Result{}, err
		}
	}
	a.replicated.counters.lastTS = max(a.replicated.counters.lastTS, ts)
	if a.replicated.counters.sealed != 0 { // The transaction began before the seal, and no read above the seal was served.
		a.replicated.counters.sealed = max(a.replicated.counters.sealed, ts)
	}
	a.committedRows = true
	return a.finish(tx.id, command.Result{
		Outcome: command.Committed, Timestamp: ts, Rows: e.inserted + e.replaces,
		Inserted: e.inserted, Replaced: e.replaces, Ignored: e.ignored, Deleted: e.deleted,
	})
}

// appendSegment commits a staged segment at ts, and gives its rows the next row ids. The dead rows, such as those that
// ON CONFLICT ignores, are deleted at the same timestamp. They take ids too, so that the segment's ids have no gaps.
func (a *applier) appendSegment(s *stagedSegment, dead manifest.Rows, ts uint64) error {
	ref := manifest.NewEntry(s.id, s.meta, a.replicated.counters.nextRow, []manifest.CommitRun{{Row: 0, TS: ts}})
	if len(dead) > 0 {
		var pages []int
		ref.Deletes, pages = ref.Deletes.WithAll(s.meta.Rows, dead, ts)
		if err := a.saveTombstones(ref, pages); err != nil {
			return err
		}
	}
	if err := a.set(manifestKey(ref.Key()), ref.Encode()); err != nil {
		return err
	}
	a.replicated.counters.nextRow += uint64(s.meta.Rows)
	a.replicated.rows += uint64(ref.LiveRows())
	// Readers hold shorter slices of the same array; appending past their
	// ends does not disturb them.
	a.local.manifest = append(a.local.manifest, ref)
	a.local.keys = a.local.keys.Add(ref)
	return nil
}

// dropAll hides all rows from readers at ts and later.
func (a *applier) dropAll(ts uint64) error {
	a.cloneManifest()
	for i, seg := range a.local.manifest {
		if seg.Dropped != 0 && seg.Dropped <= ts {
			continue
		}
		ref := *seg
		ref.Dropped = ts
		a.local.manifest[i] = &ref
		if err := a.set(manifestKey(ref.Key()), ref.Encode()); err != nil {
			return err
		}
	}
	a.replicated.rows = 0
	return nil
}

// deleteRows deletes a set of committed rows at ts.
func (a *applier) deleteRows(set *rowid.Set, ts uint64) (err error) {
	if set.IsEmpty() {
		return nil
	}
	r := a.chunks()
	_, rest, unread := manifest.LocateDense(r, a.local.manifest, set, func(i int, rows manifest.Rows) {
		if err == nil {
			err = a.deleteDense(i, rows, ts)
		}
	})
	if err := cmp.Or(err, unread); err != nil {
		return err
	}
	for ids := range rowid.Chunks(rest, command.MaxDeleteRows) {
		if err := a.addTombstones(r, ids, ts); err != nil {
			return err
		}
	}
	return nil
}

// addTombstones deletes rows at ts.
func (a *applier) addTombstones(r *chunks.Reader, rows []uint64, ts uint64) (err error) {
	if len(rows) == 0 {
		return nil
	}
	a.cloneManifest()
	_, unread := manifest.Locate(r, a.local.manifest, rows, func(i int, rows []uint32) {
		seg := a.local.manifest[i]
		if err != nil || seg.Dropped != 0 {
			return
		}
		ref := *seg
		var pages []int
		ref.Deletes, pages = seg.Deletes.With(seg.Meta.Rows, rows, ts)
		a.local.manifest[i] = &ref
		a.replicated.rows -= uint64(seg.LiveRows() - ref.LiveRows())
		err = a.saveTombstones(&ref, pages)
	})
	return cmp.Or(err, unread)
}

// deleteDense deletes many rows of a segment at ts. If no row remains, it sets Dropped instead of writing tombstones.
func (a *applier) deleteDense(segment int, rows manifest.Rows, ts uint64) error {
	seg := a.local.manifest[segment]
	if seg.Dropped != 0 {
		return nil
	}
	a.cloneManifest()
	ref := *seg
	a.local.manifest[segment] = &ref
	// A prepared transaction may commit below the timestamp of another delete, whose rows must stay until then.
	if rows.Count() == seg.LiveRows() && !seg.Deletes.HasAny(rows) && ts > max(seg.MaxTS, seg.LastDelete()) {
		ref.Dropped = ts
		a.replicated.rows -= uint64(seg.LiveRows())
		return a.set(manifestKey(ref.Key()), ref.Encode())
	}
	var pages []int
	ref.Deletes, pages = seg.Deletes.WithAll(seg.Meta.Rows, rows, ts)
	a.replicated.rows -= uint64(seg.LiveRows() - ref.LiveRows())
	return a.saveTombstones(&ref, pages)
}

// saveTombstones writes the changed pages of a delete bitmap. Each record counts against Badger's transaction size, so
// many pages share one record.
func (a *applier) saveTombstones(ref *manifest.Entry, pages []int) error {
	if len(pages) > manyPages {
		return a.set(deletesKey(ref.ID), ref.Deletes.Encode())
	}
	for _, k := range pages {
		if err := a.set(deletePageKey(ref.ID, k), ref.Deletes.EncodePages([]int{k})); err != nil {
			return err
		}
	}
	return nil
}

package storage

import (
	"fmt"

	"skein/internal/base/wire"
	"skein/sqlstate"
	"skein/storage/internal/command"
	"skein/storage/internal/manifest"
)

func (a *applier) adopt(c command.Adopt) (command.Result, error) {
	tx := a.replicated.transaction(c.Txn)
	if tx.prepared {
		return refuse(command.Prepared, "transaction %s is prepared: it cannot adopt rows", c.Txn), nil
	}
	if len(c.Inline) > 0 {
		why, err := a.addPart(a.newStaged(tx, c.Segments, 1, command.OnConflictError), 0, c.Inline)
		if why != nil || err != nil {
			return a.orAbort(c.Txn, why, err)
		}
		c.Segments++
	}
	segments, why := tx.inOrder(c.Segments)
	if why == nil {
		why = a.checkAdopt(c, segments)
	}
	if why != nil {
		return a.abort(c.Txn, why)
	}
	if err := a.adoptRows(c, segments); err != nil {
		return command.Result{}, err
	}
	if c.Horizon > a.local.horizon {
		if err := a.set([]byte{keyHorizon}, wire.BigEndian64(c.Horizon)); err != nil {
			return command.Result{}, err
		}
		a.local.horizon = c.Horizon
	}
	if err := a.adoptOutcomes(c); err != nil {
		return command.Result{}, err
	}
	a.replicated.counters.closed = max(a.replicated.counters.closed, c.Closed)
	a.committedRows = true
	return a.finish(c.Txn, command.Result{Outcome: command.Committed, Timestamp: max(a.replicated.counters.lastTS, 1)})
}

// orAbort returns err if it is set. Otherwise it aborts the transaction with why.
func (a *applier) orAbort(txn string, why *sqlstate.Error, err error) (command.Result, error) {
	if err != nil {
		return command.Result{}, err
	}
	return a.abort(txn, why)
}

// checkAdopt validates an Adopt before any committed state changes.
func (a *applier) checkAdopt(c command.Adopt, segments []*stagedSegment) *sqlstate.Error {
	bad := func(format string, args ...any) *sqlstate.Error {
		return sqlstate.New(sqlstate.ProtocolViolation, "transaction %s cannot adopt rows: %w", c.Txn, fmt.Errorf(format, args...))
	}
	if len(segments) > 1 {
		return bad("there are %d segments", len(segments))
	}
	rows := uint64(0)
	if len(segments) == 1 {
		rows = uint64(segments[0].meta.Rows)
		if c.First != a.replicated.counters.nextRow {
			return bad("its first row is to be %d, the next one is %d", c.First, a.replicated.counters.nextRow)
		}
		if len(c.Times) == 0 || c.Times[0].Row != 0 {
			return bad("its row times do not start at the first row")
		}
	}
	for _, list := range [][]command.RowTime{c.Times, c.Dead} {
		for i, x := range list {
			if x.Row >= rows || (i > 0 && x.Row <= list[i-1].Row) {
				return bad("row %d of %d is out of order", x.Row, rows)
			}
		}
	}
	for i, m := range c.Marks {
		if m.Row >= a.replicated.counters.nextRow || (i > 0 && m.Row <= c.Marks[i-1].Row) {
			return bad("mark of row %d is out of order", m.Row)
		}
	}
	return nil
}

// adoptRows appends the adopted segment, if any, and applies the tombstones of rows adopted earlier.
func (a *applier) adoptRows(c command.Adopt, segments []*stagedSegment) error {
	if err := a.indexCommit(segments); err != nil {
		return err
	}
	latest := uint64(0)
	for _, s := range segments {
		runs, marks := make([]manifest.CommitRun, len(c.Times)), make([]manifest.Tombstone, len(c.Dead))
		for i, x := range c.Times {
			runs[i] = manifest.CommitRun{Row: uint32(x.Row), TS: x.Time}
			latest = max(latest, x.Time)
		}
		for i, x := range c.Dead {
			marks[i] = manifest.Tombstone{Row: uint32(x.Row), TS: x.Time}
			latest = max(latest, x.Time)
		}
		if err := a.appendAdopted(s, runs, manifest.NewDeleteBitmap(s.meta.Rows, marks)); err != nil {
			return err
		}
	}
	for len(c.Marks) > 0 { // one group per timestamp
		n := 1
		for n < len(c.Marks) && c.Marks[n].Time == c.Marks[0].Time {
			n++
		}
		rows := make([]uint64, n)
		for i := range rows {
			rows[i] = c.Marks[i].Row
		}
		latest = max(latest, c.Marks[0].Time)
		if err := a.addTombstones(a.chunks(), rows, c.Marks[0].Time); err != nil {
			return err
		}
		c.Marks = c.Marks[n:]
	}
	a.replicated.counters.lastTS = max(a.replicated.counters.lastTS, latest)
	return nil
}

// appendAdopted appends a segment whose rows keep their original commit timestamps and tombstones.
func (a *applier) appendAdopted(s *stagedSegment, runs []manifest.CommitRun, deletes *manifest.DeleteBitmap) error {
	ref := manifest.NewEntry(s.id, s.meta, a.replicated.counters.nextRow, runs)
	ref.Deletes = deletes
	if deletes != nil {
		if err := a.set(deletesKey(ref.ID), deletes.Encode()); err != nil {
			return err
		}
	}
	if err := a.set(manifestKey(ref.Key()), ref.Encode()); err != nil {
		return err
	}
	a.replicated.counters.nextRow += uint64(s.meta.Rows)
	a.replicated.rows += uint64(ref.LiveRows())
	// As in appendSegment, an append does not disturb readers.
	a.local.manifest = append(a.local.manifest, ref)
	a.local.keys = a.local.keys.Add(ref)
	return nil
}

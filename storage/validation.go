package storage

import (
	"math"
	"slices"

	"skein/internal/rowid"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/manifest"
)

// ValidationSnapshot returns the rows that a prepared transaction must not collide with. These
// are the rows at a timestamp, all that were committed later, and those of all prepared
// transactions. Only the transaction's own deletes are applied to them. Its own rows have the
// flag rowid.Uncommitted.
//
// Of two transactions that each prepare and then validate, at least one sees the other.
func (t *Tablet) ValidationSnapshot(ts uint64, txn string) (*Snapshot, error) {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	s, err := t.privateSnapshot(ts)
	if err != nil {
		return nil, err
	}
	if err := s.loadHistory(math.MaxUint64); err != nil {
		s.Release()
		return nil, err
	}
	v := s.view
	for _, list := range [...][]*manifest.Entry{s.history, v.manifest} {
		for i, seg := range list {
			if seg.MaxTS > ts {
				entry := *seg
				if rows := neverSeen(seg); len(rows) > 0 {
					entry.Deletes = entry.Deletes.Backdated(seg.Meta.Rows, rows, minTimestamp)
				}
				entry.Commits, entry.MinTS, entry.MaxTS = []manifest.CommitRun{{TS: minTimestamp}}, minTimestamp, minTimestamp
				list[i] = &entry
			}
		}
	}
	var added []*manifest.Entry
	for _, tx := range t.state.txns {
		if tx.prepared && tx.id == txn {
			added = tx.appendEntries(added, rowid.Uncommitted)
			s.hide(&tx.effect.rows)
		} else if tx.prepared {
			added = tx.appendEntries(added, rowid.Prepared)
		}
	}
	v.add(added)
	var moves []hashrun.Move
	for _, entry := range added {
		if entry.FirstRow < rowid.Uncommitted {
			moves = append(moves, hashrun.Move{From: idsOf(stagedEntry(entry.ID, entry.Meta)), To: entry.FirstRow})
		}
	}
	v.runs, _ = v.runs.Renumbered(moves)
	return s, nil
}

// PrecheckedSnapshot is ValidationSnapshot without the transaction's own rows, and without the rows whose ids are below end.
func (t *Tablet) PrecheckedSnapshot(ts uint64, txn string, end uint64) (*Snapshot, error) {
	s, err := t.ValidationSnapshot(ts, txn)
	if err != nil {
		return nil, err
	}
	for _, list := range [...][]*manifest.Entry{s.history, s.view.manifest} {
		for i, seg := range list {
			entry := *seg
			if seg.LastRow() < end || seg.FirstRow >= rowid.Uncommitted {
				entry.Dropped = minTimestamp
			} else if seg.FirstRow < end {
				var rows []uint32
				for row := 0; seg.RowID(row) < end; row++ {
					rows = append(rows, uint32(row))
				}
				entry.Deletes = entry.Deletes.Backdated(seg.Meta.Rows, rows, minTimestamp)
			}
			list[i] = &entry
		}
	}
	return s, nil
}

// neverSeen returns the rows of a segment that were deleted as they were inserted, such as the holes of a patch.
func neverSeen(s *manifest.Entry) (rows []uint32) {
	if !mayHaveInvisibleRows(s) {
		return nil
	}
	s.Deletes.Each(func(d manifest.Tombstone) {
		if !s.Visible(int(d.Row), d.TS-1) {
			rows = append(rows, d.Row)
		}
	})
	return rows
}

// CertainSnapshot returns the rows that a prepared transaction can rely on, whatever becomes of
// the others. These are the latest committed rows that no prepared transaction deletes, and its
// own, which have the flag rowid.Uncommitted. The tablet must be readable at the timestamp.
func (t *Tablet) CertainSnapshot(ts uint64, txn string) (*Snapshot, error) {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	s, err := t.privateSnapshot(ts)
	if err != nil {
		return nil, err
	}
	s.ts = math.MaxUint64
	var own []*manifest.Entry
	for _, tx := range t.state.txns {
		if !tx.prepared {
			continue
		}
		if s.hide(&tx.effect.rows); tx.id == txn {
			own = tx.appendEntries(own, rowid.Uncommitted)
		}
	}
	s.view.add(own)
	return s, nil
}

// privateSnapshot returns a snapshot whose view the caller may change, and which waits for no
// prepared transaction. The caller holds applyMu.
func (t *Tablet) privateSnapshot(ts uint64) (*Snapshot, error) {
	if err := t.Err(); err != nil {
		return nil, err
	}
	v := *t.views.pin()
	s := &Snapshot{tablet: t, ts: ts, view: &v}
	v.prepared, v.manifest = nil, slices.Clone(v.manifest)
	if err := v.readable(t.id, ts); err != nil {
		s.Release()
		return nil, err
	}
	return s, nil
}

// appendEntries appends the segments of a prepared transaction, with a flag in their row ids.
func (tx *transaction) appendEntries(entries []*manifest.Entry, flag uint64) []*manifest.Entry {
	for _, staged := range tx.segments {
		entry := manifest.NewEntry(staged.id, staged.meta, firstUncommitted(staged.id)&^rowid.Uncommitted|flag, []manifest.CommitRun{{TS: minTimestamp}})
		if dead := tx.effect.dead[staged.seq]; len(dead) > 0 {
			entry.Deletes, _ = entry.Deletes.WithAll(staged.meta.Rows, dead, minTimestamp)
		}
		entries = append(entries, entry)
	}
	return entries
}

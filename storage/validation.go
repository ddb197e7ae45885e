package storage

import (
	"math"
	"slices"

	"skein/internal/types/rowid"
	"skein/storage/internal/chunks"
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
	if err := s.addCompetitors(txn); err != nil {
		s.Release()
		return nil, err
	}
	return s, nil
}

// addCompetitors turns a private snapshot into the result of ValidationSnapshot. The caller holds applyMu.
func (s *Snapshot) addCompetitors(txn string) error {
	if err := s.loadHistory(math.MaxUint64); err != nil {
		return err
	}
	t, v := s.tablet, s.view
	r := t.store.reader(t.Table(), v)
	for _, list := range [...][]*manifest.Entry{s.history, v.manifest} {
		for i, seg := range list {
			if seg.MaxTS <= s.ts {
				continue
			}
			rows, err := neverSeen(r, seg, s.ts)
			if err != nil {
				return err
			}
			list[i] = seg.CommittedAllAt(minTimestamp)
			if len(rows) > 0 {
				list[i].Deletes = seg.Deletes.Backdated(seg.Meta.Rows, rows, minTimestamp)
			}
		}
	}
	var added []*manifest.Entry
	for _, tx := range t.state.replicated.txns {
		if tx.prepared && tx.id == txn {
			added = tx.appendEntries(added, rowid.Uncommitted, minTimestamp)
			if err := s.hide(&tx.effect.rows); err != nil {
				return err
			}
		} else if tx.prepared {
			added = tx.appendEntries(added, rowid.Prepared, minTimestamp)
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
	return nil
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
				rows, err := seg.ReadRowsIn(t.store.reader(t.Table(), s.view), 0, end)
				if err != nil {
					s.Release()
					return nil, err
				}
				entry.Deletes = entry.Deletes.Backdated(seg.Meta.Rows, slices.Collect(rows.All()), minTimestamp)
			}
			list[i] = &entry
		}
	}
	return s, nil
}

// neverSeen returns the rows of a segment that were deleted after ts, and as they were inserted, such as the holes of a patch.
func neverSeen(r *chunks.Reader, s *manifest.Entry, ts uint64) (rows []uint32, _ error) {
	if !mayHaveInvisibleRows(s) {
		return nil, nil
	}
	var suspects []int
	s.Deletes.Each(func(d manifest.Tombstone) {
		if ts < d.TS && d.TS <= s.MaxTS {
			suspects = append(suspects, int(d.Row))
		}
	})
	ids, err := s.ReadIDsAt(r, suspects)
	if err != nil {
		return nil, err
	}
	for i, row := range suspects {
		if deleted, _ := s.Deletes.DeletedAt(row); !s.VisibleWithID(row, ids[i], deleted-1) {
			rows = append(rows, uint32(row))
		}
	}
	return rows, nil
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
	for _, tx := range t.state.replicated.txns {
		if !tx.prepared {
			continue
		}
		if err := s.hide(&tx.effect.rows); err != nil {
			s.Release()
			return nil, err
		}
		if tx.id == txn {
			own = tx.appendEntries(own, rowid.Uncommitted, minTimestamp)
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

// appendEntries appends the segments of a prepared transaction as if they were committed at ts, with a flag in their row ids.
func (tx *transaction) appendEntries(entries []*manifest.Entry, flag, ts uint64) []*manifest.Entry {
	for _, staged := range tx.segments {
		entry := manifest.NewEntry(staged.id, staged.meta, firstUncommitted(staged.id)&^rowid.Uncommitted|flag, []manifest.CommitRun{{TS: ts}})
		if dead := tx.effect.dead[staged.seq]; len(dead) > 0 {
			entry.Deletes, _ = entry.Deletes.WithAll(staged.meta.Rows, dead, ts)
		}
		entries = append(entries, entry)
	}
	return entries
}

package storage

import (
	"slices"

	"skein/storage/internal/manifest"
)

// PreparedRow is the lowest RowID that ValidationSnapshot gives to the rows of other prepared
// transactions. Committed rows lie below it, and UncommittedRow above.
const PreparedRow = 1 << 60

// ValidationSnapshot returns the rows that a prepared transaction must not collide with. These
// are the rows at a timestamp, all that were committed later, and those of all prepared
// transactions. Only the transaction's own deletes are applied to them. Its own rows have the
// flag UncommittedRow.
//
// Of two transactions that each prepare and then validate, at least one sees the other.
func (t *Tablet) ValidationSnapshot(ts uint64, txn string) (*Snapshot, error) {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	if err := t.failure(); err != nil {
		return nil, err
	}
	v := *t.pinView()
	s := &Snapshot{tablet: t, ts: ts, view: &v}
	v.prepared, v.manifest = nil, slices.Clone(v.manifest)
	if err := v.readable(t.id, ts); err != nil {
		s.Release()
		return nil, err
	}
	for i, seg := range v.manifest {
		if seg.MaxTS > ts {
			entry := *seg
			entry.Commits, entry.MinTS, entry.MaxTS = []manifest.CommitRun{{TS: always}}, always, always
			v.manifest[i] = &entry
		}
	}
	var added []*manifest.Entry
	for _, tx := range t.state.txns {
		if !tx.prepared {
			continue
		}
		for _, staged := range tx.segments {
			first := firstUncommitted(staged.id)
			if tx.id != txn {
				first ^= UncommittedRow | PreparedRow
			}
			entry := manifest.NewEntry(staged.id, staged.meta, first, []manifest.CommitRun{{TS: always}})
			if dead := tx.effect.dead[staged.seq]; len(dead) > 0 {
				entry.Deletes = entry.Deletes.Backdated(staged.meta.Rows, dead, always)
			}
			added = append(added, entry)
		}
		if tx.id == txn {
			v.hide(&tx.effect.rows)
		}
	}
	v.add(added)
	return s, nil
}

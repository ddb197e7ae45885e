package storage

import (
	"errors"
	"slices"

	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/storage/internal/command"
	"skein/storage/internal/segment"
)

func (a *applier) absorb(c command.Absorb) (command.Result, error) {
	tx := a.replicated.transaction(c.Txn)
	if tx.prepared || len(tx.segments) > 0 { // a duplicate command
		return command.Result{Outcome: tx.outcome()}, nil
	}
	segments, err := a.replicated.segmentsOf(c.Subtransactions)
	if why, ok := errors.AsType[*sqlstate.Error](err); ok {
		stored := *why
		stored.Fields = sqlstate.Fields{} // A stored result has none, and must equal this one.
		return a.abort(c.Txn, &stored)
	}
	if err != nil || len(segments) > rowid.MaxSegments {
		return a.abort(c.Txn, errStagedRowsLost())
	}
	for _, sub := range c.Subtransactions {
		if absorbed := a.replicated.txns[sub.Txn]; absorbed != nil && absorbed != tx {
			if err := a.removeTxn(absorbed, false); err != nil {
				return command.Result{}, err
			}
		}
	}
	for _, s := range segments {
		tx.segments[s.seq] = s
		if err := a.set(stagedKey(tx.id, s.seq), s.encode()); err != nil {
			return command.Result{}, err
		}
	}
	return command.Result{Outcome: command.Staged}, nil
}

func errStagedRowsLost() *sqlstate.Error {
	return sqlstate.New(sqlstate.SerializationFailure, "the uncommitted rows of the transaction were dropped").
		WithDetail("Its gateway was silent for too long, or the rows held up a split or merge.").
		WithHint("Run the transaction again.")
}

// segmentsOf returns copies of the subtransactions' segments, numbered in order. It returns ErrNotStaged if the replica
// does not have them all, and error 40001 if a subtransaction was aborted or has a stale patch.
func (rs *replicatedState) segmentsOf(subs []command.Subtransaction) (all []*stagedSegment, err error) {
	for _, sub := range subs {
		if _, finished := rs.finished[sub.Txn]; finished {
			return nil, errStagedRowsLost()
		}
		tx := rs.txns[sub.Txn]
		if tx == nil || tx.prepared {
			return nil, ErrNotStaged
		}
		segments, why := tx.inOrder(sub.Segments)
		if why != nil && why.Code == sqlstate.SerializationFailure { // a stale patch
			return nil, why.Because(sqlstate.ConcurrentChange, sqlstate.Object{})
		} else if why != nil {
			return nil, ErrNotStaged
		}
		for _, s := range segments {
			numbered := *s
			numbered.seq = uint32(len(all))
			all = append(all, &numbered)
		}
	}
	return all, nil
}

// firstUncommitted returns the RowID that the first row of a staged segment has until the commit. Each segment id has room for
// a full segment, so the ids of different staged segments do not overlap.
func firstUncommitted(segmentID uint64) uint64 {
	return rowid.Uncommitted | segmentID*segment.MaxRows
}

// classifyDeletes divides the staged delete lists into the committed rows to delete and the rows to lock, and stores
// both in the effect. It returns the listed rows that the transaction itself inserted.
func (t *transaction) classifyDeletes() (own rowid.Set) {
	e := t.ensureEffect()
	e.rows = t.deleteSet()
	if e.rows.IsEmpty() || e.rows.Maximum() < rowid.Locked {
		return own
	}
	flagged := e.rows.Iterator()
	for flagged.AdvanceIfNeeded(rowid.Locked); flagged.HasNext(); {
		if id := flagged.Next(); id >= rowid.Uncommitted {
			own.Add(id)
		} else {
			e.locked.Add(id &^ rowid.Locked)
		}
	}
	e.rows = rowid.Below(&e.rows, rowid.Locked)
	return own
}

// markDead records which staged rows never become visible: the holes of patches, and the rows in own.
func (t *transaction) markDead(own rowid.Set) {
	for _, s := range t.segments {
		dead := slices.Clone(s.holes())
		first, ids := firstUncommitted(s.id), own.Iterator()
		for ids.AdvanceIfNeeded(first); ids.HasNext() && ids.PeekNext() < first+uint64(s.meta.Rows); {
			dead.Add(int(ids.Next() - first))
		}
		if len(dead) > 0 {
			t.effect.dead[s.seq] = dead
		}
	}
}

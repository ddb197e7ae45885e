package txn

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/tablewrite"
	"skein/internal/proto/lockmode"
	"skein/internal/types/rowid"
	"skein/sqlstate"
)

// lookahead is how many further candidates a request with SKIP LOCKED asks about.
const lookahead = 256

// LockMode says how a statement locks.
type LockMode struct {
	Mode   lockmode.Mode // of the rows
	NoWait bool          // a locked row is error 55P03
	// keysOnly says that the locks are on values of keys, and need no Write lock on the table.
	keysOnly bool
}

// Row identifies a row version by its tablet and row id.
type Row struct {
	Tablet catalog.TabletID
	ID     uint64
}

// RowSet has row ids by tablet.
type RowSet map[catalog.TabletID]*roaring64.Bitmap

// Add adds a row, and reports whether it is new.
func (s RowSet) Add(r Row) bool { return s.of(r.Tablet).CheckedAdd(r.ID) }

// Has reports whether the set contains a row.
func (s RowSet) Has(r Row) bool { return s[r.Tablet] != nil && s[r.Tablet].Contains(r.ID) }

func (s RowSet) of(id catalog.TabletID) *roaring64.Bitmap {
	if s[id] == nil {
		s[id] = roaring64.New()
	}
	return s[id]
}

// LockRows waits for the locks on rows that the statement has read, and on their referenced values, which may be nil.
func (l *LockSet) LockRows(ctx context.Context, table *catalog.Table, mode LockMode, rows RowSet, referenced constraint.ReferencedKeys) error {
	if err := l.noteLocked(table, mode.Mode, rows); err != nil || len(rows) == 0 {
		return err
	}
	wanted := claims{}
	for id, ids := range rows {
		wanted.of(id).rows = committedRows(ids)
	}
	return l.lockWithKeys(ctx, table, mode, wanted, l.claimReferenced(table, referenced))
}

// noteLocked records rows for the commit to check.
func (l *LockSet) noteLocked(table *catalog.Table, mode lockmode.Mode, rows RowSet) error {
	if table.Lock != nil {
		return cluster.Locked(table)
	}
	l.firstLock = cmp.Or(l.firstLock, l.snapshot.At())
	tablets := tablewrite.TabletIndex{Table: table}
	for id, ids := range rows {
		if tablets.Ordinal(id) < 0 {
			return cluster.TabletsChanged(table)
		}
		if to := l.writes.top(table).tablet(id); mode == lockmode.Share {
			to.shared.Or(ids)
		} else {
			to.locked.Or(ids)
		}
	}
	return nil
}

// ErrKeyBusy means that another transaction has locked a row's referenced value since the call of BusyKeys.
var ErrKeyBusy = errors.New("another transaction has locked a referenced value")

// LockAvailable implements SKIP LOCKED. It locks the first n candidates that are free, and returns their indexes.
//
// A row that has changed during the statement was locked meanwhile, and is skipped too. If the snapshot is older than
// the statement, such a row is a Conflict.
//
// referenced returns the referenced values of the candidates at some indexes, which are locked too. If one of those
// values is busy, nothing is locked, and the error is ErrKeyBusy.
func (l *LockSet) LockAvailable(ctx context.Context, table *catalog.Table, mode lockmode.Mode, candidates []Row, n int, referenced func(places []int) constraint.ReferencedKeys) (places []int, err error) {
	busy, changed, taken, contended, savepoint := RowSet{}, RowSet{}, RowSet{}, false, l.newSavepoint()
	for next := 0; next < len(candidates) && len(places) < n; {
		from, asked, further := next, RowSet{}, RowSet{}
		for count := len(places); next < len(candidates) && count < n; next++ {
			if row := candidates[next]; !busy.Has(row) && !changed.Has(row) {
				asked.Add(row)
				count++
			}
		}
		for _, row := range candidates[next:min(next+lookahead, len(candidates))] {
			further.Add(row)
		}
		for id, ids := range asked {
			released, err := l.trySkipping(ctx, table, id, mode, ids, further.of(id), busy.of(id), changed.of(id))
			if err != nil {
				return nil, err
			}
			contended = contended || released
		}
		for at := from; at < next; at++ {
			switch row := candidates[at]; {
			case changed.Has(row) && !l.snapshot.isFresh():
				return nil, ConcurrentUpdate(table)
			case !changed.Has(row) && !busy.Has(row):
				taken.Add(row)
				places = append(places, at)
			}
		}
	}
	if len(places) > 0 {
		_, err := l.lockTablets(ctx, table, LockMode{NoWait: true, keysOnly: true}, l.claimReferenced(table, referenced(places)))
		if sqlstate.CodeOf(err) == sqlstate.LockNotAvailable {
			l.releaseSince(savepoint)
			return nil, ErrKeyBusy
		} else if err != nil {
			return nil, err
		}
	}
	if err := l.noteLocked(table, mode, taken); err != nil || !contended {
		return places, err
	}
	return places, l.snapshot.afterContention(table)
}

// trySkipping locks those rows of a tablet that are free. It adds to busy and changed the ids, from rows and further,
// that the worker reports as locked or changed.
func (l *LockSet) trySkipping(ctx context.Context, table *catalog.Table, id catalog.TabletID, mode lockmode.Mode, rows, further, busy, changed *roaring64.Bitmap) (contended bool, err error) {
	wanted, candidates := committedRows(rows), committedRows(further)
	if wanted.IsEmpty() || l.catalog.created(table.ID) {
		return false, nil
	}
	request := l.lockRequest(table, id, pb.LockRequest_SKIP, l.snapshot.At(), &wanted)
	l.setRowMode(request, mode)
	request.Candidates = flightproto.EncodeRowSet(&candidates)
	response, err := l.requestAsWriter(ctx, table, request)
	if err == nil {
		err = l.state.Slot.Resume(ctx)
	}
	if err == nil {
		err = lockError(table, response)
	}
	if err != nil {
		return false, err
	}
	nowBusy, err := flightproto.DecodeRowSet(response.GetBusy())
	if err != nil {
		return false, err
	}
	nowChanged, err := flightproto.DecodeRowSet(response.GetChanged())
	busy.Or(&nowBusy)
	changed.Or(&nowChanged)
	return response.GetContended(), err
}

// confirmLocks fails if another transaction may have held a row that this one has locked but not changed. That happens
// when a worker loses its locks. Changed rows are covered by the tablets' check at the commit.
func (l *LockSet) confirmLocks(ctx context.Context, table *catalog.Table, writes *tableWrites) error {
	if l.catalog.created(table.ID) {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(writes.tablets)) {
		w := writes.tablets[id]
		for mode, rows := range map[lockmode.Mode]*roaring64.Bitmap{lockmode.Update: &w.locked, lockmode.Share: &w.shared} {
			kept := roaring64.AndNot(rows, &w.deleted)
			if kept.IsEmpty() || kept.Minimum() >= rowid.Uncommitted {
				continue
			}
			request := l.lockRequest(table, id, pb.LockRequest_NO_WAIT, l.firstLock, new(committedRows(kept)))
			l.setRowMode(request, mode)
			response, err := l.requestLocks(ctx, request)
			if err != nil {
				return err
			}
			if response.GetOutcome() != pb.LockResponse_GRANTED || response.GetContended() {
				return sqlstate.New(sqlstate.SerializationFailure, "the transaction has lost its locks on rows of table %s, and nothing is committed", table.QualifiedName()).
					WithDetail("The leader of tablet %d has changed or restarted, or the locks have expired.", id).WithHint("Run the transaction again.")
			}
		}
	}
	return nil
}

// confirmDeletes fails if another transaction has changed a row that this one has deleted.
func (l *LockSet) confirmDeletes(ctx context.Context, table *catalog.Table, writes *tableWrites) error {
	for id, tablet := range writes.tablets {
		rows := committedRows(&tablet.deleted)
		if rows.IsEmpty() || l.catalog.created(table.ID) {
			continue
		}
		response, err := l.requestLocks(ctx, l.lockRequest(table, id, pb.LockRequest_NO_WAIT, l.snapshot.At(), &rows))
		if err != nil {
			return err
		}
		if response.GetOutcome() != pb.LockResponse_GRANTED {
			return ConcurrentUpdate(table)
		}
	}
	return nil
}

// committedRows returns the ids that are not those of the transaction's own rows.
func committedRows(ids *roaring64.Bitmap) roaring64.Bitmap {
	out := ids.Clone()
	for rows := ids.ReverseIterator(); rows.HasNext(); {
		id := rows.Next()
		if id < rowid.Uncommitted {
			break
		}
		out.Remove(id)
	}
	return *out
}

package txn

import (
	"context"
	"maps"
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/sqlstate"
	"skein/storage"
)

const (
	// bufferBatches is how many batches a buffer has before they become one.
	bufferBatches = 32
	// maxStaged bounds a transaction's segments in one tablet, with room for the commit's.
	maxStaged = storage.MaxSegments - 8
)

// tableWrites is what one level of a transaction has done to a table.
//
// Small inserts wait in a buffer on the gateway. They are staged when a scan could find them,
// so no buffered row has been deleted.
type tableWrites struct {
	table   *catalog.Table
	buffer  []*columnar.Batch
	keys    map[string]struct{} // of the buffer
	rows    int                 // of the buffer
	bytes   int64               // of the buffer
	tablets map[catalog.TabletID]*tabletWrites
	newKeys newKeys
	// unchecked becomes part of references when its statement ends.
	references, unchecked references
}

type tabletWrites struct {
	staged          []*pb.Subtransaction
	small           []*pb.Subtransaction // those of staged that have few rows
	deleted, locked roaring64.Bitmap
}

func (w *tableWrites) tablet(id catalog.TabletID) *tabletWrites {
	if w.tablets[id] == nil {
		w.tablets[id] = &tabletWrites{}
	}
	return w.tablets[id]
}

// add takes over later writes.
func (w *tableWrites) add(later *tableWrites) {
	w.buffer, w.rows, w.bytes = append(w.buffer, later.buffer...), w.rows+later.rows, w.bytes+later.bytes
	if len(w.buffer) > bufferBatches {
		if all, err := batchutil.Concat(w.buffer); err == nil { // else they stay apart
			w.buffer = []*columnar.Batch{all}
		}
	}
	if w.keys == nil {
		w.keys = later.keys
	} else {
		maps.Copy(w.keys, later.keys)
	}
	w.newKeys.merge(later.newKeys)
	w.references.merge(later.references)
	for id, from := range later.tablets {
		to := w.tablet(id)
		to.staged, to.small = append(to.staged, from.staged...), append(to.small, from.small...)
		to.deleted.Or(&from.deleted)
		to.locked.Or(&from.locked)
	}
}

// writesTo returns the writes of all levels to a table. It fails if they no longer fit the table.
func (t *Transaction) writesTo(table *catalog.Table) (all []*tableWrites, err error) {
	for _, l := range t.levels {
		writes := l.tables[table.ID]
		if writes == nil {
			continue
		}
		if !writable(writes.table, table) {
			return nil, errChanged(table, "was altered")
		}
		if table.Version > writes.table.Version {
			writes.table = table
		}
		for id := range writes.tablets {
			if _, ok := table.Tablet(id); !ok {
				return nil, errChanged(table, "was split or merged")
			}
		}
		all = append(all, writes)
	}
	return all, nil
}

func errChanged(table *catalog.Table, how string) error {
	return sqlstate.New(sqlstate.SerializationFailure, "table %s %s after the transaction wrote to it", table.QualifiedName(), how).
		WithHint("Roll back, and run the transaction again.")
}

// uncommitted describes writes to one tablet for its worker.
func uncommitted(all []*tableWrites, id catalog.TabletID) *pb.Uncommitted {
	u := &pb.Uncommitted{TabletId: uint64(id)}
	var deleted roaring64.Bitmap
	for _, writes := range all {
		if w := writes.tablets[id]; w != nil {
			u.Subtransactions = append(u.Subtransactions, w.staged...)
			deleted.Or(&w.deleted)
		}
	}
	u.Deleted = flightproto.EncodeRowSet(&deleted)
	return u
}

// BeginIn is Begin for the statement of ctx. In a Transaction, the caller runs inside Write,
// and the Writer's Commit only adds to the transaction.
func (m *Manager) BeginIn(ctx context.Context, table *catalog.Table) (*Writer, error) {
	t := From(ctx)
	if t == nil {
		return m.Begin(table)
	}
	if err := t.use(table); err != nil {
		return nil, err
	}
	return t.subtransaction(table)
}

// subtransaction returns a Writer that only stages rows.
func (t *Transaction) subtransaction(table *catalog.Table) (*Writer, error) {
	w, err := t.manager.Begin(table)
	if err != nil {
		return nil, err
	}
	w.in, w.grouped, w.parent = t, true, t
	w.txn = flightproto.SubtransactionID(t.id, cluster.NewID())
	w.DisablePresplit() // the tablets that a split makes cannot be read at the snapshot
	return w, nil
}

// add takes over what a statement has written, and locks and checks it. After an error, the
// caller undoes the level.
func (t *Transaction) add(ctx context.Context, w *Writer) error {
	defer w.heartbeat.end()
	top := t.levels[len(t.levels)-1].of(w.table)
	wanted := claims{}
	w.deleted = 0
	for _, p := range w.parts {
		if p != nil && !p.deletes.IsEmpty() {
			w.deleted += int(p.deletes.GetCardinality())
			if to := top.tablet(p.tablet); w.OnlyLock {
				to.locked.Or(&p.deletes)
			} else {
				to.deleted.Or(&p.deletes)
			}
			wanted.of(p.tablet).rows, p.deletes = committedRows(&p.deletes), roaring64.Bitmap{}
		}
	}
	if err := t.addRows(ctx, w, top, wanted); err != nil {
		return err
	}
	if top.unchecked.merge(w.references); !w.OnlyLock {
		t.update(func() { t.written += max(w.rows, int64(w.deleted)) })
	}
	if t.held < holdRows && t.heldBytes < holdBytes {
		return nil
	}
	for _, l := range t.levels {
		if err := t.flush(ctx, slices.Collect(maps.Values(l.tables))...); err != nil {
			return err
		}
	}
	return nil
}

// addRows takes over the new rows of a statement, and takes its locks.
func (t *Transaction) addRows(ctx context.Context, w *Writer, top *tableWrites, wanted claims) (err error) {
	large := w.delegated || w.streaming()
	// Few values are checked before the rows are added, so that these can stay in the buffer.
	early := len(w.keys) > 0 && !large && w.keys.listed()
	if early {
		w.claimValues(wanted)
		if err = t.lock(ctx, w.table, w.NoWait, wanted); err == nil {
			err = t.checkUnique(ctx, func(ctx context.Context) error { return t.manager.taken(ctx, w.table, w.keys) })
		}
		clear(wanted)
	}
	switch {
	case err != nil:
	case large:
		err = t.addStaged(ctx, w, top, wanted)
	default:
		err = t.addBuffered(w, top, wanted)
	}
	if err == nil {
		err = t.lock(ctx, w.table, w.NoWait, wanted)
	}
	if top.newKeys.merge(w.keys); err != nil || early || len(w.keys) == 0 {
		return err
	}
	return t.checkUnique(ctx, func(ctx context.Context) error { return t.manager.collisions(ctx, w.table, w.keys, nil) })
}

// committedRows returns the ids that are not those of the transaction's own rows.
func committedRows(ids *roaring64.Bitmap) roaring64.Bitmap {
	out := ids.Clone()
	for rows := ids.ReverseIterator(); rows.HasNext(); {
		id := rows.Next()
		if id < storage.UncommittedRow {
			break
		}
		out.Remove(id)
	}
	return *out
}

// addStaged ends the streams of a large write. Its keys are checked where they are, and not locked.
func (t *Transaction) addStaged(ctx context.Context, w *Writer, top *tableWrites, wanted claims) error {
	all, err := t.writesTo(w.table)
	if err == nil {
		err = t.flush(ctx, all...)
	}
	if err == nil && !w.delegated {
		err = w.finishStreams(ctx)
	}
	if err != nil {
		w.Abort()
		return err
	}
	for _, p := range w.participants() {
		if len(w.table.PrimaryKey) > 0 && w.assigns(w.table.PrimaryKey) && p.result.GetSegments() > 0 {
			wanted.of(p.tablet).staged = true
		}
	}
	return t.record(w, top)
}

// addBuffered takes the rows of a small write. It refuses a key that is buffered already.
func (t *Transaction) addBuffered(w *Writer, top *tableWrites, wanted claims) error {
	all, err := t.writesTo(w.table)
	if err != nil || len(w.held) == 0 {
		return err
	}
	rows, err := batchutil.Concat(w.held)
	if err != nil {
		return err
	}
	added := &tableWrites{buffer: []*columnar.Batch{rows}, rows: rows.Len, bytes: rowWidth(rows.Cols...) * int64(rows.Len)}
	if len(w.table.PrimaryKey) > 0 {
		if added.keys, err = w.claimKeys(rows, append(all, added), wanted); err != nil {
			return err
		}
	}
	return t.buffer(top, added)
}

// buffer pays for rows and adds them to a buffer.
func (t *Transaction) buffer(to, added *tableWrites) error {
	if err := t.manager.budget.Reserve("transaction", added.bytes); err != nil {
		return err
	}
	t.held, t.heldBytes = t.held+added.rows, t.heldBytes+added.bytes
	to.add(added)
	return nil
}

// claimKeys returns the primary keys of rows, and adds those that are new to wanted.
func (w *Writer) claimKeys(rows *columnar.Batch, buffers []*tableWrites, wanted claims) (map[string]struct{}, error) {
	ordinals := make([]int32, rows.Len)
	if len(w.table.Tablets) > 1 {
		var err error
		if ordinals, err = w.router.Route(rows.Cols, rows.Len, ordinals[:0]); err != nil {
			return nil, err
		}
	}
	columns := make([]*columnar.Vector, len(w.table.PrimaryKey))
	for i, at := range w.table.PrimaryKey {
		var err error
		if columns[i], err = rows.Cols[at].Flatten(); err != nil {
			return nil, err
		}
	}
	encoded, keys := catalog.EncodeKeys(columns, rows.Len), make(map[string]struct{}, rows.Len)
	for row, ordinal := range ordinals {
		key := encoded.Key(row)
		_, taken := keys[string(key)]
		if taken || slices.ContainsFunc(buffers, func(b *tableWrites) bool { _, ok := b.keys[string(key)]; return ok }) {
			return nil, storage.DuplicateKey(w.table, key)
		}
		if keys[string(key)] = struct{}{}; w.assigns(w.table.PrimaryKey) {
			c := wanted.of(w.table.Tablets[ordinal].ID)
			c.keys = append(c.keys, key)
		}
	}
	return keys, nil
}

// record notes the segments that a subtransaction has staged.
func (t *Transaction) record(w *Writer, to *tableWrites) (err error) {
	for _, p := range w.participants() {
		if p.result.GetSegments() == 0 {
			w.abortPart(p)
			continue
		}
		tablet := to.tablet(p.tablet)
		sub := &pb.Subtransaction{Id: w.txn, Segments: p.result.GetSegments()}
		if tablet.staged = append(tablet.staged, sub); p.result.GetRows() < smallRows {
			tablet.small = append(tablet.small, sub)
		}
		segments := uint32(0)
		for _, l := range t.levels {
			if writes := l.tables[w.table.ID]; writes != nil && writes.tablets[p.tablet] != nil {
				segments += countSegments(writes.tablets[p.tablet].staged)
			}
		}
		if segments > maxStaged {
			err = sqlstate.New(sqlstate.ProgramLimitExceeded, "the transaction has staged more than %d segments in a tablet of table %s", maxStaged, w.table.QualifiedName()).
				WithHint("Release savepoints, or commit and go on in a new transaction.")
		}
	}
	return err
}

func countSegments(subs []*pb.Subtransaction) (n uint32) {
	for _, s := range subs {
		n += s.GetSegments()
	}
	return n
}

// flush stages buffers. One that fails stays as it is.
func (t *Transaction) flush(ctx context.Context, all ...*tableWrites) error {
	for _, writes := range all {
		if writes.rows == 0 {
			continue
		}
		table, err := t.latest(writes.table)
		if err != nil {
			return err
		}
		w, err := t.subtransaction(table)
		if err != nil {
			return errChanged(table, "was altered")
		}
		w.held, w.rows = writes.buffer, int64(writes.rows)
		_, err = w.stage(ctx)
		w.heartbeat.end()
		if retry.NeedsReplan(err) {
			return errChanged(table, "was altered")
		}
		if err != nil {
			return err
		}
		t.free(writes)
		if err := t.record(w, writes); err != nil {
			return err
		}
	}
	return nil
}

// latest returns a table with its present tablets. It fails if the table has changed otherwise.
func (t *Transaction) latest(written *catalog.Table) (*catalog.Table, error) {
	table, ok := t.manager.cluster.Current().TableByID(written.ID)
	switch {
	case !ok:
		return nil, errChanged(written, "was dropped or replaced")
	case !writable(written, table) || table.Lock != nil:
		return nil, errChanged(written, "was altered")
	}
	return table, nil
}

// free empties a buffer.
func (t *Transaction) free(writes *tableWrites) {
	t.manager.budget.Release(writes.bytes)
	t.held, t.heldBytes = t.held-writes.rows, t.heldBytes-writes.bytes
	writes.buffer, writes.keys, writes.rows, writes.bytes = nil, nil, 0, 0
}

// drop frees writes that will not be committed.
func (t *Transaction) drop(writes *tableWrites) {
	t.free(writes)
	for id, tablet := range writes.tablets {
		if len(tablet.staged) == 0 {
			continue
		}
		t.manager.background.Go(func() {
			for _, sub := range tablet.staged {
				if !t.manager.abort(t.manager.cluster.Current(), sub.GetId(), id) {
					return // the tablet drops the others when their heartbeat has stopped
				}
			}
		})
	}
}

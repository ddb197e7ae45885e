package storage

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"strings"
	"sync/atomic"

	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/storage/internal/chunks"
	"skein/storage/internal/command"
	"skein/storage/internal/manifest"
	"skein/storage/internal/scan"
)

// Uncommitted is what an open transaction has done to a tablet.
type Uncommitted struct {
	// Subtransactions have staged its rows.
	Subtransactions []Subtransaction
	// Deleted has committed rows, and rows of its own.
	Deleted rowid.Set
	// Buffered, if not nil, has further rows of its own, which are not staged. Their RowIDs last for one snapshot.
	Buffered *Segment
}

// ErrNotStaged says that a replica lacks the segments of a subtransaction. It may be behind.
var ErrNotStaged = errors.New("the replica lacks uncommitted rows of the transaction")

// SnapshotWith is Snapshot for a transaction, which also sees its own writes. The RowIDs of
// its own rows have the flag rowid.Uncommitted.
func (t *Tablet) SnapshotWith(ts uint64, own *Uncommitted) (*Snapshot, error) {
	s, err := t.Snapshot(ts)
	if err != nil {
		return nil, err
	}
	if err := s.overlay(own); err != nil {
		s.Release()
		return nil, err
	}
	return s, nil
}

// The cache tells segments apart by id, so each snapshot gives its buffered rows a new one, above those of stored segments.
const firstBufferedID = 1 << 42

var bufferedSegments atomic.Uint64

// overlay adds a transaction's own writes to the snapshot, at minTimestamp. The snapshot's pin also protects the staged
// segments, because they can only become obsolete after it was taken.
func (s *Snapshot) overlay(own *Uncommitted) error {
	t, v := s.tablet, *s.view
	v.manifest = slices.Clone(v.manifest)
	if len(own.Subtransactions) > 0 {
		t.applyMu.Lock()
		segments, err := t.state.replicated.segmentsOf(own.Subtransactions)
		if t.state.local.instance != v.instance { // a Raft snapshot was installed
			err = ErrNotStaged
		}
		t.applyMu.Unlock()
		if err != nil {
			return err
		}
		added := make([]*manifest.Entry, len(segments))
		for i, s := range segments {
			added[i] = stagedEntry(s.id, s.meta)
			if holes := s.holes(); len(holes) > 0 {
				added[i].Deletes, _ = added[i].Deletes.WithAll(s.meta.Rows, holes, minTimestamp)
			}
		}
		for _, entry := range added {
			s.staged = append(s.staged, entry.FirstRow)
		}
		v.add(added)
	}
	if own.Buffered != nil {
		meta, err := own.Buffered.InMemory()
		if err != nil {
			return err
		}
		id := firstBufferedID + bufferedSegments.Add(1)%firstBufferedID
		s.buffered = stagedEntry(id, meta)
		v.add([]*manifest.Entry{s.buffered})
		s.staged = append(s.staged, s.buffered.FirstRow)
	}
	s.view = &v
	return s.hide(&own.Deleted)
}

// AnyDeleted is HasDeleted for a caller that takes no error. Rows whose ids cannot be read count as deleted.
func (t *Tablet) AnyDeleted(rows *rowid.Set) bool {
	gone, err := t.HasDeleted(rows)
	return gone || err != nil
}

// HasDeleted reports whether one of the committed rows has been deleted by now.
func (t *Tablet) HasDeleted(rows *rowid.Set) (bool, error) {
	v := t.views.pin()
	defer t.unpin(v)
	return anyDeleted(t.store.reader(t.Table(), v), v.manifest, rows)
}

// DeletedAmong returns those of some committed rows that have been deleted by now.
func (t *Tablet) DeletedAmong(rows *rowid.Set) (*rowid.Set, error) {
	v := t.views.pin()
	defer t.unpin(v)
	deleted, r := new(rowid.Set), t.store.reader(t.Table(), v)
	for ids := range rowid.Chunks(rows, command.MaxDeleteRows) {
		places, err := manifest.Places(r, v.manifest, ids)
		if err != nil {
			return nil, err
		}
		for i, p := range places {
			if p.Segment < 0 || !v.manifest[p.Segment].Visible(int(p.Row), math.MaxUint64) {
				deleted.Add(ids[i])
			}
		}
	}
	return deleted, nil
}

// FindKeys calls found for each of the encoded primary keys that exists, until found returns false. It reads at ts, or
// the latest rows if ts is 0, and includes the writes of own. Unlike Snapshot, it ignores prepared transactions.
func (t *Tablet) FindKeys(ts uint64, own *Uncommitted, keys [][]byte, found func(key []byte, row uint64) bool) error {
	if err := t.Err(); err != nil {
		return err
	}
	s := &Snapshot{tablet: t, ts: cmp.Or(ts, math.MaxUint64), view: t.views.pin()}
	defer s.Release()
	if err := cmp.Or(s.loadHistory(s.ts), s.overlay(own)); err != nil {
		return err
	}
	database := t.store.db.NewReader()
	defer database.Close()
	reader := t.store.reader(t.Table(), s.view).Through(database.Read)
	return scan.FindKeys(scanSource{s}, reader, keys, found)
}

// CheckKeys returns the key conflict that the last subtransaction's rows would cause if they committed now. It changes
// nothing.
func (t *Tablet) CheckKeys(own *Uncommitted) (*sqlstate.Error, error) {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	if err := t.Err(); err != nil || len(own.Subtransactions) == 0 || len(t.Table().PrimaryKey) == 0 {
		return nil, err
	}
	segments, err := t.state.replicated.segmentsOf(own.Subtransactions)
	if err != nil {
		return nil, err
	}
	tx := newTransaction("")
	for _, s := range segments {
		tx.segments[s.seq] = s
	}
	tx.deletes[0] = &stagedDelete{rows: own.Deleted}
	tx.markDead(tx.classifyDeletes())
	a := t.newApplier()
	defer a.batch.Discard()
	last := len(segments) - int(own.Subtransactions[len(own.Subtransactions)-1].Segments)
	refusal, err := a.checkKeys(tx, segments[:last], segments[last:])
	if refusal == nil {
		return nil, err
	}
	// checkKeys gives no fields, because a stored result has none.
	reason := sqlstate.HeldKey
	if refusal.Code == sqlstate.UniqueViolation {
		reason = sqlstate.DuplicateKey
	}
	return refusal.Because(reason, rowid.PrimaryKeyOf(t.Table())), err
}

// StagedUnder returns the transactions whose ids have a prefix, and which have staged rows without being
// prepared. It omits one that lacks some of its segments so far. The order is undefined.
func (t *Tablet) StagedUnder(prefix string) (subs []Subtransaction) {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	for id, tx := range t.state.replicated.txns {
		if n := uint32(len(tx.segments)); n > 0 && !tx.prepared && strings.HasPrefix(id, prefix) {
			if _, why := tx.inOrder(n); why == nil {
				subs = append(subs, Subtransaction{Txn: id, Segments: n})
			}
		}
	}
	return subs
}

// minTimestamp is below the timestamp of any snapshot.
const minTimestamp = 1

// add puts uncommitted segments into a private copy of a view.
func (v *view) add(entries []*manifest.Entry) {
	slices.SortFunc(entries, func(a, b *manifest.Entry) int { return cmp.Compare(a.FirstRow, b.FirstRow) })
	for _, entry := range entries {
		v.manifest, v.keys, v.rows = append(v.manifest, entry), v.keys.Add(entry), v.rows+uint64(entry.Meta.Rows)
	}
}

// inWrittenOrder returns the manifest with the uncommitted segments in the order that their commit gives them.
func (s *Snapshot) inWrittenOrder() []*manifest.Entry {
	all := s.view.manifest
	if slices.IsSorted(s.staged) {
		return all
	}
	place := make(map[uint64]int, len(s.staged)) // 0 for the other segments
	for i, first := range s.staged {
		place[first] = i + 1
	}
	ordered := slices.Clone(all)
	slices.SortStableFunc(ordered, func(a, b *manifest.Entry) int { return cmp.Compare(place[a.FirstRow], place[b.FirstRow]) })
	return ordered
}

// hide deletes rows from a snapshot that has a private copy of its view.
func (s *Snapshot) hide(deleted *rowid.Set) error {
	if deleted.IsEmpty() {
		return nil
	}
	r := s.tablet.store.reader(s.tablet.Table(), s.view)
	missing, rest, err := manifest.LocateDense(r, s.view.manifest, deleted, func(i int, rows manifest.Rows) {
		entry := *s.view.manifest[i]
		if entry.Deletes.HasAny(rows) {
			entry.Deletes = entry.Deletes.Backdated(entry.Meta.Rows, slices.Collect(rows.All()), minTimestamp)
		} else {
			entry.Deletes, _ = entry.Deletes.WithAll(entry.Meta.Rows, rows, minTimestamp)
		}
		s.view.manifest[i] = &entry
	})
	if err != nil {
		return err
	}
	if missing > 0 { // They may be in history segments.
		rest = deleted
	}
	for ids := range rowid.Chunks(rest, command.MaxDeleteRows) {
		missing, err := hideRows(r, s.view.manifest, ids)
		for i := 0; i < len(s.history) && missing > 0 && err == nil; i++ { // Their ranges of ids overlap.
			_, err = hideRows(r, s.history[i:i+1], ids)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// hideRows replaces each entry that has some of the rows by a copy in which they are deleted. It returns the number of
// rows not found.
func hideRows(r *chunks.Reader, entries []*manifest.Entry, ids []uint64) (missing int, _ error) {
	return manifest.Locate(r, entries, ids, func(i int, rows []uint32) {
		entry := *entries[i]
		entry.Deletes = entry.Deletes.Backdated(entry.Meta.Rows, rows, minTimestamp)
		entries[i] = &entry
	})
}

package storage

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/internal/base/wire"
	"skein/storage/internal/disk"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/kv"
	"skein/storage/internal/segment"
)

// TabletSnapshot is a pinned state of a tablet, to be written to another
// replica. Release it.
type TabletSnapshot struct {
	tablet  *Tablet
	txn     *badger.Txn
	space   *kv.Space
	applied uint64
	pin     *view // keeps the objects that the receiver will need among Tablet.Objects; nil without spans
	release sync.Once
}

// PrepareSnapshot pins the current state. It holds applyMu, so that no partly written batch is included.
func (t *Tablet) PrepareSnapshot() (*TabletSnapshot, error) {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	if err := t.Err(); err != nil {
		return nil, err
	}
	s := &TabletSnapshot{
		tablet: t, txn: t.store.db.Badger().NewTransaction(false),
		space: t.state.local.space, applied: t.state.replicated.counters.applied,
	}
	if t.state.replicated.spans.claims > 0 {
		s.pin = t.views.pin()
	}
	return s, nil
}

// Applied is the log index of the pinned state.
func (s *TabletSnapshot) Applied() uint64 { return s.applied }

// Release unpins the state. It is idempotent.
func (s *TabletSnapshot) Release() {
	s.release.Do(func() {
		if s.txn.Discard(); s.pin != nil {
			s.tablet.unpin(s.pin)
		}
	})
}

// SaveSnapshot writes a pinned state; see TabletSnapshot.Save.
func (t *Tablet) SaveSnapshot(s *TabletSnapshot, w io.Writer, stop <-chan struct{}) error {
	return s.Save(w, stop)
}

// Save writes the pinned state as a checksummed stream, and fails if stop is closed. It verifies the stored checksums
// first, and reports corruption as error XX001.
func (s *TabletSnapshot) Save(w io.Writer, stop <-chan struct{}) error {
	fail := func(err error) error { return fmt.Errorf("saving a snapshot of tablet %d: %w", s.tablet.id, err) }
	// Verify on the sender, so that corruption does not spread to other replicas.
	st, err := readState(s.txn, s.space)
	if err == nil {
		err = st.loadMetas(s.txn, s.tablet.id, nil, func(*segment.Meta) error { return nil })
	}
	if err == nil {
		err = s.verify(st)
	}
	if err != nil {
		return fail(err)
	}
	live := st.liveKeys()
	out, err := kv.NewSnapshotWriter(w, s.space, stop)
	if err != nil {
		return fail(err)
	}
	// What the receiver does not need is not even read, so damage there cannot block a move or a repair.
	needed := func(key []byte) bool {
		if hashrun.OwnsKey(key) || rebuildable(key) {
			return false
		}
		ofSegment := key[0] == keyPart || key[0] == keyDeletes || key[0] == keyHistoryRows
		return !ofSegment || live(key) // A segment may be replaced or aborted, and not deleted yet.
	}
	err = s.space.ScanWhere(s.txn, needed, out.Put)
	if err == nil {
		err = out.Finish()
	}
	if err != nil {
		return fail(err)
	}
	return nil
}

// InstallSnapshot replaces the tablet's state with a stream from Save. The stream is written to the next epoch of the
// key space, verified and synced. One more synced write then switches epochs, so a crash leaves either the old state or
// the new. Open snapshots keep reading the old epoch. An error before the switch leaves the tablet unchanged, and an
// error in the switch stops it.
func (t *Tablet) InstallSnapshot(r io.Reader, stop <-chan struct{}) error {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	if err := t.Err(); err != nil {
		return err
	}
	old := t.state
	st, err := t.receive(r, stop)
	if err != nil {
		// Free the partly written epoch now rather than at the next open.
		if _, cleanup := old.local.space.NextEpoch(); cleanup != nil && !errors.Is(cleanup, badger.ErrDBClosed) {
			t.store.log.Warn("deleting a rejected snapshot failed", "tablet", uint64(t.id), "error", cleanup)
		}
		return fmt.Errorf("installing a snapshot of tablet %d: %w", t.id, err)
	}
	if err := st.local.space.MakeCurrent(); err != nil {
		return t.fail(err) // which of the two is current on disk is unknown
	}
	t.store.opts.fault(kv.FaultInstalled)
	t.state = st
	t.publish()
	t.views.markObsolete(obsoleteData{space: old.local.space, instance: old.local.instance, whole: true, objects: old.objectNames()})
	t.store.scheduleCompaction(t.id)
	t.indexer.wake()
	return nil
}

// receive writes a stream under the next epoch and loads the state from there.
func (t *Tablet) receive(r io.Reader, stop <-chan struct{}) (*tabletState, error) {
	next, err := t.state.local.space.ReceiveSnapshot(r, stop)
	if err != nil {
		return nil, err
	}
	st, err := t.load(next)
	if err != nil {
		return nil, err
	}
	if horizon := t.state.local.horizon; horizon > st.local.horizon { // The horizon never falls, even if the sender has older history.
		batch := t.store.db.NewBulkBatch()
		defer batch.Discard()
		if err := batch.Set(next.Key([]byte{keyHorizon}), wire.BigEndian64(horizon)); err != nil {
			return nil, err
		}
		if err := batch.Commit(); err != nil {
			return nil, err
		}
		st.local.horizon = horizon
	}
	txn := t.store.db.Badger().NewTransaction(false)
	defer txn.Discard()
	return st, st.checkParts(txn, t.id)
}

// checkParts verifies that every segment has all its parts.
func (st *tabletState) checkParts(txn *badger.Txn, id catalog.TabletID) error {
	parts := make(map[segment.PartID]bool)
	err := st.local.space.ScanKeys(txn, []byte{keyPart}, func(key []byte) error {
		if len(key) != 11 {
			return fmt.Errorf("part key of %d bytes", len(key))
		}
		parts[partOfKey(key)] = true
		return nil
	})
	if err != nil {
		return err
	}
	st.eachLivePart(func(holder uint64, p segment.PartID, stored bool) {
		if err == nil && stored && !parts[p] {
			err = disk.Corrupted(id, holder, "the set of parts", fmt.Errorf("part %d of segment %d is missing", p.Part, p.Segment))
		}
	})
	return err
}

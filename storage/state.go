package storage

import (
	"encoding/binary"
	"fmt"

	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/internal/base/wire"
	"skein/storage/internal/chunks"
	"skein/storage/internal/disk"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/patch"
	"skein/storage/internal/segment"
)

// tabletState is the mutable state of a replica, guarded by Tablet.applyMu. The rows, transactions and outcomes follow
// from the log, and are the same on all replicas. The division into segments, the history and the horizon are local,
// and must not affect a command's result.
type tabletState struct {
	space        *kv.Space
	instance     uint64 // distinguishes this state's keys in the cache
	counters     counters
	manifest     []*manifest.Entry // by ascending Key; published elements are never changed
	keys         *manifest.KeyTree // of the manifest's segments
	history      history
	txns         map[string]*transaction
	finished     map[string]outcome
	order        []string // finished transactions, oldest first
	evictedStamp uint64   // greatest stamp of an evicted outcome
	commits      map[string]CommitRecord
	horizon      uint64 // the oldest readable timestamp
	local        uint64 // the last id given to a segment by compaction
	rows         uint64
	holders      *patch.Holders // of the space's parts
	indexState
}

// transaction returns the unfinished transaction with an id, and creates it if necessary.
func (st *tabletState) transaction(id string) *transaction {
	tx := st.txns[id]
	if tx == nil {
		tx = newTransaction(id)
		st.txns[id] = tx
	}
	return tx
}

// load reads the state of a space.
func (t *Tablet) load(sp *kv.Space) (*tabletState, error) {
	txn := t.store.db.Badger().NewTransaction(false)
	defer txn.Discard()
	st, err := readState(txn, sp)
	if err != nil {
		return nil, err
	}
	st.instance = t.store.instances.Add(1)
	if err := st.loadRuns(txn); err != nil {
		t.store.log.Warn("a key index cannot be read, and is built again", "tablet", uint64(t.id), "error", err)
	}
	if have := st.counters.table; have != 0 && have != t.Table().ID {
		return nil, fmt.Errorf("the tablet belongs to table %d, not %d", have, t.Table().ID)
	}
	st.counters.table = t.Table().ID
	if err := st.restoreSummaries(txn); err != nil {
		t.store.log.Warn("the saved summaries of a tablet are damaged, reading its segments instead", "tablet", uint64(t.id), "error", err)
	}
	err = st.loadSegments(txn, t.id, func(m *segment.Meta) error { return m.CheckTable(t.Table()) })
	if err != nil {
		return nil, err
	}
	return st, nil
}

// readState reads a tablet's records. It does not load the segments' metadata.
func readState(txn *badger.Txn, sp *kv.Space) (*tabletState, error) {
	st := &tabletState{space: sp, holders: new(patch.Holders), txns: make(map[string]*transaction), finished: make(map[string]outcome), commits: make(map[string]CommitRecord)}
	steps := []struct {
		prefix byte
		read   func(key, value []byte) error
	}{
		{keyApplied, func(_, v []byte) (err error) { st.counters, err = decodeCounters(v); return err }},
		{keyFinished, st.loadFinished},
		{keyEvictedStamp, st.loadEvictedStamp},
		{keyCommitRecord, st.loadCommitRecord},
		{keyHorizon, st.loadHorizon},
		{keyManifest, st.loadManifest},
		{keySortedRun, st.loadSortedRun},
		{keyHistory, st.history.load},
		{keyStaged, st.loadStaged},
		{keyStagedDelete, st.loadStagedDelete},
		{keyEffect, st.loadEffect},
		{keyPrepared, st.loadPrepared},
	}
	for _, step := range steps {
		if err := sp.Scan(txn, []byte{step.prefix}, step.read); err != nil {
			return nil, damagedRecords(sp, fmt.Sprintf("the %q records", step.prefix), err)
		}
	}
	if err := manifest.CheckJoined(st.manifest); err != nil {
		return nil, damagedRecords(sp, fmt.Sprintf("the %q records", keySortedRun), err)
	}
	return st, nil
}

// loadSegments loads the segments' metadata and tombstones, and rebuilds the state that derives from them.
func (st *tabletState) loadSegments(txn *badger.Txn, id catalog.TabletID, match func(*segment.Meta) error) error {
	if err := st.loadMetas(txn, id, match); err != nil {
		return err
	}
	st.countHolders()
	if err := st.loadDeletes(txn); err != nil {
		return err
	}
	for _, tx := range st.txns {
		if tx.prepared {
			tx.classifyDeletes()
			tx.effect.rows.Or(&tx.effect.replaced)
		}
	}
	for _, s := range st.manifest {
		st.rows += uint64(s.LiveRows())
		st.keys = st.keys.Add(s)
		st.counters.lastTS = max(st.counters.lastTS, s.MaxTS, s.Dropped)
	}
	return nil
}

func (st *tabletState) loadHorizon(_, value []byte) error {
	r := wire.NewReader(value)
	st.horizon = r.BigEndian64()
	return r.Done()
}

func (st *tabletState) loadManifest(key, value []byte) error {
	if len(key) != 9 {
		return fmt.Errorf("manifest key of %d bytes", len(key))
	}
	seg, err := manifest.DecodeEntry(binary.BigEndian.Uint64(key[1:]), value)
	if err != nil {
		return err
	}
	st.manifest = append(st.manifest, seg)
	return nil
}

func (st *tabletState) loadStaged(key, value []byte) error {
	id, seq, err := txnAndNumber(key)
	if err != nil {
		return err
	}
	seg, err := decodeStaged(seq, value)
	if err != nil {
		return err
	}
	st.transaction(id).segments[seq] = seg
	return nil
}

func (st *tabletState) loadStagedDelete(key, value []byte) error {
	id, seq, err := txnAndNumber(key)
	if err != nil {
		return err
	}
	list, err := decodeStagedDelete(value)
	if err != nil {
		return err
	}
	st.transaction(id).deletes[seq] = list
	return nil
}

func (st *tabletState) loadEffect(key, value []byte) error {
	id, number, err := txnAndNumber(key)
	if err != nil {
		return err
	}
	return st.transaction(id).loadEffect(number, value)
}

// loadDeletes reads the tombstones of the manifest's segments, whose metadata must be loaded. It ignores those of
// obsolete segments.
func (st *tabletState) loadDeletes(txn *badger.Txn) error {
	pages := make(map[uint64]manifest.DeletePages)
	err := st.space.Scan(txn, []byte{keyDeletes}, func(key, value []byte) error {
		if len(key) != 9 && len(key) != 11 {
			return fmt.Errorf("key of delete marks of %d bytes", len(key))
		}
		id := binary.BigEndian.Uint64(key[1:])
		if pages[id] == nil {
			pages[id] = make(manifest.DeletePages)
		}
		return manifest.ReadDeletePages(value, pages[id])
	})
	if err != nil {
		return damagedRecords(st.space, "the delete marks", err)
	}
	for _, s := range st.manifest {
		s.Deletes, err = manifest.AssembleDeleteBitmap(s.Meta.Rows, pages[s.ID])
		if err != nil {
			return disk.Corrupted(catalog.TabletID(st.space.ID()), s.ID, "the set of delete marks", err)
		}
	}
	return nil
}

func (st *tabletState) loadPrepared(key, value []byte) error {
	return st.transaction(string(key[1:])).decode(value)
}

// loadMetas reads the summaries of the segments that have none yet, and checks all with match.
func (st *tabletState) loadMetas(txn *badger.Txn, tablet catalog.TabletID, match func(*segment.Meta) error) error {
	read := func(id uint64, meta *segment.Meta, whole bool) (_ *segment.Meta, err error) {
		if meta == nil {
			err = kv.Read(txn, st.space.Key(chunks.PartKey(id, 0)), func(part []byte) (err error) {
				meta, err = segment.DecodeSummary(part)
				return err
			})
		}
		if err == nil && whole {
			err = match(meta)
		}
		if err != nil {
			return nil, disk.Corrupted(tablet, id, "metadata", err)
		}
		return meta, nil
	}
	var err error
	for _, s := range st.manifest {
		s.Meta, err = read(s.ID, s.Meta, true)
		if err != nil {
			return err
		}
	}
	for _, h := range st.history.segments {
		h.Meta, err = read(h.ID, h.Meta, true)
		if err != nil {
			return err
		}
	}
	for _, tx := range st.txns {
		for _, s := range tx.segments {
			if s.parts == 0 || !s.has(0) {
				continue
			}
			s.meta, err = read(s.id, nil, s.patch == nil || s.complete() && !s.stale)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

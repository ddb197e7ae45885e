package storage

import (
	"fmt"

	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/storage/internal/chunks"
	"skein/storage/internal/disk"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/patch"
	"skein/storage/internal/resident"
	"skein/storage/internal/segment"
)

// tabletState is the mutable state of a replica, guarded by Tablet.applyMu.
//
// The replicas of a tablet must give each command the same result, but each of them compacts and indexes its rows at its
// own pace. The state therefore has two sides: what the Raft log alone determines, and what may differ between replicas.
// Both are stored in one key space and change in the same atomic batches, so they fit each other after a crash.
type tabletState struct {
	replicated replicatedState
	local      localState
}

// load reads the state of a space.
func (t *Tablet) load(sp *kv.Space) (*tabletState, error) {
	txn := t.store.db.Badger().NewTransaction(false)
	defer txn.Discard()
	st, err := readState(txn, sp)
	if err != nil {
		return nil, err
	}
	st.local.instance = t.store.instances.Add(1)
	if err := st.local.loadRuns(txn); err != nil {
		t.store.log.Warn("a key index cannot be read, and is built again", "tablet", uint64(t.id), "error", err)
	}
	if have := st.replicated.counters.table; have != 0 && have != t.Table().ID {
		return nil, fmt.Errorf("the tablet belongs to table %d, not %d", have, t.Table().ID)
	}
	st.replicated.counters.table = t.Table().ID
	if err := st.local.restoreSummaries(txn); err != nil {
		t.store.log.Warn("the saved summaries of a tablet are damaged, reading its segments instead", "tablet", uint64(t.id), "error", err)
	}
	err = st.loadSegments(txn, t.id, t.store.resident, func(m *segment.Meta) error { return m.CheckTable(t.Table()) })
	if err != nil {
		return nil, err
	}
	return st, nil
}

// readState reads a tablet's records. It does not load the segments' metadata.
func readState(txn *badger.Txn, sp *kv.Space) (*tabletState, error) {
	st := &tabletState{
		replicated: replicatedState{txns: make(map[string]*transaction), finished: make(map[string]outcome), commits: make(map[string]CommitRecord)},
		local:      localState{space: sp, holders: new(patch.Holders)},
	}
	st.replicated.spans = new(spanState)
	steps := []struct {
		prefix byte
		read   func(key, value []byte) error
	}{
		{keyApplied, st.loadCounters},
		{keyConfinement, st.replicated.confinement.load},
		{keySpans, st.replicated.spans.load},
		{keyColdSpan, st.replicated.spans.loadCold},
		{keyInstalled, st.local.loadInstalled},
		{keyFinished, st.replicated.loadFinished},
		{keyEvictedStamp, st.replicated.loadEvictedStamp},
		{keyCommitRecord, st.replicated.loadCommitRecord},
		{keyBackupMarks, st.replicated.loadBackupMarks},
		{keyHorizon, st.local.loadHorizon},
		{keyManifest, st.local.loadManifest},
		{keySortedRun, st.local.loadSortedRun},
		{keyHistory, st.local.history.load},
		{keyStaged, st.replicated.loadStaged},
		{keyStagedDelete, st.replicated.loadStagedDelete},
		{keyEffect, st.replicated.loadEffect},
		{keyPrepared, st.replicated.loadPrepared},
	}
	for _, step := range steps {
		if err := sp.Scan(txn, []byte{step.prefix}, step.read); err != nil {
			return nil, damagedRecords(sp, fmt.Sprintf("the %q records", step.prefix), err)
		}
	}
	if err := manifest.CheckJoined(st.local.manifest); err != nil {
		return nil, damagedRecords(sp, fmt.Sprintf("the %q records", keySortedRun), err)
	}
	return st, nil
}

func (st *tabletState) loadCounters(_, value []byte) (err error) {
	st.replicated.counters, st.local.hasHistory, err = decodeCounters(value)
	return err
}

// loadSegments loads the segments' metadata and tombstones, and rebuilds the state that derives from them.
func (st *tabletState) loadSegments(txn *badger.Txn, id catalog.TabletID, inMemory *resident.Set, match func(*segment.Meta) error) error {
	if err := st.loadMetas(txn, id, inMemory, match); err != nil {
		return err
	}
	st.countHolders()
	if err := st.local.loadDeletes(txn); err != nil {
		return err
	}
	for _, tx := range st.replicated.txns {
		if tx.prepared {
			tx.classifyDeletes()
			tx.effect.rows.Or(&tx.effect.replaced)
		}
	}
	for _, s := range st.local.manifest {
		st.replicated.rows += uint64(s.LiveRows())
		st.local.keys = st.local.keys.Add(s)
		// The oldest format of the counters lacks lastTS. In the others, no segment exceeds it.
		st.replicated.counters.lastTS = max(st.replicated.counters.lastTS, s.MaxTS, s.Dropped)
	}
	return nil
}

// loadMetas reads the summaries of the segments that have none yet, and checks all with match. Without inMemory,
// placeholders stay as they are.
func (st *tabletState) loadMetas(txn *badger.Txn, tablet catalog.TabletID, inMemory *resident.Set, match func(*segment.Meta) error) error {
	read := func(id uint64, meta *segment.Meta, whole bool) (_ *segment.Meta, err error) {
		if meta == nil {
			err = kv.Read(txn, st.local.space.Key(chunks.PartKey(id, 0)), func(part []byte) (err error) {
				meta, err = segment.DecodeSummary(part)
				if err == nil && inMemory != nil {
					meta, err = inMemory.Resolve(meta, part)
				}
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
	for _, s := range st.local.manifest {
		s.Meta, err = read(s.ID, s.Meta, true)
		if err != nil {
			return err
		}
	}
	for _, h := range st.local.history.segments {
		h.Meta, err = read(h.ID, h.Meta, true)
		if err != nil {
			return err
		}
	}
	for _, tx := range st.replicated.txns {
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

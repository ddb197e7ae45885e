package storage

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/internal/base/wire"
	"skein/storage/internal/chunks"
	"skein/storage/internal/disk"
	"skein/storage/internal/hashindex"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
)

// stepRows is about how many rows one step indexes for each key.
func stepRows() int { return 8 * threshold.HashRunRows.Int() }

// mergedPerRow is how many entries a step merges for each of stepRows. It exceeds the number of tiers, so merges keep up.
const mergedPerRow = 8

// indexWork is what an indexer keeps between its steps, for one state of its tablet.
type indexWork struct {
	db       *kv.DB
	space    *kv.Space
	instance uint64
	table    *catalog.Table
	keys     []hashindex.Key // of table
	// unlisted are the ids that have been handed out, and that the tablet's state does not know.
	unlisted []uint64
	// merges has the unfinished merges by key. The last goes first, so a long merge does not let small runs pile up.
	merges map[uint64][]*hashrun.Merge
	// hashes has those of the primary keys that the last step has prechecked, by segment and row.
	hashes map[uint64][]uint64
	// ordered is a row id below which no segment has needed a run of the primary key, for the last orderedSteps.
	ordered      uint64
	orderedSteps int
	// uncomputable has the pairs of a key and a segment for which the key's expression has failed.
	uncomputable map[[2]uint64]bool
}

// runIDs numbers the runs of a whole store. The last step of a failed tablet may still write after it is opened again.
type runIDs struct {
	mu   sync.Mutex
	last uint64
}

// above returns a new id that is greater than others.
func (r *runIDs) above(others []uint64) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last = slices.Max(append(others, r.last, hashrun.DirectoryID)) + 1
	return r.last
}

// write stores a part. It leaves the disk's reserve alone, because the tablet works without runs.
func (w *indexWork) write(key, value []byte) error {
	if err := w.db.CheckSpace(int64(len(value))); err != nil {
		return err
	}
	batch := w.db.NewBulkBatch()
	defer batch.Discard()
	err := batch.Set(w.space.Key(key), value)
	if err == nil {
		err = batch.Commit()
	}
	return disk.WrapError(err, "writing the key index of tablet %d", w.space.ID())
}

// deleteUnlisted deletes what failed or abandoned work has stored.
func (w *indexWork) deleteUnlisted() (err error) {
	merges := slices.Concat(slices.Collect(maps.Values(w.merges))...)
	w.unlisted = slices.DeleteFunc(w.unlisted, func(id uint64) bool {
		if err != nil || slices.ContainsFunc(merges, func(m *hashrun.Merge) bool { return m.ID() == id }) {
			return false
		}
		err = w.db.DeleteKeys(context.Background(), w.space.Key([]byte{keyPart}, wire.BigEndian64(id)), nil)
		return err == nil
	})
	return err
}

func (w *indexWork) markListed(id uint64) {
	w.unlisted = slices.DeleteFunc(w.unlisted, func(other uint64) bool { return other == id })
}

// indexStep is one step of an indexer. It works on a copy of the tablet's state, and installs its results at once.
type indexStep struct {
	*indexWork
	t         *Tablet
	view      *view // pinned, which also keeps the staged segments
	reader    *chunks.Reader
	nextRow   uint64
	staged    []*stagedSegment  // the complete ones, by id
	segments  []*manifest.Entry // committed and staged, by row id
	prechecks prechecks

	runs    hashrun.Directory // of the view, after changes
	changes []runChange
	round   *precheckRound
}

// runChange replaces some runs of a key.
type runChange struct {
	key     uint64
	added   *hashrun.Run // may be nil
	removed []*hashrun.Run
}

// begin returns nil if the tablet needs no step. The caller holds x.mu, and calls finish.
func (x *indexer) begin() *indexStep {
	t := x.tablet
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	st, table := t.state, t.Table()
	keyed := len(table.PrimaryKey) > 0 || slices.ContainsFunc(table.Indexes, func(x catalog.Index) bool { return x.Unique })
	if t.Err() != nil || !keyed && len(st.local.runs) == 0 {
		return nil
	}
	staged := st.replicated.completeSegments()
	if int(st.replicated.rows)+stagedRows(staged) < threshold.HashRunRows.Int() && len(st.local.runs) == 0 {
		return nil
	}
	if x.work == nil || x.work.instance != st.local.instance {
		x.work = &indexWork{db: t.store.db, space: st.local.space, instance: st.local.instance, merges: map[uint64][]*hashrun.Merge{}}
		t.store.runIDs.above(st.local.runs.IDs())
	}
	st.local.recordsMoves = true
	v := t.views.pin()
	return &indexStep{
		indexWork: x.work, t: t, view: v, reader: t.store.reader(table, v).WithBucket(nil), nextRow: st.replicated.counters.nextRow,
		staged: staged, prechecks: st.local.prechecks.clone(), runs: st.local.runs,
	}
}

// completeSegments returns the staged segments whose rows can be read, by id. Their rows no longer change.
func (rs *replicatedState) completeSegments() (segments []*stagedSegment) {
	for _, tx := range rs.txns {
		for _, s := range tx.segments {
			if s.complete() && !s.stale {
				segments = append(segments, s)
			}
		}
	}
	slices.SortFunc(segments, func(a, b *stagedSegment) int { return cmp.Compare(a.id, b.id) })
	return segments
}

// run does the step's work. The results that it has before an error are valid.
func (s *indexStep) run() (err error) {
	if table := s.reader.Table(); s.table != table {
		s.table, s.keys, s.uncomputable = table, hashindex.UniqueKeys(table, s.t.store.computedKeys(table)), map[[2]uint64]bool{}
	}
	s.segments = slices.Clone(s.view.manifest)
	for _, seg := range s.staged {
		s.segments = append(s.segments, stagedEntry(seg.id, seg.meta))
	}
	for id, set := range s.runs {
		if !slices.ContainsFunc(s.keys, func(k hashindex.Key) bool { return k.ID == id }) { // Its index was dropped.
			delete(s.merges, id)
			s.change(id, nil, set.Runs())
		}
	}
	behind := false
	for _, key := range s.keys {
		left, failed := s.build(key)
		behind = behind || key.ID == hashrun.PrimaryKey && left > searchedOverlaps*stepRows()
		err = errors.Join(err, failed, s.merge(key.ID))
	}
	s.t.indexer.behind.Store(behind)
	s.hashes = map[uint64][]uint64{}
	if behind {
		return err
	}
	round, failed := s.precheck()
	if failed == nil {
		s.round = round
	}
	return errors.Join(err, failed)
}

func (s *indexStep) newID() uint64 {
	id := s.t.store.runIDs.above(nil)
	s.unlisted = append(s.unlisted, id)
	return id
}

func (s *indexStep) change(key uint64, added *hashrun.Run, removed []*hashrun.Run) {
	s.runs, s.changes = s.runs.With(key, added, removed), append(s.changes, runChange{key, added, removed})
}

// finish installs the results, and reports whether another step may find work. failed is the error of run.
func (s *indexStep) finish(failed error) (more bool, err error) {
	t := s.t
	defer t.unpin(s.view)
	if len(s.changes) > 0 || s.round != nil {
		if err := t.switchSegments(s.view, func(w *localWriter, _ *segmentSet) error { return s.install(w) }); err != nil {
			return false, err
		}
	}
	if len(s.merges) == 0 {
		t.applyMu.Lock()
		t.state.local.recordsMoves, t.state.local.moves = false, nil
		t.applyMu.Unlock()
	}
	prechecking := s.round != nil && (len(s.round.added) > 0 || s.round.nextRow < s.nextRow)
	more = prechecking || len(s.changes)+len(s.merges) > 0
	return more, errors.Join(failed, s.deleteUnlisted())
}

func (s *indexStep) install(w *localWriter) error {
	if s.round != nil {
		w.addPrechecks(s.round, s.t.state.replicated.txns)
		for _, list := range slices.Concat(slices.Collect(maps.Values(s.round.lists))...) {
			s.markListed(list.spilled)
		}
	}
	if len(s.changes) == 0 {
		return nil
	}
	runs := w.local.runs
	for _, c := range s.changes {
		if runs = runs.With(c.key, c.added, c.removed); c.added != nil {
			s.markListed(c.added.ID())
		}
		for _, run := range c.removed {
			w.obsolete = append(w.obsolete, obsoleteSegment{id: run.ID(), parts: run.Parts()})
		}
	}
	runs, _ = runs.Renumbered(w.local.moves)
	return w.saveRuns(runs)
}

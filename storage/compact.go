package storage

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/internal/base/wire"
	"skein/storage/internal/compaction"
	"skein/storage/internal/hashindex"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
)

// Compaction merges adjacent small segments, so that small inserts do not leave one segment each. It also removes
// deleted rows, which move to history segments unless they have expired. Compaction is local to a replica, so it must
// preserve the ids and values of the remaining rows, and what every read at or above the horizon sees.
//
// Segments are merged when a size class has enough of them and their total is at least twice the largest, so a row is
// rewritten a logarithmic number of times. An idle tablet is compacted further, because scans are fastest over large
// segments without tombstones.

// turnBytes is how much compaction writes for one tablet before it starts no further merge, and moves on to the next.
const turnBytes = 8 << 20

// compactor runs a tablet's background work: merges, history expiry, index builds and the deletion of obsolete data. It
// changes the set of segments only through Tablet.switchSegments.
type compactor struct {
	tablet *Tablet
	// mu serializes turns and the deletion of obsolete segments, so its holder may read a view without pinning it. It
	// is acquired before Tablet.applyMu. compact, hasWork, vacuumTurn and freeReplaced acquire it, and the other methods
	// require it.
	mu      sync.Mutex
	indexes hashindex.Builder // builds need mu
	sorter  sorter            // guarded by mu
	settled settled           // guarded by mu
	// A spanSwitch that has failed waits until switchAfter, or until the spans change. Both fields are guarded by mu.
	switchAfter    time.Time
	switchFailedIn *spanState

	compacting atomic.Bool // the last turn left work undone
}

// compact runs one turn of merges and index builds, and deletes obsolete data. It reports whether no work is left.
func (c *compactor) compact(stop <-chan struct{}) (done bool, err error) {
	t := c.tablet
	c.mu.Lock()
	defer c.mu.Unlock()
	v, table := t.views.current(), t.Table()
	cut, known := t.expiry.cutoffs(table)
	inputs := t.turnInputs(v, table, &cut)
	if !known {
		c.sorter.abandonAll()
	}
	if !known || c.settled.covers(inputs, &cut) {
		return true, c.collect()
	}
	c.settled = settled{}
	done, err = c.turn(stop, cut)
	if postponed := c.sorter.refused || c.sorter.limited || len(v.installed) > 0 || c.indexes.AwaitsBucket(); done && err == nil && inputs.quiet && !postponed {
		c.settled = newSettled(inputs, v, &cut)
	}
	return done, err
}

// turn searches all segments for work, and does a part of it.
func (c *compactor) turn(stop <-chan struct{}, cut cutoffs) (done bool, err error) {
	t := c.tablet
	if err := c.trimRuns(cut.times); err != nil {
		return false, fmt.Errorf("forgetting row times of tablet %d: %w", t.id, err)
	}
	if err := c.weighDeleted(stop, cut.moved); err != nil {
		return false, fmt.Errorf("weighing deleted rows of tablet %d: %w", t.id, err)
	}
	if done, err = c.compactOnce(stop, &cut, false); err != nil {
		// Free expired data even if there is no room for a merge.
		return false, errors.Join(fmt.Errorf("compacting tablet %d: %w", t.id, err), c.collect())
	}
	coalesced, err := c.coalesceDeletes(cut.expired)
	if err != nil {
		return false, fmt.Errorf("forgetting delete times of tablet %d: %w", t.id, err)
	}
	indexed, err := c.buildIndexes(stop)
	if err != nil {
		return false, fmt.Errorf("indexing tablet %d: %w", t.id, err)
	}
	saved, err := c.saveSummaries()
	if err != nil {
		return false, errors.Join(fmt.Errorf("saving the summaries of tablet %d: %w", t.id, err), c.collect())
	}
	return done && !coalesced && saved && indexed, c.collect()
}

// IndexBytes returns the size of the pages that each secondary index has so far, by its name.
func (t *Tablet) IndexBytes() map[string]int64 { return t.compactor.indexes.Bytes() }

// buildIndexes takes one turn of index builds, and reports whether none is left.
func (c *compactor) buildIndexes(stop <-chan struct{}) (done bool, err error) {
	t := c.tablet
	v, table := t.views.current(), t.Table()
	state := hashindex.Tablet{
		DB: t.store.db, Space: v.space, Instance: v.instance, Segments: v.manifest, Reader: t.store.reader(table, v).Once(), Yield: t.store.yield, Log: t.store.log,
	}
	state.Runs, state.Computed = v.runs, t.store.computedKeys(table)
	return c.indexes.Build(state, stop)
}

// computedKeys returns the keys of a table's partial and expression indexes, as far as they can be built.
func (s *Store) computedKeys(table *catalog.Table) []ComputedKey {
	if s.opts.ComputedKeys == nil {
		return nil
	}
	keys, err := s.opts.ComputedKeys(table)
	if err != nil {
		s.log.Warn("the partial and expression indexes of a table cannot be built", "table", table.QualifiedName(), "err", err)
	}
	return keys
}

// compactOnce does the most worthwhile pieces of work, up to turnBytes, and
// reports whether there were none. With force set, any garbage is worth a rewrite.
func (c *compactor) compactOnce(stop <-chan struct{}, cut *cutoffs, force bool) (done bool, err error) {
	t := c.tablet
	if switched, err := c.switchSpans(stop, cut, force); switched || err != nil {
		return false, err
	}
	// These two steps come early because they need no free space. Under steady deletes they always find work, so they
	// must not end the turn.
	expired, err := c.expireHistory(t.views.current(), cut)
	if err != nil {
		return false, err
	}
	dead, err := c.removeDead(t.views.current(), cut)
	v := t.views.current()
	if err != nil || slices.ContainsFunc(v.manifest, cut.dead) { // A merge would copy the remaining fully deleted segments.
		return false, err
	}
	defaults := t.store.defaultsOf(cut.table)
	p, stretches := c.policy(cut, force, defaults), v.stretches()
	c.sorter.plan(v, stretches, cut, &p, defaults)
	var runs [][]*manifest.Entry
	for _, s := range stretches {
		runs = append(runs, s.policy(p).Pick(s.segments)...)
	}
	if err := cmp.Or(c.rewriteRuns(stop, v, cut, runs, defaults), c.sorter.advance(stop)); err != nil {
		return false, err
	}
	found, err := c.compactHistory(t.views.current(), cut, p, defaults)
	merged := runs != nil || c.sorter.worked
	return !merged && !found && !expired && !dead, err
}

// policy returns that of a turn, without what sorter.plan adds.
func (c *compactor) policy(cut *cutoffs, force bool, defaults *columnDefaults) compaction.Policy {
	t := c.tablet
	p := compaction.Policy{
		Table: cut.table, MinSegments: t.store.opts.CompactAfter, Horizon: cut.moved, MaxBytes: t.store.opts.mergeBytes(),
		Quiet: force || !cut.retired && t.expiry.idleFor(t.store.opts.QuietAfter), Force: force, KnowsDefault: defaults.known,
		Format: t.store.format(), MemberRows: cmp.Or(t.store.opts.memberRows, threshold.SortedMemberRows.Int()),
	}
	if !cut.short {
		p.Now = t.store.opts.Now()
	}
	return p
}

// hasWork reports whether compaction has yet to change a stretch. It waits for a running turn.
func (c *compactor) hasWork(s stretch, cut *cutoffs) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	store := c.tablet.store
	p := s.policy(c.policy(cut, false, store.defaultsOf(cut.table)))
	p.Target, p.Room, p.FreshFrom = compaction.TargetOf(cut.table), store.spareBytes()/roomShare, c.sorter.freshFrom
	if p.Target.Order != nil && len(p.PickSorting(s.segments).Merges) > 0 {
		return true
	}
	return p.Pick(s.segments) != nil
}

// rewriteRuns rewrites disjoint runs of a view, up to turnBytes. It uses the cores that other tablets leave free.
func (c *compactor) rewriteRuns(stop <-chan struct{}, v *view, cut *cutoffs, runs [][]*manifest.Entry, defaults *columnDefaults) error {
	var written atomic.Int64
	failures := make([]error, len(runs))
	c.tablet.store.limits.Spread(len(runs), func(i int) bool {
		if kv.Stopped(stop) {
			return false
		}
		m, err := loadMerge(defaults.reader(v), runs[i], cut.moved, cut.expired)
		failures[i] = err
		if err == nil {
			failures[i] = c.rewrite(v, cut, m, defaults)
		}
		return failures[i] == nil && written.Add(int64(m.bytes)) < turnBytes
	})
	return cmp.Or(failures...)
}

// segmentSet is the part of a localState that compaction replaces.
type segmentSet struct {
	manifest  []*manifest.Entry
	keys      *manifest.KeyTree
	history   history
	horizon   uint64
	installed []*claim
}

// errNoSwitch cancels a switchSegments whose change has written nothing, for example because a log entry made it stale.
var errNoSwitch = errors.New("the segments stay as they are")

// switchSegments atomically commits and publishes a local change to the set of segments. change writes the records and
// edits next. It is not called if a Raft snapshot has replaced the state since v.
//
// Callers encode new segments without applyMu, so log entries may have changed the manifest since v: change must work
// from w.local, or it would lose their deletes. A change that discards history must raise next.horizon. The
// horizon is written in the same batch, so a read either is exact or fails, also after a crash.
func (t *Tablet) switchSegments(v *view, change func(w *localWriter, next *segmentSet) error) error {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	ls := &t.state.local
	if err := t.Err(); err != nil || ls.instance != v.instance {
		return err
	}
	a := t.newApplier()
	defer a.batch.Discard()
	next := segmentSet{ls.manifest, ls.keys, ls.history, ls.horizon, ls.installed}
	err := change(&a.localWriter, &next)
	if errors.Is(err, errNoSwitch) {
		return nil
	}
	if err == nil {
		err = a.saveSortedRuns(next.manifest)
	}
	if err == nil && next.horizon > ls.horizon {
		err = a.set([]byte{keyHorizon}, wire.BigEndian64(next.horizon))
	}
	t.store.opts.fault(kv.FaultManifestSwitch)
	if err == nil {
		err = a.flush(a.replicated.counters.applied)
	}
	if err != nil {
		return t.fail(err)
	}
	ls.manifest, ls.keys, ls.history, ls.horizon = next.manifest, next.keys, next.history, next.horizon
	ls.installed = next.installed
	t.publish()
	t.store.opts.fault(kv.FaultSwitched)
	t.views.markObsolete(ls.obsoleteData(a.obsolete))
	return nil
}

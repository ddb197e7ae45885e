package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/chunks"
	"skein/storage/internal/compaction"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// spanSwitch replaces a replica's segments in a span by the items of an installed claim. To the replica, that is a merge whose
// output another has written.
//
// The items have the rows that the leader had stored, with or without tombstones. The replica may have removed other deleted
// rows than the leader, and has deleted more since. It therefore decides each row by its own state:
//
//	in the replica          in the items                   not in the items
//	live                    stays live                     the switch fails
//	deleted, not expired    gets its tombstone             goes to a history segment
//	expired or absent       is deleted at its commit,      -
//	                        so that no reader sees it
//
// A segment or a run that is older than the span's cuts may also have rows outside it. Those are encoded anew.
type spanSwitch struct {
	tablet   *Tablet
	view     *view
	claim    *claim
	cut      *cutoffs
	stop     <-chan struct{}
	reader   *chunks.Reader
	inputs   []*manifest.Entry
	own      *ownRows
	placed   idSet // the rows of own that outputs has
	outputs  []*manifest.Entry
	history  []*manifest.Entry
	horizon  uint64
	unlisted unreferenced
}

// switchPause keeps a switch that has failed from being repeated after each commit. A slow failure gets a longer one, because it holds
// up a core of compaction.
const switchPause, longestSwitchPause = 5 * time.Second, 10 * time.Minute

// switchSpans switches to the first installed claim, and reports whether there was one. Outside a VACUUM, a failure does not
// hold up the tablet's other work.
func (c *compactor) switchSpans(stop <-chan struct{}, cut *cutoffs, force bool) (worked bool, err error) {
	t := c.tablet
	v, now := t.views.current(), t.store.opts.Now()
	if len(v.installed) == 0 {
		t.cooler.switchFailure.Store(nil)
		return false, nil
	}
	if left := c.switchAfter.Sub(now); !force && left > 0 && left <= longestSwitchPause && v.spans == c.switchFailedIn {
		return false, nil
	}
	s := &spanSwitch{tablet: t, view: v, claim: v.installed[0], cut: cut, stop: stop, reader: t.store.reader(cut.table, v).Once()}
	s.unlisted = unreferenced{tablet: t, instance: v.instance}
	defer s.unlisted.discard()
	if err = s.run(); err == nil || errors.Is(err, errNoSwitch) {
		t.cooler.switchFailure.Store(nil)
		t.store.noteSpansChanged()
		return true, nil
	}
	failure := fmt.Errorf("switching tablet %d to the moved rows from id %d: %w", t.id, s.claim.First, err)
	ended := t.store.opts.Now()
	c.switchAfter, c.switchFailedIn = ended.Add(min(switchPause+10*ended.Sub(now), longestSwitchPause)), v.spans
	if t.cooler.switchFailure.Swap(&failure) == nil && !errors.Is(err, kv.ErrClosed) {
		t.store.log.Warn("switching to moved rows failed, will retry", "tablet", uint64(t.id), "error", err)
	}
	if force {
		return false, failure
	}
	return false, nil
}

func (s *spanSwitch) run() error {
	t, c := s.tablet, s.claim
	if s.isSuperseded() {
		return s.install()
	}
	if err := s.probe(); err != nil {
		return err
	}
	items, err := t.loadItems(s.view, c)
	if err != nil {
		return err
	}
	from, to := segmentsIn(s.view.manifest, c.First, c.End)
	s.inputs = s.view.manifest[from:to]
	s.own, err = readOwnRows(s.reader, s.inputs, 0, math.MaxUint64, s.cut.expired)
	if err != nil {
		return err
	}
	s.horizon = s.own.discarded
	if lacksColumns(items, s.inputs) {
		s.horizon = max(s.horizon, c.offer.Horizon)
	}
	before, err := s.rewriteOutside(0, c.First)
	if err != nil {
		return err
	}
	after, err := s.rewriteOutside(c.End, math.MaxUint64)
	if err != nil {
		return err
	}
	if err := s.adopt(slices.Concat(before, items, after)); err != nil {
		return err
	}
	if err := s.keepHistory(); err != nil {
		return err
	}
	return s.install()
}

// isSuperseded reports whether the claim's rows have cooled, and have returned since. The object may be gone, so the replica keeps its
// own segments until the return's turn.
func (s *spanSwitch) isSuperseded() bool {
	from, to := s.view.spans.overlapping(s.claim.First, s.claim.End)
	return !s.claim.returns() && (from == to || s.view.spans.cold[from].claim != s.claim.Number)
}

// probe checks that this worker can read the object.
func (s *spanSwitch) probe() error {
	if s.claim.returns() {
		return nil
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		select {
		case <-s.stop:
			cancel()
		case <-ctx.Done():
		}
	}()
	return s.tablet.store.bucket.Verify(ctx, s.claim.object(), 1, func(context.Context, int) error { return nil })
}

// lacksColumns reports whether an item lacks a column of some input. The leader may have discarded it after its drop.
func lacksColumns(items, inputs []*manifest.Entry) bool {
	var ids []int
	for _, s := range inputs {
		ids = append(ids, columnIDs(s.Meta)...)
	}
	slices.Sort(ids)
	return slices.ContainsFunc(slices.Compact(ids), func(id int) bool {
		return slices.ContainsFunc(items, func(s *manifest.Entry) bool { return s.Meta.ColumnIndex(id) < 0 })
	})
}

// eachSelected decodes the inputs that have rows whose ids are wanted, and passes each to visit with those rows and all ids.
func (s *spanSwitch) eachSelected(inputs []*manifest.Entry, wanted func(id uint64) bool,
	visit func(table *catalog.Table, rows *columnar.Batch, ids []int64) error) error {
	for _, in := range inputs {
		if kv.Stopped(s.stop) {
			return errNoSwitch
		}
		ids, err := in.ReadIDs(s.reader, nil, 0, in.Meta.Rows)
		if err != nil {
			return err
		}
		rows := &columnar.Batch{Len: in.Meta.Rows}
		for row, id := range ids {
			if wanted(uint64(id)) {
				rows.Sel = append(rows.Sel, int32(row))
			}
		}
		if rows.Sel == nil {
			continue
		}
		if compaction.HasUnknownColumn(s.cut.table, in.Meta) { // A rewrite would lose it.
			return errors.New("the replica does not know all columns of the rows yet")
		}
		s.horizon = max(s.horizon, s.cut.horizonAfterRewrite(in))
		memory := s.tablet.store.limits.Reserve(s.tablet.store.opts.mergeBytes())
		table, ordinals := presentColumns(s.cut.table, []*manifest.Entry{in})
		rows.Cols, err = s.reader.DecodeColumns(in.ID, in.Meta, ordinals)
		if err == nil {
			err = visit(table, rows, ids)
		}
		if memory.Release(); err != nil {
			return err
		}
	}
	return nil
}

// rewriteOutside stores the inputs' rows with ids in [first, end), which lie on one side of the span, in new segments.
func (s *spanSwitch) rewriteOutside(first, end uint64) (entries []*manifest.Entry, err error) {
	from, to := segmentsIn(s.inputs, first, end)
	if from == to || first >= end {
		return nil, nil
	}
	store, model := s.tablet.store, s.inputs[from] // They are one plain segment or one run.
	var run manifest.RunBuilder
	wanted := func(id uint64) bool { return first <= id && id < end && s.own.needs(id) }
	err = s.eachSelected(s.inputs[from:to], wanted, func(table *catalog.Table, rows *columnar.Batch, ids []int64) error {
		var plain []manifest.IDRun
		for i, row := range rows.Sel {
			ids[i] = ids[row]
			if model.Member == nil {
				plain = manifest.AppendID(plain, uint32(i), uint64(ids[i]))
			}
		}
		encoded, err := segment.EncodeYielding(store.sortedFormat(), table, []*columnar.Batch{rows}, store.yield)
		if err != nil {
			return err
		}
		entry := &manifest.Entry{Meta: segment.MetaOf(encoded), FirstRow: uint64(ids[0])}
		if model.Member != nil {
			if entry, encoded, err = run.Add(encoded, ids[:len(rows.Sel)]); err != nil {
				return err
			}
		} else if len(plain) > 1 {
			entry.RowIDs = manifest.NewRowIDs(plain)
		}
		entry.Order, entries = model.Order, append(entries, entry)
		entry.ID, err = s.unlisted.store(encoded.Parts())
		return err
	})
	if built, idMap := run.Finish(s.own.commits); built != nil && err == nil {
		built.ID, err = s.unlisted.store(idMap)
	}
	return entries, err
}

// adopt gives the new segments the replica's timestamps and tombstones. It leaves out those without a row that a reader may see.
func (s *spanSwitch) adopt(entries []*manifest.Entry) (err error) {
	manifest.SetCommits(entries, s.own.commits)
	var ids []int64
	live := 0
	for _, e := range entries {
		if ids, err = e.ReadIDs(s.reader, ids[:0], 0, e.Meta.Rows); err != nil {
			return err
		}
		var marks []manifest.Tombstone
		unseen := 0
		for row, signed := range ids {
			id := uint64(signed)
			if s.own.live.has(id) {
				s.placed.add(id)
				continue
			}
			ts, deleted := s.own.deletedAt(id)
			if deleted {
				s.placed.add(id)
			} else {
				ts, unseen = manifest.CommitOf(s.own.commits, id), unseen+1
			}
			marks = append(marks, manifest.Tombstone{Row: uint32(row), TS: ts})
		}
		if live += len(ids) - len(marks); unseen < len(ids) {
			e.Deletes, s.outputs = manifest.NewDeleteBitmap(len(ids), marks), append(s.outputs, e)
		}
	}
	if live != s.own.live.count || s.placed.count > live+len(s.own.deleted) {
		return fmt.Errorf("the replica has %d live rows there, and the leader's segments have %d of them; run a consistency check of the table",
			s.own.live.count, live)
	}
	return nil
}

// keepHistory writes the deleted rows that the items lack, and that have not expired, to history segments.
func (s *spanSwitch) keepHistory() error {
	if s.placed.count == s.own.live.count+len(s.own.deleted) {
		return nil
	}
	wanted := func(id uint64) bool { return !s.placed.has(id) && s.own.needs(id) }
	return s.eachSelected(s.inputs, wanted, func(table *catalog.Table, rows *columnar.Batch, ids []int64) error {
		past := make([]historyRow, len(rows.Sel))
		for i, row := range rows.Sel {
			id := uint64(ids[row])
			deleted, _ := s.own.deletedAt(id)
			past[i] = historyRow{at: row, id: id, committed: manifest.CommitOf(s.own.commits, id), deleted: deleted}
		}
		archived, err := s.tablet.store.encodeHistory(table, past, []columnar.Batch{*rows})
		for i := 0; i < len(archived) && err == nil; i++ {
			archived[i].entry.ID, err = s.unlisted.store(archived[i].segment.Parts())
			s.history = append(s.history, archived[i].entry)
		}
		return err
	})
}

// install publishes the outputs, with the deletes since the switch began.
func (s *spanSwitch) install() error {
	t, c := s.tablet, s.claim
	used := map[uint64]bool{}
	for _, e := range s.outputs {
		used[e.ID] = true
		if e.Member != nil {
			used[e.Run().ID] = true
		}
	}
	carrier := deleteCarrier{tablet: t, view: s.view, reader: s.reader, inputs: s.inputs, outputs: s.outputs}
	return carrier.switchSegments(func(w *localWriter, next *segmentSet) (err error) {
		at, _ := segmentsIn(next.manifest, c.First, c.End)
		s.unlisted.keep()
		next.horizon, next.installed = max(next.horizon, s.horizon), next.installed[1:]
		w.obsolete = append(w.obsolete, slices.DeleteFunc(c.items(), func(item obsoleteSegment) bool { return used[item.id] })...)
		if err := cmp.Or(w.delete(installedKey(c.Number)), w.replace(at, len(s.inputs), s.outputs, next)); err != nil {
			return err
		}
		next.history, err = w.changeHistory(nil, s.history)
		return err
	})
}

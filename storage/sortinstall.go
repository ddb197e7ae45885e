package storage

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"skein/storage/internal/compaction"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// install stores the id map of the finished run, and replaces the inputs by its members.
func (m *sortingMerge) install() (err error) {
	// Reads are no longer exact below a discarded row, a discarded column or a forgotten commit timestamp.
	horizon := max(m.discarded, m.cut.horizonAfterRewrite(m.inputs...))
	if m.run.members != nil { // There are none if all rows were left out.
		commits, forgotten := manifest.CoalesceByID(m.commits, m.cut.times)
		run, parts := m.run.builder.Finish(commits)
		run.ID, err = m.output.store(parts)
		if err != nil {
			return err
		}
		horizon = max(horizon, forgotten)
	}
	// The switch blocks Apply while it carries over the latest deletes. An attempt that finds many of them gives up, and the
	// next one carries them over without the lock. The last attempt takes any number, so that the merge ends.
	for _, most := range []int{segment.BlockRows, segment.BlockRows, math.MaxInt} {
		if err = m.switchTo(horizon, most); !errors.Is(err, errManyDeletes) {
			break
		}
	}
	return err
}

var errManyDeletes = errors.New("many rows were deleted just before the switch")

// switchTo publishes the run, unless more than the given number of rows are deleted while it waits for applyMu.
func (m *sortingMerge) switchTo(horizon uint64, mostDeletes int) (err error) {
	t := m.tablet
	// Most deletes are carried over here, while Apply goes on. The second call, under applyMu, gets only those since.
	if _, err := m.carryDeletes(t.views.current(), math.MaxInt); err != nil {
		return err
	}
	t.store.opts.fault(kv.FaultMerged)
	var notCarried error
	err = t.switchSegments(m.view, func(w *localWriter, next *segmentSet) (err error) {
		var at int
		if at, notCarried = m.carryDeletes(t.views.current(), mostDeletes); notCarried != nil {
			return errNoSwitch // Nothing is written yet, and any other error would stop the tablet.
		}
		m.output.keep()
		next.horizon = max(next.horizon, horizon)
		if err := w.replace(at, len(m.inputs), m.run.members, next); err != nil {
			return err
		}
		next.history, err = w.changeHistory(nil, m.history)
		return err
	})
	return errors.Join(err, notCarried)
}

// installPlain replaces inputs that are in order by one plain segment. A single one only has its order recorded.
func (m *sortingMerge) installPlain() error {
	if len(m.inputs) > 1 {
		plain := newMerge(m.inputs, m.cut.moved, m.cut.expired)
		plain.order = m.in.order
		return m.tablet.compactor.rewrite(m.view, &m.cut, plain, m.defaults)
	}
	return m.tablet.switchSegments(m.view, func(w *localWriter, next *segmentSet) error {
		at, current := locateInputs(next.manifest, m.inputs)
		if !current {
			return errNoSwitch
		}
		entry := *next.manifest[at]
		entry.Order, next.manifest = m.in.order, slices.Clone(next.manifest)
		next.manifest[at] = &entry
		return w.set(manifestKey(entry.Key()), entry.Encode())
	})
}

// deletedRow is a row that was deleted during a merge.
type deletedRow struct{ id, ts uint64 }

// carryDeletes gives the members a tombstone for each row that is deleted in a later view, and was not in m.inputs. It returns
// the index of the first input in that view's manifest.
//
// It fails with errNoSwitch if the inputs were truncated or replaced, or have lost so many rows that the members would be
// rewritten. It fails with errManyDeletes if more than most rows are to be marked.
func (m *sortingMerge) carryDeletes(v *view, most int) (at int, err error) {
	at, current := locateInputs(v.manifest, m.inputs)
	if !current || v.instance != m.view.instance {
		return 0, errNoSwitch
	}
	later := v.manifest[at : at+len(m.inputs)]
	deleted := 0
	for i, s := range later {
		deleted += m.inputs[i].LiveRows() - s.LiveRows()
	}
	switch {
	case deleted > max(m.size.Rows/compaction.DeadShare, segment.MaxRows):
		return 0, errNoSwitch
	case deleted > most:
		return 0, errManyDeletes
	}
	var rows []deletedRow
	for i, s := range later {
		if rows, err = m.appendDeleted(rows, m.inputs[i].Deletes, s); err != nil {
			return 0, err
		}
		// Marking in batches bounds the memory, and still searches the members for many ids at once.
		fullBatch, lastInput := len(rows) >= segment.MaxRows, i == len(later)-1
		if fullBatch || lastInput && len(rows) > 0 {
			if err := m.markDeleted(rows); err != nil {
				return 0, err
			}
			rows = rows[:0]
		}
	}
	m.inputs = later // The next call carries over only newer deletes.
	return at, nil
}

// appendDeleted appends the deleted rows of a segment that an earlier bitmap lacks.
func (m *sortingMerge) appendDeleted(rows []deletedRow, earlier *manifest.DeleteBitmap, s *manifest.Entry) (_ []deletedRow, err error) {
	if earlier == s.Deletes { // A delete replaces the bitmap, and never changes it.
		return rows, nil
	}
	var ids []int64
	first := 0 // the position of the row whose id is ids[0]
	s.Deletes.Each(func(d manifest.Tombstone) {
		row := int(d.Row)
		if _, known := earlier.DeletedAt(row); known || err != nil {
			return
		}
		if row >= first+len(ids) { // Tombstones ascend by position, so one read of a block serves the next ones too.
			first = row
			ids, err = s.ReadIDs(m.in.reader, ids[:0], row, min(row+segment.BlockRows, s.Meta.Rows))
		}
		if err == nil {
			rows = append(rows, deletedRow{uint64(ids[row-first]), d.TS})
		}
	})
	return rows, err
}

// markDeleted finds rows in the members by their ids, and adds their tombstones. No reader sees the members yet, so they may change.
func (m *sortingMerge) markDeleted(rows []deletedRow) error {
	slices.SortFunc(rows, func(a, b deletedRow) int { return cmp.Compare(a.id, b.id) })
	ids := make([]uint64, len(rows))
	for i, r := range rows {
		ids[i] = r.id
	}
	places, err := manifest.Places(m.in.reader, m.run.members, ids)
	if err != nil {
		return err
	}
	added := make([][]manifest.Tombstone, len(m.run.members))
	for i, p := range places {
		if p.Segment < 0 {
			return fmt.Errorf("a sorted run lacks row %d of its input", ids[i])
		}
		added[p.Segment] = append(added[p.Segment], manifest.Tombstone{Row: uint32(p.Row), TS: rows[i].ts})
	}
	for i, marks := range added {
		if member := m.run.members[i]; marks != nil {
			member.Deletes.Each(func(d manifest.Tombstone) { marks = append(marks, d) })
			slices.SortFunc(marks, func(a, b manifest.Tombstone) int { return cmp.Compare(a.Row, b.Row) })
			member.Deletes = manifest.NewDeleteBitmap(member.Meta.Rows, marks)
		}
	}
	return nil
}

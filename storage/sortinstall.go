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

// install replaces the inputs by the run.
func (m *sortingMerge) install() (err error) {
	horizon := max(m.discarded, m.cut.horizonAfterRewrite(m.inputs...))
	if m.run.members != nil {
		commits, forgotten := manifest.CoalesceByID(m.commits, m.cut.times)
		run, parts := m.run.builder.Finish(commits)
		run.ID, err = m.output.store(parts)
		if err != nil {
			return err
		}
		horizon = max(horizon, forgotten)
	}
	// Apply waits for the deletes that are carried over during the switch, so only the last attempt takes many.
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
	if _, err := m.carryDeletes(t.views.current(), math.MaxInt); err != nil {
		return err
	}
	t.store.opts.fault(kv.FaultMerged)
	var unread error
	err = t.switchSegments(m.view, func(w *localWriter, next *segmentSet) (err error) {
		var at int
		if at, unread = m.carryDeletes(t.views.current(), mostDeletes); unread != nil {
			return errNoSwitch
		}
		m.output.keep()
		next.horizon = max(next.horizon, horizon)
		if err := w.replace(at, len(m.inputs), m.run.members, next); err != nil {
			return err
		}
		next.history, err = w.changeHistory(nil, m.history)
		return err
	})
	return errors.Join(err, unread)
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

// carryDeletes gives the members the deletes that the inputs have in a later view, and returns the inputs' place there.
// It fails with errNoSwitch if they were truncated or replaced, or have lost so many rows that the members would be rewritten.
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
		if len(rows) >= segment.MaxRows || i == len(later)-1 && len(rows) > 0 {
			if err := m.markDeleted(rows); err != nil {
				return 0, err
			}
			rows = rows[:0]
		}
	}
	m.inputs = later
	return at, nil
}

// appendDeleted appends the deleted rows of a segment that an earlier bitmap lacks.
func (m *sortingMerge) appendDeleted(rows []deletedRow, earlier *manifest.DeleteBitmap, s *manifest.Entry) (_ []deletedRow, err error) {
	if earlier == s.Deletes {
		return rows, nil
	}
	var ids []int64
	first := 0 // the position of ids
	s.Deletes.Each(func(d manifest.Tombstone) {
		row := int(d.Row)
		if _, known := earlier.DeletedAt(row); known || err != nil {
			return
		}
		if row >= first+len(ids) {
			first = row
			ids, err = s.ReadIDs(m.in.reader, ids[:0], row, min(row+segment.BlockRows, s.Meta.Rows))
		}
		if err == nil {
			rows = append(rows, deletedRow{uint64(ids[row-first]), d.TS})
		}
	})
	return rows, err
}

// markDeleted adds tombstones to the members, which no reader sees yet.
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

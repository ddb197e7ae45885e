package storage

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"skein/storage/internal/chunks"
	"skein/storage/internal/compaction"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// deleteCarrier replaces adjacent segments by others that have their rows in other places. Log entries go on deleting rows of the
// inputs meanwhile, so it finds those rows in the outputs by their ids.
type deleteCarrier struct {
	tablet  *Tablet
	view    *view // of the inputs
	reader  *chunks.Reader
	inputs  []*manifest.Entry // with the deletes that the outputs have
	outputs []*manifest.Entry
}

// switchSegments is Tablet.switchSegments, and gives the outputs all deletes before it calls change.
func (c *deleteCarrier) switchSegments(change func(w *localWriter, next *segmentSet) error) (err error) {
	// The switch blocks Apply while it carries over the latest deletes. An attempt that finds many of them gives up, and the
	// next one carries them over without the lock. The last attempt takes any number, so that the merge ends.
	for _, most := range []int{segment.BlockRows, segment.BlockRows, math.MaxInt} {
		if err = c.trySwitch(most, change); !errors.Is(err, errManyDeletes) {
			break
		}
	}
	return err
}

var errManyDeletes = errors.New("many rows were deleted just before the switch")

// trySwitch gives up if more than the given number of rows are deleted while it waits for applyMu.
func (c *deleteCarrier) trySwitch(mostDeletes int, change func(w *localWriter, next *segmentSet) error) error {
	t := c.tablet
	// Most deletes are carried over here, while Apply goes on. The second call, under applyMu, gets only those since.
	if err := c.carryDeletes(t.views.current(), math.MaxInt); err != nil {
		return err
	}
	t.store.opts.fault(kv.FaultMerged)
	var notCarried error
	err := t.switchSegments(c.view, func(w *localWriter, next *segmentSet) error {
		if notCarried = c.carryDeletes(t.views.current(), mostDeletes); notCarried != nil {
			return errNoSwitch // Nothing is written yet, and any other error would stop the tablet.
		}
		return change(w, next)
	})
	return errors.Join(err, notCarried)
}

// deletedRow is a row that was deleted during a merge.
type deletedRow struct{ id, ts uint64 }

// carryDeletes gives the outputs a tombstone for each row that is deleted in a later view, and was not in c.inputs.
//
// It fails with errNoSwitch if the inputs were truncated or replaced, or have lost so many rows that the outputs would be
// rewritten. It fails with errManyDeletes if more than most rows are to be marked.
func (c *deleteCarrier) carryDeletes(v *view, most int) (err error) {
	if len(c.inputs) == 0 {
		return nil
	}
	at, current := locateInputs(v.manifest, c.inputs)
	if !current || v.instance != c.view.instance {
		return errNoSwitch
	}
	later := v.manifest[at : at+len(c.inputs)]
	deleted := 0
	for i, s := range later {
		deleted += c.inputs[i].LiveRows() - s.LiveRows()
	}
	switch {
	case deleted > max(manifest.StoredRows(later)/compaction.DeadShare, segment.MaxRows):
		return errNoSwitch
	case deleted > most:
		return errManyDeletes
	}
	var rows []deletedRow
	for i, s := range later {
		if rows, err = c.appendDeleted(rows, c.inputs[i].Deletes, s); err != nil {
			return err
		}
		// Marking in batches bounds the memory, and still searches the outputs for many ids at once.
		fullBatch, lastInput := len(rows) >= segment.MaxRows, i == len(later)-1
		if fullBatch || lastInput && len(rows) > 0 {
			if err := c.markDeleted(rows); err != nil {
				return err
			}
			rows = rows[:0]
		}
	}
	c.inputs = later // The next call carries over only newer deletes.
	return nil
}

// appendDeleted appends the deleted rows of a segment that an earlier bitmap lacks.
func (c *deleteCarrier) appendDeleted(rows []deletedRow, earlier *manifest.DeleteBitmap, s *manifest.Entry) (_ []deletedRow, err error) {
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
			ids, err = s.ReadIDs(c.reader, ids[:0], row, min(row+segment.BlockRows, s.Meta.Rows))
		}
		if err == nil {
			rows = append(rows, deletedRow{uint64(ids[row-first]), d.TS})
		}
	})
	return rows, err
}

// markDeleted finds rows in the outputs by their ids, and adds their tombstones. No reader sees the outputs yet, so they may change.
func (c *deleteCarrier) markDeleted(rows []deletedRow) error {
	slices.SortFunc(rows, func(a, b deletedRow) int { return cmp.Compare(a.id, b.id) })
	ids := make([]uint64, len(rows))
	for i, r := range rows {
		ids[i] = r.id
	}
	places, err := manifest.Places(c.reader, c.outputs, ids)
	if err != nil {
		return err
	}
	added := make([][]manifest.Tombstone, len(c.outputs))
	for i, p := range places {
		if p.Segment < 0 {
			return fmt.Errorf("the output of a merge lacks row %d of its input", ids[i])
		}
		added[p.Segment] = append(added[p.Segment], manifest.Tombstone{Row: uint32(p.Row), TS: rows[i].ts})
	}
	for i, marks := range added {
		if member := c.outputs[i]; marks != nil {
			member.Deletes.Each(func(d manifest.Tombstone) { marks = append(marks, d) })
			slices.SortFunc(marks, func(a, b manifest.Tombstone) int { return cmp.Compare(a.Row, b.Row) })
			member.Deletes = manifest.NewDeleteBitmap(member.Meta.Rows, marks)
		}
	}
	return nil
}

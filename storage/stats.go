package storage

import (
	"cmp"

	"skein/catalog"
	"skein/internal/base/hll"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// Stats describes the data of a snapshot for the planner. Columns are in table
// order. Numbers cover whole segments, so they may include a few rows that are
// too new for the snapshot or deleted; Rows does not.
type Stats struct {
	Rows     uint64
	Bytes    uint64 // encoded
	Segments int
	Columns  []ColumnStats
	// Sketches has, by column id, the sketches that Distinct comes from. They must not be modified.
	Sketches map[int]*hll.Sketch
}

// Revision identifies the state that a tablet's sizes and statistics come from. Log entries that
// change no row, such as read leases, leave it equal.
type Revision struct {
	table    *catalog.Table
	manifest **manifest.Entry
	history  **manifest.HistorySegment

	segments, historySegments           int
	instance, horizon, lastTS, analyses uint64
}

// Revision returns the current revision, which is not the zero value.
func (t *Tablet) Revision() Revision {
	v := t.views.current()
	r := Revision{
		table: t.Table(), segments: len(v.manifest), historySegments: len(v.history.segments),
		instance: v.instance, horizon: v.horizon, lastTS: v.lastTS, analyses: t.sketches.analyses.Load(),
	}
	// Neither list is changed in place, so its address and length identify its content.
	if r.segments > 0 {
		r.manifest = &v.manifest[0]
	}
	if r.historySegments > 0 {
		r.history = &v.history.segments[0]
	}
	return r
}

// RowIDs returns the lowest row id of the segments with live rows, and the id after the highest.
// Both are 0 if there is no such segment.
func (t *Tablet) RowIDs() (first, end uint64) {
	for _, seg := range t.views.current().manifest {
		if seg.LiveRows() == 0 {
			continue
		}
		if end == 0 {
			first = seg.FirstRow
		}
		end = max(end, seg.LastRow()+1)
	}
	return first, end
}

// ColumnStats describes one column. Min and Max bound its values in the forms
// catalog.AppendKeyValue takes; nil is unknown. Bounds of long strings may lie
// outside the values.
type ColumnStats struct {
	Nulls uint64
	Bytes uint64 // encoded
	// Weight is about what Bytes would be with only bit-packing and LZ4. It says more of the work to read the values.
	Weight uint64
	// Distinct estimates how many different values there are, within a few
	// percent; 0 is unknown.
	Distinct uint64
	Min, Max any
	// MinKey and MaxKey are the same as encoded keys, empty for unknown.
	MinKey, MaxKey []byte
	// Frequent are at most 16 values that one row in a hundred has, or more, the
	// most frequent first. Their keys must not be modified.
	Frequent []segment.FrequentValue
}

// Stats computes statistics from segment metadata and sketches. It reads the sketches of new segments from disk.
func (s *Snapshot) Stats() Stats {
	table := s.tablet.Table()
	out := Stats{Rows: s.Rows(), Segments: len(s.segments()), Columns: make([]ColumnStats, len(table.Columns))}
	sketched := s.sketched()
	out.Sketches = make(map[int]*hll.Sketch, len(sketched))
	analyzed := s.tablet.sketches.analyzed()
	for c := range table.Columns {
		col := &out.Columns[c]
		id, physical := table.ColumnID(c), catalog.PhysicalType(table.Columns[c].Type)
		var z segment.ZoneMap
		known := true
		for _, seg := range s.segments() {
			at := seg.Meta.ColumnIndex(id)
			if at < 0 {
				known = false
				continue
			}
			live := cmp.Or(analyzed[seg.ID], seg.Meta)
			m := &live.Columns[at]
			if live == seg.Meta {
				col.Nulls += withoutHoles(seg, uint64(m.Nulls))
			} else {
				col.Nulls += uint64(m.Nulls)
			}
			col.Bytes += withoutHoles(seg, uint64(seg.Meta.Columns[at].Chunk.Size))
			col.Weight += withoutHoles(seg, uint64(seg.Meta.Columns[at].Weight(physical, seg.Meta.Rows)))
			if m.Nulls == live.Rows {
				continue
			}
			m = m.BoundsAs(table.Columns[c].Type)
			if known = known && m != nil && m.Zone.HasMin(); !known {
				continue
			}
			if !z.HasMin() {
				z = m.Zone
				continue
			}
			z.Extend(&m.Zone)
		}
		if known {
			col.Min, col.Max = z.Bounds(table.Columns[c])
			col.MinKey, col.MaxKey = encodedBound(table.Columns[c], col.Min), encodedBound(table.Columns[c], col.Max)
		}
		col.Distinct = min(sketched[id].distinct, out.Rows)
		if sketch := sketched[id].sketch; sketch != nil && out.Rows > 0 {
			out.Sketches[id] = sketch.Sketch()
		}
		col.Frequent = sketched[id].as(physical).frequentOf(out.Rows)
		out.Bytes += col.Bytes
	}
	return out
}

// withoutHoles scales a figure of a derived segment to its live rows, if those are the lesser part.
// The segment that it shares its chunks with counts the others.
func withoutHoles(seg *manifest.Entry, n uint64) uint64 {
	live, rows := uint64(seg.LiveRows()), uint64(seg.Meta.Rows)
	if seg.Meta.Shared == nil || live == 0 || 2*live > rows {
		return n
	}
	return (n*live + rows - 1) / rows
}

// encodedBound is a bound as a key, empty for none.
func encodedBound(c catalog.Column, value any) []byte {
	if value == nil {
		return nil
	}
	key, err := catalog.AppendKeyValue(nil, c.Type, value)
	if err != nil {
		return nil // an unknown bound does no harm
	}
	return key
}

package storage

import (
	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/storage/internal/encoding"
	"skein/storage/internal/resident"
	"skein/storage/internal/segment"
)

// This file connects resident segments to a tablet. Package resident states their invariants.

// residentBytes bounds the resident segments of a store.
func (o *Options) residentBytes() int64 { return o.CacheBytes / 4 * 3 }

// ResidentSlot is room in memory for one segment of a temporary table.
type ResidentSlot struct{ slot *resident.Slot }

// ReserveResident returns room for rows that take some bytes as batches. It returns nil if the rows must be stored. The
// caller must close the slot once it has staged the placeholder, or has failed to.
//
// The answer depends on the free memory, so it does not suit a write whose transaction may get the same rows twice.
func (t *Tablet) ReserveResident(bytes int64) *ResidentSlot {
	s, table := t.store, t.Table()
	endsWithProcess := s.opts.LocalSessions && table.Temporary != nil
	// The replay of a log compares keys, which a placeholder lacks. Sorting rewrites the rows at once.
	needsValues := len(table.PrimaryKey) > 0 || len(table.SortKey) > 0
	if !endsWithProcess || needsValues || s.format() == encoding.Unblocked || bytes < int64(threshold.ResidentBytes.Int()) {
		return nil
	}
	slot := s.resident.Reserve(t.id, bytes)
	if slot == nil {
		return nil
	}
	return &ResidentSlot{slot}
}

// Encode keeps the selected rows of the batches in the slot, and returns the segment to stage in their place. It calls
// yield between its steps.
func (r *ResidentSlot) Encode(table *catalog.Table, batches []*columnar.Batch, yield func()) (*Segment, error) {
	rows, err := segment.EncodePlain(table, batches, yield)
	if err != nil {
		return nil, err
	}
	return r.slot.Fill(rows)
}

// Close frees the slot, unless the tablet has taken its rows. A nil slot may be closed.
func (r *ResidentSlot) Close() {
	if r != nil {
		r.slot.Close()
	}
}

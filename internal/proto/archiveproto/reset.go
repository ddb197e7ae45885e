package archiveproto

import (
	"math"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/sequences"
)

// Reset is a change of a sequence other than the allocation of further values: it was set, restarted, altered or
// dropped, or it has cycled. Between two resets, a sequence only moves forward.
type Reset struct {
	// Position is the furthest since the previous reset.
	Position
	// Requested is the moment of the command, and Committed is that of its timestamp, which may lie ahead of the clocks.
	// In between, a row may have a value from before or after the reset.
	Requested int64 `json:"requested"`
	Committed int64 `json:"committed"`
}

// maxResets bounds the resets of one sequence in a result of LimitResets.
const maxResets = 8

// LimitResets merges the oldest resets of each sequence that has too many. PlaceAll may then place it further ahead.
// The resets of a sequence are oldest first, here as everywhere.
func LimitResets(resets []Reset) (kept []Reset) {
	left, merged := map[catalog.SequenceID]int{}, map[catalog.SequenceID]Position{}
	for _, r := range resets {
		left[r.ID]++
	}
	for _, r := range resets {
		r.Position = r.Merge(merged[r.ID])
		left[r.ID]--
		if left[r.ID] >= maxResets {
			merged[r.ID] = r.Position
			continue
		}
		delete(merged, r.ID)
		kept = append(kept, r)
	}
	return kept
}

// PlaceAll takes sequences as they were defined at a moment, and returns them at or beyond their positions of then.
// latest has their positions at some later time, and resets must have all resets up to that time since the moment.
//
// Positions after later resets count too, because a node with a slow clock may have committed their values before the
// moment. They do not count if they would leave the sequence without a value.
func PlaceAll(defined []*metastore.SequenceState, moment int64, resets []Reset, latest map[catalog.SequenceID]Position) []*metastore.SequenceState {
	later := map[catalog.SequenceID][]Reset{}
	for _, r := range resets {
		if r.Committed > moment {
			later[r.ID] = append(later[r.ID], r)
		}
	}
	placed := slices.Clone(defined)
	for i, q := range defined {
		var furthest Position
		began := int64(math.MinInt64)
		for _, r := range append(later[q.ID], Reset{Position: latest[q.ID]}) {
			if began <= moment || !AtEnd(r.place(q)) {
				furthest = furthest.Merge(r.Position)
			}
			began = r.Requested
		}
		placed[i] = furthest.place(q)
	}
	return placed
}

// AtEnd reports whether a sequence has given out the last value of its range.
func AtEnd(q *metastore.SequenceState) bool {
	trial := *q
	trial.Cycle = false
	_, err := sequences.Allocate(&trial, 1)
	return err != nil
}

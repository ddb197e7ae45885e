package archiveproto

import (
	"math/rand/v2"
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
)

func upTo(last int64) Position {
	return Position{ID: 1, Up: Bound{Valid: true, Last: last, Called: true}}
}

// placedAt returns the position of a sequence that ends at 100.
func placedAt(moment int64, resets []Reset, latest int64) int64 {
	q := &metastore.SequenceState{}
	q.ID, q.Increment, q.Max = 1, 1, 100
	return PlaceAll([]*metastore.SequenceState{q}, moment, resets, map[catalog.SequenceID]Position{1: upTo(latest)})[0].Last
}

func TestOnlyAResetOfTheMomentExhaustsASequence(t *testing.T) {
	resets := []Reset{{upTo(7), 10, 12}, {upTo(100), 20, 22}, {upTo(3), 30, 30}, {upTo(5), 40, 40}}
	for moment, want := range map[int64]int64{9: 7, 10: 100, 21: 100, 22: 5, 39: 5, 40: 100} {
		if got := placedAt(moment, resets, 5000); got != want {
			t.Errorf("at %d: %d, want %d", moment, got, want)
		}
	}
}

func TestLimitedResetsLeaveNoSequenceBehind(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		var resets []Reset
		for i := range int64(3 * maxResets) {
			resets = append(resets, Reset{upTo(random.Int64N(110)), i + 1, i + 1})
		}
		limited := LimitResets(resets)
		if len(limited) != maxResets {
			t.Fatalf("%d resets are left", len(limited))
		}
		for _, r := range resets {
			if got := placedAt(r.Requested-1, limited, 1); got < min(r.Up.Last, 100) {
				t.Fatalf("%d before %+v", got, r)
			}
		}
	}
}

package system

import (
	"testing"

	"skein/internal/metastore"
)

func TestFrozenXIDFollowsTheNumbers(t *testing.T) {
	for latest, want := range map[uint64]uint32{
		0:                     metastore.FirstNormalXID,
		frozenLag + 1:         metastore.FirstNormalXID,
		300_000_000:           300_000_000 - frozenLag,
		1<<32 + 5:             1<<32 + 5 - frozenLag,
		1<<32 + frozenLag + 1: metastore.FirstNormalXID,
		1<<32 + frozenLag + 9: 9,
	} {
		if got := frozenXID(&State{Meta: &metastore.MetaSnapshot{}, LatestNumber: latest}); got != want {
			t.Errorf("after number %d: got %d, want %d", latest, got, want)
		}
	}
}

package compat

import "testing"

func TestRehearsalIsOneAhead(t *testing.T) {
	if int(Rehearsal) != Version+1 {
		t.Errorf("Rehearsal is %d; raise it with the version, to %d", Rehearsal, Version+1)
	}
}

func TestOnlyRollingVersionsAreAdjacent(t *testing.T) {
	for peer, want := range map[int]bool{Unannounced: false, FirstRolling - 1: false, Version: true, Version + 1: true, Version + 2: false} {
		if Adjacent(peer) != want {
			t.Errorf("Adjacent(%d) is not %v", peer, want)
		}
	}
}

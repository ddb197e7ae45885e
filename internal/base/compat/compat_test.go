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

func TestBuildAheadOfTheCluster(t *testing.T) {
	for _, c := range []struct {
		cluster      Cluster
		announced    int
		withPrevious bool
	}{
		{Cluster{}, Version, true},
		{Cluster{Version - 2, Version - 2}, Version - 1, false},
		{Cluster{Version - 2, Version - 1}, Version - 1, true},
		{Cluster{Version - 1, Version - 1}, Version, true},
		{Cluster{Version - 1, Version}, Version, true},
	} {
		if got := c.cluster.Announced(); got != c.announced || c.cluster.Admit("a node", got) != nil {
			t.Errorf("%+v: announces %d, want %d: %v", c.cluster, got, c.announced, c.cluster.Admit("a node", got))
		}
		if !c.cluster.WorksWith(Version) || c.cluster.WorksWith(Version-2) || c.cluster.WorksWith(Version-1) != c.withPrevious {
			t.Errorf("%+v: works with the wrong peers", c.cluster)
		}
	}
}

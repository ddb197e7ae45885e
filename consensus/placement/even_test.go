package placement

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"skein/catalog"
)

// spreadOut carries out plans and cuts until neither has a step.
func spreadOut(t *rapid.T, list []Node, tablets []Tablet) []Tablet {
	var ids []catalog.NodeID
	for _, n := range list {
		ids = append(ids, n.ID)
	}
	for range 10 {
		tablets = settle(t, list, tablets, func(Plan) {})
		cuts := Cuts(ids, slices.DeleteFunc(slices.Clone(tablets), func(t Tablet) bool { return t.Set == 0 }))
		if len(cuts) == 0 {
			return tablets
		}
		for _, cut := range cuts {
			at := slices.IndexFunc(tablets, func(t Tablet) bool { return t.ID == cut.Tablet })
			piece := tablets[at]
			if piece.Weight = int64(float64(piece.Weight) * cut.Fraction); cut.Parts > 0 {
				piece.Weight = tablets[at].Weight / int64(cut.Parts)
			}
			for range max(cut.Parts-1, 1) {
				piece.ID = catalog.TabletID(1000 + len(tablets))
				tablets[at].Weight -= piece.Weight
				tablets = append(tablets, piece)
			}
		}
	}
	t.Fatalf("cuts do not come to an end: %+v", tablets)
	return nil
}

// wantEven checks that every node leads a part of set 1, and none more than MostShare.
func wantEven(t *rapid.T, nodes int, tablets []Tablet) {
	led, total := make([]int64, nodes), int64(0)
	for _, tablet := range tablets {
		if tablet.Set == 1 {
			led[tablet.Leader-1] += tablet.Weight
			total += tablet.Weight
		}
	}
	if slices.Min(led) == 0 || float64(slices.Max(led))*float64(nodes) > (MostShare+0.01)*float64(total) {
		t.Fatalf("the nodes lead %v: %+v", led, tablets)
	}
}

func drawReplicas(t *rapid.T, list []Node, n int) []catalog.NodeID {
	var ids []catalog.NodeID
	for _, node := range rapid.Permutation(list).Draw(t, "nodes")[:n] {
		ids = append(ids, node.ID)
	}
	return ids
}

// A table in any tablets becomes even among other tables, and again after each node that joins.
func TestTablesBecomeEven(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n, replicas := rapid.IntRange(2, 7).Draw(t, "nodes"), 1
		if n >= 3 && rapid.Bool().Draw(t, "replicated") {
			replicas = 3
		}
		zones := rapid.SampledFrom([][]string{nil, {"a", "b", "c"}}).Draw(t, "zones")
		var tablets []Tablet
		own := rapid.IntRange(1, n).Draw(t, "tablets")
		for i := range own + rapid.IntRange(0, 6).Draw(t, "others") {
			tablet := Tablet{ID: catalog.TabletID(i + 1), Replicas: drawReplicas(t, nodes(n), replicas), Bytes: rapid.Int64Range(0, 1<<28).Draw(t, "bytes")}
			if tablet.Leader = tablet.Replicas[0]; i < own {
				tablet.Set, tablet.Weight = 1, rapid.Int64Range(100_000, 2_000_000).Draw(t, "rows")
			}
			tablets = append(tablets, tablet)
		}
		tablets = spreadOut(t, nodes(n, zones...), tablets)
		wantEven(t, n, tablets)
		for range rapid.IntRange(1, 2).Draw(t, "joins") {
			before := len(tablets)
			n++
			tablets = spreadOut(t, nodes(n, zones...), tablets)
			wantEven(t, n, tablets)
			if len(tablets) > before+n {
				t.Fatalf("node %d has added %d tablets", n, len(tablets)-before)
			}
		}
	})
}

// Units that lie anywhere come together and stay even, also when a node joins or drains.
func TestUnitsComeTogether(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n, replicas := rapid.IntRange(2, 8).Draw(t, "nodes"), 1
		if n >= 4 && rapid.Bool().Draw(t, "replicated") {
			replicas = 3
		}
		list := nodes(n, rapid.SampledFrom([][]string{nil, {"a", "b", "c"}}).Draw(t, "zones")...)
		var tablets []Tablet
		for i := range n * rapid.IntRange(2, 4).Draw(t, "tables") {
			tablet := Tablet{ID: catalog.TabletID(i + 1), Replicas: drawReplicas(t, list, replicas), Bytes: rapid.Int64Range(0, 1<<28).Draw(t, "bytes")}
			if tablet.Leader = tablet.Replicas[0]; i < n {
				tablet.Set, tablet.Weight = 1, int64(256*(i+1)/n-256*i/n)
			} else {
				tablet.Anchor = catalog.TabletID(i%n + 1)
			}
			tablets = append(tablets, tablet)
		}
		together := func() {
			tablets = settle(t, list, tablets, func(Plan) {})
			for _, member := range tablets[n:] {
				anchor := tablets[member.Anchor-1]
				if member.Leader != anchor.Leader || !slices.Equal(slices.Sorted(slices.Values(member.Replicas)), slices.Sorted(slices.Values(anchor.Replicas))) {
					t.Fatalf("%+v is apart from %+v", member, anchor)
				}
			}
		}
		together()
		wantEven(t, n, tablets)
		list = append(list, Node{ID: catalog.NodeID(n + 1), Takes: true, Keeps: true})
		together()
		list[0].Takes, list[0].Keeps = false, false
		together()
		if replicaCost, _ := counts(tablets); replicaCost[1] > 0 {
			t.Fatalf("the drained node has %d replicas", replicaCost[1])
		}
	})
}

// Node 3 has no replica of what node 1 leads, and gets a leadership without a copy.
func TestLeadershipsAreRelayed(t *testing.T) {
	plan := Make(nodes(3), []Tablet{
		{ID: 1, Replicas: []catalog.NodeID{1, 2}, Leader: 1, Set: 1, Weight: 100},
		{ID: 2, Replicas: []catalog.NodeID{1, 2}, Leader: 1, Set: 1, Weight: 100, Fixed: true},
		{ID: 3, Replicas: []catalog.NodeID{2, 3}, Leader: 2, Set: 1, Weight: 100},
	}, limits)
	if want := []Move{{1, 1, 2, Lead}, {3, 2, 3, Lead}}; !slices.Equal(plan.Transfers, want) || len(plan.Moves) > 0 {
		t.Errorf("%+v, want transfers %v", plan, want)
	}
}

// The members of a unit wait for their anchor's new node, although another one is free.
func TestUnitsAreEvacuatedTogether(t *testing.T) {
	list, tablets := nodes(3), tabletsOn(3, 1)
	list[0].Takes, list[0].Keeps = false, false
	tablets[1].Anchor, tablets[2].Anchor = 100, 100
	plan := Make(list, tablets, limits)
	if want := []Move{{100, 1, 2, Evacuate}, {101, 1, 2, Evacuate}}; !slices.Equal(plan.Moves, want) || len(plan.Stuck) > 0 {
		t.Errorf("%+v, want moves %v", plan, want)
	}
}

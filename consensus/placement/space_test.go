package placement

import (
	"reflect"
	"testing"

	"skein/catalog"
)

func TestPlansHeedFreeSpace(t *testing.T) {
	const mib = 1 << 20
	node := func(id catalog.NodeID, room int64) Node {
		return Node{ID: id, Takes: true, Keeps: true, Capacity: 1 << 40, Measured: true, Room: room * mib, Low: room < -64}
	}
	tablet := func(id catalog.TabletID, size int64, replicas ...catalog.NodeID) Tablet {
		return Tablet{ID: id, Replicas: replicas, Leader: replicas[0], Bytes: size * mib, Needs: 3 * size * mib}
	}
	twins := []Tablet{tablet(1, 20, 1), tablet(2, 20, 1)}
	for name, c := range map[string]struct {
		nodes   []Node
		tablets []Tablet
		want    Plan
	}{
		"the largest that fits leaves first": {
			[]Node{node(1, -100), node(2, 100)}, []Tablet{tablet(1, 10, 1), tablet(2, 30, 1), tablet(3, 40, 1)},
			Plan{Moves: []Move{{Tablet: 2, From: 1, To: 2, Reason: Relieve}}},
		},
		"no other node has room":    {[]Node{node(1, -100), node(2, -100)}, twins, Plan{}},
		"a relieved node gets none": {[]Node{node(1, 1000), node(2, 200)}, twins, Plan{}},
		"a node with headroom does": {[]Node{node(1, 1000), node(2, 400)}, twins, Plan{Moves: []Move{{Tablet: 1, From: 1, To: 2, Reason: Even}}}},
		"a low node gets no leadership": {
			[]Node{node(1, 1000), node(2, -100)}, []Tablet{tablet(1, 20, 1, 2), tablet(2, 20, 1, 2)}, Plan{},
		},
		"a surplus replica leaves the low node": {
			[]Node{node(1, -100), node(2, 1000)}, []Tablet{{ID: 1, Replicas: []catalog.NodeID{1, 2}, Leader: 1, Want: 1}},
			Plan{Moves: []Move{{Tablet: 1, From: 1, Reason: Resize}}},
		},
	} {
		if got := Make(c.nodes, c.tablets, Limits{Moves: 4, PerNode: 4, Transfers: 4}); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

package scheduler

import (
	"testing"

	"skein/catalog"
	"skein/consensus/placement"
)

func TestCouldSpread(t *testing.T) {
	tablet := &catalog.Tablet{Replicas: []catalog.Replica{{Node: 1}, {Node: 2}, {Node: 3}}}
	// Each letter is the zone of a node. The node in zone x takes no replicas.
	for zones, want := range map[string]bool{"aaaa": false, "aabb": false, "aabc": true, "aaab": true, "abcd": false, "aabx": false} {
		var nodes []placement.Node
		for i, zone := range zones {
			nodes = append(nodes, placement.Node{ID: catalog.NodeID(i + 1), Zone: string(zone), Takes: zone != 'x', Keeps: true})
		}
		if got := couldSpread(nodes, tablet); got != want {
			t.Errorf("zones %s: %v", zones, got)
		}
	}
}

package sweep

import (
	"testing"

	"skein/catalog"
	"skein/internal/proto/consistency"
)

// The sweep would otherwise report a deleted object as missing while a new replica replays the log.
func TestStaleReplicaNamesNoObject(t *testing.T) {
	v := &survey{
		Layout:  Layout{Tablets: map[catalog.TabletID][]catalog.NodeID{100: {1, 2, 3}}},
		settled: map[replica]uint64{{100, 1}: 3, {100, 2}: 1},
		held:    map[string]holding{},
	}
	v.addHeld(1, []consistency.Object{{Tablet: 100, Name: "current", Size: 1}})
	v.addHeld(2, []consistency.Object{{Tablet: 100, Name: "returned", Size: 1}})
	if !v.names("current") || v.names("returned") {
		t.Errorf("the current object is named: %t, and the returned one: %t", v.names("current"), v.names("returned"))
	}
}

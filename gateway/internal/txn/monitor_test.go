package txn

import "testing"

func TestEachCycleHasOneVictim(t *testing.T) {
	// a, b and c wait in a circle, d and e for each other, and f for both circles.
	graph := waitGraph{"a": {"c"}, "c": {"b"}, "b": {"a"}, "d": {"e"}, "e": {"d", "z"}, "f": {"a", "d"}}
	victims := ""
	for _, id := range "abcdefz" {
		if graph.isVictim(string(id)) {
			victims += string(id)
		}
	}
	if victims != "ce" {
		t.Errorf("the victims are %q", victims)
	}
}

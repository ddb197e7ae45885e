package consensus

import (
	"slices"
	"testing"
)

func TestLeadershipsOfAHost(t *testing.T) {
	h := newFakeHost(t)
	led, followed := h.addReplica(1, 3, 1), h.addReplica(2, 3, 2)
	h.addReplica(3, 1, 1) // Nobody could take over.
	h.addReplica(4, 3, 0)
	stopWith(h.addReplica(5, 3, 1), errVolumeFull)
	h.registry.Remove(led.id, 2)

	if got := h.leaderships.led(false); len(got) != 1 || !slices.Equal(got[led.group], []uint64{3}) {
		t.Errorf("to hand over: %v", got)
	}
	if got := h.leaderships.ledBy(2); len(got) != 1 || !slices.Equal(got[followed.group], []uint64{1, 2, 3}) {
		t.Errorf("led by node 2: %v", got)
	}
}

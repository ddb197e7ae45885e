package consensus

import "skein/internal/base/invariants"

// applyOrder asserts that a state machine applies its log in order, and no entry that its store had when it opened.
// Only the state machine's Open and Update use it, which never run at the same time.
type applyOrder struct{ last uint64 }

func (o *applyOrder) assertNext(group, index uint64) {
	if !invariants.Enabled {
		return
	}
	if index <= o.last {
		invariants.Violated("group %d applies entry %d after entry %d", group, index, o.last)
	}
	o.last = index
}

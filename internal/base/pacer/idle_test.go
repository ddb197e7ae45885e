package pacer

import "testing"

func TestOnlyAnIdleHeapOfPointersIsReleased(t *testing.T) {
	const mib = 1 << 20
	for state, want := range map[heapState]bool{
		{allocated: mib, live: 200 * mib, scanned: 150 * mib, retained: 400 * mib}:       true,
		{allocated: 900 * mib, live: 200 * mib, scanned: 150 * mib, retained: 400 * mib}: false,
		{allocated: mib, live: 200 * mib, scanned: 10 * mib, retained: 400 * mib}:        false,
		{allocated: mib, live: 200 * mib, scanned: 150 * mib, retained: 230 * mib}:       false,
	} {
		if got := state.shouldRelease(heapState{}); got != want {
			t.Errorf("%+v is released: %t", state, got)
		}
	}
	if now := sampleHeap(); now.allocated == 0 || now.retained == 0 {
		t.Errorf("the sample is %+v", now)
	}
}

package harness

import "testing"

func TestChosenPortIsNotChosenAgain(t *testing.T) {
	start := nextPort.Load()
	first := FreePorts(t, 1)[0]
	nextPort.Store(start) // Another process may begin its search at the same port.
	if second := FreePorts(t, 1)[0]; second == first {
		t.Errorf("%s was chosen twice", first)
	}
	NoError(t, ListenAt(t, first).Close())
}

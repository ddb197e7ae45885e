package system

import (
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/proto/vitals"
)

func TestClockHealth(t *testing.T) {
	workers := func(offsets ...time.Duration) map[catalog.NodeID]time.Duration {
		all := map[catalog.NodeID]time.Duration{}
		for i, offset := range offsets {
			all[catalog.NodeID(i+1)] = offset
		}
		return all
	}
	for _, c := range []struct {
		clocks          vitals.Clocks
		status, summary string
		value           int64
	}{
		{vitals.Clocks{Workers: workers(0, 40*time.Millisecond, 0), Lead: time.Second}, statusOK, "The clocks agree.", 40},
		{vitals.Clocks{Workers: workers(0, -30*time.Second, 0)}, statusWarning, "Wrong clock: node 2 is 30.0 s behind.", 30_000},
		{vitals.Clocks{Workers: workers(0, time.Hour)}, statusCritical,
			"Wrong clock: node 2 is 60 minutes ahead. No majority of the workers agrees on the time, so the cluster keeps its own.", 3_600_000},
		{vitals.Clocks{Own: vitals.GatewayClock{Offset: time.Second, Wrong: true}, Gateways: []vitals.GatewayClock{{Address: "g:1", Offset: -2 * time.Second}}},
			statusWarning, "Wrong clock: this gateway is 1.0 s ahead, the gateway at g:1 is 2.0 s behind.", 2000},
		{vitals.Clocks{Lead: 100 * time.Hour}, statusWarning, "Timestamps are 4 days ahead of the time of day.", 0},
	} {
		s := threeNodes()
		s.Clocks = c.clocks
		s.Clocks.Known = true
		if f := (healthChecker{s}).checkClocks(); f.status != c.status || f.summary != c.summary || f.value != c.value {
			t.Errorf("%+v gives %+v", c.clocks, f)
		}
	}
}

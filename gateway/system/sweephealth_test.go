package system

import (
	"strings"
	"testing"

	"skein/catalog"
	"skein/internal/metastore/sweepstate"
)

func TestSweepChecks(t *testing.T) {
	garbage := sweepstate.Report{Garbage: sweepstate.Amount{Objects: 2, Bytes: 3 << 30}, Pins: []string{"old"}}
	for _, tc := range []struct {
		state           sweepstate.State
		run             func(healthChecker) finding
		status, summary string
	}{
		{sweepstate.State{}, healthChecker.checkSweep, statusOK, "No rows were moved"},
		{sweepstate.State{Epoch: 1}, healthChecker.checkSweep, statusOK, "No round has run"},
		{sweepstate.State{Epoch: 1, LastRound: 1, Report: garbage}, healthChecker.checkSweep, statusOK, "Garbage: 2 objects (3.0 GiB). Kept only by pins: 0 objects (0 bytes). Pins: old."},
		{sweepstate.State{Epoch: 1, Report: sweepstate.Report{Silent: []catalog.NodeID{2}}}, healthChecker.checkSweep, statusWarning, "no answer from node 2"},
		{sweepstate.State{Epoch: 1, Report: sweepstate.Report{Failure: "denied"}}, healthChecker.checkSweep, statusWarning, "has failed: denied."},
		{sweepstate.State{Epoch: 1, Stopped: sweepstate.Salvaged}, healthChecker.checkSweep, statusWarning, "Suspended after a salvage."},
		{sweepstate.State{Stopped: sweepstate.Conflict}, healthChecker.checkSweep, statusCritical, "another cluster"},
		{sweepstate.State{}, healthChecker.checkObjects, statusOK, "No object"},
		{sweepstate.State{Faults: []sweepstate.Fault{{Tablet: 9, Object: "a/o"}}}, healthChecker.checkObjects, statusCritical, "a/o of tablet 9 of public.t."},
	} {
		s := twoNodes()
		s.Meta.Sweep = tc.state
		if f := tc.run(healthChecker{s}); f.status != tc.status || !strings.Contains(f.summary, tc.summary) || (f.hint == "") != (f.status == statusOK) {
			t.Errorf("%+v gives %+v", tc.state, f)
		}
	}
}

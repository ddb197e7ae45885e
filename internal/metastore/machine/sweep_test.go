package machine

import (
	"reflect"
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/internal/metastore/sweepstate"
)

func TestSweepStateFollowsRecoveriesAndForks(t *testing.T) {
	f := newFollowed(t)
	fork := func(id string) {
		r := membership.ForkCluster{RequestID: "to-" + id, ClusterID: id, Addresses: map[catalog.NodeID]membership.Addresses{}}
		for _, n := range f.s.Snapshot().Nodes {
			r.Addresses[n.ID] = membership.Addresses{Raft: "raft:1", Flight: "flight:1"}
		}
		f.step(r)
	}
	fork("a")
	f.step(metastore.Recover{RequestID: "early"})
	if !reflect.ValueOf(f.s.sweep).IsZero() {
		t.Fatalf("a cluster without objects has the state %+v, which release 0.6 cannot read", f.s.sweep)
	}
	first := sweepstate.Marker{Epoch: 1, Token: "x"}
	f.step(sweepstate.Update{Raise: "x"})
	version := f.s.Counters.Version
	for range 2 { // Each answer was lost.
		f.step(sweepstate.Update{Raise: "x"})
		f.step(sweepstate.Update{Confirm: first})
		f.step(sweepstate.Update{Tick: time.Minute})
	}
	if want := (sweepstate.State{Epoch: 1, Confirmed: first, Clock: time.Minute}); !reflect.DeepEqual(f.s.sweep, want) || f.s.Counters.Version != version {
		t.Fatalf("the state is %+v at version %d, and not %+v at %d", f.s.sweep, f.s.Counters.Version, want, version)
	}
	f.step(metastore.Recover{RequestID: "late"})
	if f.s.sweep.Stopped != sweepstate.Recovered {
		t.Fatalf("after a recovery, the state is %+v", f.s.sweep)
	}
	f.step(sweepstate.Update{Resume: first})
	f.step(sweepstate.Update{Stop: sweepstate.Conflict}) // from a worker that was paused
	fork("b")
	want := sweepstate.State{Epoch: 1, Ancestors: []sweepstate.Ancestor{{Cluster: "a", Token: f.s.sweep.Ancestors[0].Token}}}
	if got := f.s.Snapshot().Sweep; !reflect.DeepEqual(got, want) || want.Ancestors[0].Token == "" {
		t.Fatalf("the fork has %+v, and not %+v", got, want)
	}
}

func TestSweepStateIsStored(t *testing.T) {
	f := newFollowed(t)
	f.step(sweepstate.Update{Raise: "x", Tick: time.Hour, Report: &sweepstate.Report{Pins: []string{"p"}}, Found: []sweepstate.Fault{{Object: "o"}}})
	f.disk.save(f.s)
	if got := f.disk.restore(t).sweep; !reflect.DeepEqual(got, f.s.sweep) || len(got.Faults) != 1 {
		t.Fatalf("restored %+v from %+v", got, f.s.sweep)
	}
}

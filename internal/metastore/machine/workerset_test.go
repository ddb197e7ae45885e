package machine

import (
	"fmt"
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/internal/metastore/metastoretest"
	"skein/sqlstate"
)

// testSet is a state whose node N has slot N at first.
type testSet struct {
	*State
	t        *testing.T
	requests int
}

func newTestSet(t *testing.T, workers int) *testSet {
	s := &testSet{State: NewState(), t: t}
	for id := 1; id <= workers; id++ {
		n := nodeAt(id)
		n.Slot = id
		mustAccept(t, s.do(metastore.RegisterNode{RequestID: s.id(), Node: n}))
	}
	return s
}

func (s *testSet) id() string {
	s.requests++
	return fmt.Sprint("request-", s.requests)
}

func (s *testSet) do(r metastore.Request) metastore.Answer {
	return applyTo(s.t, s.State, r.Command(), r)
}

func (s *testSet) enroll(slot int, incarnation string, replaces catalog.NodeID, absent ...catalog.NodeID) metastore.Answer {
	n := nodeAt(slot)
	n.ID, n.Slot, n.Incarnation = 0, slot, incarnation
	return s.do(metastore.EnrollNode{RequestID: s.id(), Node: n, Replaces: replaces, Absent: absent})
}

func (s *testSet) scale(workers int) metastore.Answer {
	return s.do(metastore.ScaleSet{RequestID: s.id(), Workers: workers})
}

func (s *testSet) create(name string) *catalog.Table {
	return mustAccept(s.t, s.do(metastore.CreateTable{RequestID: s.id(), Table: metastoretest.HashTable(name, 0, 3)})).Table
}

func (s *testSet) expect(want string) {
	s.t.Helper()
	var states []metastore.NodeState
	for _, n := range s.Snapshot().Nodes {
		states = append(states, n.State)
	}
	if got := fmt.Sprint(states); got != want {
		s.t.Fatalf("the nodes are %s, want %s", got, want)
	}
}

func TestEnrollmentReplacesANodeOnce(t *testing.T) {
	s := newTestSet(t, 3)
	s.create("t")
	mustReject(t, s.enroll(0, "a", 0), sqlstate.InvalidParameter)
	mustReject(t, s.enroll(2, "a", 0), sqlstate.SerializationFailure)
	mustReject(t, s.enroll(2, "a", 2, 3), sqlstate.ObjectNotInState) // One of three replicas would answer.
	s.expect("[active active active]")

	for range 2 {
		if n := mustAccept(t, s.enroll(2, "a", 2)).Node; n.ID != 4 {
			t.Fatalf("enrolled as %+v", n)
		}
	}
	mustReject(t, s.enroll(2, "late", 2), sqlstate.SerializationFailure)
	mustReject(t, s.enroll(3, "b", 3), sqlstate.ObjectNotInState) // The replicas of node 2 are not rebuilt yet.
	mustReject(t, s.do(metastore.RegisterNode{RequestID: s.id(), Node: nodeAt(2)}), sqlstate.ObjectNotInState)
	if table := s.create("meanwhile"); table.Replicas != 3 {
		t.Errorf("a table of that moment has %d replicas", table.Replicas)
	}
	mustAccept(t, s.enroll(2, "after a crash", 4))
	mustAccept(t, s.enroll(4, "new", 0))
	s.expect("[active removed active removed active joining]")
	if former, _ := again(t, s.State).Snapshot().Node(2); !former.Lost || former.Slot != 2 {
		t.Errorf("the former node is read back as %+v", former)
	}
}

func TestScalingDrainsAndCanBeUndone(t *testing.T) {
	s := newTestSet(t, 5)
	s.create("t")
	mustAccept(t, s.enroll(6, "a", 0))
	mustReject(t, s.scale(0), sqlstate.InvalidParameter)
	mustReject(t, s.scale(2), sqlstate.ObjectNotInState)
	s.expect("[active active active active active joining]")
	for range 2 {
		mustAccept(t, s.scale(3))
		s.expect("[active active active draining draining removed]")
	}
	mustReject(t, s.enroll(6, "b", 0), sqlstate.ObjectNotInState)
	mustReject(t, s.enroll(4, "b", 4), sqlstate.ObjectNotInState)
	mustAccept(t, s.scale(4))
	s.expect("[active active active active draining removed]")

	mustAccept(t, s.do(metastore.SetNodeState{RequestID: s.id(), Node: 1, State: metastore.NodeDraining}))
	mustReject(t, s.scale(3), sqlstate.ObjectNotInState)
	mustAccept(t, s.scale(6))
	s.expect("[draining active active active active removed]") // An operator's drain stays.
	mustAccept(t, s.enroll(6, "b", 0))
	if size := again(t, s.State).Snapshot().SetSize; size != 6 {
		t.Errorf("the size is read back as %d", size)
	}
}

func TestScalingKeepsEnoughVoters(t *testing.T) {
	s := newTestSet(t, 4)
	mustAccept(t, s.do(metastore.SetSeat{RequestID: s.id(), Node: 3, Voter: true}))
	mustReject(t, s.scale(2), sqlstate.ObjectNotInState)
	mustAccept(t, s.scale(3))
}

func TestCommandsOfSetsCannotBypassTheirGate(t *testing.T) {
	for _, command := range []string{membership.CmdEnrollNode, membership.CmdScaleSet} {
		if _, remote := NewRemoteRequest(command); remote {
			t.Errorf("%s is replicated as it arrives", command)
		}
	}
}

func TestEnrollmentDoesNotCountOnADamagedReplica(t *testing.T) {
	s := newTestSet(t, 3)
	tablet := s.create("t").Tablets[0]
	mustAccept(t, s.do(metastore.RepairReplica{RequestID: s.id(), Tablet: tablet.ID, Replica: tablet.Replicas[0].ID, Cause: "a bad block"}))
	damaged, sound := tablet.Replicas[0].Node, tablet.Replicas[1].Node
	mustReject(t, s.enroll(int(sound), "a", sound), sqlstate.ObjectNotInState)
	mustAccept(t, s.enroll(int(damaged), "a", damaged))
}

func TestEnrollmentKeepsTheMajorityOfTheMetaGroup(t *testing.T) {
	s := newTestSet(t, 3)
	for id := catalog.NodeID(1); id <= 3; id++ {
		mustAccept(t, s.do(metastore.SetSeat{RequestID: s.id(), Node: id, Voter: true}))
		mustReject(t, s.enroll(1, "twin", 1, 1, 3), sqlstate.ObjectNotInState)
	}
	mustAccept(t, s.enroll(1, "a", 1, 1))
}

func TestAnOrdinalHasOneNode(t *testing.T) {
	s, n := newTestSet(t, 3), nodeAt(3)
	n.Slot = 2
	mustReject(t, s.do(metastore.RegisterNode{RequestID: s.id(), Node: n}), sqlstate.ObjectNotInState)
	n.Slot = 4
	mustAccept(t, s.do(metastore.RegisterNode{RequestID: s.id(), Node: n}))
}

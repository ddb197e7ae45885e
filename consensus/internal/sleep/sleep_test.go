package sleep

import (
	"bytes"
	"context"
	"encoding/hex"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skein/catalog"
)

var (
	threeNodes = map[uint64]catalog.NodeID{11: 1, 12: 2, 13: 3}
	here       = Position{Term: 4, Index: 9, Leader: 11}
)

func allUp(catalog.NodeID) bool { return true }

func TestSurvivorsPresumeOneSuccessor(t *testing.T) {
	successors := map[uint64]bool{}
	for group := range uint64(4) {
		a, b := NewBelief(group, 12, here, threeNodes, allUp, true), NewBelief(group, 13, here, threeNodes, allUp, true)
		a.NodeChanged(1, false)
		b.NodeChanged(1, false)
		if successors[a.Presumed()] = true; a.Presumed() != b.Presumed() {
			t.Errorf("group %d has the leaders %d and %d", group, a.Presumed(), b.Presumed())
		}
		if a.NodeChanged(1, true); a.Presumed() == 11 {
			t.Error("the leader is back before it has told its position")
		}
		if a.Observe(11, here); a.Presumed() != 11 {
			t.Error("the leader is not back")
		}
		if b.NodeChanged(2, false); b.Presumed() != 0 || b.Candidate() != 0 || b.QuorumUp() {
			t.Error("a minority has a leader")
		}
	}
	if len(successors) != 2 || !successors[12] || !successors[13] {
		t.Errorf("the successors are %v", successors)
	}
}

func TestBeliefAfterARestart(t *testing.T) {
	for name, c := range map[string]struct {
		own, theirs Position
		presumed    uint64
		stale       bool
	}{
		"the same":         {here, here, 11, false},
		"no own vote":      {Position{4, 9, 0}, here, 11, false},
		"no other vote":    {here, Position{4, 9, 0}, 11, false},
		"a split vote":     {Position{4, 9, 12}, here, 0, true},
		"missed entries":   {here, Position{4, 10, 11}, 0, true},
		"a missed term":    {here, Position{5, 10, 13}, 0, true},
		"the other misses": {here, Position{4, 8, 11}, 0, false},
	} {
		b := NewBelief(1, 12, c.own, threeNodes, allUp, false)
		if b.Observe(99, c.own); b.Presumed() != 0 {
			t.Errorf("%s: a leader is presumed without a member's answer", name)
		}
		b.Observe(11, c.theirs)
		var asked []uint64
		b.Probes(func(_ catalog.NodeID, n Notice) { asked = append(asked, n.To) })
		if b.Presumed() != c.presumed || b.Stale() != c.stale || !slices.Equal(asked, []uint64{13}) {
			t.Errorf("%s: presumes %d, stale %t, probes %v", name, b.Presumed(), b.Stale(), asked)
		}
	}
}

func TestASuccessorNeedsASleepingMajority(t *testing.T) {
	b := NewBelief(1, 12, here, threeNodes, allUp, true)
	b.NodeChanged(1, false)
	if b.TimeOut(); b.Presumed() != 0 || b.Candidate() != 0 {
		t.Errorf("a member that does not answer makes %d the leader, and %d the candidate", b.Presumed(), b.Candidate())
	}
	if b.NodeChanged(1, true); b.Candidate() != 11 {
		t.Errorf("the candidate is %d, although the leader's node is up", b.Candidate())
	}
}

type linkFunc func([]byte) bool

func (f linkFunc) Send(frame []byte) bool { return f(frame) }
func (linkFunc) Close()                   {}

func TestPeersNeedBothDirections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var peers [2]*Peers
		var cut atomic.Bool // from node 0 to node 1
		var received, changes atomic.Int64
		for i := range peers {
			peers[i] = NewPeers(Config{
				Heartbeat: time.Second, Timeout: 3 * time.Second,
				Received: func(catalog.NodeID, Notice) { received.Add(1) }, Changed: func(catalog.NodeID, bool) { changes.Add(1) },
				Dial: func(_ context.Context, to catalog.NodeID) Link {
					return linkFunc(func(f []byte) bool { return i == 0 && cut.Load() || peers[to].Receive(1-to, f) == nil })
				},
			})
		}
		for range maxQueued + 1 {
			peers[0].Send(1, Notice{Kind: Probe})
		}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		for i, p := range peers {
			running.Go(func() { p.Run(ctx, func() []catalog.NodeID { return []catalog.NodeID{catalog.NodeID(1 - i)} }) })
		}
		for step, up := range []bool{true, false, true} {
			cut.Store(!up)
			time.Sleep(time.Minute) // of the fake clock
			synctest.Wait()
			if peers[0].Up(1) != up || peers[1].Up(0) != up || changes.Load() != int64(2*step) {
				t.Errorf("step %d: up are %t and %t, after %d changes", step, peers[0].Up(1), peers[1].Up(0), changes.Load())
			}
		}
		if peers[0].Exited(1); peers[0].Up(1) || received.Load() != maxQueued {
			t.Errorf("an exited node is up: %t; %d notices have arrived", peers[0].Up(1), received.Load())
		}
	})
}

func FuzzFrame(f *testing.F) {
	valid := frame{true, []Notice{{Wake, 1, 2, 3, here}}}
	format1, _ := hex.DecodeString("010102" + "000000000000000100000000000000020000000000000003" + "00000000000000040000000000000009000000000000000b")
	if got, err := decodeFrame(format1); err != nil || !got.hears || !slices.Equal(got.notices, valid.notices) {
		f.Fatalf("decoded %v: %v", got, err)
	}
	f.Add(valid.encode())
	f.Add([]byte{2, 0})
	f.Fuzz(func(t *testing.T, data []byte) {
		if got, err := decodeFrame(data); err == nil && !bytes.Equal(got.encode(), data) {
			t.Errorf("%x is read as %v", data, got)
		}
	})
}

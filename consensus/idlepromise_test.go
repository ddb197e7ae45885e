package consensus

import (
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"

	"skein/consensus/internal/consensustest"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/storage"
)

// promiseAll returns a timestamp that all replicas have promised in their sleep.
func (c sleepCase) promiseAll() (timestamp uint64) {
	c.t.Helper()
	c.awaitAll("promising in their sleep", func(*replica) bool {
		for _, n := range c.nodes {
			if r, _ := n.Host().replicas.get(c.tablet); !r.quiescence.quiesced.Load() {
				return false
			}
			timestamp = max(timestamp, n.Clock().Now())
		}
		for _, n := range c.nodes {
			if r, _ := n.Host().replicas.get(c.tablet); n.Clock().Observe(timestamp) != nil || !r.promise.make(r, timestamp) {
				return false
			}
		}
		return true
	})
	for id, n := range c.nodes {
		if closed, err := n.Host().CloseIdle(consensustest.Context(c.t), c.tablet, timestamp); closed || err != nil {
			c.t.Fatalf("node %d has woken its group: %v", id, err)
		}
	}
	return timestamp
}

func TestLateWritesCommitAboveAPromise(t *testing.T) {
	t.Parallel()
	for _, restart := range []bool{false, true} {
		c := newSleepCase(t, nil)
		leader := c.leader(c.tablet)
		late := insert(t, c.nodes[leader], c.table, 1)
		promised := c.promiseAll()
		if restart {
			for id := range c.nodes {
				c.vanish(id)
			}
			c.start(1, 2, 3)
			c.ready()
			leader = c.leader(c.tablet)
		}
		answer, err := c.nodes[leader].Host().Propose(consensustest.Context(t), c.tablet, late)
		if err != nil || answer.Outcome != storage.Committed || answer.Timestamp <= promised {
			t.Fatalf("restart %t: committed as %+v after a promise of %d, %v", restart, answer, promised, err)
		}
	}
}

// The entry stands for one that a former process has sent, and so has no bounds of the present one.
func TestDelayedProposalsCommitAboveAPromise(t *testing.T) {
	t.Parallel()
	c := newSleepCase(t, nil)
	for key := range int64(5) {
		entry, err := storage.EncodeCommand(insert(t, c.nodes[1], c.table, key+1))
		if err != nil {
			t.Fatal(err)
		}
		promised, ctx := c.promiseAll(), consensustest.Context(t)
		if err := c.nodes[c.leader(c.tablet)].Host().ReadIndex(ctx, c.tablet); err != nil {
			t.Fatal(err)
		}
		follower, _ := c.nodes[c.leader(c.tablet)%3+1].Host().replicas.get(c.tablet)
		result, err := follower.propose(ctx, entry)
		if err != nil {
			t.Fatal(err)
		}
		if follower.leads() {
			continue // It has won an election, and so has forwarded nothing.
		}
		if answer, err := storage.DecodeResult(result.Data); err != nil || answer.Outcome != storage.Committed || answer.Timestamp <= promised {
			t.Fatalf("committed as %+v after a promise of %d, %v", answer, promised, err)
		}
		return
	}
	t.Fatal("no proposal was forwarded")
}

func TestNoPromiseBesideAnUnfinishedWrite(t *testing.T) {
	t.Parallel()
	c := newSleepCase(t, nil)
	c.promiseAll()
	n := c.nodes[1]
	r, _ := n.Host().replicas.get(c.tablet)
	_, write := r.reads.beginWrite(insert(t, n, c.table, 1))
	if r.promise.make(r, n.Clock().Now()) {
		t.Error("promised above a write in flight")
	}
	r.reads.endWrite(write, ErrUnavailable)
	if closed, err := n.Host().CloseIdle(consensustest.Context(t), c.tablet, n.Clock().Now()); !closed || err != nil {
		t.Errorf("no log entry follows an ambiguous write: %v", err)
	}
	c.promiseAll()
}

func TestProposalsBehindAPromiseAreBounded(t *testing.T) {
	p := &idlePromise{unlogged: 1, held: make([]heldMessage, 1)}
	for range 2 * maxHeldMessages {
		if !p.hold(nil, "", &raftpb.Message{Type: raftpb.Propose}) {
			t.Fatal("a proposal has passed")
		}
	}
	if len(p.held) != maxHeldMessages {
		t.Errorf("%d proposals are held", len(p.held))
	}
}

func TestRefusedPromiseHoldsNoProposal(t *testing.T) {
	t.Parallel()
	c := newSleepCase(t, nil)
	r, _ := c.nodes[1].Host().replicas.get(c.tablet)
	p := &idlePromise{forwarded: time.Now().Add(time.Hour)}
	if p.make(r, c.nodes[1].Clock().Now()) {
		t.Error("promised just after a forwarded proposal")
	}
	if p.unlogged != 0 {
		t.Error("later proposals must wait for a log entry")
	}
}

// Only a chain's first poll makes a metadata version.
func TestClockStaysAboveThePollsOfAnArchive(t *testing.T) {
	t.Parallel()
	start := time.Now()
	c := newCluster(t, 1, func(cfg *NodeConfig) { cfg.Host.Clock = hlc.NewClock(hlc.WithWall(func() time.Time { return start })) })
	c.start(1)
	c.ready()
	poll := metastore.PollChain{ID: "chain"}
	expectAbove := func(event string) {
		t.Helper()
		if now := hlc.TimeOf(c.nodes[1].Clock().Now()).UnixMicro(); now <= poll.UpTo {
			t.Fatalf("after %s the clock is at %d, and the archive at %d", event, now, poll.UpTo)
		}
	}
	for _, ahead := range []time.Duration{2 * time.Second, 4 * time.Second} {
		poll.After, poll.UpTo = poll.UpTo, start.Add(ahead).UnixMicro()
		if reply, err := pollChain(consensustest.Context(t), c.nodes[1].Meta(), poll); err != nil || reply.Lost != "" {
			t.Fatalf("%+v, %v", reply, err)
		}
		expectAbove("a poll")
	}
	c.stop(1)
	c.start(1)
	c.ready()
	expectAbove("a restart")
}

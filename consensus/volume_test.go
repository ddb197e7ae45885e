package consensus

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/consensus/internal/generation"
	"skein/consensus/internal/syncutil"
	"skein/internal/metastore"
	"skein/sqlstate"
)

func readyCluster(t *testing.T) *testCluster {
	c := newCluster(t, 3, nil)
	c.start(1, 2, 3)
	c.ready()
	return c
}

// copyDirectory puts a copy of one directory in the place of another.
func copyDirectory(t *testing.T, from, to string) {
	t.Helper()
	if err := errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(from))); err != nil {
		t.Fatal(err)
	}
}

// snapshot stops a node, copies its directory, and starts it again. It returns the copy.
func (c *testCluster) snapshot(t *testing.T, id catalog.NodeID) string {
	c.stop(id)
	copied := filepath.Join(t.TempDir(), "snapshot")
	copyDirectory(t, c.config(id).DataDir, copied)
	c.start(id)
	c.ready()
	return copied
}

// refuses starts a node that must fail, at once or later.
func (c *testCluster) refuses(id catalog.NodeID, want error) {
	c.t.Helper()
	ctx := consensustest.Context(c.t)
	n, err := StartNode(ctx, c.config(id))
	if err == nil {
		select {
		case <-n.Refused():
		case <-ctx.Done():
		}
		err = errors.Join(n.Refusal(), n.Close(ctx))
	}
	if !errors.Is(err, want) {
		c.t.Fatalf("node %d ends with %v, want %v", id, err, want)
	}
}

func (c *testCluster) createSchema(on catalog.NodeID, name string) {
	c.t.Helper()
	reply, err := c.nodes[on].Meta().CreateSchema(consensustest.Context(c.t), metastore.CreateSchema{RequestID: name, Name: name})
	for _, n := range c.nodes {
		if err == nil {
			_, err = n.Meta().Watch(consensustest.Context(c.t), reply.Version-1, 0)
		}
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

func TestARolledBackNodeDoesNotVote(t *testing.T) {
	t.Parallel()
	c := readyCluster(t)
	old := c.snapshot(t, 3)
	c.stop(1)
	c.createSchema(2, "acknowledged")
	c.stop(2)
	c.stop(3)
	current := filepath.Join(t.TempDir(), "current")
	copyDirectory(t, c.config(3).DataDir, current)
	copyDirectory(t, old, c.config(3).DataDir)
	c.start(1)
	c.refuses(3, ErrRolledBack)
	c.stop(1)
	c.refuses(3, ErrRolledBack) // The fence works without a peer.

	copyDirectory(t, current, c.config(3).DataDir)
	c.start(1, 3)
	c.ready()
	if !strings.Contains(fmt.Sprint(c.nodes[1].Meta().Local().Schemas), "acknowledged") {
		t.Fatal("an acknowledged schema is gone")
	}
}

// The snapshot is younger than the last round of gossip.
func TestANodeThatStopsKnowsAllEarlierSnapshots(t *testing.T) {
	t.Parallel()
	c := readyCluster(t)
	file := generation.In(c.config(3).DataDir)
	old, err := file.Read()
	c.stop(1)
	c.stop(2)
	c.stop(3)
	if err := errors.Join(err, file.Write(old)); err != nil {
		t.Fatal(err)
	}
	c.start(1)
	c.refuses(3, ErrRolledBack)
}

// The log is older than its generations, as that of a snapshot of the last second may be.
func TestAShortLogIsNoticedWithoutGenerations(t *testing.T) {
	t.Parallel()
	c := readyCluster(t)
	old := c.snapshot(t, 3)
	c.createSchema(1, "acknowledged")
	c.createSchema(1, "confirmed")
	leader, _ := c.nodes[1].Meta().Leader()
	term := c.nodes[1].meta.sm.group().leader.Load().Term
	c.stop(3)
	generations, err := generation.In(c.config(3).DataDir).Read()
	copyDirectory(t, old, c.config(3).DataDir)
	if err := errors.Join(err, generation.In(c.config(3).DataDir).Write(generations)); err != nil {
		t.Fatal(err)
	}
	node, err := StartNode(consensustest.Context(t), c.config(3))
	if errors.Is(err, ErrRolledBack) { // The leader's heartbeat has arrived during the start.
		return
	} else if err != nil {
		t.Fatal(err)
	}
	c.nodes[3] = node
	for ctx := consensustest.Context(t); !errors.Is(c.nodes[3].Refusal(), ErrRolledBack); {
		if leader == 3 || c.nodes[1].meta.sm.group().leader.Load().Term != term {
			t.Skip("an election came between, whose winner does not know of the lost entries")
		}
		if !syncutil.Sleep(ctx, catchUpPause) {
			t.Fatalf("node 3 goes on, or ends with %v", c.nodes[3].Refusal())
		}
	}
}

func TestALatePeerReportsTheLoss(t *testing.T) {
	t.Parallel()
	c := readyCluster(t)
	c.stop(1)
	old := c.snapshot(t, 3)
	c.createSchema(2, "acknowledged")
	c.stop(2)
	c.stop(3)
	copyDirectory(t, old, c.config(3).DataDir)
	c.start(1, 3)
	c.ready()
	c.refuses(2, ErrOverwritten)
	c.createSchema(1, "later")
	if err := CheckDirectory(c.config(2).DataDir); !errors.Is(err, ErrOverwritten) {
		t.Fatalf("the directory says %v", err)
	}
}

// copied returns a cluster at other addresses, with copies of a stopped one's directories.
func (c *testCluster) copied(t *testing.T) *testCluster {
	other := newCluster(t, len(c.members), nil)
	for id, peer := range other.members {
		other.members[id] = Peer{RaftAddress: peer.RaftAddress, FlightAddress: "copy-" + peer.FlightAddress}
		c.stop(id)
	}
	for id := range other.members {
		copyDirectory(t, c.config(id).DataDir, other.config(id).DataDir)
	}
	return other
}

func (c *testCluster) checkAddresses() {
	c.t.Helper()
	for _, n := range c.nodes {
		snapshot, err := n.Meta().Snapshot(consensustest.Context(c.t))
		if err != nil {
			c.t.Fatal(err)
		}
		for _, known := range snapshot.Nodes {
			if got := (Peer{RaftAddress: known.RaftAddress, FlightAddress: known.FlightAddress}); got != c.members[known.ID] {
				c.t.Fatalf("node %d is registered at %v, and runs at %v", known.ID, got, c.members[known.ID])
			}
		}
	}
}

func TestACopyIsRefusedUntilItForks(t *testing.T) {
	t.Parallel()
	live := readyCluster(t)
	staging := live.copied(t)
	live.start(1, 2, 3)
	live.ready()
	staging.refuses(1, ErrCopy)
	live.stop(2)
	staging.refuses(2, ErrCopy) // Its original is down, but the peers have the original's generations.

	request := fmt.Sprintf(`{"request_id": "moved", "node": {"id": 3, "raft_address": %q, "flight_address": "copy:1"}}`, staging.members[3].RaftAddress)
	for _, on := range []catalog.NodeID{1, 3} {
		if _, err := live.nodes[on].Meta().Handle(consensustest.Context(t), MetaRegisterNode, []byte(request)); sqlstate.CodeOf(err) != sqlstate.ObjectInUse {
			t.Fatalf("node %d moves a running node with %v", on, err)
		}
	}

	// The setting must not split a cluster that is no copy.
	live.adjust = func(cfg *NodeConfig) { cfg.Fork = "staging" }
	if _, err := StartNode(consensustest.Context(t), live.config(2)); err == nil || !strings.Contains(err.Error(), "a worker of the original cluster runs at") {
		t.Fatalf("a live node forks with %v", err)
	}
	staging.adjust, live.adjust = live.adjust, nil
	live.start(2)

	// A fork's start returns only with a majority. Node 3 stays away, and yet gets its new address.
	second := make(chan error, 1)
	var two *Node
	go func() {
		var err error
		two, err = StartNode(consensustest.Context(t), staging.config(2))
		second <- err
	}()
	staging.start(1)
	if err := <-second; err != nil {
		t.Fatal(err)
	}
	staging.nodes[2] = two
	staging.checkAddresses()
	staging.start(3)
	for name, c := range map[string]*testCluster{"live": live, "staging": staging} {
		c.ready()
		c.createSchema(1, name)
		c.checkAddresses()
	}
	original, fork := live.nodes[1].Meta().Local(), staging.nodes[1].Meta().Local()
	if fork.ClusterID == original.ClusterID || strings.Contains(fmt.Sprint(fork.Schemas), "live") || strings.Contains(fmt.Sprint(original.Schemas), "staging") {
		t.Fatalf("the clusters %s and %s have the schemas %v and %v", original.ClusterID, fork.ClusterID, original.Schemas, fork.Schemas)
	}
}

// The copy starts while the original is down, so it relocates as if the cluster had moved.
func TestACopyThatHasRunCannotTakeOver(t *testing.T) {
	t.Parallel()
	live := readyCluster(t)
	staging := live.copied(t)
	staging.start(1)
	if _, err := staging.nodes[1].Meta().Handle(consensustest.Context(t), metastore.CallSnapshot, []byte(`{"stale": true}`)); !errors.Is(err, ErrNotReady) {
		t.Fatalf("a gateway of the copy gets the addresses of the original, with %v", err)
	}
	staging.start(2)
	staging.ready()
	live.start(1, 2, 3)
	live.ready()
	staging.checkAddresses() // also that of node 3, which has not run
	live.createSchema(1, "live")
	live.stop(2)
	request := fmt.Sprintf(`{"request_id": "moved", "node": {"id": 2, "raft_address": %q, "flight_address": "copy:1"}}`, staging.members[2].RaftAddress)
	if _, err := live.nodes[1].Meta().Handle(consensustest.Context(t), MetaRegisterNode, []byte(request)); sqlstate.CodeOf(err) != sqlstate.ObjectInUse {
		t.Fatalf("a copy takes over with %v", err)
	}
	live.checkAddresses()
	staging.checkAddresses()
}

func TestWorkersMoveOneByOne(t *testing.T) {
	t.Parallel()
	c := readyCluster(t)
	var asked atomic.Pointer[Meta]
	moved := newCluster(t, 3, nil).members
	for id, n := range c.nodes { // Only the settings of a set name the new addresses of peers that have not moved yet.
		inSet := n.registration()
		inSet.Node.Slot = int(id)
		if _, err := n.Meta().RegisterNode(consensustest.Context(t), inSet); err != nil {
			t.Fatal(err)
		}
	}
	c.createSchema(1, "applied")
	c.adjust = func(cfg *NodeConfig) {
		cfg.Members, cfg.Self, cfg.InitIfEmpty = nil, moved[cfg.NodeID], false
		cfg.Slot, cfg.InSlot = int(cfg.NodeID), func(slot int) Peer { return moved[catalog.NodeID(slot)] }
		cfg.Ask = func(ctx context.Context, _, command string, body []byte) ([]byte, error) {
			return asked.Load().Handle(ctx, command, body)
		}
	}
	for id := catalog.NodeID(1); id <= 3; id++ {
		c.stop(id)
		asked.Store(c.nodes[id%3+1].Meta())
		c.start(id)
		c.ready()
	}
	c.members = moved
	c.checkAddresses()
}

func TestWrongStoredAddressesHeal(t *testing.T) {
	t.Parallel()
	c := readyCluster(t)
	for id := range c.members {
		moved := c.nodes[id].registration()
		moved.Node.RaftAddress, moved.Node.FlightAddress = consensustest.FreeAddress(t), fmt.Sprint("gone-", id, ":1")
		if _, err := c.nodes[1].Meta().RegisterNode(consensustest.Context(t), moved); err != nil {
			t.Fatal(err)
		}
	}
	for id := range c.members {
		c.stop(id)
	}
	c.adjust = func(cfg *NodeConfig) { cfg.Members, cfg.InitIfEmpty = nil, false } // Only the identity knows the addresses.
	c.start(1, 2, 3)
	c.ready()
	c.checkAddresses()
}

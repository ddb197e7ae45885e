package consensus

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/consensus/internal/syncutil"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// growing is a cluster that begins with one node and is joined by others.
type growing struct {
	*testCluster
	self map[catalog.NodeID]Peer

	mu sync.Mutex
	at map[string]*Node // by Flight address
}

func newGrowing(t *testing.T) *growing {
	g := &growing{self: map[catalog.NodeID]Peer{}, at: map[string]*Node{}}
	g.testCluster = newCluster(t, 1, nil)
	g.adjust = func(cfg *NodeConfig) {
		cfg.Standalone, cfg.Host.LogBytes, cfg.Host.LogEntries = false, 1<<20, 20
		cfg.Ask = g.ask
		if cfg.NodeID != 1 {
			cfg.InitIfEmpty, cfg.Members = false, nil
		}
		cfg.Self = g.self[cfg.NodeID]
	}
	g.start(1)
	g.ready()
	return g
}

// ask finds the node with a Flight address, as the network would.
func (g *growing) ask(ctx context.Context, address, command string, body []byte) ([]byte, error) {
	g.mu.Lock()
	n := g.at[address]
	g.mu.Unlock()
	if n == nil {
		return nil, fmt.Errorf("nobody is at %s", address)
	}
	return n.Meta().Handle(ctx, command, body)
}

// start and stop wrap those of testCluster, and keep the addresses for ask up to date.
func (g *growing) start(ids ...catalog.NodeID) {
	g.t.Helper()
	for _, id := range ids {
		g.testCluster.start(id)
		g.mu.Lock()
		g.at[g.nodes[id].own.FlightAddress] = g.nodes[id]
		g.mu.Unlock()
	}
}

func (g *growing) stop(id catalog.NodeID) {
	g.t.Helper()
	g.mu.Lock()
	delete(g.at, g.nodes[id].own.FlightAddress)
	g.mu.Unlock()
	g.testCluster.stop(id)
}

// admit has a node admitted and provisions its directory.
func (g *growing) admit(uses int) (catalog.NodeID, string) {
	g.t.Helper()
	ctx := consensustest.Context(g.t)
	meta := g.nodes[1].Meta()
	token, err := meta.NewToken(ctx, NewTokenRequest{LifeMillis: time.Minute.Milliseconds(), Uses: uses})
	if err != nil {
		g.t.Fatal(err)
	}
	reply, err := meta.Join(ctx, g.request(token.Token))
	if err != nil {
		g.t.Fatal(err)
	}
	id := reply.Node.ID
	if err := Provision(filepath.Join(g.dir, fmt.Sprint("node", id)), reply.Identity()); err != nil {
		g.t.Fatal(err)
	}
	return id, token.Token
}

func (g *growing) request(token string) JoinRequest {
	return JoinRequest{RequestID: uuid.NewString(), Token: token, Node: metastore.NodeInfo{
		RaftAddress: consensustest.FreeAddress(g.t), FlightAddress: "flight-" + uuid.NewString(), Incarnation: uuid.NewString(),
	}}
}

// until waits for a state of the metadata on a node.
func (g *growing) until(what string, on catalog.NodeID, reached func(*metastore.MetaSnapshot) bool) {
	g.t.Helper()
	meta := g.nodes[on].Meta()
	ctx := consensustest.Context(g.t)
	for {
		snapshot := meta.Local()
		if reached(snapshot) {
			return
		}
		if _, err := meta.Watch(ctx, snapshot.Version, time.Second); err != nil {
			g.t.Fatalf("%s: %v; nodes are %+v", what, err, snapshot.Nodes)
		}
	}
}

func voters(want ...catalog.NodeID) func(*metastore.MetaSnapshot) bool {
	return func(s *metastore.MetaSnapshot) bool {
		var got []catalog.NodeID
		for _, n := range s.Nodes {
			if n.Voter {
				got = append(got, n.ID)
			}
		}
		return slices.Equal(got, want)
	}
}

func TestClusterGrowsFromOneNode(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	g := newGrowing(t)
	second, token := g.admit(1)
	if _, err := g.nodes[1].Meta().Join(consensustest.Context(t), g.request(token)); sqlstate.CodeOf(err) != sqlstate.InvalidAuthorization {
		t.Fatalf("a used token: %v", err)
	}
	third, _ := g.admit(1)
	if second != 2 || third != 3 {
		t.Fatalf("joined as %d and %d", second, third)
	}
	g.start(2, 3)
	g.ready()
	table := g.create(2, metastoretest.PlainTable("t", 1))
	g.until("three voters", 1, voters(1, 2, 3))
	// The founder may stop now, and later rejoins a group that has advanced.
	g.stop(1)
	if _, err := g.nodes[3].Meta().DropTable(consensustest.Context(t), metastore.DropTable{RequestID: "drop", ID: table.ID}); err != nil {
		t.Fatal(err)
	}
	// A voter that joined still votes after a restart, when its log has been truncated.
	for i := range 50 {
		_, _ = g.nodes[2].Meta().DropTable(consensustest.Context(t), metastore.DropTable{RequestID: fmt.Sprint(i), ID: 4711}) // refused, but logged
	}
	g.stop(2)
	g.start(1, 2)
	g.ready()
	g.stop(1)
	if _, err := g.nodes[2].Meta().CreateTable(consensustest.Context(t), metastore.CreateTable{RequestID: "again", Table: metastoretest.PlainTable("u", 1)}); err != nil {
		t.Fatalf("two of three voters: %v", err)
	}
	g.start(1)
	g.ready()
}

// A join may be repeated only until the node has run. Afterwards, a new directory would lack the node's votes and log.
func TestJoinIsRepeatedOnlyBeforeTheStart(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	g := newGrowing(t)
	ctx := consensustest.Context(t)
	meta := g.nodes[1].Meta()
	token, err := meta.NewToken(ctx, NewTokenRequest{LifeMillis: time.Minute.Milliseconds(), Uses: 1})
	if err != nil {
		t.Fatal(err)
	}
	request := g.request(token.Token)
	first, err := meta.Join(ctx, request)
	if err != nil {
		t.Fatal(err)
	}
	request.Node.Incarnation = uuid.NewString()
	again, err := meta.Join(ctx, request)
	if err != nil || again.Identity().String() != first.Identity().String() || again.Node.Incarnation != first.Node.Incarnation {
		t.Fatalf("%+v, %v", again, err)
	}
	if err := Provision(filepath.Join(g.dir, "node2"), again.Identity()); err != nil {
		t.Fatal(err)
	}
	g.start(2)
	g.ready()
	if _, err := meta.Join(ctx, request); sqlstate.CodeOf(err) != sqlstate.ObjectNotInState {
		t.Fatalf("after the start: %v", err)
	}
}

func TestStandaloneClusterIsNotJoined(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.ready()
	_, err := c.nodes[1].Meta().NewToken(consensustest.Context(t), NewTokenRequest{LifeMillis: 1000, Uses: 1})
	if sqlstate.CodeOf(err) != sqlstate.FeatureNotSupported {
		t.Fatal(err)
	}
}

// TestFirstFormatOfIdentity starts a directory of a release whose identities were a
// name and a number, and has another node join it.
func TestFirstFormatOfIdentity(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *NodeConfig) { cfg.InitIfEmpty, cfg.Standalone = false, false })
	dir := c.config(1).DataDir
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	old := []byte(`{"format":1,"identity":{"cluster":"test","node":1},"checksum":"cdfff0ed"}`)
	if err := os.WriteFile(filepath.Join(dir, "skein-node.json"), old, 0o600); err != nil {
		t.Fatal(err)
	}
	c.start(1)
	c.ready()
	g := &growing{testCluster: c}
	id, _ := g.admit(1)
	c.adjust = func(cfg *NodeConfig) { cfg.InitIfEmpty, cfg.Standalone, cfg.Members = false, false, nil }
	c.start(id)
	c.ready()
}

func TestNodeMovesToAnotherAddress(t *testing.T) {
	t.Parallel()
	g := newGrowing(t)
	g.admit(1)
	g.start(2)
	g.ready()
	g.stop(2)
	moved := Peer{RaftAddress: consensustest.FreeAddress(t), FlightAddress: "flight-elsewhere"}
	g.self[2] = moved
	g.start(2)
	g.ready()
	g.until("the new address", 1, func(s *metastore.MetaSnapshot) bool {
		n, _ := s.Node(2)
		return n.RaftAddress == moved.RaftAddress && n.FlightAddress == moved.FlightAddress
	})
	if _, err := g.nodes[2].Meta().Snapshot(consensustest.Context(t)); err != nil {
		t.Fatal(err)
	}
}

func TestRemovedNodeIsRefused(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	g := newGrowing(t)
	for range 3 {
		g.admit(1)
	}
	g.start(2, 3)
	g.ready()
	g.until("three voters", 1, voters(1, 2, 3))
	g.start(4) // which stays a learner
	g.ready()
	remove := func(id catalog.NodeID) error {
		_, err := g.nodes[4].Meta().SetNodeState(consensustest.Context(t), metastore.SetNodeState{RequestID: uuid.NewString(), Node: id, State: metastore.NodeRemoved})
		return err
	}
	if err := remove(2); err != nil {
		t.Fatal(err)
	}
	g.until("a vote that moved", 4, voters(1, 3, 4))
	select {
	case <-g.nodes[2].Refused():
	case <-time.After(60 * time.Second):
		t.Fatal("the removed node has not noticed")
	}
	if err := g.nodes[2].Refusal(); !errors.Is(err, ErrNodeRefused) {
		t.Fatal(err)
	}
	// The founder, which leads, may go as well.
	if err := remove(1); err != nil {
		t.Fatal(err)
	}
	g.until("two nodes", 4, func(s *metastore.MetaSnapshot) bool {
		n, _ := s.Node(1)
		return n.State == metastore.NodeRemoved && !n.Voter
	})
	if _, err := g.nodes[3].Meta().Snapshot(consensustest.Context(t)); err != nil {
		t.Fatal(err)
	}
	g.stop(2)
	g.start(2)
	select {
	case <-g.nodes[2].Refused():
	case <-time.After(40 * time.Second):
		t.Fatal("the removed node was not refused at its next start")
	}
}

func TestJoinRefusesTokens(t *testing.T) {
	t.Parallel()
	g, other := newGrowing(t), newGrowing(t)
	ctx := consensustest.Context(t)
	meta := g.nodes[1].Meta()
	good, err := meta.NewToken(ctx, NewTokenRequest{LifeMillis: time.Minute.Milliseconds(), Uses: 1})
	if err != nil {
		t.Fatal(err)
	}
	foreign, err := other.nodes[1].Meta().NewToken(ctx, NewTokenRequest{LifeMillis: time.Minute.Milliseconds(), Uses: 1})
	if err != nil {
		t.Fatal(err)
	}
	short, err := meta.NewToken(ctx, NewTokenRequest{LifeMillis: 1, Uses: 1})
	if err != nil {
		t.Fatal(err)
	}
	for time.Now().UnixMilli() <= short.ExpiresUnixMS {
		if !syncutil.Sleep(ctx, time.Millisecond) {
			t.Fatal("no time")
		}
	}
	for name, token := range map[string]string{
		"empty": "", "garbage": "skein1.e30.e30", "foreign": foreign.Token, "expired": short.Token,
		"changed": good.Token[:len(good.Token)-2] + "AA", "cut": good.Token[:len(good.Token)-9], "other form": "x" + good.Token,
	} {
		if _, err := meta.Join(ctx, g.request(token)); sqlstate.CodeOf(err) != sqlstate.InvalidAuthorization {
			t.Errorf("%s: %v", name, err)
		}
	}
	if len(meta.Local().Nodes) != 1 {
		t.Errorf("nodes are %+v", meta.Local().Nodes)
	}
	if _, err := meta.Join(ctx, g.request(good.Token)); err != nil {
		t.Error(err)
	}
}

package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/consensus/internal/recovery"
	"skein/consensus/internal/syncutil"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/internal/testing/testtier"
)

// recovering returns the options that recover everything on some survivors.
func (c *testCluster) recovering(survivors []catalog.NodeID, lost ...catalog.NodeID) RecoveryOptions {
	// Another test may have taken the port of a lost node.
	options := RecoveryOptions{Lost: lost, Confirm: true, SkipProbe: true}
	for _, id := range survivors {
		options.Dirs = append(options.Dirs, c.config(id).DataDir)
	}
	return options
}

// expectRecovery runs a recovery, and checks its output or its error for a text.
func (c *testCluster) expectRecovery(options RecoveryOptions, succeeds bool, want string) {
	c.t.Helper()
	var out strings.Builder
	err := Recover(consensustest.Context(c.t), options, &out, consensustest.Logger())
	if got := fmt.Sprint(out.String(), err); (err == nil) != succeeds || !strings.Contains(got, want) {
		c.t.Fatalf("want success %t and %q, got:\n%s", succeeds, want, got)
	}
}

// awaitRecovery waits until the meta group has recorded the recovery of every running node.
func (c *testCluster) awaitRecovery() {
	c.t.Helper()
	for id := range c.nodes {
		for ctx := consensustest.Context(c.t); ; {
			pending, err := recovery.Pending(c.config(id).DataDir)
			if err != nil || len(pending) > 0 && !syncutil.Sleep(ctx, 10*time.Millisecond) {
				c.t.Fatalf("node %d has not recorded its recovery: %v", id, err)
			}
			if len(pending) == 0 {
				break
			}
		}
	}
}

// tabletOn returns a tablet's present description.
func (c *testCluster) tabletOn(on catalog.NodeID, id catalog.TabletID) *catalog.Tablet {
	tablet, _ := c.nodes[on].Meta().Local().TableOf(id).Tablet(id)
	return tablet
}

// interrupted is a context that ends after some calls of Err, which precede each write.
type interrupted struct {
	context.Context
	left int
}

func (i *interrupted) Err() error {
	if i.left--; i.left < 0 {
		return context.Canceled
	}
	return nil
}

// Three of five nodes are lost. The survivors differ in what they have, and the recovery is
// interrupted again and again.
func TestRecoveryWithSeveralSurvivors(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newCluster(t, 5, func(cfg *NodeConfig) { cfg.Host.LogEntries = 20 })
	c.start(1, 2, 3, 4, 5)
	c.ready()
	c.set(metastore.SettingRebalance, "false")
	wide := c.create(1, metastoretest.HashTable("wide", 5, 6))
	single := c.create(1, metastoretest.HashTable("single", 1, 5))
	one := c.create(1, metastoretest.PlainTable("one", 5))
	for _, tablet := range single.Tablets {
		c.commit(tablet.Replicas[0].Node, single, tablet.ID, 1)
	}
	c.stop(4) // It misses a table, and more rows than the log keeps.
	late := c.create(5, metastoretest.PlainTable("late", 5))
	for key := range int64(50) {
		c.commit(5, one, one.Tablets[0].ID, key)
	}
	c.commit(5, late, late.Tablets[0].ID, 1)
	c.stop(5)
	forgotten := c.create(1, metastoretest.PlainTable("forgotten", 1))
	known := c.nodes[1].Meta().Local().Version
	for id := range c.nodes {
		c.stop(id)
	}

	survivors := []catalog.NodeID{5, 4}
	options := c.recovering(survivors, 1, 2, 3)
	c.expectRecovery(c.recovering(survivors[:1], 1, 2, 3), false, "the meta group has a replica on node 4")
	c.expectRecovery(options, false, "--replace-lost-tablets")
	options.ReplaceLostTablets = true
	blocked := map[string]bool{} // which nodes cannot start after an interruption
	for steps := 0; ; steps++ {
		err := Recover(&interrupted{t.Context(), steps}, options, io.Discard, consensustest.Logger())
		if err == nil {
			break
		}
		if !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		_, four := recovery.Pending(c.config(4).DataDir)
		_, five := recovery.Pending(c.config(5).DataDir)
		blocked[fmt.Sprint(four != nil, five != nil)] = true
		if four != nil {
			if _, err := StartNode(t.Context(), c.config(4)); err == nil || !strings.Contains(err.Error(), "was interrupted") {
				t.Fatalf("starting a node in the middle of a recovery: %v", err)
			}
		}
	}
	if len(blocked) != 4 {
		t.Errorf("the interruptions did not hit every phase: %v", blocked)
	}
	c.expectRecovery(options, true, "complete already")

	c.start(4, 5)
	c.awaitRecovery()
	c.ready()
	c.expectRows(one.Tablets[0].ID, 50)
	c.expectRows(late.Tablets[0].ID, 1)
	for _, tablet := range wide.Tablets {
		c.commit(4, wide, tablet.ID, 1)
		c.expectRows(tablet.ID, 1)
	}
	for _, tablet := range single.Tablets {
		node, want := c.tabletOn(4, tablet.ID).Replicas[0].Node, 0
		if slices.Contains(survivors, tablet.Replicas[0].Node) {
			want = 1
		}
		c.commit(node, single, tablet.ID, 2)
		if got := c.rows(node, tablet.ID); got != want+1 {
			t.Errorf("tablet %d has %d rows, want %d", tablet.ID, got, want+1)
		}
	}
	next := c.create(4, metastoretest.PlainTable("next", 1))
	if version := c.nodes[4].Meta().Local().Version; next.ID <= forgotten.ID || next.Tablets[0].ID <= forgotten.Tablets[0].ID || version <= known+1 {
		t.Errorf("table %d, tablet %d or version %d repeats what the lost nodes gave out", next.ID, next.Tablets[0].ID, version)
	}
	if _, err := StartNode(t.Context(), c.config(1)); !errors.Is(err, ErrNodeRefused) {
		t.Errorf("starting a lost node: %v", err)
	}
}

// The meta group keeps its majority, and only a named tablet is recovered.
func TestRecoveryOfOneTablet(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(cfg *NodeConfig) { cfg.Host.BalanceEvery = 100 * time.Millisecond })
	c.start(1, 2, 3)
	c.ready()
	c.set(metastore.SettingRebalance, "false")
	healthy := c.create(1, metastoretest.PlainTable("healthy", 3))
	pairs := c.create(1, metastoretest.HashTable("pairs", 2, 3))
	broken := slices.DeleteFunc(slices.Clone(pairs.Tablets), func(tablet catalog.Tablet) bool { return !metastore.HasReplica(&tablet, 3) })
	named, other := broken[0], broken[1]
	holder := catalog.NodeID(1)
	if !metastore.HasReplica(&named, holder) {
		holder = 2
	}
	c.commit(holder, pairs, named.ID, 1)
	c.stop(3)
	options := c.recovering([]catalog.NodeID{holder}, 3)
	if err := Recover(t.Context(), options, io.Discard, consensustest.Logger()); !errors.Is(err, ErrDirectoryInUse) {
		t.Fatalf("with a running node: %v", err)
	}
	c.stop(holder)
	options.Tablets = []catalog.TabletID{healthy.Tablets[0].ID}
	c.expectRecovery(options, false, "of public.healthy still has a majority: 2 of its 3")
	options.Tablets, options.Meta = nil, true
	c.expectRecovery(options, false, "the meta group still has a majority")
	options.Tablets, options.Meta = []catalog.TabletID{named.ID}, false
	c.expectRecovery(options, true, "recovery is complete")

	c.start(holder)
	c.awaitRecovery()
	if err := (schedulerHost{c.nodes[holder].Host()}).AwaitLeader(consensustest.Context(t), named.ID); err != nil {
		t.Fatal(err)
	}
	c.commit(holder, pairs, named.ID, 2)
	n := c.nodes[holder]
	c.eventually(n, func() bool {
		tablet := c.tabletOn(holder, named.ID)
		return len(tablet.Replicas) == 2 && !metastore.HasReplica(tablet, 3)
	}, "the tablet does not regain its second replica")
	c.expectRows(named.ID, 2)
	if got := c.tabletOn(holder, other.ID); !slices.Equal(got.Replicas, other.Replicas) {
		t.Errorf("a tablet that was not named has the replicas %v", got.Replicas)
	}
}

// The only survivor has no vote in the meta group. That group is recovered first, and the
// tablet in a second run.
func TestRecoveryPromotesALearner(t *testing.T) {
	t.Parallel()
	second := Peer{RaftAddress: consensustest.FreeAddress(t), FlightAddress: "flight-2:1"}
	c := newCluster(t, 1, func(cfg *NodeConfig) {
		if cfg.Standalone = false; cfg.NodeID == 2 {
			cfg.InitIfEmpty, cfg.Members = false, nil
		}
	})
	c.start(1)
	c.ready()
	ctx := consensustest.Context(t)
	token, err := c.nodes[1].Meta().NewToken(ctx, NewTokenRequest{LifeMillis: time.Hour.Milliseconds(), Uses: 1})
	if err != nil {
		t.Fatal(err)
	}
	joined, err := c.nodes[1].Meta().Join(ctx, JoinRequest{RequestID: "join", Token: token.Token, Node: metastore.NodeInfo{
		RaftAddress: second.RaftAddress, FlightAddress: second.FlightAddress, Incarnation: "second",
	}})
	if err == nil {
		err = Provision(c.config(2).DataDir, joined.Identity())
	}
	if err != nil {
		t.Fatal(err)
	}
	c.start(2)
	c.ready()
	table := c.create(2, metastoretest.PlainTable("pair", 2))
	tablet := table.Tablets[0].ID
	c.commit(2, table, tablet, 1)
	c.stop(2)
	c.stop(1)

	options := c.recovering([]catalog.NodeID{2}, 1)
	options.Tablets = []catalog.TabletID{tablet}
	c.expectRecovery(options, false, "add --meta")
	options.Tablets, options.Meta = nil, true
	c.expectRecovery(options, true, "not selected")
	c.start(2)
	c.awaitRecovery()
	c.create(2, metastoretest.PlainTable("new", 1))
	c.stop(2)
	options.Tablets, options.Meta = []catalog.TabletID{tablet}, false
	c.expectRecovery(options, true, "The meta group still has a majority")
	for key := int64(2); key <= 3; key++ { // also after a further restart
		c.start(2)
		c.awaitRecovery()
		c.ready()
		c.commit(2, table, tablet, key)
		c.expectRows(tablet, int(key))
		c.stop(2)
	}
}

package consensus

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/internal/metastore/metastoretest"
)

// TestIdleLogsAreTrimmed writes too little for a truncation by size, and restarts a node before the trimming.
func TestIdleLogsAreTrimmed(t *testing.T) {
	c := newCluster(t, 2, func(cfg *NodeConfig) { cfg.Host.Election = 2 * time.Second })
	c.start(1, 2)
	c.ready()
	table := c.create(1, metastoretest.PlainTable("t", 2))
	tablet := table.Tablets[0].ID
	c.commit(1, table, tablet, 1)
	for i := range sharedLogBytes>>20 + 4 {
		c.propose(1, tablet, bulk(fmt.Sprint(i), 1<<20))
	}
	restart := func(id catalog.NodeID) {
		c.stop(id)
		c.start(id)
		c.ready()
		c.leader(tablet)
	}
	restart(2)
	c.expectRows(tablet, 1)
	for id, n := range c.nodes {
		trimmer, ctx := newLogTrimmer(n.Host()), consensustest.Context(t)
		store := n.Host().logs.store(int(tablet % logStores))
		for {
			trimmer.round(ctx)
			size, err := store.Size()
			if err != nil || ctx.Err() != nil {
				t.Fatalf("node %d keeps %d bytes of log: %v", id, size, err)
			}
			if size < smallLogStore {
				break
			}
			time.Sleep(10 * time.Millisecond) // dragonboat compacts in the background
		}
	}
	restart(1)
	c.commit(1, table, tablet, 2)
	c.expectRows(tablet, 2)
}

// No entry follows the one that reaches the limit, as between the batches of an ingest.
func TestSingleReplicaTruncatesAtItsLastEntry(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *NodeConfig) { cfg.Host.LogBytes = 1 << 20 })
	c.start(1)
	c.ready()
	table := c.create(1, metastoretest.PlainTable("t", 1))
	tablet := table.Tablets[0].ID
	c.commit(1, table, tablet, 1)
	c.propose(1, tablet, bulk("a", 1<<19))
	r, _ := c.nodes[1].Host().replicas.get(tablet)
	applied, ctx := r.sm.tablet.Applied(), consensustest.Context(t)
	for {
		if exceeds, err := r.logExceeds(ctx, applied, smallEntry); err == nil && !exceeds {
			break
		} else if ctx.Err() != nil {
			t.Fatalf("the log is not truncated: %v", err)
		}
		time.Sleep(10 * time.Millisecond) // dragonboat truncates in the background
	}
	if r.sm.tablet.Applied() != applied {
		t.Error("the truncation has needed a further entry")
	}
	c.awaitQuiesced(1, tablet)
	c.commit(1, table, tablet, 2)
	c.stop(1)
	c.start(1)
	c.ready()
	c.leader(tablet)
	c.expectRows(tablet, 2)
}

func TestSmallTabletsTakeTurns(t *testing.T) {
	const cuts = smallBudget / truncationCost
	const large, quiesced = 100, 3 // positions
	for name, c := range map[string]struct {
		replicas, cost int
		served         int // small ones, in each round
	}{
		"few replicas": {manyReplicas, truncationCost, manyReplicas - 2},
		"cuts":         {manyReplicas + 1, truncationCost, cuts},
		"looks":        {4096, 1, smallBudget},
		"thousands":    {4096, truncationCost, cuts},
	} {
		// Every log is due in every round, so a round that began at the same place would starve most.
		var turns truncationPacer
		counts := make([]int, c.replicas)
		rounds := (c.replicas - 2 + c.served - 1) / c.served
		for round := range rounds {
			served, visited := 0, 0
			turns.round(c.replicas, func(at int) (uint64, bool) {
				if at == large {
					return smallTablet, true
				}
				return smallTablet - 1, at != quiesced
			}, func(at int, postpone bool) int {
				if visited++; postpone {
					return 0
				}
				if counts[at]++; at != large {
					served++
				}
				return c.cost
			})
			if served != c.served || visited != c.replicas-1 {
				t.Fatalf("%s: round %d visits %d replicas and serves %d small ones", name, round, visited, served)
			}
		}
		if counts[large] != rounds || counts[quiesced] != 0 || slices.Contains(slices.Delete(slices.Clone(counts), quiesced, quiesced+1), 0) {
			t.Errorf("%s: the turns in %d rounds are %v", name, rounds, counts)
		}
	}
}

// A replica may quiesce before its turn. Measuring its log leaves it asleep, and only a truncation wakes it.
func TestLogOfAQuiescedReplicaIsTruncated(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.ready()
	tablet := c.create(1, metastoretest.PlainTable("t", 1)).Tablets[0].ID
	c.propose(1, tablet, bulk("a", 4*smallEntry))
	ctx := consensustest.Context(t)
	r, _ := c.nodes[1].Host().replicas.get(tablet)
	exceeds := func() bool {
		t.Helper()
		c.awaitQuiesced(1, tablet)
		<-r.quiescence.run.closed
		exceeds, err := r.logExceeds(ctx, r.sm.tablet.Applied(), smallEntry)
		if err != nil || !r.quiescence.quiesced.Load() {
			t.Fatalf("measuring the log has woken the replica, or failed: %v", err)
		}
		return exceeds
	}
	position, cost := r.trimLog(ctx, logPosition{}, 0, true)
	if cost != 0 || !exceeds() {
		t.Fatalf("a postponed log was truncated at the cost %d", cost)
	}
	if _, cost := r.trimLog(ctx, position, 0, false); cost != truncationCost || exceeds() {
		t.Errorf("the log is not truncated in its turn, at the cost %d", cost)
	}
}

func TestTidyTruncatesLogsAndLosesNothing(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.ready()
	table := c.create(1, metastoretest.HashTable("t", 1, 2))
	for _, tablet := range table.Tablets {
		for i := range tidyLogBytes>>21 + 1 {
			c.propose(1, tablet.ID, bulk(fmt.Sprint(i), 1<<20))
		}
		c.commit(1, table, tablet.ID, 1)
	}
	ctx := consensustest.Context(t)
	if err := c.nodes[1].Tidy(ctx); err != nil {
		t.Fatal(err)
	}
	for _, tablet := range table.Tablets {
		r, _ := c.nodes[1].Host().replicas.get(tablet.ID)
		c.eventually(c.nodes[1], func() bool { // dragonboat truncates in the background
			exceeds, err := r.logExceeds(ctx, r.sm.tablet.Applied(), smallEntry)
			return err == nil && !exceeds
		}, "the log of tablet %d is not truncated", tablet.ID)
	}
	c.stop(1)
	c.start(1)
	c.ready()
	for _, tablet := range table.Tablets {
		c.commit(1, table, tablet.ID, 2)
		c.expectRows(tablet.ID, 2)
	}
}

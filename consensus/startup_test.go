package consensus

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/consensus/internal/raftdir"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
)

// A node serves while most of its replicas are not open, although its machine's clock was set back.
func TestReplicasOpenOnDemand(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.ready()
	c.create(1, metastoretest.HashTable("eager", 1, eagerReplicas))
	var tables []*catalog.Table
	for i := range 3 {
		tables = append(tables, c.create(1, metastoretest.PlainTable(fmt.Sprint("t", i), 1)))
	}
	read, dropped, untouched := tables[0].Tablets[0].ID, tables[1].Tablets[0].ID, tables[2].Tablets[0].ID
	// restart holds the background's opening until resume is called.
	restart := func(between func(dir string)) (h *Host, resume func()) {
		dir, held := c.nodes[1].Host().cfg.DataDir, make(chan struct{})
		c.stop(1)
		between(dir)
		c.adjust = func(cfg *NodeConfig) {
			cfg.Host.BalanceEvery = time.Hour // Without a report of sizes, the tablets with the lowest ids are the eager ones.
			cfg.Host.repair = func(p faultPoint) {
				if p == replicaOpening {
					<-held
				}
			}
		}
		c.start(1)
		resume = sync.OnceFunc(func() { close(held) })
		t.Cleanup(resume)
		return c.nodes[1].Host(), resume
	}
	h, resume := restart(func(string) {})
	resume()
	c.ready()
	hlc.Advance(h.Clock(), hlc.Add(h.Clock().Now(), time.Hour))
	c.commit(1, tables[0], read, 1)
	store, _ := h.Tablet(read)

	h, resume = restart(func(string) {})
	if err := StartupOf(c.nodes[1]).WaitServing(consensustest.Context(t)); err != nil || h.Opening() != 3 {
		t.Fatalf("the node serves with %d replicas to open: %v", h.Opening(), err)
	}
	if h.Clock().Now() <= store.LastTimestamp() {
		t.Error("the clock is behind a commit of a replica that is not open")
	}
	if p := StartupOf(c.nodes[1]).Progress(); p.Replicas != eagerReplicas+3 || p.Ready > eagerReplicas {
		t.Errorf("the progress is %+v", p)
	}
	c.expectRows(read, 1)
	if _, err := c.nodes[1].Meta().DropTable(consensustest.Context(t), metastore.DropTable{RequestID: "drop", ID: tables[1].ID}); err != nil {
		t.Fatal(err)
	}
	if _, open := h.replicas.get(untouched); open {
		t.Error("a change of one table has opened another")
	}
	resume()
	c.eventually(c.nodes[1], func() bool { _, kept := h.replicas.storedID(dropped); return !kept && h.Opening() == 0 }, "a dropped tablet stays")

	// After a crash, only the replicas know their timestamps.
	_, resume = restart(func(dir string) {
		if _, ok, err := raftdir.TakeCleanStop(dir); !ok {
			t.Fatalf("the stop was not recorded: %v", err)
		}
	})
	<-c.nodes[1].ready
	brief, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if err := StartupOf(c.nodes[1]).WaitServing(brief); !errors.Is(err, ErrNotReady) {
		t.Errorf("the node serves after a crash before its replicas are open: %v", err)
	}
	resume()
	if err := StartupOf(c.nodes[1]).WaitServing(consensustest.Context(t)); err != nil {
		t.Fatal(err)
	}
	c.expectRows(read, 1)
}

func TestOnlyAnAppliedLogStartsAsleep(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.ready()
	table := c.create(1, metastoretest.PlainTable("t", 1))
	tablet, h := table.Tablets[0].ID, c.nodes[1].Host()
	r, _ := h.replicas.get(tablet)
	for key, truncates := range []bool{false, true} {
		c.commit(1, table, tablet, int64(key))
		if truncates {
			r.truncateLog(t.Context(), r.sm.tablet.Applied()-1)
		}
		c.awaitQuiesced(1, tablet)
		<-r.quiescence.run.closed
		applied := r.sm.tablet.Applied()
		for index, want := range map[uint64]bool{applied - 1: false, applied: true, applied + 100: false} {
			if _, ok, err := h.logs.position(r.group, index); ok != want || err != nil {
				t.Errorf("truncated %t: a store at %d of %d starts asleep: %t, %v", truncates, index, applied, ok, err)
			}
		}
	}
}

// The opener tries a replica only once. Neither a request nor a change of the metadata follows here.
func TestReplicaThatFailsToOpenIsRetried(t *testing.T) {
	t.Parallel()
	opening, held := make(chan struct{}), make(chan struct{})
	defer close(held)
	c := newCluster(t, 1, func(cfg *NodeConfig) {
		cfg.Host.BalanceEvery = time.Hour // Without a report of sizes, the tablets with the lowest ids are the eager ones.
		cfg.Host.repair = func(p faultPoint) {
			if p == replicaOpening {
				close(opening)
				<-held
			}
		}
	})
	c.start(1)
	c.ready()
	c.create(1, metastoretest.HashTable("eager", 1, eagerReplicas))
	table := c.create(1, metastoretest.PlainTable("t", 1))
	tablet := table.Tablets[0].ID
	c.stop(1)
	c.start(1)
	select {
	case <-opening:
	case <-consensustest.Context(t).Done():
		t.Fatal("no replica is postponed")
	}
	h := c.nodes[1].Host()
	own := h.replicas.logOwner(tablet)
	h.replicas.setLogOwner(tablet, own+1) // The replica does not start over the log of a later one.
	h.opener.open(tablet)
	if _, started := h.replicas.get(tablet); started || h.Opening() != 0 {
		t.Fatalf("started: %t, and %d replicas are left to open", started, h.Opening())
	}
	h.replicas.setLogOwner(tablet, own)
	c.eventually(c.nodes[1], func() bool { r, ok := h.replicas.get(tablet); return ok && r.isOpen() }, "the replica stays closed")
	c.commit(1, table, tablet, 1)
}

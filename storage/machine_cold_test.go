package storage

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/internal/testing/testtier"
	"skein/storage/internal/manifest"
)

// TestColdRowsAgainstModel checks the invariants of spanState. Either replica leads, each step of a move may fail or be followed
// by other work, and a sweep deletes each object as early as Tablet.Objects allows.
func TestColdRowsAgainstModel(t *testing.T) {
	t.Run("plain", func(t *testing.T) { checkModel(t, modelChecks/4, (*machine).withCooling) })
	t.Run("sorted", func(t *testing.T) {
		t.Cleanup(threshold.Shrink())
		mc := checkModel(t, modelChecks/2, (*machine).withSorting, (*machine).withCooling)
		t.Log(mc.cooling.paths)
		for _, path := range []string{"cold member", "cold tombstone", "returned", "two switches due", "rows outside", "swept", "late command"} {
			if mc.cooling.paths[path] == 0 && !testtier.Reduced(t) {
				t.Errorf("no run has reached the state %q", path)
			}
		}
	})
}

// modelCooling is the bucket, and what the model has done with it.
type modelCooling struct {
	bucket memoryBucket
	after  *time.Duration
	sent   []Command // may arrive again
	paths  map[string]int
}

var errKilled = errors.New("the proposer has died")

func (mc *machine) withCooling(_ *rapid.T, actions map[string]func(*rapid.T)) {
	c := &mc.cooling
	c.bucket.clear()
	c.after, c.sent = new(time.Duration), nil
	if c.paths == nil {
		c.paths = map[string]int{}
	}
	maps.Copy(actions, map[string]func(*rapid.T){
		"a cool": mc.cool, "cool": mc.cool, "cool more": mc.cool, "a verify": mc.verifySpan, "a turn": mc.turns, "a bulk": mc.bulk,
		"cold_after": mc.changeColdAfter, "sweep": mc.sweep, "again": mc.repeatSpanCommand, "a value": mc.deleteSome,
	})
}

// deleteSome deletes rows all over the tablet.
func (mc *machine) deleteSome(rt *rapid.T) {
	mc.nextID++
	c, every := Commit{Txn: fmt.Sprint("t", mc.nextID), Timestamp: mc.tick(rt)}, rapid.IntRange(2, 9).Draw(rt, "every")
	for id, r := range mc.m.rows {
		if r.died == 0 && (id+mc.steps)%every == 0 {
			c.InlineDelete = append(c.InlineDelete, uint64(id))
		}
	}
	tx := mc.open(c.Txn)
	tx.lists = [][]uint64{c.InlineDelete}
	mc.decideAndLand(rt, c.Txn, tx, c, c.Timestamp)
}

func (mc *machine) changeColdAfter(rt *rapid.T) {
	mc.cooling.after = rapid.SampledFrom([]*time.Duration{new(time.Duration), new(5 * time.Microsecond), nil}).Draw(rt, "cold_after")
}

// proposeSpan logs a command. Other work may come before and after it, and its proposer may die.
func (mc *machine) proposeSpan(rt *rapid.T) func(context.Context, Command) error {
	return func(_ context.Context, c Command) error {
		switch rapid.IntRange(0, 60).Draw(rt, "meanwhile") {
		case 57:
			mc.deleteSome(rt)
		case 58:
			mc.turns(rt)
		case 59:
			mc.sweep(rt)
		case 60:
			mc.cooling.sent = append(mc.cooling.sent, c)
			return errKilled
		}
		mc.apply(rt, c)
		mc.cooling.sent = append(mc.cooling.sent, c)
		return nil
	}
}

func (mc *machine) cool(rt *rapid.T) {
	leader := rapid.IntRange(0, 1).Draw(rt, "leader")
	tab, other := mc.replicas()[leader], catalog.NodeID(1-leader)
	cfg := Cooling{
		After: mc.cooling.after, Now: func() uint64 { return mc.m.latest + ticks(time.Duration(mc.steps%2)*time.Hour) }, Cluster: "c",
		SpanBytes: rapid.SampledFrom([]int64{1 << 20, 300, 2000}).Draw(rt, "span"), Urgent: rapid.Bool().Draw(rt, "urgent"),
		Room: func(int64) error { return nil }, Propose: mc.proposeSpan(rt), Self: catalog.NodeID(leader), Verifier: func(int) catalog.NodeID { return other },
	}
	for range rapid.IntRange(1, 4).Draw(rt, "steps") {
		tab.cooler.retryAt = time.Time{}
		if _, err := tab.Cool(context.Background(), cfg); err != nil && !errors.Is(err, errKilled) {
			rt.Fatal(err)
		}
		if rapid.IntRange(0, 3).Draw(rt, "verified") > 0 {
			mc.verifySpan(rt)
		}
		if rapid.Bool().Draw(rt, "switched") {
			mc.switchOnce(rt, tab)
		}
	}
}

func (mc *machine) switchOnce(rt *rapid.T, tab *Tablet) {
	mc.allowExpiry()
	if _, err := tab.compactor.compact(nil); err != nil {
		rt.Fatal(err)
	}
}

func (mc *machine) verifySpan(rt *rapid.T) {
	for node, tab := range mc.replicas() {
		if err := tab.VerifySpan(context.Background(), catalog.NodeID(node), mc.proposeSpan(rt)); err != nil && !errors.Is(err, errKilled) {
			rt.Fatal(err)
		}
	}
}

// repeatSpanCommand logs a command of a proposer that was paused, or that repeats it.
func (mc *machine) repeatSpanCommand(rt *rapid.T) {
	if sent := mc.cooling.sent; len(sent) > 0 {
		mc.apply(rt, sent[len(sent)-1-rapid.IntRange(0, len(sent)-1).Draw(rt, "back")])
		mc.cooling.paths["late command"]++
	}
}

func (mc *machine) sweep(*rapid.T) {
	for _, name := range mc.cooling.bucket.names() {
		_, _, _, claim, _ := ParseObjectName(name)
		needs := func(tab *Tablet) bool { o := tab.Objects(); return claim > o.Settled || slices.Contains(o.Held, name) }
		if !slices.ContainsFunc(mc.replicas(), needs) {
			mc.cooling.bucket.remove(name)
			mc.cooling.paths["swept"]++
		}
	}
}

// checkCooling checks that the replicas agree on the spans, that each named object exists, and that no switch has failed.
func (mc *machine) checkCooling(rt *rapid.T) {
	c := &mc.cooling
	if c.paths == nil {
		return
	}
	ours, theirs := mc.tab.views.current().spans, mc.peer.views.current().spans
	if !slices.Equal(ours.encode(), theirs.encode()) || !slices.Equal(ours.cold, theirs.cold) {
		rt.Fatalf("the replicas have the spans %+v and %+v", ours, theirs)
	}
	for _, o := range mc.tab.Objects().Named {
		if err := mc.store.VerifyObject(context.Background(), o, func(context.Context, int) error { return nil }); err != nil {
			rt.Fatal(err)
		}
	}
	count := func(path string, reached bool) {
		if reached {
			c.paths[path]++
		}
	}
	for _, tab := range mc.replicas() {
		if failure := tab.cooler.switchFailure.Load(); failure != nil {
			rt.Fatal(*failure)
		}
		v := tab.views.current()
		count("cold member", slices.ContainsFunc(v.manifest, func(s *manifest.Entry) bool { return isCold(s) && s.Member != nil }))
		count("cold tombstone", slices.ContainsFunc(v.manifest, func(s *manifest.Entry) bool { return isCold(s) && s.Deletes != nil }))
		count("returned", slices.ContainsFunc(v.installed, (*claim).returns))
		count("two switches due", len(v.installed) > 1)
		for _, next := range v.installed[:min(len(v.installed), 1)] {
			from, to := segmentsIn(v.manifest, next.First, next.End)
			count("rows outside", from < to && (v.manifest[from].FirstRow < next.First || v.manifest[to-1].LastRow() >= next.End))
		}
	}
}

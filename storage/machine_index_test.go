package storage

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"skein/internal/base/threshold"
	"skein/storage/internal/command"
	"skein/storage/internal/hashrun"
)

// modelIndexing is the model's state of the compacted replica's indexer. The other replica takes only the steps that
// its commits ask for.
type modelIndexing struct {
	step   *indexStep // has run, and is not installed yet
	failed error
	modelPaths
}

// modelPaths counts how often the model has taken each path.
type modelPaths struct{ paths map[string]int }

func (x *modelPaths) count(path string, taken bool) {
	if x.paths == nil {
		x.paths = map[string]int{}
	}
	n := x.paths[path]
	if taken {
		n++
	}
	x.paths[path] = n
}

func (x *modelPaths) expectAllPaths(t *testing.T) {
	if t.Log(x.paths); len(x.paths) == 0 || slices.Contains(slices.Collect(maps.Values(x.paths)), 0) {
		t.Error("the model has not taken all paths")
	}
}

// beforeApply finishes the open step if the command would wait for it.
func (x *modelIndexing) beforeApply(mc *machine, c Command) {
	if mc.tab.awaitsPrecheck(threshold.HashRunRows.Int(), checkedBy([]Command{c})...) {
		mc.finishIndexStep()
	}
	_, commits := c.(Commit)
	if st, tx := mc.tab.state, mc.tab.state.replicated.txns[command.TxnOf(c)]; commits && tx != nil && tx.segments[0] != nil {
		check := st.local.prechecks.of(tx.segments[0].id)
		x.count("commit after later rows", check != nil && st.local.prechecks.nextRow < st.replicated.counters.nextRow)
		x.count("commit of a run", check != nil && st.local.runs[hashrun.PrimaryKey].Covers(check.entry))
		x.count("commit during a step", x.step != nil)
	}
}

// withIndexing adds the actions that need the smallest thresholds.
func (mc *machine) withIndexing(actions map[string]func(*rapid.T)) map[string]func(*rapid.T) {
	if threshold.Shrunk() {
		maps.Copy(actions, map[string]func(*rapid.T){
			"a load": mc.load, "a step": mc.indexStep, "an end": mc.endLoad, "index": mc.indexStep, "load": mc.load,
			"load ends": mc.endLoad, "damage": mc.damageRun, "crash": mc.crash,
		})
	}
	return actions
}

// indexStep leaves its last step open, so that other actions happen during it.
func (mc *machine) indexStep(rt *rapid.T) {
	for range rapid.IntRange(1, 3).Draw(rt, "steps") {
		mc.finishIndexStep()
		if mc.indexing.step = mc.tab.indexer.begin(); mc.indexing.step != nil {
			mc.indexing.failed = mc.indexing.step.run()
		}
	}
}

func (mc *machine) finishIndexStep() {
	x := &mc.indexing
	if s := x.step; s != nil {
		x.step = nil
		x.count("merge", slices.ContainsFunc(s.changes, func(c runChange) bool { return len(c.removed) > 1 }))
		if _, err := s.finish(x.failed); err != nil {
			mc.t.Fatal(err)
		}
	}
}

// load stages segments whose key ranges overlap. Some loads have few keys in common with anything.
func (mc *machine) load(rt *rapid.T) {
	mc.nextID++
	id, mode := fmt.Sprint("t", mc.nextID), ConflictMode(rapid.IntRange(0, 2).Draw(rt, "mode"))
	tx, keys := mc.open(id), rapid.SampledFrom([]int64{modelKeys, 20 * modelKeys}).Draw(rt, "keys")
	rng := rand.New(rand.NewPCG(uint64(mc.nextID), rapid.Uint64().Draw(rt, "seed")))
	for seq := range uint32(1 + rng.IntN(7)) {
		rows, seg := mc.rowsOf(rt, mode, rng.Int64N(keys), rng.Int64N(keys), rng.Int64N(keys), rng.Int64N(keys))
		c := stages(id, seq, seg)[0].(Stage)
		c.OnConflict = mode
		mc.expect(rt, c, Result{Outcome: Staged})
		if tx.segments = append(tx.segments, rows); rng.IntN(2) == 0 {
			mc.indexStep(rt)
		}
	}
}

// endLoad prepares or commits one of the open transactions.
func (mc *machine) endLoad(rt *rapid.T) {
	if len(mc.m.txns) == 0 {
		return
	}
	if id := rapid.SampledFrom(slices.Sorted(maps.Keys(mc.m.txns))).Draw(rt, "open"); rapid.IntRange(0, 2).Draw(rt, "step") == 2 {
		mc.prepareTxn(rt, id)
	} else {
		mc.commitTxn(rt, id)
	}
}

// damageRun changes or deletes a part of a run, a list of matches or the directory.
func (mc *machine) damageRun(rt *rapid.T) {
	keys := runKeys(mc.t, mc.tab)
	if mc.indexing.count("damage", len(keys) > 0); len(keys) == 0 {
		return
	}
	key, batch := mc.tab.state.local.space.Key(keys[rapid.IntRange(0, 99).Draw(rt, "part")%len(keys)]), mc.store.db.NewBulkBatch()
	defer batch.Discard()
	value, err := mc.store.db.Get(key)
	if at := rapid.IntRange(-1, 63).Draw(rt, "byte"); err == nil && at < 0 {
		err = batch.Delete(key)
	} else if err == nil {
		value[at%len(value)]++
		err = batch.Set(key, value)
	}
	if err = errors.Join(err, batch.Commit()); err != nil {
		rt.Fatal(err)
	}
}

// crash opens the tablet again without installing the open step, or deleting what is obsolete.
func (mc *machine) crash(rt *rapid.T) {
	if rapid.IntRange(0, 2).Draw(rt, "really") < 2 {
		return
	}
	mc.indexing.step = nil
	mc.unpin()
	mc.tab.close()
	mc.tab = mustTablet(mc.t, mc.store, mc.tableOf(0))
	expectOnlyListedRuns(mc.t, mc.tab)
}

package storage

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/testing/testtier"
	"skein/storage/internal/encoding"
	"skein/storage/internal/vectortest"
)

// modelResult is rows by column: key, value, the added column, row id.
type modelResult [4][]int64

// pinned is a snapshot that stays open while things change.
type pinned struct {
	snap  *Snapshot
	table *catalog.Table
	want  modelResult
}

// visible are the model's rows at a timestamp, with the columns of a version of
// the table, of which keep keeps some.
func (mc *machine) visible(ts uint64, table *catalog.Table, keep func(modelRow) bool) (want modelResult) {
	for id, r := range mc.m.rows {
		if r.born > ts || (r.died != 0 && r.died <= ts) || !keep(r) {
			continue
		}
		want[0], want[1], want[3] = append(want[0], r.key), append(want[1], r.value), append(want[3], int64(id))
		if len(table.Columns) > 2 {
			extra := int64(modelDefault)
			if r.column == table.Columns[2].ID {
				extra = r.extra
			}
			want[2] = append(want[2], extra)
		}
	}
	return want
}

func everyRow(modelRow) bool { return true }

// read returns the rows of a scan that keep keeps, in row order: scans may
// return others.
func (mc *machine) read(s *Snapshot, table *catalog.Table, keep func(modelRow) bool, where ...Predicate) modelResult {
	return mc.readWith(s, table, keep, ScanOptions{Predicates: where})
}

// checkFetch reads the rows that keep keeps by their ids.
func (mc *machine) checkFetch(rt *rapid.T, s *Snapshot, table *catalog.Table, keep func(modelRow) bool, want modelResult) {
	ids := make([]uint64, len(want[3]))
	for i, id := range want[3] {
		ids[i] = uint64(id)
	}
	if got := mc.readWith(s, table, keep, ScanOptions{Rows: ids}); !got.equal(want) {
		rt.Fatalf("the rows %v are %v, want %v", ids, got, want)
	}
}

func (mc *machine) readWith(s *Snapshot, table *catalog.Table, keep func(modelRow) bool, opts ScanOptions) (out modelResult) {
	opts.Table, opts.Columns, opts.RowIDs = table, []int{0, 1}, true
	if len(table.Columns) > 2 {
		opts.Columns = append(opts.Columns, 2)
		opts.DefaultOf = func(c int) *columnar.Vector {
			v, _ := modelDefaultOf(table, c)
			return v
		}
	}
	batch := drain(mc.t, s, opts)
	var got modelResult
	for i := range opts.Columns {
		got[i] = columnar.Values[int64](batch.Cols[i])
	}
	got[3] = columnar.Values[int64](batch.Cols[len(batch.Cols)-1])
	order := make([]int, len(got[3]))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return int(got[3][a] - got[3][b]) })
	for _, i := range order {
		if !keep(modelRow{key: got[0][i], value: got[1][i]}) {
			continue
		}
		for c := range got {
			if got[c] != nil {
				out[c] = append(out[c], got[c][i])
			}
		}
	}
	return out
}

func (w modelResult) equal(o modelResult) bool {
	for i := range w {
		if !slices.Equal(w[i], o[i]) {
			return false
		}
	}
	return true
}

// query draws a condition, as predicates and as what it means.
func (mc *machine) query(rt *rapid.T) (keep func(modelRow) bool, where []Predicate) {
	key := func(label string) int64 { return rapid.Int64Range(0, modelKeys+5).Draw(rt, label) }
	switch rapid.IntRange(0, 6).Draw(rt, "query") {
	case 0:
		k := key("key")
		return func(r modelRow) bool { return r.key == k }, []Predicate{{Column: 0, Op: OpEqual, Values: []any{k}}}
	case 1:
		keys := rapid.SliceOfN(rapid.Int64Range(0, modelKeys), 1, 6).Draw(rt, "in")
		values := make([]any, len(keys))
		for i, k := range keys {
			values[i] = k
		}
		return func(r modelRow) bool { return slices.Contains(keys, r.key) }, []Predicate{{Column: 0, Op: OpIn, Values: values}}
	case 2:
		lo, hi := key("from"), key("to")
		return func(r modelRow) bool { return r.key >= lo && r.key < hi },
			[]Predicate{{Column: 0, Op: OpGreaterEqual, Values: []any{lo}}, {Column: 0, Op: OpLess, Values: []any{hi}}}
	case 3:
		v := rapid.Int64Range(0, 9).Draw(rt, "equal")
		return func(r modelRow) bool { return r.value == v }, []Predicate{{Column: 1, Op: OpEqual, Values: []any{v}}}
	case 4:
		third := key("third") / 3
		test := func(low, high any) (some, all bool) { return low.(int64)/3 <= third && third <= high.(int64)/3, false }
		return func(r modelRow) bool { return r.key/3 == third }, []Predicate{{Column: 0, Op: OpTest, Test: test}}
	case 5:
		first, one := mc.query(rt)
		second, other := mc.query(rt)
		return func(r modelRow) bool { return first(r) || second(r) }, []Predicate{{Op: OpAny, Branches: [][]Predicate{one, other}}}
	}
	k, v := key("key"), rapid.Int64Range(0, 9).Draw(rt, "least")
	return func(r modelRow) bool { return r.key == k && r.value >= v },
		[]Predicate{{Column: 0, Op: OpEqual, Values: []any{k}}, {Column: 1, Op: OpGreaterEqual, Values: []any{v}}}
}

// check compares what a reader at some timestamp sees with the model.
func (mc *machine) check(rt *rapid.T) {
	mc.steps++
	mc.compareChecksums(rt)
	mc.checkSorting(rt)
	mc.checkCooling(rt)
	ts := mc.m.latest + 2*modelTick
	if back := rapid.Uint64Range(0, 30).Draw(rt, "back") * modelTick; back < ts {
		ts -= back
	}
	mc.checkAt(rt, ts)
	if v := mc.tab.views.current(); v.history.end > v.horizon {
		mc.checkAt(rt, max(1, v.history.end-modelTick*rapid.Uint64Range(0, (v.history.end-v.horizon)/modelTick).Draw(rt, "past")))
	}
}

func (mc *machine) checkAt(rt *rapid.T, ts uint64) {
	live := uint64(len(mc.visible(^uint64(0), mc.table, everyRow)[0]))
	keep, where := mc.query(rt)
	table := mc.table
	if at := slices.IndexFunc(mc.tables, func(f formerModelTable) bool { return ts < f.until }); at >= 0 {
		table = mc.tables[at].table
	}
	for i, tab := range []*Tablet{mc.tab, mc.peer} {
		oldest := tab.OldestTimestamp()
		if oldest < mc.oldest[i] || oldest > mc.allowed {
			rt.Fatalf("the oldest timestamp is %d after %d, and may be %d", oldest, mc.oldest[i], mc.allowed)
		}
		mc.oldest[i] = oldest
		if tab.Rows() != live {
			rt.Fatalf("the tablet has %d rows, want %d", tab.Rows(), live)
		}
		s := mc.snapshot(rt, tab, ts)
		if s == nil {
			continue
		}
		all := mc.visible(ts, table, everyRow)
		if s.Rows() != uint64(len(all[0])) {
			rt.Fatalf("at %d: %d rows, want %d", ts, s.Rows(), len(all[0]))
		}
		if got := mc.read(s, table, everyRow); !got.equal(all) {
			rt.Fatalf("at %d: %v, want %v", ts, got, all)
		}
		mc.checkFetch(rt, s, table, keep, mc.visible(ts, table, keep))
		if got, want := mc.read(s, table, keep, where...), mc.visible(ts, table, keep); !got.equal(want) {
			rt.Fatalf("at %d, where %v: %v, want %v", ts, where, got, want)
		}
		mc.checkIDRange(rt, s, table, all)
		mc.summarize(rt, s, all[0])
		mc.checkChanges(rt, s)
		mc.archived += min(len(s.history), 1)
		s.Release()
	}
}

// summarize checks the count and the bounds of the keys, as metadata and the remaining rows give them.
func (mc *machine) summarize(rt *rapid.T, s *Snapshot, want []int64) {
	scanners, err := s.Scan(ScanOptions{Columns: []int{0}})
	if err != nil {
		rt.Fatal(err)
	}
	known := scanners[0].Summarize([]Statistic{{Kind: CountRows}, {Kind: Minimum}, {Kind: Maximum}})
	count, keys := 0, []int64(nil)
	for i := range known[0] {
		count += int(columnar.Values[int64](known[0][i])[0])
		keys = append(keys, columnar.Values[int64](known[1][i])[0], columnar.Values[int64](known[2][i])[0])
	}
	for {
		b, err := scanners[0].Next(context.Background())
		if err != nil {
			rt.Fatal(err)
		}
		if b == nil {
			break
		}
		flat, err := b.Clone().Cols[0].Flatten()
		if err != nil {
			rt.Fatal(err)
		}
		count, keys = count+b.Rows(), append(keys, columnar.Values[int64](flat)...)
	}
	if count != len(want) || count > 0 && (slices.Min(keys) != slices.Min(want) || slices.Max(keys) != slices.Max(want)) {
		rt.Fatalf("at %d: %d rows within %v, want %v", s.Timestamp(), count, keys, want)
	}
}

// snapshot opens a snapshot, nil where the model says that none can be had.
func (mc *machine) snapshot(rt *rapid.T, tab *Tablet, ts uint64) *Snapshot {
	s, err := tab.Snapshot(ts)
	var in *InDoubtError
	var gone *TooOldError
	switch doubt := mc.m.doubt(); {
	case doubt > 0:
		if !errors.As(err, &in) || len(in.Txns) != doubt {
			rt.Fatalf("%d transactions in doubt: %v", doubt, err)
		}
		return nil
	case errors.As(err, &gone) && ts < gone.Oldest && gone.Oldest == tab.OldestTimestamp():
		return nil // the rows it would need may be gone
	case err != nil:
		rt.Fatal(err)
	}
	return s
}

// pin keeps a snapshot open, or looks at the ones that are and closes them.
func (mc *machine) pin(rt *rapid.T) {
	if len(mc.pinned) < 3 {
		ts := mc.m.latest + modelTick
		if s := mc.snapshot(rt, mc.tab, ts); s != nil {
			mc.pinned = append(mc.pinned, pinned{s, mc.table, mc.visible(ts, mc.table, everyRow)})
		}
		return
	}
	for _, p := range mc.pinned {
		if got := mc.read(p.snap, p.table, everyRow); !got.equal(p.want) {
			rt.Fatalf("a snapshot at %d changed: %v, want %v", p.snap.Timestamp(), got, p.want)
		}
	}
	mc.unpin()
}

func (mc *machine) unpin() {
	mc.finishIndexStep()
	for _, p := range mc.pinned {
		p.snap.Release()
	}
	mc.pinned = nil
}

// rapidFlag sets a flag of the rapid package for one test, unless it was given.
func rapidFlag(t *testing.T, name, value string) {
	f := flag.Lookup("rapid." + name)
	if f.Value.String() != f.DefValue {
		return
	}
	if err := f.Value.Set(value); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Value.Set(f.DefValue); err != nil {
			t.Error(err)
		}
	})
}

// TestAgainstModel runs with a fixed seed. -rapid.seed, -rapid.checks and
// -rapid.steps make other and longer runs.
func TestAgainstModel(t *testing.T) {
	t.Parallel() // the flags are read by no other parallel test
	mc := checkModel(t, modelChecks)
	if t.Logf("%d steps, %d reads of history segments", mc.steps, mc.archived); mc.archived == 0 {
		t.Error("no read needed a history segment")
	}
	if t.Logf("%d patches shared chunks, %d did not", mc.shared, mc.rebuilt); mc.shared == 0 || mc.rebuilt == 0 {
		t.Error("the patches took only one path")
	}
}

// TestDenseDeletesAgainstModel deletes a few rows as bitmaps, and hides small segments whole. It also indexes a few keys in runs.
// The smallest thresholds force the encodings of its integers.
func TestDenseDeletesAgainstModel(t *testing.T) {
	t.Cleanup(threshold.Shrink())
	encoding.ForgetReads()
	if mc := checkModel(t, modelChecks/2); !testtier.Reduced(t) {
		mc.indexing.expectAllPaths(t)
		for _, name := range []string{"sequence", "factor", "differences", "runs", "exceptions", "number_dictionary"} {
			if !encoding.Reads()[name] {
				t.Errorf("no block had the encoding %s", name)
			}
		}
	}
}

func checkModel(t *testing.T, checks int, extensions ...func(*machine, *rapid.T, map[string]func(*rapid.T))) *machine {
	if testtier.Reduced(t) {
		checks /= 4
	}
	rapidFlag(t, "seed", "20240917")
	rapidFlag(t, "checks", fmt.Sprint(checks))
	rapidFlag(t, "steps", fmt.Sprint(modelSteps))
	mc := &machine{t: t, dir: t.TempDir(), table: vectortest.IntsTable()}
	peers := openQuiet(t, t.TempDir(), Options{
		CompactAfter: 3, Now: func() time.Time { return time.Unix(0, 0) }, DefaultOf: modelDefaultOf, Bucket: &mc.cooling.bucket,
	})
	mc.start()
	peers.SetRetention(func(*catalog.Table) (Retention, bool) { return mc.retention, true })
	rapid.Check(t, func(rt *rapid.T) {
		defer mc.unpin()
		for _, s := range []*Store{mc.store, peers} {
			if err := s.DropTablet(context.Background(), testTablet); err != nil {
				rt.Fatal(err)
			}
		}
		mc.m = &model{txns: make(map[string]*modelTxn), outcomes: make(map[string]Result)}
		mc.nextID, mc.now, mc.table = 0, 0, vectortest.IntsTable()
		mc.retention, mc.tables, mc.allowed, mc.oldest = Retention{Period: time.Millisecond}, nil, 0, [2]uint64{}
		mc.tab, mc.peer = mustTablet(t, mc.store, mc.table), mustTablet(t, peers, mc.table)
		mc.sorting = modelSorting{}
		actions := mc.withIndexing(map[string]func(*rapid.T){
			"stage": mc.stage, "delete": mc.stageDelete, "prepare": mc.prepare, "commit": mc.commit, "commit more": mc.commit,
			"update": mc.update, "update more": mc.update, "patch": mc.patch, "patch more": mc.patch, "bulk": mc.bulk, "pin": mc.pin, "pin more": mc.pin,
			"truncate": mc.truncate, "abort": mc.abort, "abort more": mc.abort, "alter": mc.alter,
			"compact": mc.compact, "age": mc.age, "age more": mc.age, "retain": mc.retain, "reopen": mc.reopen, "install": mc.install, "": mc.check,
		})
		for _, extend := range extensions {
			extend(mc, rt, actions)
		}
		rt.Repeat(actions)
	})
	return mc
}

// The size of a run in CI.
const (
	modelChecks = 220
	modelSteps  = 90
)

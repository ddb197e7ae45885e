package txn

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/flightproto/pb"
	"skein/gateway/internal/tablewrite"
	"skein/gateway/internal/twophase"
	"skein/internal/base/batchsize"
	"skein/internal/exec/vectest"
	"skein/internal/types/rowid"
	"skein/planner"
	"skein/sqlstate"
)

const onlyTablet catalog.TabletID = 1

// memoryStore has a WriteSet, and keeps its staged rows in memory. The table has one column and one tablet.
type memoryStore struct {
	t     *testing.T
	set   WriteSet
	table *catalog.Table

	staged   map[string]map[uint64]int64 // values by row id, by subtransaction
	next     uint64
	segments uint32 // of each subtransaction
	failure  error  // of stage
	crowded  bool   // a query runs beside the statement
}

func newMemoryStore(t *testing.T, budget int64) *memoryStore {
	m := &memoryStore{t: t, staged: map[string]map[uint64]int64{}, segments: 1, table: &catalog.Table{
		ID: 7, Name: "t", Version: 1, Columns: []catalog.Column{{ID: 1, Name: "v", Type: catalog.BigInt}}, Tablets: []catalog.Tablet{{ID: onlyTablet}},
	}}
	m.set = newWriteSet("id", m, m, exec.NewBudget("test", budget, nil), slog.New(slog.DiscardHandler))
	m.set.beginLevel()
	return m
}

func (m *memoryStore) alone() bool { return !m.crowded }

func (m *memoryStore) latest(table *catalog.Table) (*catalog.Table, error) { return table, nil }

func (m *memoryStore) stage(_ context.Context, _ *catalog.Table, rows []*columnar.Batch) ([]tablewrite.Staged, error) {
	if m.failure != nil {
		return nil, m.failure
	}
	id, values := fmt.Sprint("sub", m.next), map[uint64]int64{}
	for _, v := range valuesOf(rows) {
		values[rowid.Uncommitted+m.next] = v
		m.next++
	}
	m.staged[id] = values
	return []tablewrite.Staged{{Tablet: onlyTablet, Subtransaction: &pb.Subtransaction{Id: id, Segments: m.segments}, Rows: uint64(len(values))}}, nil
}

func (m *memoryStore) read(_ context.Context, _ *planner.Scan, staged []*pb.Uncommitted, emit func(*columnar.Batch) error) error {
	for _, sub := range staged[0].GetSubtransactions() {
		for id, v := range m.staged[sub.GetId()] {
			columns := []*columnar.Vector{vectest.IntVector([]int64{v}), vectest.IntVector([]int64{int64(onlyTablet)}), vectest.IntVector([]int64{int64(id)})}
			if err := emit(&columnar.Batch{Len: 1, Cols: columns}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *memoryStore) abort(unused []twophase.Staged) {
	for _, s := range unused {
		if m.staged[s.Txn] == nil {
			m.t.Fatalf("%s is aborted twice", s.Txn)
		}
		delete(m.staged, s.Txn)
	}
}

func valuesOf(rows []*columnar.Batch) (values []int64) {
	for _, row := range vectest.RowsOf(rows...) {
		values = append(values, row[0].(int64))
	}
	return values
}

func (m *memoryStore) insert(values ...int64) error {
	return m.set.buffer(m.set.top(m.table), &tableWrites{buffer: []*columnar.Batch{vectest.IntBatch(values...)}, rows: len(values), bytes: 8 * int64(len(values))})
}

func (m *memoryStore) stack() []*tableWrites { return m.set.layers[m.table.ID] }

// stageOne stages one row in a subtransaction of its own.
func (m *memoryStore) stageOne(v int64) {
	m.t.Helper()
	must(m.t, m.insert(v))
	must(m.t, m.set.flush(m.t.Context(), m.stack()...))
}

// delete stages all rows, as a scan does, and deletes the one with a value.
func (m *memoryStore) delete(value int64) {
	must(m.t, m.set.flush(m.t.Context(), m.stack()...))
	for _, sub := range uncommitted(m.stack(), onlyTablet).GetSubtransactions() {
		for id, v := range m.staged[sub.GetId()] {
			if v == value {
				m.set.top(m.table).tablet(onlyTablet).deleted.Add(id)
			}
		}
	}
}

// contents are what a commit would store, in ascending order.
type contents struct {
	values          []int64
	deleted, locked []uint64 // committed rows
}

func (m *memoryStore) contents() (c contents) {
	all := newLayer(m.table, 0)
	for _, layer := range m.stack() {
		copied := *layer
		copied.keys = nil
		all.add(&copied)
	}
	tablet := all.tablet(onlyTablet)
	c.values = valuesOf(all.buffer)
	for _, sub := range tablet.staged {
		if m.staged[sub.GetId()] == nil {
			m.t.Fatalf("%s is aborted and still in use", sub.GetId())
		}
		for id, v := range m.staged[sub.GetId()] {
			if !tablet.deleted.Contains(id) {
				c.values = append(c.values, v)
			}
		}
	}
	slices.Sort(c.values)
	c.deleted, c.locked = new(committedRows(&tablet.deleted)).ToArray(), tablet.locked.ToArray()
	return c
}

func (m *memoryStore) mustBeEmpty() {
	m.t.Helper()
	if s := &m.set; len(m.staged)+len(s.layers)+len(s.shares) > 0 || s.budget.Used() != 0 {
		m.t.Errorf("left over: %d subtransactions, %d stacks, %d shares, %d bytes", len(m.staged), len(s.layers), len(s.shares), s.budget.Used())
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func mustFail(t *testing.T, err error, want sqlstate.Code) {
	t.Helper()
	if err == nil || sqlstate.CodeOf(err) != want {
		t.Fatalf("error %v, want %s", err, want)
	}
}

// Savepoints far outnumber rollbacks, so that rollbacks and releases lead into folds.
func TestWriteSetAgreesWithCopiesAtEachSavepoint(t *testing.T) {
	folded := false
	for seed := range uint64(12) {
		random, m := rand.New(rand.NewPCG(seed, 0)), newMemoryStore(t, 1<<30)
		var want contents
		saved := []contents{{}} // at the start of each level
		for step := range 400 {
			switch n, level := random.IntN(100), 1+random.IntN(len(saved)); {
			case n < 35:
				must(t, m.insert(int64(step)))
				want.values = append(slices.Clone(want.values), int64(step))
			case n < 45 && len(want.values) > 0:
				at := random.IntN(len(want.values))
				m.delete(want.values[at])
				want.values = slices.Delete(slices.Clone(want.values), at, at+1)
			case n < 50:
				m.set.top(m.table).tablet(onlyTablet).deleted.Add(uint64(step))
				want.deleted = append(slices.Clone(want.deleted), uint64(step))
			case n < 55:
				m.set.top(m.table).tablet(onlyTablet).locked.Add(uint64(step))
				want.locked = append(slices.Clone(want.locked), uint64(step))
			case n < 98 || level == len(saved):
				m.set.fold(t.Context())
				m.set.beginLevel()
				saved = append(saved, want)
			case n == 98:
				m.set.merge(level)
				m.set.Compact(t.Context())
				saved = saved[:level]
			default:
				m.set.undo(level)
				m.set.beginLevel()
				want, saved = saved[level], saved[:level+1]
			}
			if got := m.contents(); fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("seed %d, step %d: %v, want %v", seed, step, got, want)
			}
			bytes := int64(0)
			eachLayer(m.stack(), func(layer *tableWrites) { bytes, folded = bytes+layer.bytes, folded || layer.rank > 0 })
			if used := m.set.budget.Used(); used != bytes {
				t.Fatalf("seed %d, step %d: the budget pays %d bytes for buffers of %d", seed, step, used, bytes)
			}
		}
		m.set.undo(0)
		m.mustBeEmpty()
	}
	if !folded {
		t.Error("no history has folded layers")
	}
}

func TestFoldsKeepTheStackShortAndEverySavepointReachable(t *testing.T) {
	const savepoints = foldLayers*foldLayers + 3*foldLayers
	m := newMemoryStore(t, 1<<30)
	for i := range savepoints {
		m.stageOne(int64(i))
		m.set.fold(t.Context())
		m.set.beginLevel()
		if layers, subs := len(m.stack()), len(uncommitted(m.stack(), onlyTablet).GetSubtransactions()); max(layers, subs) > 2*foldLayers {
			t.Fatalf("%d savepoints leave %d layers and %d subtransactions", i+1, layers, subs)
		}
	}
	for level := savepoints; level >= 0; level-- {
		m.set.undo(level)
		if got := m.contents().values; len(got) != level || level > 0 && got[level-1] != int64(level-1) {
			t.Fatalf("before level %d there were the rows %v", level, got)
		}
	}
	m.mustBeEmpty()
}

// A commit frees only the uncovered layers.
func TestAReleaseFreesTheCoveredLayers(t *testing.T) {
	m := newMemoryStore(t, 1<<30)
	for i := range 2 * foldLayers {
		must(t, m.insert(int64(i)))
		m.set.fold(t.Context())
		m.set.beginLevel()
	}
	m.set.merge(1)
	if rows := m.contents().values; len(rows) != 2*foldLayers {
		t.Errorf("the rows are %v", rows)
	}
	m.set.detach()
	m.mustBeEmpty()
}

func TestAFoldStagesLargeBuffersInsteadOfCopyingThem(t *testing.T) {
	m := newMemoryStore(t, 1<<30)
	for range foldLayers {
		must(t, m.insert(make([]int64, coveredBytes/8+1)...))
		m.set.fold(t.Context())
		m.set.beginLevel()
	}
	if used := m.set.budget.Used(); len(m.stack()) != 1 || used != coveredBytes+8 {
		t.Errorf("%d layers have %d bytes, want only those of the last level", len(m.stack()), used)
	}
}

func TestCompaction(t *testing.T) {
	many := batchsize.SmallSubtransactions
	for name, c := range map[string]struct {
		small   int
		crowded bool
		failure error
		want    int // subtransactions
	}{
		"too few":         {small: many - 1, want: many - 1},
		"enough":          {small: many, want: 1},
		"beside a query":  {small: many, crowded: true, want: many},
		"a failing store": {small: many, failure: errors.New("full"), want: many},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMemoryStore(t, 1<<30)
			for i := range c.small {
				m.stageOne(int64(i))
			}
			m.delete(3)
			before := m.contents()
			m.crowded, m.failure = c.crowded, c.failure
			m.set.Compact(t.Context())
			if after := m.contents(); !slices.Equal(after.values, before.values) || len(m.staged) != c.want || m.set.budget.Used() != 0 {
				t.Errorf("%d subtransactions and %d buffered bytes have %v, want %d with %v", len(m.staged), m.set.budget.Used(), after.values, c.want, before.values)
			}
			if deleted := &m.stack()[0].tablets[onlyTablet].deleted; deleted.IsEmpty() != (c.want == 1) {
				t.Errorf("the deleted rows are %v", deleted)
			}
		})
	}
}

func TestBoundsOfAWriteSet(t *testing.T) {
	t.Run("memory", func(t *testing.T) {
		m := newMemoryStore(t, 16)
		must(t, m.insert(1, 2))
		if err := m.insert(3); err == nil || !slices.Equal(m.contents().values, []int64{1, 2}) {
			t.Errorf("error %v, rows %v", err, m.contents().values)
		}
	})
	t.Run("buffered rows of all levels", func(t *testing.T) {
		m := newMemoryStore(t, 1<<30)
		for _, c := range []struct{ rows, staged int }{{batchsize.HeldRows - 1, 0}, {1, 2}} {
			m.set.beginLevel()
			must(t, m.insert(make([]int64, c.rows)...))
			if must(t, m.set.flushIfFull(t.Context())); len(m.staged) != c.staged {
				t.Errorf("%d more rows: %d subtransactions, want %d", c.rows, len(m.staged), c.staged)
			}
		}
	})
	t.Run("segments of all levels", func(t *testing.T) {
		m := newMemoryStore(t, 1<<30)
		m.segments = maxStaged
		m.stageOne(1)
		m.segments = 1
		m.set.beginLevel()
		must(t, m.insert(2))
		mustFail(t, m.set.flush(t.Context(), m.stack()...), sqlstate.ProgramLimitExceeded)
		m.set.undo(0)
		m.mustBeEmpty()
	})
}

func TestWritesMustFitTheirTable(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*catalog.Table)
		fits bool
	}{
		"a plain index":  {func(t *catalog.Table) { t.Indexes = []catalog.Index{{Name: "x"}} }, true},
		"a unique index": {func(t *catalog.Table) { t.Indexes = []catalog.Index{{Name: "x", Unique: true}} }, false},
		"a new name":     {func(t *catalog.Table) { t.Name = "u" }, false},
		"a fence":        {func(t *catalog.Table) { t.WriteEpoch++ }, false},
		"a split":        {func(t *catalog.Table) { t.Tablets = []catalog.Tablet{{ID: 2}, {ID: 3}} }, false},
	} {
		m := newMemoryStore(t, 1<<30)
		m.stageOne(1)
		now := *m.table
		now.Version++
		c.edit(&now)
		if _, err := m.set.of(&now); (err == nil) != c.fits {
			t.Errorf("after %s: %v", name, err)
		}
	}
}

func TestCommittedWritesAreNotAborted(t *testing.T) {
	m := newMemoryStore(t, 1<<30)
	m.stageOne(1)
	must(t, m.insert(2))
	m.set.detach()
	m.set.undo(0)
	if len(m.staged) != 1 || m.set.budget.Used() != 0 {
		t.Errorf("staged are %v, with %d buffered bytes", slices.Collect(maps.Keys(m.staged)), m.set.budget.Used())
	}
}

func TestLockedRowsTravelWithTheDeletedOnes(t *testing.T) {
	layer := newLayer(nil, 0)
	tablet := layer.tablet(onlyTablet)
	tablet.locked.AddMany([]uint64{1, rowid.Uncommitted})
	if tablet.shared.Add(2); layer.changesRows() {
		t.Error("locks count as changes")
	}
	tablet.deleted.Add(3)
	if got, want := layer.changes().Deletes[onlyTablet].ToArray(), []uint64{3, 1 | rowid.Locked, 2 | rowid.Locked}; !slices.Equal(got, want) || !layer.changesRows() {
		t.Errorf("the commit gets %v, want %v", got, want)
	}
}

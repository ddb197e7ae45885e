package scheduler

import (
	"slices"
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/colocation"
	"skein/internal/metastore/metastoretest"
)

// reported is a cluster whose first node leads all tablets.
type reported struct {
	metastore.MetaSnapshot
	observer observer
	now      time.Time
	next     catalog.TabletID
}

func newReported(workers int) *reported {
	c := &reported{observer: observer{timeout: time.Second}}
	c.Reports = map[catalog.NodeID][]metastore.TabletReport{}
	for id := range workers {
		c.Nodes = append(c.Nodes, metastore.NodeInfo{ID: catalog.NodeID(id + 1)})
	}
	return c
}

// add makes a hashed table that splits have cut at some bounds, with equal buckets.
func (c *reported) add(rows int64, bounds ...uint32) *catalog.Table {
	t := metastoretest.HashTable("t", 1, 32)
	t.ID, t.Tablets, t.Layout = catalog.TableID(len(c.Tables)+1), nil, uint64(len(c.Tables)+1)
	low := uint32(0)
	for _, high := range append(bounds, 256) {
		c.next++
		t.Tablets = append(t.Tablets, catalog.Tablet{ID: c.next, BucketLow: low, BucketHigh: high})
		c.Successors = append(c.Successors, metastore.Successor{Followers: []catalog.TabletID{c.next}})
		c.Reports[1], low = append(c.Reports[1], metastore.TabletReport{Tablet: c.next, Rows: rows * int64(high-low) / 256}), high
	}
	c.Tables = append(c.Tables, t)
	return t
}

// later observes after the timeout has passed.
func (c *reported) later() []*shape {
	c.now = c.now.Add(c.observer.timeout)
	return c.observer.observe(&c.MetaSnapshot, nil, c.now)
}

// After a third worker has joined, tables of any size take its bounds and stay together.
func TestHashedTablesShareAGrid(t *testing.T) {
	c := newReported(3)
	a, b, late, tiny := c.add(5_000_000, 85, 128, 170), c.add(200_000, 85, 170), c.add(1_000_000, 128), c.add(1000)
	c.later()
	shapes := c.later()
	if len(shapes) != 3 || !shapes[0].onGrid || !shapes[1].onGrid || shapes[2].onGrid {
		t.Fatalf("%+v", shapes)
	}
	for i, want := range []uint32{85, 170} {
		if at := gridSplitter(late, &late.Tablets[i], shapes[2].grid); at.Parts() != 2 || at.Bucket != want {
			t.Errorf("tablet %d is split at %+v", i, at)
		}
	}
	roles := rolesOf(shapes)
	for tablet, anchor := range map[catalog.TabletID]catalog.TabletID{
		a.Tablets[2].ID: a.Tablets[1].ID, b.Tablets[0].ID: a.Tablets[0].ID, b.Tablets[1].ID: a.Tablets[1].ID, b.Tablets[2].ID: a.Tablets[3].ID, tiny.Tablets[0].ID: 0,
	} {
		if roles[tablet].anchor != anchor {
			t.Errorf("tablet %d has role %+v, want anchor %d", tablet, roles[tablet], anchor)
		}
	}
	if s := shapes[0]; s.staysEven(0, 1) || !s.staysEven(1, 2) || s.cuts(&c.MetaSnapshot) != nil {
		t.Errorf("only the pieces of one range may be reshaped: %+v", s)
	}
}

func TestGridOfManyWorkersTakesTwoSplits(t *testing.T) {
	table, grid := newReported(1).add(0), colocation.Grid(256, 96)
	at := gridSplitter(table, &table.Tablets[0], grid)
	parts, err := table.DivideAll(&table.Tablets[0], at)
	if err != nil || len(parts) != catalog.MaxSplitParts {
		t.Fatal(parts, err)
	}
	for i := range parts {
		if n := gridSplitter(table, &parts[i], grid).Parts(); n != 6 {
			t.Errorf("part %+v is split into %d", parts[i], n)
		}
	}
}

// The reports of one commit arrive at different times. Only lasting differences cause splits.
func TestRowsCountOnceTheyAreSteady(t *testing.T) {
	c := newReported(2)
	table := c.add(1_000_000, 128)
	c.later()
	c.Reports[1][0].Rows *= 4
	if s := c.later()[0]; s.steady || s.cuts(&c.MetaSnapshot) != nil {
		t.Fatalf("%+v", s)
	}
	if cuts := c.later()[0].cuts(&c.MetaSnapshot); len(cuts) != 1 || cuts[0].Tablet != table.Tablets[0].ID {
		t.Fatalf("%+v", cuts)
	}
	c.Successors = slices.Delete(c.Successors, 1, 2)
	if s := c.later()[0]; s.spreads || s.grid != nil {
		t.Fatalf("a table with a declared tablet spreads: %+v", s)
	}
}

// Pieces that were cut for a worker are not merged while it takes none. They would be cut again.
func TestPiecesWaitForTheirWorker(t *testing.T) {
	policy, _ := newReported(3).SpreadPolicy(&catalog.Table{})
	s := &shape{policy: policy, steady: true, size: metastore.Size{Rows: 1e6}, rows: []int64{150e3, 150e3, 350e3, 350e3}, leader: []catalog.NodeID{1, 1, 2, 2}}
	if s.staysEven(0, 1) {
		t.Error("they are merged while two of three workers lead")
	}
	if s.leader[3] = 3; !s.staysEven(0, 1) {
		t.Error("they are not merged when all workers lead")
	}
}

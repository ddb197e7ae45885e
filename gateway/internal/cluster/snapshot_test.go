package cluster

import (
	"math/bits"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/base/hll"
	"skein/internal/metastore"
)

// sketchOf has the values from first to end.
func sketchOf(first, end uint64) *hll.Sketch {
	s := &hll.Sketch{}
	for v := first; v < end; v++ {
		h := rand.NewPCG(v, v).Uint64()
		i := h % uint64(len(s))
		s[i] = max(s[i], byte(bits.LeadingZeros64(h)+1))
	}
	return s
}

// spread returns a table of 32 tablets, and the reports of two workers that have 16 each. Each
// tablet has 1,000 rows and 100 values of each column. The first column partitions the table.
// Of the second one a worker has 1,000 values, half of which the other has too.
func spread() (*metastore.MetaSnapshot, []report) {
	table := &catalog.Table{
		ID: 7, Columns: []catalog.Column{{Name: "k", Type: catalog.BigInt}, {Name: "v", Type: catalog.BigInt}},
		Partitioning: catalog.Partitioning{Kind: catalog.Hash, Columns: []int{0}},
	}
	reports := make([]report, 2)
	for w := range uint64(2) {
		r := &reports[w]
		r.WorkerStatus = &flightproto.WorkerStatus{Node: catalog.NodeID(w + 1)}
		r.sketches = workerSketches{7: {map[int]*hll.Sketch{2: sketchOf(500*w, 500*w+1000)}}}
		for range 16 {
			id := catalog.TabletID(len(table.Tablets) + 1)
			table.Tablets = append(table.Tablets, catalog.Tablet{ID: id})
			r.replicas = append(r.replicas, &flightproto.TabletStatus{
				Tablet: id, Table: 7, Leader: r.Node, Rows: 1000, Columns: []flightproto.ColumnStatus{{Distinct: 100}, {Distinct: 100}},
			})
		}
	}
	return &metastore.MetaSnapshot{Tables: []*catalog.Table{table}}, reports
}

func TestDistinctCountsAreMerged(t *testing.T) {
	meta, reports := spread()
	columns := newSnapshot(meta, reports).Stats(7).Columns
	if k, v := columns[0].Distinct, columns[1].Distinct; k != 3200 || v < 1350 || v > 1650 {
		t.Errorf("%d keys and %d values, not 3200 and about 1500", k, v)
	}
	reports[1].sketches = nil
	columns = newSnapshot(meta, reports).Stats(7).Columns
	if k, v := columns[0].Distinct, columns[1].Distinct; k != 3200 || v != 100 {
		t.Errorf("without sketches %d keys and %d values, not 3200 and those of one tablet", k, v)
	}
}

func TestSnapshotsShareWhatIsUnchanged(t *testing.T) {
	meta, reports := spread()
	change := func(old *Snapshot, changes flightproto.StatusChanges) *Snapshot {
		t.Helper()
		changes.Worker.Node = 1
		next := slices.Clone(old.reports)
		status, m, err := mirror{replicas: next[0].replicas, sketches: next[0].sketches}.apply(&changes)
		if err != nil {
			t.Fatal(err)
		}
		next[0].WorkerStatus, next[0].replicas, next[0].sketches = status, m.replicas, m.sketches
		return old.next(meta, next)
	}
	same := func(a, b any) bool { return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer() }
	first := newSnapshot(meta, reports)
	if idle := change(first, flightproto.StatusChanges{}); idle.figures != first.figures {
		t.Error("a status without changes has rebuilt the snapshot")
	}
	read := change(first, flightproto.StatusChanges{Progress: [][3]uint64{{1, 9, 0}}})
	if !same(read.Stats(7).Columns, first.Stats(7).Columns) || read.Leader(1) != 0 || first.Leader(1) != 1 {
		t.Errorf("progress has rebuilt the statistics, or the leaders are %d and then %d", first.Leader(1), read.Leader(1))
	}
	written := change(read, flightproto.StatusChanges{Worker: flightproto.WorkerStatus{Tablets: []flightproto.TabletStatus{
		{Tablet: 2, Table: 7, Rows: 1500, Columns: []flightproto.ColumnStatus{{Distinct: 150}, {Nulls: 5}}},
	}}})
	if stats := written.Stats(7); stats.Rows != 32500 || stats.Columns[0].Distinct != 3250 || stats.Columns[1].Nulls != 5 {
		t.Errorf("after a write: %+v", stats)
	}
	if _, m, err := (mirror{version: flightproto.StatusVersion{Epoch: 1}}).apply(&flightproto.StatusChanges{Progress: [][3]uint64{{1, 9, 0}}}); err == nil || m.version.Epoch != 0 {
		t.Errorf("changes that do not fit give the error %v, and do not start anew: %v", err, m.version)
	}
}

func TestCaughtUp(t *testing.T) {
	now := time.Now()
	replica := func(node catalog.NodeID, applied uint64, age time.Duration, change func(*report)) report {
		r := report{statusAt: now.Add(-age), WorkerStatus: &flightproto.WorkerStatus{Node: node}, replicas: replicaList{
			{Tablet: 1, Leader: 1, Applied: applied, FirstRow: 1, EndRow: applied},
		}}
		if change != nil {
			change(&r)
		}
		return r
	}
	// The leader applies 1,000 entries a second.
	leader := replica(1, 5000, 0, func(r *report) {
		r.earlier, r.earlierAt = replicaList{{Tablet: 1, Applied: 3000}}, now.Add(-2*time.Second)
	})
	for name, c := range map[string]struct {
		follower report
		want     bool
	}{
		"entries on their way": {replica(2, 4990, 0, nil), true},
		"behind":               {replica(2, 4600, 0, nil), false},
		"an older report":      {replica(2, 4600, time.Second/2, nil), true},
		"older and behind":     {replica(2, 4000, time.Second/2, nil), false},
		"a very old report":    {replica(2, 1000, time.Minute, nil), false},
		"silent":               {replica(2, 5000, 0, func(r *report) { r.silent = true }), false},
		"failed":               {replica(2, 5000, 0, func(r *report) { r.replicas[0].Failure = "disk full" }), false},
		"cut off":              {replica(2, 5000, 0, func(r *report) { r.replicas[0].Leader = 0 }), false},
		"without the replica":  {replica(2, 5000, 0, func(r *report) { r.replicas = nil }), false},
	} {
		s := newSnapshot(&metastore.MetaSnapshot{}, []report{c.follower, leader})
		if got := s.CaughtUp(1, 2); got != c.want || !s.CaughtUp(1, 1) || s.CaughtUp(1, 3) {
			t.Errorf("%s: follower %t, leader %t, unknown node %t", name, got, s.CaughtUp(1, 1), s.CaughtUp(1, 3))
		}
		if first, end := s.RowIDs(1); first != 1 || end != 5000 {
			t.Errorf("%s: row ids from %d to %d", name, first, end)
		}
	}
}

func TestReplicaListsFollowLikePlainStatuses(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var m mirror
	for step := range uint64(1000) {
		var c flightproto.StatusChanges
		present := []catalog.TabletID{}
		for id := range catalog.TabletID(8) {
			switch table := catalog.TableID(id / 2); random.IntN(5) {
			case 0:
				c.Removed = append(c.Removed, id)
				continue
			case 1:
				c.Worker.Tablets = append(c.Worker.Tablets, flightproto.TabletStatus{Tablet: id, Table: table, Rows: step})
				c.Sketches = map[catalog.TableID]map[int][]byte{table: nil}
			case 2:
				if m.replicas.find(id) != nil {
					c.Progress = append(c.Progress, [3]uint64{uint64(id), step, step % 3})
				}
			}
			present = append(present, id)
		}
		if step%2 == 0 {
			c.Present, c.Removed = present, nil
		}
		want, err := c.Apply(m.replicas.values())
		if err != nil {
			t.Fatal(err)
		}
		if _, m, err = m.apply(&c); err != nil || !reflect.DeepEqual(m.replicas.values(), want.Tablets) {
			t.Fatalf("step %d: %v, %v, want %v", step, m.replicas.values(), err, want.Tablets)
		}
		for table := range m.sketches {
			if m.replicas.find(catalog.TabletID(2*table)) == nil && m.replicas.find(catalog.TabletID(2*table+1)) == nil {
				t.Fatalf("step %d: table %d has sketches and no replica", step, table)
			}
		}
	}
}

// The larger catalog also has more tables than recentSums has slots.
func TestAVersionAllocatesAlikeInAnyCatalog(t *testing.T) {
	allocations := func(tables int) float64 {
		meta, worker := &metastore.MetaSnapshot{}, report{WorkerStatus: &flightproto.WorkerStatus{Node: 1}}
		for i := range uint64(tables) {
			id := catalog.TabletID(i)
			meta.Tables = append(meta.Tables, &catalog.Table{ID: catalog.TableID(i), Columns: []catalog.Column{{Type: catalog.BigInt}}, Tablets: []catalog.Tablet{{ID: id}}})
			worker.replicas = append(worker.replicas, &flightproto.TabletStatus{Tablet: id, Leader: 1, Columns: []flightproto.ColumnStatus{{Nulls: i}}})
		}
		metastore.Index(meta, nil)
		snap := newSnapshot(meta, []report{worker})
		for _, table := range meta.Tables {
			if nulls := snap.Stats(table.ID).Columns[0].Nulls; nulls != uint64(table.ID) {
				t.Fatalf("table %d has the statistics of table %d", table.ID, nulls)
			}
		}
		return testing.AllocsPerRun(5, func() {
			renamed := *meta.Tables[7]
			renamed.Name = "renamed"
			reply := metastore.SnapshotReply{Changed: &metastore.ChangeSet{Tables: []catalog.TableID{7}}}
			reply.Tables = []*catalog.Table{&renamed}
			changed, _ := reply.Resolve(meta)
			if next := snap.next(changed, snap.reports); next.LastNamed("", "renamed") == nil || next.Leader(7) != 1 || next.Stats(7).Columns[0].Nulls != 7 {
				t.Fatal("the renamed table is missing, or its figures are")
			}
		})
	}
	if few, many := allocations(100), allocations(5000); many > 2*few {
		t.Errorf("%v allocations among 100 tables, and %v among 5,000", few, many)
	}
}

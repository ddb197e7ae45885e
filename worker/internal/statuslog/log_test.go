package statuslog

import (
	"context"
	"encoding/json"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/internal/base/hll"
	"skein/internal/base/retention"
	"skein/internal/metastore"
	"skein/internal/testing/testtier"
)

// model is the replicas of a worker.
type model map[catalog.TabletID]*Replica

func (m model) source(described func()) Source {
	return Source{
		Metadata: &metastore.MetaSnapshot{},
		Replicas: func() (list []consensus.TabletStatus) {
			for _, r := range m.tablets() {
				list = append(list, consensus.TabletStatus{Tablet: r.Tablet, Table: r.Table, Leader: r.Leader, Applied: r.Applied})
			}
			return list
		},
		Describe: func(r *Replica) bool {
			described()
			*r = *m[r.Tablet]
			return true
		},
	}
}

func (m model) tablets() (list []flightproto.TabletStatus) {
	for _, id := range slices.Sorted(maps.Keys(m)) {
		list = append(list, m[id].TabletStatus)
	}
	return list
}

// follower is a gateway.
type follower struct {
	removals bool
	version  flightproto.StatusVersion
	tablets  []flightproto.TabletStatus
	sketches map[catalog.TableID]hll.Sketch // of column 1
}

func (f *follower) poll(t *testing.T, l *Log, m model) *flightproto.StatusChanges {
	t.Helper()
	sent, err := l.Changes(t.Context(), m.source(func() {}), flightproto.StatusRequest{Since: f.version, Removals: f.removals}, true)
	if err != nil {
		t.Fatal(err)
	}
	pieces, err := sent.Pieces()
	changes := &flightproto.StatusChanges{}
	if err != nil || json.Unmarshal(slices.Concat(pieces...), changes) != nil {
		t.Fatalf("the changes do not arrive: %v", err)
	}
	status, err := changes.Apply(f.tablets)
	if err != nil {
		t.Fatal(err)
	}
	if f.version, f.tablets = changes.Version, status.Tablets; changes.Whole {
		f.sketches = map[catalog.TableID]hll.Sketch{}
	}
	for table, columns := range changes.Sketches {
		var s hll.Sketch
		if columns[1] != nil && s.UnmarshalBinary(columns[1]) != nil {
			t.Fatal("a sketch cannot be read")
		}
		f.sketches[table] = s
	}
	return changes
}

// Gateways that ask at different times all end up with the worker's state, also across its
// restarts and after calls that were cancelled.
func TestFollowersConverge(t *testing.T) {
	testtier.Sequential(t)
	random := rand.New(rand.NewPCG(1, 2))
	l, m, followers := New(), model{}, []follower{{}, {removals: true}, {removals: true}}
	defer func(bound int) { retention.RemovedReplicas = bound }(retention.RemovedReplicas)
	retention.RemovedReplicas = 2
	for step := range 3000 {
		id := catalog.TabletID(1 + random.IntN(9))
		r := m[id]
		switch choice := random.IntN(20); {
		case r == nil:
			m[id] = &Replica{TabletStatus: flightproto.TabletStatus{Tablet: id, Table: catalog.TableID(id % 3)}}
		case choice < 3:
			delete(m, id)
		case choice < 8:
			r.Applied, r.Leader = r.Applied+1, catalog.NodeID(random.IntN(3))
		case choice < 17:
			var s hll.Sketch
			if old := r.Sketches[1]; old != nil && choice < 14 {
				s = *old
			}
			s[random.IntN(8)]++
			r.Rows, r.Sketches = r.Rows+1, map[int]*hll.Sketch{1: &s}
		case choice < 19:
			ctx, cancel := context.WithCancel(t.Context())
			_, _ = l.Changes(ctx, m.source(cancel), flightproto.StatusRequest{}, false) // ends after one replica
			cancel()
		case random.IntN(5) == 0:
			l = New()
		}
		if random.IntN(2) == 0 {
			continue
		}
		f := &followers[random.IntN(len(followers))]
		f.poll(t, l, m)
		if diff := cmp.Diff(m.tablets(), f.tablets, cmpopts.EquateEmpty()); diff != "" {
			t.Fatalf("step %d: %s", step, diff)
		}
		want := map[catalog.TableID]hll.Sketch{}
		for _, r := range m {
			union := want[r.Table]
			if r.Sketches != nil {
				union.Merge(r.Sketches[1])
			}
			want[r.Table] = union
		}
		for table := range want {
			if f.sketches[table] != want[table] {
				t.Fatalf("step %d: the sketch of table %d is not the union of its replicas'", step, table)
			}
		}
	}
}

func TestOnlyChangesAreSent(t *testing.T) {
	l, m, f := New(), model{}, &follower{}
	for id := range catalog.TabletID(3) {
		m[id+1] = &Replica{TabletStatus: flightproto.TabletStatus{Tablet: id + 1, Table: 7}, Sketches: map[int]*hll.Sketch{1: {5}}}
	}
	expect := func(what string, want [4]int) {
		t.Helper()
		c := f.poll(t, l, m)
		if got := [4]int{len(c.Worker.Tablets), len(c.Progress), len(c.Sketches), len(c.Present)}; got != want {
			t.Errorf("%s: tablets, progress, sketches and ids are %v, not %v", what, got, want)
		}
	}
	expect("at first", [4]int{3, 0, 1, 0})
	expect("idle", [4]int{})
	m[2].Applied++
	expect("a read lease", [4]int{0, 1, 0, 0})
	m[2].Rows++
	expect("a row with a known value", [4]int{1, 0, 0, 0})
	m[2].Rows, m[2].Sketches = 2, map[int]*hll.Sketch{1: {5, 1}}
	expect("a new value", [4]int{1, 0, 1, 0})
	delete(m, 3)
	expect("a replica has left", [4]int{0, 0, 0, 2})
	l = New()
	expect("after a restart", [4]int{2, 0, 1, 0})
	f.removals = true
	delete(m, 1)
	expect("a removal by id", [4]int{})
}

func TestLabelsAndSketchesFollowTheTable(t *testing.T) {
	l, request := New(), flightproto.StatusRequest{}
	source := model{1: {TabletStatus: flightproto.TabletStatus{Tablet: 1, Table: 7}}}.source(nil)
	source.Describe = func(r *Replica) bool {
		r.Sketches = map[int]*hll.Sketch{1: {5}}
		return false
	}
	for added, name := range []string{"one", "two"} {
		source.Metadata = &metastore.MetaSnapshot{Tables: []*catalog.Table{{ID: 7, Schema: "s", Name: name, Tablets: make([]catalog.Tablet, 1+added)}}}
		c, err := l.Changes(t.Context(), source, request, true)
		if err != nil || len(c.Worker.Tablets) != 1 || c.Worker.Tablets[0].Name != "s."+name || len(c.Sketches) != added {
			t.Fatalf("table %s: %+v, %v", name, c, err)
		}
		request.Since = c.Version
	}
}

func TestExtentsDifferAfterManyChanges(t *testing.T) {
	before := Extent{TableVersion: 3, Rows: 100 * changedShare, EndRow: 20_000}
	for later, want := range map[Extent]bool{
		before:                         true,
		{3, before.Rows, 20_100}:       true,
		{3, before.Rows, 20_101}:       false, // updated
		{3, before.Rows - 101, 20_000}: false, // deleted
		{4, before.Rows, 20_000}:       false,
		{3, before.Rows, 19_999}:       false, // another replica's state
	} {
		if before.Resembles(later) != want {
			t.Errorf("%+v resembles %+v: %v", before, later, !want)
		}
	}
	if (Extent{}).Resembles(Extent{}) {
		t.Error("the zero value resembles a tablet")
	}
}

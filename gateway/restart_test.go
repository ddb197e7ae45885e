package gateway

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/gatewaytest"
	"skein/gateway/internal/retry"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// nodeList is filled by several workers.
type nodeList struct {
	mu   sync.Mutex
	list []catalog.NodeID
}

// add returns how many there are now.
func (l *nodeList) add(id catalog.NodeID) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.list = append(l.list, id)
	return len(l.list)
}

func (l *nodeList) all() []catalog.NodeID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.list)
}

// A fragment that fails before it has sent anything is started again, alone, while
// the others go on, elsewhere if its worker is lost; what was started is ended everywhere.
func TestFragmentsAreStartedAgain(t *testing.T) {
	for name, failure := range map[string]error{
		"a lost worker":   gatewaytest.ErrWorkerLost,
		"a moved tablet":  flightproto.WithReason(flightproto.TabletMoved, sqlstate.New(sqlstate.ConnectionFailure, "it is elsewhere")),
		"a forgetful one": flightproto.WithReason(flightproto.NotStarted, sqlstate.New(sqlstate.UndefinedObject, "never heard of it")),
	} {
		for kind, query := range fakeQueries {
			t.Run(name+"/"+kind, func(t *testing.T) {
				f := newFixture(t, 3, func(c *Config) { c.now = gatewaytest.StoppedClock })
				f.set("skein.query_memory", "5MB")
				var asked nodeList // for the rows of tablet 2
				for _, w := range f.Workers {
					w.OnGet = func(tablet catalog.TabletID, _ string) (int, error) {
						if tablet == 2 && asked.add(w.ID) == 1 {
							return 0, failure
						}
						return 0, nil
					}
				}
				ids, err := f.ids(t.Context(), query)
				if err != nil {
					t.Fatal(err)
				}
				slices.Sort(ids)
				if !slices.Equal(ids, wantIDs(1, 2, 3)) {
					t.Errorf("%d ids", len(ids))
				}
				again := f.Restarts()
				if len(again) != 1 || len(again[0].Fragments) != 1 || again[0].Fragments[0].TabletId != 2 {
					t.Errorf("started again: %v", again)
				}
				if at := asked.all(); len(at) != 2 || failure == gatewaytest.ErrWorkerLost && at[0] == at[1] {
					t.Errorf("the fragment was on workers %v", at)
				}
				for _, r := range f.Starts() {
					if !strings.Contains(r.GetQueryId(), ".1") {
						t.Errorf("another attempt %s was made", r.GetQueryId())
					}
					if r.GetSnapshot() != again[0].GetSnapshot() {
						t.Errorf("snapshot %d instead of %d", r.GetSnapshot(), again[0].GetSnapshot())
					}
					if r.GetMemoryBytes() != 5<<20 {
						t.Errorf("query %s may take %d bytes", r.GetQueryId(), r.GetMemoryBytes())
					}
				}
				f.MustEndAll()
			})
		}
	}
}

// planByWorker undoes planByTablet, and gives the table a tablet on each list of nodes, led by the first.
func (f *fixture) planByWorker(replicas ...[]catalog.NodeID) {
	f.t.Helper()
	f.set("disabled_rules", "")
	f.ChangeTable(func(table *catalog.Table) {
		table.Tablets, table.Replicas, table.Partitioning.Buckets = nil, len(replicas[0]), uint32(len(replicas))
		for i, nodes := range replicas {
			tablet := catalog.Tablet{ID: catalog.TabletID(i + 1), Generation: 1, BucketLow: uint32(i), BucketHigh: uint32(i + 1)}
			for _, node := range nodes {
				tablet.Replicas = append(tablet.Replicas, catalog.Replica{ID: uint64(node), Node: node})
			}
			table.Tablets = append(table.Tablets, tablet)
		}
	})
	if _, err := f.gateway.cluster.Fresh(f.t.Context()); err != nil {
		f.t.Fatal(err)
	}
	f.Eventually("the gateway knows the leaders", func() bool {
		snap := f.gateway.cluster.Monitor.RefreshLeaders(f.t.Context())
		return !slices.ContainsFunc(f.Metadata.Load().Tables[0].Tablets, func(t catalog.Tablet) bool { return snap.Leader(t.ID) != t.Replicas[0].Node })
	})
}

// The scan of a lost worker goes on in parts if no other worker has all its tablets. Each row comes once.
func TestLostScansRestartInParts(t *testing.T) {
	forgotten := flightproto.WithReason(flightproto.NotStarted, sqlstate.New(sqlstate.UndefinedObject, "never heard of it"))
	for name, c := range map[string]struct {
		first catalog.TabletID // of the part that fails once, or 0
		cut   int
		err   error
		parts string // that are started
	}{
		"at once":                   {parts: "[[1 3] [2 4]]"},
		"the first part again":      {first: 1, err: forgotten, parts: "[[1 3] [1 3] [2 4]]"},
		"the last part again":       {first: 2, err: forgotten, parts: "[[1 3] [2 4] [2 4]]"},
		"the last part breaks off":  {first: 2, cut: 10, err: gatewaytest.ErrWorkerLost},
		"the first part breaks off": {first: 1, cut: 10, err: gatewaytest.ErrWorkerLost},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, 3, func(c *Config) { c.now = gatewaytest.StoppedClock })
			f.planByWorker([]catalog.NodeID{1, 2}, []catalog.NodeID{1, 3}, []catalog.NodeID{1, 2}, []catalog.NodeID{1, 3}, []catalog.NodeID{2, 3})
			var failed atomic.Bool
			for _, w := range f.Workers {
				w.OnGet = func(tablet catalog.TabletID, _ string) (int, error) {
					if w.ID == 1 {
						return 0, gatewaytest.ErrWorkerLost
					}
					if tablet == c.first && !failed.Swap(true) {
						return c.cut, c.err
					}
					return 0, nil
				}
			}
			ids, err := f.ids(t.Context(), fakeQueries["forwarded"])
			slices.Sort(ids)
			if err != nil || !slices.Equal(ids, wantIDs(1, 2, 3, 4, 5)) {
				t.Errorf("%d ids, error %v", len(ids), err)
			}
			var parts [][]catalog.TabletID // by worker, and then in their order
			for _, r := range f.Restarts() {
				var tablets []catalog.TabletID
				for _, read := range gatewaytest.Ranges(r.Fragments[0]) {
					tablets = append(tablets, read.Tablet)
				}
				if parts = append(parts, tablets); r.GetSnapshot() != f.Starts()[0].GetSnapshot() {
					t.Errorf("tablets %v are read at another snapshot", tablets)
				}
			}
			if got := fmt.Sprint(parts); c.cut == 0 && got != c.parts { // A resumed query may start further parts.
				t.Errorf("the parts are %s instead of %s", got, c.parts)
			}
			f.MustEndAll()
		})
	}
}

// A follower may have given up history that its leader still has.
func TestReadsOfThePastFallBackToLeaders(t *testing.T) {
	for lacking, want := range map[catalog.NodeID]sqlstate.Code{1: sqlstate.ObjectNotInState, 2: ""} {
		workers := gatewaytest.NewCluster(t, 3)
		for _, w := range workers.Workers {
			w.OnReport = func(status *flightproto.WorkerStatus) {
				status.Tablets = []flightproto.TabletStatus{
					{Tablet: 1, Table: 7, Leader: 1, Applied: 1, Rows: 1 << 20, EndRow: gatewaytest.TabletRows}, {Tablet: 2, Table: 7, Leader: 3, Applied: 1},
				}
			}
		}
		f := newFixtureOn(t, workers, func(c *Config) { c.startTimeout = time.Hour })
		f.planByWorker([]catalog.NodeID{1, 2}, []catalog.NodeID{3, 2})
		var refused atomic.Int32
		f.Workers[lacking-1].OnGet = func(catalog.TabletID, string) (int, error) {
			refused.Add(1)
			return 0, sqlstate.New(sqlstate.ObjectNotInState, "the history is gone")
		}
		ids, err := f.ids(t.Context(), "SELECT id FROM t AS OF SYSTEM TIME '-1s'")
		slices.Sort(ids)
		if refused.Load() == 0 || (err == nil) != (want == "") || err == nil && !slices.Equal(ids, wantIDs(1, 2)) || err != nil && sqlstate.CodeOf(err) != want {
			t.Errorf("worker %d has refused %d reads: %d ids, error %v", lacking, refused.Load(), len(ids), err)
		}
	}
}

// A tablet that moves while its query runs is read where it is now, by its newer
// generation.
func TestMovedFragmentsFollowTheirTablet(t *testing.T) {
	f := newFixture(t, 2, nil)
	f.ChangeTable(func(table *catalog.Table) { table.Tablets[1].Replicas = []catalog.Replica{{ID: 1, Node: 1}} })
	if _, err := f.gateway.cluster.Fresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, w := range f.Workers {
		w.OnGet = func(tablet catalog.TabletID, _ string) (int, error) {
			if tablet != 2 || w.ID == 2 {
				return 0, nil
			}
			f.ChangeTable(func(table *catalog.Table) {
				table.Tablets[1].Generation, table.Tablets[1].Replicas = 5, []catalog.Replica{{ID: 9, Node: 2}}
			})
			return 0, flightproto.WithReason(flightproto.TabletMoved, sqlstate.New(sqlstate.ConnectionFailure, "it has moved"))
		}
	}
	ids, err := f.ids(t.Context(), fakeQueries["merged"])
	if err != nil || !slices.Equal(ids, wantIDs(1, 2, 3)) {
		t.Errorf("%d ids, error %v", len(ids), err)
	}
	again := f.Restarts()
	if len(again) != 1 || again[0].Fragments[0].TabletGeneration != 5 || again[0].MetadataVersion != f.Metadata.Load().Version {
		t.Errorf("started again: %v", again)
	}
	f.MustEndAll()
}

// What fails for good is tried a bounded number of times; a stream that breaks
// within its rows is not started again, and rows are never sent twice.
func TestRestartsAreBounded(t *testing.T) {
	testtier.Long(t)
	f := newFixture(t, 2, nil)
	fail := func(cut int) {
		for _, w := range f.Workers {
			w.ForgetStarts()
			w.OnGet = func(tablet catalog.TabletID, _ string) (int, error) {
				if tablet == 3 {
					return cut, gatewaytest.ErrWorkerLost
				}
				return 0, nil
			}
		}
	}
	for kind, query := range fakeQueries {
		fail(0)
		ids, err := f.ids(t.Context(), query)
		if sqlstate.CodeOf(err) != sqlstate.ConnectionFailure {
			t.Errorf("%s: %d ids, error %v", kind, len(ids), err)
		}
		const rounds = 6 // of attempts: the first, and those of a result that is resumed on two workers
		if n := len(f.Restarts()); n == 0 || n > rounds*retry.MaxRestarts*retry.MaxAttempts {
			t.Errorf("%s: %d restarts", kind, n)
		}
		f.MustEndAll()
	}
	fail(10)
	ids, err := f.ids(t.Context(), fakeQueries["forwarded"])
	slices.Sort(ids)
	if sqlstate.CodeOf(err) != sqlstate.ConnectionFailure || len(slices.Compact(slices.Clone(ids))) != len(ids) {
		t.Errorf("%d ids, error %v", len(ids), err)
	}
	if again := f.Restarts(); len(again) != 0 {
		t.Errorf("started again: %v", again)
	}
	f.MustEndAll()
}

// A worker that knows of newer metadata than the gateway, when fragments are started
// or when their rows are claimed, makes it ask the quorum and plan again, and the
// answer is that of the newer layout.
func TestWorkersThatKnowMoreAreFollowed(t *testing.T) {
	t.Parallel()
	reason := func(r flightproto.Reason, code sqlstate.Code) error {
		return flightproto.WithReason(r, sqlstate.New(code, "the gateway is behind"))
	}
	for name, c := range map[string]struct {
		change func(*catalog.Table)
		answer error
		want   []int64
	}{
		"a generation": {func(table *catalog.Table) { table.Tablets[0].Generation++ }, reason(flightproto.StaleMetadata, sqlstate.SerializationFailure), wantIDs(1, 2, 3)},
		"a move": {func(table *catalog.Table) {
			table.Tablets[0].Generation, table.Tablets[0].Replicas = 2, []catalog.Replica{{ID: 5, Node: 2}}
		}, reason(flightproto.TabletMoved, sqlstate.ConnectionFailure), wantIDs(1, 2, 3)},
		"a split": {func(table *catalog.Table) {
			low, high := table.Tablets[0], table.Tablets[0]
			low.ID, high.ID, low.BucketHigh, high.BucketLow = 11, 12, 1, 1
			table.Tablets = append([]catalog.Tablet{low, high}, table.Tablets[1:]...)
		}, reason(flightproto.TabletSplit, sqlstate.SerializationFailure), wantIDs(11, 12, 2, 3)},
		"a table's version": {func(table *catalog.Table) { table.Version++ }, reason(flightproto.StaleMetadata, sqlstate.SerializationFailure), wantIDs(1, 2, 3)},
	} {
		for kind, query := range fakeQueries {
			for _, when := range []string{"start", "claim"} {
				t.Run(name+"/"+kind+"/"+when, func(t *testing.T) {
					f := newFixture(t, 2, nil)
					f.NoQuorum.Store(true) // A renewal of the lease would bring the change first.
					f.ChangeTable(c.change)
					check := func(r *pb.StartRequest) error {
						if r.GetMetadataVersion() < f.Metadata.Load().Version {
							return c.answer
						}
						return nil
					}
					for _, w := range f.Workers {
						if when == "start" {
							w.OnStart = func(_ context.Context, r *pb.StartRequest) error { return check(r) }
							continue
						}
						w.OnGet = func(_ catalog.TabletID, query string) (int, error) {
							all := f.Starts()
							return 0, check(all[slices.IndexFunc(all, func(r *pb.StartRequest) bool { return r.GetQueryId() == query })])
						}
					}
					before := f.QuorumReads.Load()
					ids, err := f.ids(t.Context(), query)
					slices.Sort(ids)
					if err != nil || !slices.Equal(ids, c.want) {
						t.Errorf("%d ids, error %v", len(ids), err)
					}
					if f.QuorumReads.Load() == before {
						t.Error("the quorum was not asked")
					}
					f.MustEndAll()
				})
			}
		}
	}
}

// Metadata that never catches up ends the query, soon and with what a worker said.
func TestStaleMetadataIsNotFollowedForEver(t *testing.T) {
	testtier.Long(t)
	f := newFixture(t, 2, nil)
	var asked atomic.Int32
	for _, w := range f.Workers {
		w.OnStart = func(context.Context, *pb.StartRequest) error {
			asked.Add(1)
			return flightproto.WithReason(flightproto.TabletSplit, sqlstate.New(sqlstate.SerializationFailure, "it was split"))
		}
	}
	_, err := f.ids(t.Context(), fakeQueries["merged"])
	if sqlstate.CodeOf(err) != sqlstate.SerializationFailure || !strings.Contains(err.Error(), "it was split") {
		t.Errorf("error %v", err)
	}
	if n := int(asked.Load()); n < 2 || n > 2*retry.MaxAttempts {
		t.Errorf("%d starts", n)
	}
}

// A worker that takes the request and never answers is tried no longer than the
// time of a start; another one takes its place.
func TestStartsHaveADeadline(t *testing.T) {
	f := newFixture(t, 2, func(c *Config) { c.StartTimeout = 300 * time.Millisecond })
	var hung atomic.Int32
	f.Workers[0].OnStart = func(ctx context.Context, _ *pb.StartRequest) error {
		hung.Add(1)
		<-ctx.Done()
		return errors.New("nobody waits for this")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	ids, err := f.ids(ctx, fakeQueries["merged"])
	if err != nil || !slices.Equal(ids, wantIDs(1, 2, 3)) {
		t.Errorf("%d ids, error %v", len(ids), err)
	}
	if hung.Load() == 0 {
		t.Error("the slow worker was not asked")
	}
	f.MustEndAll()
}

// A tablet that turns out to be split has the query planned anew while no row is
// with the client, and resumed afterwards.
func TestRowsAreNotSentTwiceAfterASplit(t *testing.T) {
	for _, late := range []bool{false, true} {
		t.Run(fmt.Sprint("late ", late), func(t *testing.T) {
			f := newFixture(t, 2, func(cfg *Config) {
				if !late { // the rows wait until the split is known, however long that takes
					cfg.startTimeout = time.Hour
				}
			})
			begun := make(chan struct{})
			for _, w := range f.Workers {
				w.OnGet = func(tablet catalog.TabletID, _ string) (int, error) {
					if tablet != 3 {
						return 0, nil
					}
					if late {
						<-begun
					}
					f.ChangeTable(func(table *catalog.Table) {
						low, high := table.Tablets[2], table.Tablets[2]
						low.ID, high.ID, low.BucketHigh, high.BucketLow = 11, 12, 5, 5
						table.Tablets, table.Layout = append(table.Tablets[:2:2], low, high), 2
					})
					if _, err := f.gateway.cluster.Fresh(context.Background()); err != nil { // it hears of that
						return 0, err
					}
					return 0, flightproto.WithReason(flightproto.TabletSplit, sqlstate.New(sqlstate.SerializationFailure, "it was split"))
				}
			}
			info, err := f.client.Execute(t.Context(), fakeQueries["forwarded"])
			if err != nil {
				t.Fatal(err)
			}
			r, err := f.client.DoGet(t.Context(), info.Endpoint[0].Ticket)
			if err != nil {
				t.Fatal(err)
			}
			defer r.Release()
			rows := int64(0)
			for r.Next() {
				if rows == 0 {
					close(begun)
				}
				rows += r.RecordBatch().NumRows()
			}
			err = flightproto.FromStatus(r.Err())
			if rows != 4*gatewaytest.TabletRows || err != nil {
				t.Errorf("%d rows of %d, and error %v", rows, gatewaytest.TabletRows, err)
			}
			f.MustEndAll()
		})
	}
}

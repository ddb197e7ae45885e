package worker_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skein/flightproto/pb"
	"skein/internal/base/hlc"
	"skein/worker"
)

// Participants whose coordinator has died ask the primary, on another worker.
func TestTransactionsInDoubtAreResolved(t *testing.T) {
	t.Parallel()
	start := time.Now()
	var passed atomic.Int64
	c := newCluster(t, 2, func(cfg *worker.Config) {
		cfg.ResolveInterval, cfg.ResolveAfter = time.Millisecond, time.Minute
		cfg.Now = func() time.Time { return start.Add(time.Duration(passed.Load())) }
	})
	table := c.createTable("t", []int{0}, 0, 1)
	settled := func() bool {
		passed.Add(int64(time.Minute))
		for i, n := range c.nodes {
			if len(n.tablet(table.Tablets[i].ID).InDoubt()) > 0 {
				return false
			}
		}
		return true
	}
	c.prepareBoth(table, "undecided", 0)
	eventually(t, "undecided transactions are aborted", settled)
	c.checkTable(table, 0, 0)

	clock := c.prepareBoth(table, "decided", 0)
	if _, err := c.nodes[0].transact(pb.TransactRequest_COMMIT, table.Tablets[0].ID, "decided", func(r *pb.TransactRequest) {
		r.Segments, r.CommitTimestamp = 1, clock
	}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the second participant hears of the commit", settled)
	c.checkTable(table, 0, 20)

	// A transaction commits on the first tablet alone. Its client sends it again, with rows for the second.
	for i, n := range c.nodes {
		if _, err := n.write(table, i, "resent", i == 0, 20+10*i, 10); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.nodes[1].transact(pb.TransactRequest_PREPARE, table.Tablets[1].ID, "resent", func(r *pb.TransactRequest) {
		r.Segments, r.PrimaryTabletId = 1, uint64(table.Tablets[0].ID)
	}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "a tablet that was no participant aborts", settled)
	c.checkTable(table, 0, 30)

	// A gateway of release 0.6 ignores the second worker's clock, and commits below that tablet's floor.
	c.uncounted.Store(true) // Only a real tablet lists its commit records.
	hlc.Advance(c.nodes[1].Clock(), hlc.TimestampOf(time.Now().Add(time.Second)))
	c.prepareBoth(table, "below the floor", 100)
	if _, err := c.nodes[0].transact(pb.TransactRequest_COMMIT, table.Tablets[0].ID, "below the floor", func(r *pb.TransactRequest) {
		r.Segments, r.Participants = 1, []uint64{uint64(table.Tablets[1].ID)}
		r.CommitTimestamp = c.nodes[0].tablet(table.Tablets[0].ID).InDoubt()[0].Floor + 1
	}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "a participant follows the commit", settled)
	if rows := c.nodes[1].tablet(table.Tablets[1].ID).Rows(); rows != 20 {
		t.Errorf("the second participant has %d rows, want 20", rows)
	}
}

// While its coordinator sends heartbeats, a transaction is not resolved, however long the prepare of another
// participant takes.
func TestLivingCoordinatorsDecide(t *testing.T) {
	t.Parallel()
	start := time.Now()
	var passed atomic.Int64
	c := newCluster(t, 2, func(cfg *worker.Config) {
		cfg.ResolveInterval, cfg.ResolveAfter = time.Millisecond, time.Minute
		cfg.Now = func() time.Time { return start.Add(time.Duration(passed.Load())) }
	})
	table := c.createTable("t", []int{0}, 0, 1)
	c.prepareBoth(table, "slow", 0)
	prepared := func() bool {
		return len(c.nodes[0].tablet(table.Tablets[0].ID).InDoubt()) == 1 && len(c.nodes[1].tablet(table.Tablets[1].ID).InDoubt()) == 1
	}
	for range 5 {
		for _, step := range []pb.TransactRequest_Step{pb.TransactRequest_KEEP, pb.TransactRequest_RESOLVE} {
			r, err := c.nodes[0].transact(step, table.Tablets[0].ID, "slow", nil)
			if err != nil || r.GetOutcome() != pb.TransactResponse_STAGED {
				t.Fatalf("%s: %v, %v", step, r, err)
			}
		}
		passed.Add(int64(40 * time.Second))
		if r, err := c.nodes[0].transact(pb.TransactRequest_RESOLVE, table.Tablets[0].ID, "slow", nil); err != nil || r.GetOutcome() != pb.TransactResponse_STAGED {
			t.Fatalf("%v, %v", r, err)
		}
		if !prepared() {
			t.Fatal("the transaction was decided though its coordinator lives")
		}
	}
	// A decided outcome is reported even while the coordinator is alive.
	primary := table.Tablets[0].ID
	for txn, want := range map[string]pb.TransactResponse_Outcome{
		"decided": pb.TransactResponse_COMMITTED, "ended": pb.TransactResponse_ABORTED,
	} {
		clock := c.prepareBoth(table, txn, len(txn)*100)
		step := func(step pb.TransactRequest_Step) *pb.TransactResponse {
			t.Helper()
			r, err := c.nodes[0].transact(step, primary, txn, func(r *pb.TransactRequest) { r.Segments, r.CommitTimestamp = 1, clock })
			if err != nil {
				t.Fatal(err)
			}
			return r
		}
		step(pb.TransactRequest_KEEP)
		if txn == "decided" {
			step(pb.TransactRequest_COMMIT)
		} else if got := step(pb.TransactRequest_END).GetOutcome(); got != want {
			t.Errorf("ending a transaction whose coordinator lives answers %s", got)
		}
		if got := step(pb.TransactRequest_RESOLVE).GetOutcome(); got != want {
			t.Errorf("what is %s is told as %s", txn, got)
		}
	}
	eventually(t, "a transaction is aborted whose coordinator is silent", func() bool {
		passed.Add(int64(2 * time.Minute))
		return len(c.nodes[0].tablet(primary).InDoubt()) == 0 && len(c.nodes[1].tablet(table.Tablets[1].ID).InDoubt()) == 0
	})
	if r, err := c.nodes[0].transact(pb.TransactRequest_RESOLVE, table.Tablets[0].ID, "slow", nil); err != nil || r.GetOutcome() != pb.TransactResponse_ABORTED {
		t.Fatalf("%v, %v", r, err)
	}
}

// A reader that runs into a prepared transaction waits for it; if its outcome
// does not come the reader asks for it.
func TestReadersWaitForOutcomes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, func(cfg *worker.Config) {
		cfg.ResolveInterval, cfg.ResolveAfter = time.Hour, 2*time.Second
	})
	table := c.createTable("t", []int{0}, 0, 1)
	c.prepareBoth(table, "undecided", 0)
	c.checkTable(table, 0, 0)
	c.prepareBoth(table, "later", 0)
	var committer sync.WaitGroup
	defer committer.Wait()
	committer.Go(func() {
		for i, n := range c.nodes {
			_, err := n.transact(pb.TransactRequest_COMMIT, table.Tablets[i].ID, "later", func(r *pb.TransactRequest) {
				r.Segments, r.CommitTimestamp = 1, n.clock.Now()
			})
			if err != nil {
				t.Error(err)
			}
		}
	})
	if _, err := c.ids(table); err != nil {
		t.Fatal(err)
	}
}

// Staged rows are kept while their coordinator sends heartbeats, though not indefinitely, and are dropped soon after
// the heartbeats stop.
func TestForgottenRowsAreDropped(t *testing.T) {
	t.Parallel()
	start := time.Now()
	var passed atomic.Int64
	c := newCluster(t, 1, func(cfg *worker.Config) {
		cfg.ResolveInterval, cfg.StagedAlone, cfg.StagedIdle = time.Millisecond, time.Minute, 5*time.Minute
		cfg.Now = func() time.Time { return start.Add(time.Duration(passed.Load())) }
	})
	n := c.nodes[0]
	table := c.createTable("t", nil, 0)
	tablet := n.tablet(table.Tablets[0].ID)
	staged := func() int { return len(tablet.Staged()) }
	for _, busy := range []bool{false, true} {
		txn := fmt.Sprint("coordinated ", busy)
		if _, err := n.write(table, 0, txn, false, 0, 100); err != nil {
			t.Fatal(err)
		}
		keep := func(pass time.Duration) {
			if _, err := n.transact(pb.TransactRequest_KEEP, tablet.ID(), txn, nil); err != nil {
				t.Fatal(err)
			}
			passed.Add(int64(pass))
		}
		for range 40 {
			keep(5 * time.Second)
			if staged() != 1 {
				t.Fatal("the rows are gone though their coordinator lives")
			}
		}
		eventually(t, "they are dropped", func() bool {
			if busy {
				keep(0) // but it does nothing
			}
			passed.Add(int64(time.Second))
			return staged() == 0
		})
		passed.Add(int64(time.Minute)) // the heartbeats have stopped
		r, err := n.transact(pb.TransactRequest_RESOLVE, tablet.ID(), txn, nil)
		if err != nil || r.GetOutcome() != pb.TransactResponse_ABORTED {
			t.Errorf("%s: %v, %v", txn, r, err)
		}
	}
}

package worker_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto/pb"
	"skein/sqlstate"
	"skein/storage"
	"skein/worker"
)

// lose makes the replica of a tablet one that cannot be opened because of damage.
func (n *node) lose(id catalog.TabletID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	status := consensus.TabletStatus{Tablet: id, Failure: "its rows were lost"}
	status.Findings.Damage = status.Failure
	delete(n.tablets, id)
	n.unopened = append(n.unopened, status)
}

// mustPrepare stages ten rows in the first tablet of a table, and prepares them. It returns the worker's clock.
func (n *node) mustPrepare(table *catalog.Table, txn string, primary catalog.TabletID) uint64 {
	n.t.Helper()
	if _, err := n.write(table, 0, txn, false, 0, 10); err != nil {
		n.t.Fatal(err)
	}
	response, err := n.transact(pb.TransactRequest_PREPARE, table.Tablets[0].ID, txn, func(r *pb.TransactRequest) {
		r.Segments, r.PrimaryTabletId = 1, uint64(primary)
	})
	if err != nil {
		n.t.Fatal(err)
	}
	return response.GetClock()
}

func (n *node) mustCommit(table *catalog.Table, txn string, at uint64) {
	n.t.Helper()
	if _, err := n.transact(pb.TransactRequest_COMMIT, table.Tablets[0].ID, txn, func(r *pb.TransactRequest) { r.Segments, r.CommitTimestamp = 1, at }); err != nil {
		n.t.Fatal(err)
	}
}

// droppedPrimary is a tablet that the metadata does not know.
const droppedPrimary = 999

func resolveOnRead(cfg *worker.Config) {
	cfg.ResolveInterval, cfg.ResolveAfter = time.Hour, time.Millisecond
}

func TestReadNamesADamagedPrimaryOnAnotherWorker(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, resolveOnRead)
	lost, intact := c.createTable("lost", nil, 0), c.createTable("intact", nil, 1)
	c.nodes[0].lose(lost.Tablets[0].ID)
	c.nodes[1].mustPrepare(intact, "txn", lost.Tablets[0].ID)
	_, err := c.ids(intact)
	if sqlstate.CodeOf(err) != sqlstate.DataCorrupted || !strings.Contains(err.Error(), lost.QualifiedName()) {
		t.Errorf("the read gives %v", err)
	}
	if c.nodes[1].damage.Load() != 0 {
		t.Error("the intact replica was reported as damaged")
	}
}

func TestCommitInAnotherTableOutlivesItsPrimary(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, resolveOnRead)
	c.uncounted.Store(true)
	n, a, b := c.nodes[0], c.createTable("a", nil, 0), c.createTable("b", nil, 0)
	at := max(n.mustPrepare(a, "txn", droppedPrimary), n.mustPrepare(b, "txn", droppedPrimary))
	n.mustCommit(a, "txn", at)
	c.checkTable(b, 0, 10)
}

// Only one tablet of the table could see the commit, so following it would split the transaction within the table.
func TestTableOnSeveralWorkersIgnoresItsNeighbours(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, resolveOnRead)
	c.uncounted.Store(true)
	n, a, b := c.nodes[0], c.createTable("a", nil, 0), c.createTable("b", []int{0}, 0, 1)
	at := max(n.mustPrepare(a, "txn", droppedPrimary), n.mustPrepare(b, "txn", droppedPrimary))
	n.mustCommit(a, "txn", at)
	c.checkTable(b, 0, 0)
}

// The table on two workers can commit at any time, on the word of its other tablet. A local table that followed it
// could have aborted on one tablet and committed on the next.
func TestLocalTableIgnoresATableOnSeveralWorkers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, resolveOnRead)
	c.uncounted.Store(true)
	n, local, spread := c.nodes[0], c.createTable("local", nil, 0), c.createTable("spread", []int{0}, 0, 1)
	at := max(n.mustPrepare(local, "txn", droppedPrimary), n.mustPrepare(spread, "txn", droppedPrimary))
	n.mustCommit(spread, "txn", at)
	c.checkTable(local, 0, 0)
}

// replayingNode is a node that calls a function where a real one waits for a tablet's log.
type replayingNode struct {
	worker.Node
	replay func(catalog.TabletID) error
}

func (n replayingNode) ReadIndex(_ context.Context, id catalog.TabletID) error { return n.replay(id) }

func newReplayingCluster(t *testing.T, replay func(catalog.TabletID) error) *cluster {
	c := newCluster(t, 1, func(cfg *worker.Config) {
		resolveOnRead(cfg)
		cfg.Node, cfg.ReadDoubtWait = replayingNode{cfg.Node, replay}, time.Second
	})
	c.uncounted.Store(true)
	return c
}

func TestAbortWaitsForACommitThatIsBeingReplayed(t *testing.T) {
	t.Parallel()
	var commit atomic.Pointer[func(catalog.TabletID) error]
	c := newReplayingCluster(t, func(id catalog.TabletID) error { return (*commit.Load())(id) })
	n, a, b := c.nodes[0], c.createTable("a", nil, 0), c.createTable("b", nil, 0)
	at := max(n.mustPrepare(a, "txn", droppedPrimary), n.mustPrepare(b, "txn", droppedPrimary))
	commit.Store(new(func(id catalog.TabletID) (err error) {
		if id == a.Tablets[0].ID {
			_, err = n.Propose(t.Context(), id, storage.Commit{Txn: "txn", Segments: 1, Timestamp: at})
		}
		return err
	}))
	c.checkTable(b, 0, 10)
}

// questionedNode is a node that calls a function before a tablet is asked for an outcome.
type questionedNode struct {
	worker.Node
	before func() error
}

func (n questionedNode) Propose(ctx context.Context, id catalog.TabletID, command storage.Command) (storage.Result, error) {
	if _, asks := command.(storage.Resolve); asks {
		if err := n.before(); err != nil {
			return storage.Result{}, err
		}
	}
	return n.Node.Propose(ctx, id, command)
}

func TestAbortYieldsToACommitThatArrivesDuringTheQuestions(t *testing.T) {
	t.Parallel()
	var commit atomic.Pointer[func() error]
	c := newCluster(t, 1, func(cfg *worker.Config) {
		resolveOnRead(cfg)
		cfg.Node = questionedNode{cfg.Node, func() error { return (*commit.Load())() }}
	})
	c.uncounted.Store(true)
	n, a, b := c.nodes[0], c.createTable("a", nil, 0), c.createTable("b", nil, 0)
	at := max(n.mustPrepare(a, "txn", droppedPrimary), n.mustPrepare(b, "txn", droppedPrimary))
	commit.Store(new(func() error {
		_, err := n.Propose(t.Context(), a.Tablets[0].ID, storage.Commit{Txn: "txn", Segments: 1, Timestamp: at})
		return err
	}))
	c.checkTable(b, 0, 10)
}

func TestStoppedNeighbourDelaysOnlyAnAbort(t *testing.T) {
	t.Parallel()
	var stopped atomic.Uint64
	c := newReplayingCluster(t, func(id catalog.TabletID) error {
		if uint64(id) == stopped.Load() {
			return errDiskFull
		}
		return nil
	})
	n, a, b, full := c.nodes[0], c.createTable("a", nil, 0), c.createTable("b", nil, 0), c.createTable("full", nil, 0)
	stopped.Store(uint64(full.Tablets[0].ID))
	at := max(n.mustPrepare(a, "committed", droppedPrimary), n.mustPrepare(b, "committed", droppedPrimary))
	n.mustCommit(a, "committed", at)
	c.checkTable(b, 0, 10)

	n.mustPrepare(b, "undecided", droppedPrimary)
	_, err := c.ids(b)
	var failure *sqlstate.Error
	if !errors.As(err, &failure) || !strings.Contains(failure.Detail, fmt.Sprintf("tablet %d may have committed", stopped.Load())) {
		t.Errorf("the read gives %#v", err)
	}
	if questions := n.commands()["abort"]; questions != 0 {
		t.Errorf("the attempts that could not end have written %d log entries", questions)
	}
	stopped.Store(0)
	c.checkTable(b, 0, 10)
}

// warnings sends each logged warning about a transaction's tablet to a channel, for as long as that has room.
type warnings chan<- catalog.TabletID

func (w warnings) Write(line []byte) (int, error) {
	var record struct {
		Msg    string
		Tablet catalog.TabletID
	}
	if json.Unmarshal(line, &record) == nil && strings.HasPrefix(record.Msg, "resolving a transaction failed") {
		select {
		case w <- record.Tablet:
		default:
		}
	}
	return len(line), nil
}

// An attempt looks at every local tablet, so an attempt on each of them would make a round quadratic.
func TestRoundTriesOneTabletWhileThePrimaryIsDamaged(t *testing.T) {
	t.Parallel()
	tried := make(chan catalog.TabletID, 20)
	next := func() catalog.TabletID {
		eventually(t, "an attempt fails", func() bool { return len(tried) > 0 })
		return <-tried
	}
	c := newCluster(t, 1, func(cfg *worker.Config) {
		cfg.ResolveInterval, cfg.ResolveAfter = time.Millisecond, time.Millisecond
		cfg.Logger = slog.New(slog.NewJSONHandler(warnings(tried), nil))
	})
	c.uncounted.Store(true)
	n, lost, a, b := c.nodes[0], c.createTable("lost", nil, 0), c.createTable("a", nil, 0), c.createTable("b", nil, 0)
	n.lose(lost.Tablets[0].ID)
	at := n.mustPrepare(a, "txn", lost.Tablets[0].ID)
	next()
	at = max(at, n.mustPrepare(b, "txn", lost.Tablets[0].ID))
	for range 3 * cap(tried) {
		if id := next(); id != a.Tablets[0].ID {
			t.Fatalf("a round has also tried tablet %d", id)
		}
	}
	n.mustCommit(a, "txn", at)
	eventually(t, "a round follows the commit", func() bool { return !n.tablet(b.Tablets[0].ID).Prepared("txn") })
	c.checkTable(b, 0, 10)
}

// A client chooses the id of a named write, so two attempts with different primaries can share it.
func TestDamagedPrimaryDoesNotHoldUpTheSameIDWithAnotherPrimary(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *worker.Config) { cfg.ResolveInterval, cfg.ResolveAfter = time.Millisecond, time.Millisecond })
	c.uncounted.Store(true)
	n, lost, intact := c.nodes[0], c.createTable("lost", nil, 0), c.createTable("intact", nil, 0)
	a, b := c.createTable("a", nil, 0), c.createTable("b", nil, 0)
	n.lose(lost.Tablets[0].ID)
	n.mustPrepare(a, "txn", lost.Tablets[0].ID)
	n.mustPrepare(b, "txn", intact.Tablets[0].ID)
	eventually(t, "a round ends the transaction whose primary is intact", func() bool { return !n.tablet(b.Tablets[0].ID).Prepared("txn") })
	if !n.tablet(a.Tablets[0].ID).Prepared("txn") {
		t.Error("the transaction whose primary is damaged has ended too")
	}
}

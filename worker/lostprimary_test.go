package worker_test

import (
	"strings"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto/pb"
	"skein/sqlstate"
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

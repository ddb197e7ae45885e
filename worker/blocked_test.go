package worker_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/sqlstate"
	"skein/storage"
	"skein/worker"
)

// inDoubt is a table on the second worker, which has prepared the keys 0 to 9 for a primary on the first.
type inDoubt struct {
	*cluster
	primary, table *catalog.Table
}

func newInDoubt(t *testing.T, propose func(storage.Command) error) inDoubt {
	c := newCluster(t, 2, func(cfg *worker.Config) {
		cfg.ResolveInterval, cfg.ResolveAfter, cfg.ReadDoubtWait = 5*time.Millisecond, 100*time.Millisecond, 400*time.Millisecond
	})
	c.uncounted.Store(true)
	d := inDoubt{c, c.createTable("scratch", nil, 0), c.createTable("orders", []int{0}, 1)}
	c.nodes[0].refuse(propose)
	c.nodes[1].mustPrepare(d.table, "txn", d.primary.Tablets[0].ID)
	return d
}

func TestBlockedRequestsNameThePrimary(t *testing.T) {
	t.Parallel()
	d := newInDoubt(t, func(storage.Command) error { return consensus.ErrUnavailable })
	n, tablet := d.nodes[1], d.table.Tablets[0].ID
	expectBlocked := func(what string, err error) {
		t.Helper()
		if sqlstate.CodeOf(err) != sqlstate.ConnectionFailure || flightproto.ReasonOf(err) != flightproto.NoReason {
			t.Fatalf("%s: %v, with the reason %q", what, err, flightproto.ReasonOf(err))
		}
		for _, part := range []string{"table public.orders waits", "tablet 100000 of table public.scratch", "worker 1 (" + d.nodes[0].address, "Start that worker"} {
			if !strings.Contains(err.Error(), part) {
				t.Errorf("%s: %q is not in %v", what, part, err)
			}
		}
	}
	_, err := d.ids(d.table)
	expectBlocked("a scan", err)
	_, err = n.write(d.table, 0, "held key", true, 9, 2)
	expectBlocked("a write", err)
	_, err = n.transact(pb.TransactRequest_TRUNCATE, tablet, "truncate", nil)
	expectBlocked("TRUNCATE", err)
	n.mustWrite(d.table, 0, "other keys", 10, 5)
	_, err = n.transact(pb.TransactRequest_FENCE, tablet, "fence", nil)
	expectBlocked("a fence", err)

	d.nodes[0].refuse(nil)
	d.checkTable(d.table, 10, 5)
}

// Another replica could apply the outcome.
func TestReplicaThatCannotApplyAnOutcomeLetsTheGatewayRetry(t *testing.T) {
	t.Parallel()
	d := newInDoubt(t, func(storage.Command) error { return consensus.ErrUnavailable })
	d.nodes[1].refuse(func(storage.Command) error { return consensus.ErrUnavailable })
	d.nodes[0].refuse(nil)
	if _, err := d.ids(d.table); flightproto.ReasonOf(err) != flightproto.Unavailable {
		t.Errorf("%v, with the reason %q", err, flightproto.ReasonOf(err))
	}
}

// hangingNode never answers the proposals for one tablet.
type hangingNode struct {
	worker.Node
	tablet catalog.TabletID
}

func (n hangingNode) Propose(ctx context.Context, id catalog.TabletID, command storage.Command) (storage.Result, error) {
	if id != n.tablet {
		return n.Node.Propose(ctx, id, command)
	}
	<-ctx.Done()
	return storage.Result{}, ctx.Err()
}

// firstTablet is that of a cluster's first table.
const firstTablet = 100_000

// The primary is busy and answers no question. Only the heartbeats at the blocked worker show that the commit is alive.
func TestReadWaitsForASlowCommit(t *testing.T) {
	t.Parallel()
	const limit = 20 * time.Millisecond
	frozen := time.Now() // The heartbeat stays fresh.
	c := newCluster(t, 2, func(cfg *worker.Config) {
		cfg.Node, cfg.ResolveInterval, cfg.ReadDoubtWait = hangingNode{cfg.Node, firstTablet}, time.Hour, limit
		cfg.Now = func() time.Time { return frozen }
	})
	c.createTable("busy", nil, 0)
	n, table := c.nodes[1], c.createTable("orders", nil, 1)
	at := n.mustPrepare(table, "slow", firstTablet)
	if _, err := n.transact(pb.TransactRequest_KEEP, table.Tablets[0].ID, "slow", nil); err != nil {
		t.Fatal(err)
	}
	var reader sync.WaitGroup
	defer reader.Wait()
	reader.Go(func() {
		if ids, err := c.ids(table); err != nil || len(ids) != 10 {
			t.Errorf("the read gives %d rows and %v", len(ids), err)
		}
	})
	other := c.createTable("other", nil, 1)
	n.mustPrepare(other, "abandoned", firstTablet)
	for range 3 { // Each of these reads waits for at least the limit.
		if _, err := c.ids(other); sqlstate.CodeOf(err) != sqlstate.ConnectionFailure {
			t.Errorf("a read behind an abandoned transaction gives %v", err)
		}
	}
	n.mustCommit(table, "slow", at)
}

func TestHungPrimaryDelaysNoOtherTransaction(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, func(cfg *worker.Config) {
		cfg.Node, cfg.ResolveInterval, cfg.ResolveAfter = hangingNode{cfg.Node, firstTablet}, time.Millisecond, time.Millisecond
	})
	c.createTable("hung", nil, 0)
	n, waiting, healthy := c.nodes[1], c.createTable("waiting", nil, 1), c.createTable("healthy", nil, 1)
	for i := range 20 { // One after another, these would take minutes.
		n.mustPrepare(waiting, fmt.Sprint("behind the hung primary ", i), firstTablet)
	}
	n.mustPrepare(healthy, "abandoned", healthy.Tablets[0].ID)
	eventually(t, "the other transaction is aborted", func() bool { return len(n.tablet(healthy.Tablets[0].ID).InDoubt()) == 0 })
}

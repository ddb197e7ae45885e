package worker_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/metastore"
	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/storage"
	"skein/worker"
)

func TestRelayTakesOnlyTheWritesOfItsTransaction(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	table := c.createTable("t", nil, 0)
	encode := func(command storage.Command) []byte {
		entry, err := storage.EncodeCommand(command)
		if err != nil {
			t.Fatal(err)
		}
		return entry
	}
	relay := func(entry []byte) (*pb.TransactResponse, error) {
		return c.nodes[0].conn.Transact(t.Context(), &pb.TransactRequest{
			Step: pb.TransactRequest_RELAY, TransactionId: "mine", TabletId: uint64(table.Tablets[0].ID), Command: entry,
		})
	}
	for name, entry := range map[string][]byte{
		"nothing":             nil,
		"no command":          []byte("junk"),
		"another transaction": encode(storage.Resolve{Txn: "theirs"}),
		"no write":            encode(storage.Truncate{Txn: "mine", Timestamp: 1}),
	} {
		if _, err := relay(entry); sqlstate.CodeOf(err) != sqlstate.ProtocolViolation {
			t.Errorf("%s: %v", name, err)
		}
	}
	response, err := relay(encode(storage.Resolve{Txn: "mine"}))
	if err != nil {
		t.Fatal(err)
	}
	if result, err := storage.DecodeResult(response.GetResult()); err != nil || result.Outcome != storage.Aborted {
		t.Errorf("the answer is %+v, %v", result, err)
	}
}

// The worker that relays may have no replica any more, and so cannot fence the tablet itself.
func TestRelayCommitsNothingToADroppedTable(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	n, table := c.nodes[0], c.createTable("t", nil, 0)
	if _, err := n.write(table, 0, "late", false, 0, 10); err != nil {
		t.Fatal(err)
	}
	next, dropped := *c.metadata.Load(), *table
	dropped.WriteEpoch++
	next.Tables, next.Retired = nil, []metastore.RetiredTable{{Table: &dropped}}
	c.metadata.Store(&next)
	entry, err := storage.EncodeCommand(storage.Commit{Txn: "late", Segments: 1, Epoch: table.WriteEpoch, Timestamp: n.Clock().Now()})
	if err != nil {
		t.Fatal(err)
	}
	response, err := n.transact(pb.TransactRequest_RELAY, table.Tablets[0].ID, "late", func(r *pb.TransactRequest) { r.Command = entry })
	if err != nil {
		t.Fatal(err)
	}
	if result, err := storage.DecodeResult(response.GetResult()); err != nil || result.Outcome != storage.Aborted {
		t.Errorf("the answer is %+v, %v", result, err)
	}
}

// relayingCluster returns workers that all list a replica of a table's tablet. The replicas are independent.
// The first worker has no disk space.
func relayingCluster(t *testing.T, nodes int, key ...int) (*cluster, *catalog.Table) {
	c := newCluster(t, nodes, func(cfg *worker.Config) { cfg.Authority = authority(1) })
	table := c.createTable("t", key, 0)
	for _, n := range c.nodes[1:] {
		tablet, err := n.store.OpenTablet(table, table.Tablets[0].ID)
		if err != nil {
			t.Fatal(err)
		}
		n.mu.Lock()
		n.tablets[tablet.ID()] = tablet
		n.mu.Unlock()
	}
	next, replicated := *c.metadata.Load(), *table
	replicated.Tablets = []catalog.Tablet{table.Tablets[0]}
	for _, n := range c.nodes[1:] {
		replicated.Tablets[0].Replicas = append(replicated.Tablets[0].Replicas, catalog.Replica{ID: uint64(n.id), Node: n.id})
	}
	next.Tables = []*catalog.Table{&replicated}
	c.metadata.Store(&next)
	c.nodes[0].refuse(func(storage.Command) error { return errDiskFull })
	return c, &replicated
}

var errDiskFull = sqlstate.New(sqlstate.DiskFull, "the disk is full")

func TestAWorkerWithoutSpaceWritesThroughAnother(t *testing.T) {
	t.Parallel()
	c, table := relayingCluster(t, 2)
	tablet := table.Tablets[0].ID
	for txn, commit := range map[string]bool{"staged": false, "committed": true} {
		header := &pb.WriteHeader{TransactionId: txn, AutoCommit: commit, Authorization: sign(t, authority(1), txn, time.Hour)}
		if _, err := c.nodes[0].change(table, header, table.ArrowSchema(), rows(t, 0, 10)); err != nil {
			t.Fatalf("%s: %v", txn, err)
		}
	}
	other := c.nodes[1]
	if r, err := other.Propose(t.Context(), tablet, storage.Resolve{Txn: "committed"}); err != nil || r.Outcome != storage.Committed {
		t.Errorf("the committed write: %+v, %v", r, err)
	}
	commit := storage.Commit{Txn: "staged", Segments: 1, Epoch: table.WriteEpoch, Timestamp: other.Clock().Now()}
	if r, err := other.Propose(t.Context(), tablet, commit); err != nil || r.Err != nil || r.Outcome != storage.Committed {
		t.Errorf("the staged write: %+v, %v", r, err)
	}
}

var errNotLifted = fmt.Errorf("%w: %w", consensus.ErrBoundsNotLifted, consensus.ErrUnavailable)

func TestAWorkerThatCannotLiftBoundsWritesThroughAnother(t *testing.T) {
	t.Parallel()
	c, table := relayingCluster(t, 2)
	c.nodes[0].refuse(func(storage.Command) error { return errNotLifted })
	header := &pb.WriteHeader{TransactionId: "a", AutoCommit: true, Authorization: sign(t, authority(1), "a", time.Hour)}
	if _, err := c.nodes[0].change(table, header, table.ArrowSchema(), rows(t, 0, 10)); err != nil {
		t.Fatal(err)
	}
	if r, err := c.nodes[1].Propose(t.Context(), table.Tablets[0].ID, storage.Resolve{Txn: "a"}); err != nil || r.Outcome != storage.Committed {
		t.Errorf("the write: %+v, %v", r, err)
	}
}

func TestStagingOutlastsAnOutageOfTheMetaGroup(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	n, table := c.nodes[0], c.createTable("t", nil, 0)
	var proposals atomic.Int32
	n.refuse(func(storage.Command) error {
		if proposals.Add(1) <= 2 {
			return errNotLifted
		}
		return nil
	})
	if _, err := n.write(table, 0, "a", false, 0, 10); err != nil || proposals.Load() != 3 {
		t.Errorf("after %d proposals: %v", proposals.Load(), err)
	}
}

// A gateway decides by the fields whether a role may see the key in the detail.
func TestARelayedRefusalHasFields(t *testing.T) {
	t.Parallel()
	c, table := relayingCluster(t, 2, 0)
	write := func(txn string, commit bool, key int) error {
		header := &pb.WriteHeader{TransactionId: txn, AutoCommit: commit, Authorization: sign(t, authority(1), txn, time.Hour)}
		_, err := c.nodes[0].change(table, header, table.ArrowSchema(), rows(t, key, 1))
		return err
	}
	if err := errors.Join(write("committed", true, 1), write("prepared", false, 2)); err != nil {
		t.Fatal(err)
	}
	tablet := table.Tablets[0].ID
	prepare := storage.Prepare{Txn: "prepared", Segments: 1, Primary: tablet, Epoch: table.WriteEpoch}
	if r, err := c.nodes[1].Propose(t.Context(), tablet, prepare); err != nil || r.Outcome != storage.Prepared {
		t.Fatalf("preparing: %+v, %v", r, err)
	}
	for key, want := range map[int]sqlstate.Fields{
		1: {Reason: sqlstate.DuplicateKey, Object: rowid.PrimaryKeyOf(table), OfRow: true},
		2: {Reason: sqlstate.HeldKey, Object: rowid.PrimaryKeyOf(table)},
	} {
		err := write(string(want.Reason), true, key)
		refusal, ok := errors.AsType[*sqlstate.Error](err)
		if !ok {
			t.Fatalf("key %d: %v", key, err)
		}
		if refusal.Fields != want {
			t.Errorf("%v has the fields %+v, want %+v", refusal, refusal.Fields, want)
		}
	}
}

// A gateway takes any error but Unavailable as proof that nothing was committed.
func TestARefusalDoesNotHideAnUnansweredRelay(t *testing.T) {
	t.Parallel()
	unanswered := errors.New("no answer")
	for name, test := range map[string]struct {
		second, third error
		reason        flightproto.Reason
	}{
		"all are full":           {errDiskFull, errDiskFull, flightproto.NoReason},
		"gone, then full":        {consensus.ErrTabletNotHere, errDiskFull, flightproto.TabletMoved},
		"full, then unanswered":  {errDiskFull, unanswered, flightproto.Unavailable},
		"unanswered, then full":  {unanswered, errDiskFull, flightproto.Unavailable},
		"unanswered, then gone":  {unanswered, consensus.ErrTabletNotHere, flightproto.Unavailable},
		"unanswered, then split": {unanswered, consensus.ErrTabletReplaced, flightproto.Unavailable},
	} {
		t.Run(name, func(t *testing.T) {
			c, table := relayingCluster(t, 3)
			c.nodes[1].refuse(func(storage.Command) error { return test.second })
			c.nodes[2].refuse(func(storage.Command) error { return test.third })
			header := &pb.WriteHeader{TransactionId: "w", AutoCommit: true, Authorization: sign(t, authority(1), "w", time.Hour)}
			_, err := c.nodes[0].change(table, header, table.ArrowSchema(), rows(t, 0, 10))
			if flightproto.ReasonOf(err) != test.reason || test.reason == flightproto.NoReason && sqlstate.CodeOf(err) != sqlstate.DiskFull {
				t.Errorf("reason %q, error %v", flightproto.ReasonOf(err), err)
			}
		})
	}
}

// A relayed command names no table, so an envelope that is limited to tables must not carry one.
func TestRelayRefusesTheEnvelopeOfAUser(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *worker.Config) { cfg.Authority = authority(1) })
	n, table := c.nodes[0], c.createTable("t", nil, 0)
	tablet := table.Tablets[0].ID
	envelope, err := authority(1).Sign(flightproto.Claims{
		User: "ann", Subject: "w", Expires: time.Now().Add(time.Hour), Coverage: &flightproto.Coverage{Tables: []catalog.TableID{table.ID}},
	})
	if err != nil {
		t.Fatal(err)
	}
	entry, err := storage.EncodeCommand(storage.Resolve{Txn: "w"})
	if err != nil {
		t.Fatal(err)
	}
	_, err = n.transact(pb.TransactRequest_RELAY, tablet, "w", func(r *pb.TransactRequest) { r.Command, r.Authorization = entry, envelope })
	if sqlstate.CodeOf(err) != sqlstate.InsufficientPrivilege || n.tablet(tablet).Applied() != 0 {
		t.Errorf("%d entries are applied, error %v", n.tablet(tablet).Applied(), err)
	}
}

package worker_test

import (
	"slices"
	"testing"
	"time"

	"skein/columnar"
	"skein/flightproto/pb"
	"skein/planner"
	"skein/worker"
)

func TestTabletWrite(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *worker.Config) { cfg.Authority = authority(1) })
	n, table := c.nodes[0], c.createTable("t", nil, 0)
	tablet := table.Tablets[0].ID
	header := func(txn, signedFor string) *pb.WriteHeader {
		return &pb.WriteHeader{TransactionId: txn, TableId: uint64(table.ID), AutoCommit: true, Authorization: sign(t, authority(1), signedFor, time.Hour)}
	}
	if _, err := n.change(table, header("load", "load"), table.ArrowSchema(), rows(t, 0, 1000)); err != nil {
		t.Fatal(err)
	}
	run := func(write *pb.WriteHeader, maxRows uint64) (reported []int64, err error) {
		p := newPlan()
		f := p.scan(n, table, 0, nil)
		f.Operators = append(f.Operators, &planner.TabletWrite{Table: table, Tablet: tablet, MaxRows: maxRows})
		ticket := p.ticket(p.exchange(f, coordinator, planner.Exchange{Kind: planner.MergeExchange, Partitions: 1, Schema: planner.WriteSchema()}))
		ticket.Start = p.requests(t, n.clock.Now())[n]
		ticket.Start.Authorization, ticket.Start.Write = sign(t, authority(1), p.id, time.Hour), write
		s, err := n.conn.Fetch(t.Context(), ticket, planner.WriteSchema())
		if err != nil {
			return nil, err
		}
		defer s.Close()
		b, err := s.Next(t.Context())
		if err != nil {
			return nil, err
		}
		return []int64{columnar.Values[int64](b.Cols[1])[0], columnar.Values[int64](b.Cols[2])[0]}, nil
	}
	for _, test := range []struct {
		name    string
		write   *pb.WriteHeader
		maxRows uint64
		want    []int64 // rows and segments; nil for an error
		staged  int
	}{
		{"no transaction", nil, 0, nil, 0},
		{"the envelope of another transaction", header("a", "b"), 0, nil, 0},
		{"at the bound", header("c", "c"), 1000, []int64{0, 0}, 0},
		{"below the bound", header("d", "d"), 1001, []int64{1000, 1}, 1},
	} {
		got, err := run(test.write, test.maxRows)
		if staged := len(n.tablet(tablet).Staged()); !slices.Equal(got, test.want) || staged != test.staged {
			t.Errorf("%s: reported %v, %v, with %d transactions staged", test.name, got, err, staged)
		}
	}
}

// The part that reaches the bound stops the others in the middle of their scans. That is no failure of the query.
func TestParallelWriteEndsAtItsBound(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *worker.Config) { cfg.Authority = authority(1) })
	n, table := c.nodes[0], c.createTable("t", nil, 0)
	tablet := table.Tablets[0].ID
	header := func(txn string) *pb.WriteHeader {
		return &pb.WriteHeader{TransactionId: txn, TableId: uint64(table.ID), AutoCommit: true, Authorization: sign(t, authority(1), txn, time.Hour)}
	}
	if _, err := n.change(table, header("load"), table.ArrowSchema(), rows(t, 0, 200_000)); err != nil {
		t.Fatal(err)
	}
	for run := range 40 {
		p := newPlan()
		scan, write := p.scan(n, table, 0, nil), p.fragment(n, 0)
		between := p.exchange(scan, write.ID, merge(table))
		write.Operators = []planner.Operator{
			&planner.ExchangeSource{Exchange: between.ID, Schema: table.ArrowSchema()},
			&planner.TabletWrite{Table: table, Tablet: tablet, MaxRows: uint64(10_000 + 1000*run)},
		}
		ticket := p.ticket(p.exchange(write, coordinator, planner.Exchange{Kind: planner.MergeExchange, Partitions: 1, Schema: planner.WriteSchema()}))
		ticket.Start = p.requests(t, n.clock.Now())[n]
		ticket.Start.Authorization, ticket.Start.Write = sign(t, authority(1), p.id, time.Hour), header(p.id)
		s, err := n.conn.Fetch(t.Context(), ticket, planner.WriteSchema())
		if err != nil {
			t.Fatal(err)
		}
		b, err := s.Next(t.Context())
		if err != nil || columnar.Values[int64](b.Cols[2])[0] != 0 {
			t.Fatalf("run %d has staged segments, or failed: %v", run, err)
		}
		_ = s.Close()
	}
}

func TestTransactionsOutliveTheirPrimary(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, func(cfg *worker.Config) { cfg.ResolveInterval, cfg.ResolveAfter = time.Hour, time.Millisecond })
	table := c.createTable("t", []int{0}, 0, 1)
	const droppedTablet = 999
	for _, test := range []struct {
		txn  string
		rows int
	}{{"undecided", 0}, {"committed on one tablet", 20}} {
		var clock uint64
		for i, n := range c.nodes {
			if _, err := n.write(table, i, test.txn, false, 10*i, 10); err != nil {
				t.Fatal(err)
			}
			r, err := n.transact(pb.TransactRequest_PREPARE, table.Tablets[i].ID, test.txn, func(r *pb.TransactRequest) {
				r.Segments, r.PrimaryTabletId = 1, droppedTablet
			})
			if err != nil {
				t.Fatal(err)
			}
			clock = max(clock, r.GetClock())
		}
		if test.rows > 0 {
			if _, err := c.nodes[0].transact(pb.TransactRequest_COMMIT, table.Tablets[0].ID, test.txn, func(r *pb.TransactRequest) {
				r.Segments, r.CommitTimestamp = 1, clock
			}); err != nil {
				t.Fatal(err)
			}
		}
		c.checkTable(table, 0, test.rows) // the reader resolves the transaction
	}
}

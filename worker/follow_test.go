package worker_test

import (
	"slices"
	"testing"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/flightproto"
	"skein/planner"
	"skein/sqlstate"
)

// toTablets is the plan of a scan whose rows follow tablets with some buckets of a
// table, by their first column.
func toTablets(n *node, table *catalog.Table, buckets uint32, ranges ...catalog.BucketRange) *plan {
	p := newPlan()
	f := p.scan(n, table, 0, nil)
	for k, r := range ranges {
		p.exchange(f, coordinator, planner.Exchange{
			Kind: planner.HashRepartitionExchange, Keys: []int{0}, Partition: k, Partitions: len(ranges), Schema: table.ArrowSchema(),
			Buckets: buckets, BucketLow: r.Low, BucketHigh: r.High,
		})
	}
	return p
}

// Rows go where a table has its rows with the same keys; those that no consumer's
// tablet would have, are spread by their buckets.
func TestRowsFollowTheTabletsOfATable(t *testing.T) {
	t.Parallel()
	const rows, buckets = 20_000, 64
	c := newCluster(t, 1, nil)
	n := c.nodes[0]
	table := c.createTable("t", nil, 0)
	n.mustWrite(table, 0, "a", 0, rows)
	want := make([][]int64, 3)
	for id := range int64(rows) {
		key, err := catalog.AppendKeyValue(nil, catalog.BigInt, id)
		if err != nil {
			t.Fatal(err)
		}
		switch bucket := catalog.HashBucket(key, buckets); {
		case bucket >= 10 && bucket < 30:
			want[1] = append(want[1], id)
		case bucket >= 50:
			want[2] = append(want[2], id)
		case bucket >= 30:
			want[bucket%3] = append(want[bucket%3], id)
		default:
			want[0] = append(want[0], id)
		}
	}
	p := toTablets(n, table, buckets, catalog.BucketRange{Low: 0, High: 10}, catalog.BucketRange{Low: 10, High: 30}, catalog.BucketRange{Low: 50, High: 64})
	p.start(t)
	var group errgroup.Group
	got := make([][]int64, len(want))
	for k, x := range p.exchanges {
		group.Go(func() (err error) {
			got[k], err = p.pull(t.Context(), x)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
	for k := range want {
		slices.Sort(got[k])
		if !slices.Equal(got[k], want[k]) {
			t.Errorf("consumer %d has %d rows, expected %d", k, len(got[k]), len(want[k]))
		}
	}
}

func TestTabletsToFollowAreChecked(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	n := c.nodes[0]
	table := c.createTable("t", nil, 0)
	for name, p := range map[string]*plan{
		"a bucket twice":    toTablets(n, table, 8, catalog.BucketRange{Low: 0, High: 4}, catalog.BucketRange{Low: 3, High: 8}),
		"beyond the space":  toTablets(n, table, 8, catalog.BucketRange{Low: 0, High: 4}, catalog.BucketRange{Low: 4, High: 9}),
		"too large a space": toTablets(n, table, catalog.MaxBuckets+1, catalog.BucketRange{Low: 0, High: 4}, catalog.BucketRange{Low: 4, High: 9}),
	} {
		_, err := n.conn.StartFragments(t.Context(), p.requests(t, n.clock.Now())[n])
		if code := sqlstate.CodeOf(flightproto.FromStatus(flightproto.ToStatus(err))); code != sqlstate.ProtocolViolation {
			t.Errorf("%s: %v", name, err)
		}
	}
}

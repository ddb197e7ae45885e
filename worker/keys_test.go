package worker_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/internal/testing/faultproxy"
	"skein/planner"
	"skein/sqlstate"
	"skein/worker"
)

// longKeyWait lets producers wait for keys for longer than any test takes: what does not
// come to its end waits for somebody who will say nothing.
func longKeyWait(cfg *worker.Config) { cfg.JoinKeyWait = time.Hour }

// soon ends what waits like that.
func soon(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// keyedJoin is a large table, in a tablet on each worker, of which two fragments join
// what is theirs with a small table: with what they are sent of that or, if it has two
// tablets, with their own.
type keyedJoin struct {
	*plan
	large []*planner.Fragment
	roots []*planner.Exchange
}

func newKeyedJoin(c *cluster, large, small *planner.TabletScan, awaits bool) *keyedJoin {
	j := &keyedJoin{plan: newPlan()}
	hashed := planner.Exchange{Kind: planner.HashRepartitionExchange, Keys: []int{0}, Partitions: 2, Schema: large.Table.ArrowSchema()}
	scan := func(n *node, s *planner.TabletScan, tablet int) *planner.Fragment {
		return j.scan(n, s.Table, tablet, nil)
	}
	for i, n := range c.nodes {
		j.large = append(j.large, scan(n, large, i))
	}
	inputs, own := [][]*planner.Fragment{j.large}, len(small.Table.Tablets) > 1
	if !own {
		inputs = append(inputs, []*planner.Fragment{scan(c.nodes[0], small, 0)})
	}
	for k, n := range c.nodes {
		f := j.fragment(n, large.Table.Tablets[k].ID)
		for input, from := range inputs {
			for _, producer := range from {
				x := hashed
				x.Partition, x.AwaitsKeys = k, awaits && input == 0
				source := &planner.ExchangeSource{Exchange: j.exchange(producer, f.ID, x).ID, Input: input, Schema: x.Schema}
				f.Operators = append(f.Operators, source)
			}
		}
		join := &planner.HashJoin{Kind: planner.SemiJoin, Build: planner.BuildRight, On: []planner.JoinKey{{}}, Schema: hashed.Schema}
		if own {
			stored := &planner.TabletScan{Table: small.Table, Tablet: small.Table.Tablets[k].ID, Projection: []int{0, 1, 2, 3}}
			join.Kind, join.Schema = planner.InnerJoin, arrow.NewSchema(slices.Repeat(hashed.Schema.Fields(), 2), nil)
			left := &planner.ProjectOp{Schema: hashed.Schema}
			for i := range hashed.Schema.NumFields() {
				left.Exprs = append(left.Exprs, planner.ColumnOf(hashed.Schema, i))
			}
			f.Operators = append(f.Operators, stored, join, left)
		} else {
			f.Operators = append(f.Operators, join)
		}
		j.roots = append(j.roots, j.exchange(f, coordinator, merge(large.Table)))
	}
	return j
}

// answer is the ids that the join yields.
func (j *keyedJoin) answer(t *testing.T) []int64 {
	t.Helper()
	j.startMeasured(t)
	parts := make([][]int64, len(j.roots))
	group, ctx := errgroup.WithContext(soon(t))
	for k, x := range j.roots {
		group.Go(func() (err error) {
			parts[k], err = j.pull(ctx, x)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
	return slices.Concat(parts...)
}

// sent is how many rows the producers of the large table have sent and how many they
// have dropped in their scans.
func (j *keyedJoin) sent(t *testing.T, c *cluster) (rows, dropped uint64) {
	t.Helper()
	for _, n := range c.nodes {
		fragments, err := n.conn.Report(t.Context(), j.id, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range fragments {
			if f.Fragment == j.large[0].ID || f.Fragment == j.large[1].ID {
				rows, dropped = rows+f.Operators[1].Rows, dropped+f.Operators[0].Dropped
			}
		}
	}
	return rows, dropped
}

// onTwoWorkers runs a test on two workers that wait long for keys, over each network.
func onTwoWorkers(t *testing.T, test func(*testing.T, *cluster)) {
	overNetworks(t, func(t *testing.T, over network) { test(t, newClusterOn(t, over, false, 2, longKeyWait)) })
}

// Producers that await keys drop other rows where they read them, and the join is the
// same. With one stored row a fragment has none: it says so, too.
func TestProducersDropWhatNobodyLooksFor(t *testing.T) {
	t.Parallel()
	onTwoWorkers(t, func(t *testing.T, c *cluster) {
		const each = 30_000
		large := c.createTable("large", nil, 0, 1)
		c.nodes[0].mustWrite(large, 0, "a", 0, each)
		c.nodes[1].mustWrite(large, 1, "b", each, each)
		for stored, name := range map[int]string{100: "many", 1: "one"} {
			small := c.createTable(name, nil, 0)
			c.nodes[0].mustWrite(small, 0, name, each-stored/2, stored)
			for _, awaits := range []bool{false, true} {
				j := newKeyedJoin(c, &planner.TabletScan{Table: large}, &planner.TabletScan{Table: small}, awaits)
				checkIDs(t, j.answer(t), each-stored/2, stored)
				rows, dropped := j.sent(t, c)
				want := uint64(2 * each)
				if awaits {
					want = uint64(stored)
				}
				// The scan skips whole blocks by the keys' range, and those rows are not counted.
				if rows != want || rows+dropped > 2*each || awaits != (dropped > 0) {
					t.Errorf("%s, awaiting keys %t: %d rows are sent and %d dropped", name, awaits, rows, dropped)
				}
			}
		}
		c.idle(t)
	})
}

// A consumer whose part of the build side is empty has no keys, and may disconnect before the producers have received
// its ticket.
func TestProducersDoNotWaitForThoseWithNothingToFind(t *testing.T) {
	t.Parallel()
	onTwoWorkers(t, func(t *testing.T, c *cluster) {
		large, small := c.createTable("large", nil, 0, 1), c.createTable("small", nil, 0, 1)
		for i, n := range c.nodes {
			n.mustWrite(large, i, "a", 1000*i, 1000)
		}
		c.nodes[0].mustWrite(small, 0, "b", 900, 200)
		var answers [2][]int64
		for i, awaits := range []bool{false, true} {
			j := newKeyedJoin(c, &planner.TabletScan{Table: large}, &planner.TabletScan{Table: small}, awaits)
			answers[i] = j.answer(t)
			slices.Sort(answers[i])
			for _, n := range c.nodes { // as coordinators do where rows may be left unread
				if _, err := n.conn.Cancel(t.Context(), j.id, "the query is over", nil); err != nil {
					t.Fatal(err)
				}
			}
		}
		if len(answers[0]) == 0 || !slices.Equal(answers[0], answers[1]) {
			t.Errorf("%d rows with keys told, %d without", len(answers[1]), len(answers[0]))
		}
		c.idle(t)
	})
}

// awaited is a table that two consumers of the test pull. No rows are sent until both have announced their keys.
func awaited(c *cluster, t *testing.T) (*plan, []*planner.Exchange) {
	t.Helper()
	table := c.createTable("t", nil, 0)
	c.nodes[0].mustWrite(table, 0, "a", 0, 1000)
	return awaitedOf(t, c.nodes[0], table)
}

func awaitedOf(t *testing.T, n *node, table *catalog.Table) (*plan, []*planner.Exchange) {
	t.Helper()
	p := newPlan()
	f := p.scan(n, table, 0, nil)
	var ends []*planner.Exchange
	for range 2 {
		ends = append(ends, p.exchange(f, coordinator, planner.Exchange{Kind: planner.BroadcastExchange, AwaitsKeys: true, Schema: table.ArrowSchema()}))
	}
	p.start(t)
	return p, ends
}

// keysBelow64 are those of the first column that are marked in a word.
func keysBelow64(word uint64) []exec.KeySet {
	return []exec.KeySet{{Exact: true, Words: []uint64{word}}}
}

// Who says nothing may want any row, after a while.
func TestProducersDoNotWaitForEver(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *worker.Config) { cfg.JoinKeyWait = time.Millisecond })
	p, ends := awaited(c, t)
	other, err := p.fetch(t.Context(), ends[1])
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if _, err := other.Next(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := other.TellKeys(t.Context(), keysBelow64(1)); err != nil { // too late
		t.Error(err)
	}
	ids, err := p.pull(t.Context(), ends[0])
	if err != nil {
		t.Fatal(err)
	}
	checkIDs(t, ids, 0, 1000)
}

// The producer does not wait for a consumer that disconnects before it has announced keys.
func TestProducersDoNotWaitForThoseWhoLeave(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, longKeyWait)
	p, ends := awaited(c, t)
	ctx := soon(t)
	leaving, leave := context.WithCancel(ctx)
	defer leave()
	// Of two claims on one exchange, one is refused, which shows that the other has arrived.
	ended := make(chan error, 2)
	for range 2 {
		s, err := p.fetch(leaving, ends[0])
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			_, err := s.Next(leaving)
			s.Close()
			ended <- err
		}()
	}
	if err := <-ended; sqlstate.CodeOf(err) != sqlstate.ObjectInUse {
		t.Fatalf("a second consumer of the same rows: %v", err)
	}
	stays, err := p.fetch(ctx, ends[1])
	if err != nil {
		t.Fatal(err)
	}
	defer stays.Close()
	if err := stays.TellKeys(ctx, []exec.KeySet{{Column: 2, Words: []uint64{1}}}); sqlstate.CodeOf(err) != sqlstate.ProtocolViolation {
		t.Errorf("keys of a text column: %v", err)
	}
	if err := stays.TellKeys(ctx, keysBelow64(0b1110)); err != nil {
		t.Fatal(err)
	}
	leave()
	<-ended
	b, err := stays.Next(ctx)
	if err != nil || b == nil || b.Rows() != 3 {
		t.Fatalf("rows are %v, %v", b, err)
	}
}

// A query that is cancelled while its producers wait is over at once.
func TestWaitingProducersCanBeCancelled(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, longKeyWait)
	p, ends := awaited(c, t)
	s, err := p.fetch(t.Context(), ends[0])
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.TellKeys(t.Context(), keysBelow64(1)); err != nil {
		t.Fatal(err)
	}
	if _, err := c.nodes[0].conn.Cancel(t.Context(), p.id, "a cancel", nil); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Next(soon(t)); sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
		t.Errorf("error is %v", err)
	}
	c.idle(t)
}

// Two consumers look for the same keys. The second only offers them.
func TestEqualKeysAreSentOnce(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, longKeyWait)
	p, ends := awaited(c, t)
	ctx, digest := soon(t), make([]byte, 32)
	sets := []exec.KeySet{
		{Exact: true, Low: 3, List: []byte{0, 4, 0xe1, 1}, Digest: digest},
		{Exact: true, Low: 500, List: []byte{0}, Digest: digest}, // would show in the rows if it were sent
	}
	var streams []*flightproto.Stream
	for i, x := range ends {
		s, err := p.fetch(ctx, x)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		if err := s.TellKeys(ctx, sets[i:i+1]); err != nil {
			t.Fatal(err)
		}
		streams = append(streams, s)
	}
	for _, s := range streams {
		b, err := s.Next(ctx)
		if err != nil || b == nil {
			t.Fatalf("rows are %v, %v", b, err)
		}
		if ids := columnar.Values[int64](b.Cols[0])[:b.Len]; !slices.Equal(ids, []int64{3, 7, 232}) {
			t.Errorf("ids are %v", ids)
		}
	}
}

// Few keys need no call of their own. Those that exceed a ticket do.
func TestSmallKeysGoWithTheTicket(t *testing.T) {
	t.Parallel()
	overNetworks(t, func(t *testing.T, over network) {
		c := newClusterOn(t, over, true, 2, longKeyWait)
		large, few, many := c.createTable("large", nil, 0, 1), c.createTable("few", nil, 0), c.createTable("many", nil, 0)
		c.nodes[0].mustWrite(large, 0, "a", 0, 1000)
		c.nodes[1].mustWrite(large, 1, "b", 1000, 1000)
		c.nodes[0].mustWrite(few, 0, "c", 950, 100)
		c.nodes[0].mustWrite(many, 0, "d", 950, 100)
		c.nodes[0].mustWrite(many, 0, "e", 1<<40, 80_000)
		for calls, small := range []*catalog.Table{few, many} {
			j := newKeyedJoin(c, &planner.TabletScan{Table: large}, &planner.TabletScan{Table: small}, true)
			proxy := c.nodes[0].proxy
			proxy.Arm(&faultproxy.Fault{Kind: faultproxy.Delay, Place: faultproxy.Request, For: time.Millisecond, Match: announcesKeys(j.id)})
			checkIDs(t, j.answer(t), 950, 100)
			if rows, _ := j.sent(t, c); rows > 200 || int(proxy.Fired()) != calls {
				t.Errorf("%s: %d rows were sent after %d calls with keys", small.Name, rows, proxy.Fired())
			}
		}
		c.idle(t)
	})
}

// A ticket with damaged keys claims nothing.
func TestBadKeysInATicketAreRefused(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, longKeyWait)
	p, ends := awaited(c, t)
	first := func(x *planner.Exchange, keys []exec.KeySet) (*columnar.Batch, error) {
		ticket := p.ticket(x)
		ticket.Keys = flightproto.TicketKeys(keys, nil)
		s, err := c.nodes[0].conn.FetchExchange(soon(t), ticket, x)
		if err != nil {
			return nil, err
		}
		t.Cleanup(func() { _ = s.Close() })
		return s.Next(soon(t))
	}
	if _, err := first(ends[0], []exec.KeySet{{Exact: true, List: []byte{0x80}}}); sqlstate.CodeOf(err) != sqlstate.ProtocolViolation {
		t.Fatalf("error %v", err)
	}
	var group errgroup.Group
	for i, x := range ends {
		group.Go(func() error {
			b, err := first(x, keysBelow64(2<<i))
			if err == nil && (b == nil || !slices.Equal(columnar.Values[int64](b.Cols[0])[:b.Len], []int64{1, 2})) {
				t.Errorf("rows are %v", b)
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
}

// Only the stream that leaves no exchange unclaimed spares the worker a cancel.
func TestTrailerTellsThatAllIsClaimed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, longKeyWait)
	table, p := c.createTable("t", nil, 0), newPlan()
	c.nodes[0].mustWrite(table, 0, "a", 0, 10)
	var ends []*planner.Exchange
	for range 2 {
		ends = append(ends, p.exchange(p.scan(c.nodes[0], table, 0, nil), coordinator, merge(table)))
	}
	p.start(t)
	for i, x := range ends {
		s, err := p.fetch(soon(t), x)
		for more := err == nil; more; {
			var b *columnar.Batch
			b, err = s.Next(soon(t))
			more = b != nil
		}
		if err != nil {
			t.Fatal(err)
		}
		if s.AllClaimed() != (i == 1) || s.Close() != nil {
			t.Errorf("stream %d says that all is claimed: %t", i, s.AllClaimed())
		}
	}
	c.idle(t)
}

// A build side that takes long must not leave the probe side unclaimed, whose lease would run out.
func TestSlowConsumersClaimWithoutKeys(t *testing.T) {
	t.Parallel()
	overNetworks(t, func(t *testing.T, over network) {
		c := newClusterOn(t, over, true, 3, func(cfg *worker.Config) { cfg.JoinKeyWait = 20 * time.Millisecond })
		table, p := c.createTable("t", nil, 0, 1), newPlan()
		consumer, schema := p.fragment(c.nodes[2], 0), table.ArrowSchema()
		var inputs []*planner.Exchange
		for i := range 2 {
			x := p.exchange(p.scan(c.nodes[i], table, i, nil), consumer.ID, planner.Exchange{Kind: planner.BroadcastExchange, AwaitsKeys: i == 0, Schema: schema})
			inputs, consumer.Operators = append(inputs, x), append(consumer.Operators, &planner.ExchangeSource{Exchange: x.ID, Input: i, Schema: schema})
		}
		consumer.Operators = append(consumer.Operators, &planner.HashJoin{Kind: planner.SemiJoin, Build: planner.BuildRight, On: []planner.JoinKey{{}}, Schema: schema})
		root := p.exchange(consumer, coordinator, merge(table))
		c.nodes[0].proxy.Arm(&faultproxy.Fault{Kind: faultproxy.Delay, Place: faultproxy.Request, Match: pullsOf(p.id, inputs[0])})
		c.nodes[1].proxy.Arm(&faultproxy.Fault{Kind: faultproxy.Drop, Place: faultproxy.Request, Match: pullsOf(p.id, inputs[1])})
		p.start(t)
		s, err := p.fetch(soon(t), root)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		eventually(t, "the probe side is claimed", func() bool { return c.nodes[0].proxy.Fired() == 1 })
		for _, n := range c.nodes {
			if _, err := n.conn.Cancel(t.Context(), p.id, "the test is over", nil); err != nil {
				t.Fatal(err)
			}
		}
		c.idle(t)
	})
}

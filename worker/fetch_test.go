package worker_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/compat"
	"skein/internal/testing/faultproxy"
	"skein/internal/testing/testtier"
	"skein/planner"
	"skein/sqlstate"
)

var withFetchSessions = compat.Cluster{Active: int(compat.FetchSessions)}

// activate sets the cluster's version.
func (c *cluster) activate(version compat.Cluster) {
	meta := *c.metadata.Load()
	meta.Compatibility = version
	c.metadata.Store(&meta)
}

// fetchedTicket returns the ticket in a request of a fetch session, or nil.
func fetchedTicket(method string, request []byte) *pb.Ticket {
	data, ticket := &flight.FlightData{}, &pb.Ticket{}
	if method != "DoExchange" || proto.Unmarshal(request, data) != nil || flightproto.Decode(data.GetAppMetadata(), ticket, flightproto.MaxTicketBytes) != nil {
		return nil
	}
	return ticket
}

// countCalls returns a function that counts the calls of a method that a node has got since.
func (n *node) countCalls(method string) func() int {
	var mu sync.Mutex
	calls := 0
	n.proxy.Arm(&faultproxy.Fault{Match: func(called string, _ []byte) bool {
		mu.Lock()
		defer mu.Unlock()
		if called == method {
			calls++
		}
		return false
	}})
	return func() int {
		mu.Lock()
		defer mu.Unlock()
		return calls
	}
}

func newShuffledTable(c *cluster) *catalog.Table {
	table := c.createTable("t", nil, 0, 1)
	c.nodes[0].mustWrite(table, 0, "a", 0, shuffleRows)
	c.nodes[1].mustWrite(table, 1, "b", shuffleRows, shuffleRows)
	return table
}

// startScan starts a query that sends the rows of a table's first tablet.
func startScan(t *testing.T, n *node, table *catalog.Table) (*plan, *planner.Exchange) {
	p := newPlan()
	x := p.exchange(p.scan(n, table, 0, nil), coordinator, merge(table))
	p.start(t)
	return p, x
}

// fetchInSession opens an exchange as another worker would.
func (p *plan) fetchInSession(t *testing.T, x *planner.Exchange) *flightproto.Stream {
	t.Helper()
	stream, err := p.nodes[x.Producer].conn.FetchExchangeIn(t.Context(), withFetchSessions, p.ticket(x), x)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = stream.Close() })
	return stream
}

// readIDs reads the rest of a stream.
func readIDs(ctx context.Context, stream *flightproto.Stream) (ids []int64, _ error) {
	for {
		b, err := stream.Next(ctx)
		if err != nil || b == nil {
			return ids, err
		}
		ids = append(ids, columnar.Values[int64](b.Cols[0])[:b.Len]...)
	}
}

func mustReadIDs(t *testing.T, stream *flightproto.Stream, rows int) {
	t.Helper()
	ids, err := readIDs(t.Context(), stream)
	if err != nil {
		t.Fatal(err)
	}
	checkIDs(t, ids, 0, rows)
}

func TestWorkersShareStreamsAfterTheFinalization(t *testing.T) {
	t.Parallel()
	c := newClusterOn(t, tcp{}, true, 2, nil)
	table := newShuffledTable(c)
	const queries = 12
	sessions := func(version compat.Cluster) int {
		c.activate(version)
		opened := c.nodes[0].countCalls("DoExchange")
		for range queries {
			ids, err := newShuffle(c, table).run(t.Context(), c)
			if err != nil {
				t.Fatal(err)
			}
			checkIDs(t, ids, 0, 2*shuffleRows)
		}
		defer mustBeIdle(t, c)
		return opened()
	}
	if got := sessions(compat.Cluster{Active: withFetchSessions.Active - 1}); got != 0 {
		t.Errorf("%d sessions were opened beside the last release", got)
	}
	if got := sessions(withFetchSessions); got == 0 || got > queries/2 { // A session expires if the test is paused.
		t.Errorf("%d queries have opened %d sessions", queries, got)
	}
}

func TestAnUnreadFetchBlocksNoOther(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	n, table := c.nodes[0], c.createTable("t", nil, 0)
	const rows = 200_000 // more than a stream's window
	n.mustWrite(table, 0, "a", 0, rows)
	stall := func() (*plan, *flightproto.Stream) {
		p, x := startScan(t, n, table)
		stream := p.fetchInSession(t, x)
		if b, err := stream.Next(t.Context()); b == nil {
			t.Fatal(err)
		}
		return p, stream
	}
	_, abandoned := stall()
	cancelled, stalled := stall()
	p, x := startScan(t, n, table)
	mustReadIDs(t, p.fetchInSession(t, x), rows)

	if _, err := n.conn.Cancel(t.Context(), cancelled.id, "a cancel", nil); err != nil {
		t.Fatal(err)
	}
	_ = abandoned.Close()
	eventually(t, "both unread fragments are gone", func() bool { return n.fragments() == 0 })
	if ids, err := readIDs(t.Context(), stalled); sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
		t.Errorf("a cancelled fetch has %d more rows, and the error %v", len(ids), err)
	}
	p, x = startScan(t, n, table)
	mustReadIDs(t, p.fetchInSession(t, x), rows)
}

func TestARefusedFetchFailsLikeADoGet(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	n, table := c.nodes[0], c.createTable("t", nil, 0)
	n.mustWrite(table, 0, "a", 0, 10)
	p, x := startScan(t, n, table)
	unknown := *x
	unknown.ID++
	_, want := p.pull(t.Context(), &unknown)
	_, got := readIDs(t.Context(), p.fetchInSession(t, &unknown))
	if want == nil || got == nil || got.Error() != want.Error() || flightproto.ReasonOf(got) != flightproto.ReasonOf(want) {
		t.Errorf("the error is %v, and that of a DoGet is %v", got, want)
	}

	ticket := p.ticket(x)
	ticket.Client = true
	stream, err := n.conn.FetchExchangeIn(t.Context(), withFetchSessions, ticket, x)
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	if _, err := readIDs(t.Context(), stream); sqlstate.CodeOf(err) != sqlstate.ProtocolViolation {
		t.Errorf("a client's ticket has the error %v", err)
	}
	mustReadIDs(t, p.fetchInSession(t, x), 10)
}

func TestADrainingWorkerServesFetches(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	n, table := c.nodes[0], c.createTable("t", nil, 0)
	n.mustWrite(table, 0, "a", 0, 10)
	var plans []*plan
	var exchanges []*planner.Exchange
	for range 20 {
		p, x := startScan(t, n, table)
		plans, exchanges = append(plans, p), append(exchanges, x)
	}
	mustReadIDs(t, plans[0].fetchInSession(t, exchanges[0]), 10) // It leaves an idle session.
	begun, begin := context.WithCancel(t.Context())
	begin()
	n.server.Drain(begun)
	for i := 1; i < len(plans); i++ {
		mustReadIDs(t, plans[i].fetchInSession(t, exchanges[i]), 10)
	}
	n.server.Drain(t.Context()) // It returns only when no session is left.
}

// TestFaultsNeverChangeFetchedRows is TestFaultsNeverChangeRows for the exchanges in fetch sessions.
func TestFaultsNeverChangeFetchedRows(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newClusterOn(t, tcp{}, true, 2, nil)
	table := newShuffledTable(c)
	c.activate(withFetchSessions)
	for i, f := range slices.DeleteFunc(faultCases(), func(f faultCase) bool { return f.fault.Place == faultproxy.End }) {
		s := newShuffle(c, table)
		x := s.between[1+i%2]
		f.fault.AnyRequest, f.fault.Match = true, func(method string, request []byte) bool {
			ticket := fetchedTicket(method, request)
			return ticket.GetQueryId() == s.id && ticket.GetExchange() == uint32(x.ID)
		}
		t.Run(fmt.Sprintf("%s-%s-%d", f.fault.Kind, f.fault.Place, f.fault.Message), func(t *testing.T) {
			checkFault(t, c, s, s.nodes[x.Producer], f)
		})
	}
}

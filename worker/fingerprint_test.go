package worker_test

import (
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/fingerprint"
	"skein/planner"
	"skein/sqlstate"
)

// rename gives an exchange other column names, and their fingerprint.
func rename(x *planner.Exchange, names ...string) {
	fields := x.Schema.Fields()
	for i, name := range names {
		fields[i].Name = name
	}
	x.Schema = arrow.NewSchema(fields, nil)
	x.Fingerprint = fingerprint.Of(x.Schema)
}

func wantMismatch(t *testing.T, err error) {
	t.Helper()
	if sqlstate.CodeOf(err) != sqlstate.ProtocolViolation || !strings.Contains(err.Error(), "fingerprint") {
		t.Errorf("got %v, want a fingerprint mismatch", err)
	}
}

// Producer and consumer are started by separate requests, so their plans can differ.
func TestConsumersCompareFingerprints(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, nil)
	table := c.createTable("t", nil, 0)
	c.nodes[0].mustWrite(table, 0, "a", 0, 10)
	for where, on := range map[string]*node{"local": c.nodes[0], "remote": c.nodes[1]} {
		for _, expects := range []string{"same", "none", "other"} {
			t.Run(where+"/"+expects, func(t *testing.T) {
				p := newPlan()
				start := func(f *planner.Fragment) {
					n := p.nodes[f.ID]
					request := p.requests(t, c.nodes[0].clock.Now())[n]
					encoded, err := flightproto.EncodeFragment(f, 0)
					if err != nil {
						t.Fatal(err)
					}
					request.Fragments = []*pb.Fragment{encoded}
					if _, err := n.conn.StartFragments(t.Context(), request); err != nil {
						t.Fatal(err)
					}
				}
				producer, consumer := p.scan(c.nodes[0], table, 0, nil), p.fragment(on, 0)
				// With a second consumer, a local one bypasses the transport.
				broadcast := planner.Exchange{Kind: planner.BroadcastExchange, Schema: table.ArrowSchema()}
				x := p.exchange(producer, consumer.ID, broadcast)
				p.exchange(producer, coordinator, broadcast)
				consumer.Operators = append(consumer.Operators, &planner.ExchangeSource{Exchange: x.ID, Schema: x.Schema})
				root := p.exchange(consumer, coordinator, merge(table))
				rename(x, "", "größe", "größe", "a\x00b")
				start(producer)
				switch expects {
				case "none":
					x.Fingerprint = 0
				case "other":
					rename(x, "other")
				}
				start(consumer)
				ids, err := p.pull(t.Context(), root)
				if expects == "other" {
					wantMismatch(t, err)
				} else if err != nil || len(ids) != 10 {
					t.Errorf("%d rows, error %v", len(ids), err)
				}
				if _, err := c.nodes[0].conn.Cancel(t.Context(), p.id, "done", nil); err != nil {
					t.Fatal(err)
				}
				eventually(t, "all fragments end", func() bool { return c.nodes[0].fragments()+c.nodes[1].fragments() == 0 })
			})
		}
	}
}

func TestPullsCompareFingerprints(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	n := c.nodes[0]
	table := c.createTable("t", nil, 0)
	n.mustWrite(table, 0, "a", 0, 10)
	local := flightproto.DialLocal(n.address, flightproto.NewLocal(n.server, nil, nil))
	defer local.Close()
	for _, conn := range []*flightproto.Conn{local, n.conn} {
		if ids, _, err := newBrief(t, n, table).answer(t.Context(), conn); err != nil || len(ids) != 10 {
			t.Errorf("%d rows, error %v", len(ids), err)
		}
		b := newBrief(t, n, table)
		b.ticket.Start.Exchanges[0].Fingerprint++
		_, _, err := b.answer(t.Context(), conn)
		wantMismatch(t, err)

		b = newBrief(t, n, table)
		rename(b.exchange, "other") // the ticket keeps the original names
		if _, _, err = b.answer(t.Context(), conn); conn == local {
			wantMismatch(t, err)
		} else if sqlstate.CodeOf(err) != sqlstate.ConnectionFailure {
			t.Errorf("got %v, want a wrong checksum of the schema", err)
		}
	}
}

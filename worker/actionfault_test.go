package worker_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/threshold"
	"skein/internal/testing/faultproxy"
	"skein/planner"
	"skein/sqlstate"
	"skein/worker"
)

// With undeliveredFaults, the request never reaches the worker. With deliveredFaults, the worker has executed it.
func undeliveredFaults() []faultproxy.Fault {
	return []faultproxy.Fault{
		{Kind: faultproxy.Drop, Place: faultproxy.Request},
		{Kind: faultproxy.Truncate, Place: faultproxy.Request},
		{Kind: faultproxy.Reset, Place: faultproxy.Request},
	}
}

func deliveredFaults() []faultproxy.Fault {
	const short = 5 * time.Millisecond
	return []faultproxy.Fault{
		{Kind: faultproxy.Delay, Place: faultproxy.Request, For: short},
		{Kind: faultproxy.Duplicate, Place: faultproxy.Request},
		{Kind: faultproxy.Delay, Place: faultproxy.Response, For: short},
		{Kind: faultproxy.Drop, Place: faultproxy.Response},
		{Kind: faultproxy.Truncate, Place: faultproxy.Response},
		{Kind: faultproxy.Duplicate, Place: faultproxy.Response},
		{Kind: faultproxy.Reset, Place: faultproxy.Response},
		{Kind: faultproxy.Finish, Place: faultproxy.Response},
		{Kind: faultproxy.Reset, Place: faultproxy.End},
	}
}

// announcesKeys matches the messages in which a consumer sends its join keys to the producers of a query.
func announcesKeys(query string) func(string, []byte) bool {
	return func(method string, request []byte) bool {
		action, keys := actionOf(flightproto.ActionKeys, method, request), &pb.KeysRequest{}
		return action != nil && flightproto.Decode(action.GetBody(), keys, flightproto.MaxMessageBytes) == nil && keys.GetQueryId() == query
	}
}

// TestFaultsNeverChangeKeyedJoins injects faults into the join keys that a consumer on one worker sends to the producer
// on the other. The join is exact in any case: keys only save work, and a producer that gets none continues without
// them.
func TestFaultsNeverChangeKeyedJoins(t *testing.T) {
	t.Parallel()
	const each, stored = 10_000, 100
	overNetworks(t, func(t *testing.T, over network) {
		check := func(faults []faultproxy.Fault, heard bool, configure func(*worker.Config)) {
			c := newClusterOn(t, over, true, 2, configure)
			large, small := c.createTable("large", nil, 0, 1), c.createTable("small", nil, 0)
			c.nodes[0].mustWrite(large, 0, "a", 0, each)
			c.nodes[1].mustWrite(large, 1, "b", each, each)
			c.nodes[0].mustWrite(small, 0, "c", each-stored/2, stored)
			c.nodes[0].mustWrite(small, 0, "d", 1<<20, 80_000) // They match no row, and make the keys too large for a ticket.
			proxy := c.nodes[0].proxy
			for _, f := range faults {
				t.Run(fmt.Sprintf("%s-%s", f.Kind, f.Place), func(t *testing.T) {
					before := proxy.Fired()
					// Where producers do not wait for long, a slow machine may never get to
					// telling them: then it is done again.
					for tries := 0; proxy.Fired() == before; tries++ {
						if tries == 20 || heard && tries > 0 {
							t.Fatal("the fault did not happen")
						}
						j := newKeyedJoin(c, &planner.TabletScan{Table: large}, &planner.TabletScan{Table: small}, true)
						f.Match = func(method string, request []byte) bool { // The offer of a digest comes first, and is small.
							return len(request) > threshold.TicketKeyBytes.Int() && announcesKeys(j.id)(method, request)
						}
						proxy.Arm(&f)
						checkIDs(t, j.answer(t), each-stored/2, stored)
						if rows, _ := j.sent(t, c); heard && rows != stored {
							t.Errorf("%d rows were sent though the keys came", rows)
						}
						mustBeIdle(t, c)
					}
				})
			}
		}
		check(deliveredFaults(), true, longKeyWait)
		check(undeliveredFaults(), false, func(cfg *worker.Config) { cfg.JoinKeyWait = 200 * time.Millisecond })
	})
}

// TestFaultsOfCancels injects faults into the cancel request of a query that has a waiting reader and an unread
// exchange. The caller gets either success or the error, and a retry succeeds if the request was lost. The query then
// ends as cancelled for every consumer, and nothing leaks.
func TestFaultsOfCancels(t *testing.T) {
	t.Parallel()
	overNetworks(t, func(t *testing.T, over network) {
		c := newClusterOn(t, over, true, 1, longKeyWait)
		n := c.nodes[0]
		table := c.createTable("t", nil, 0)
		n.mustWrite(table, 0, "a", 0, 1000)
		check := func(f faultproxy.Fault, heard bool) {
			t.Run(fmt.Sprintf("%s-%s", f.Kind, f.Place), func(t *testing.T) {
				p, ends := awaitedOf(t, n, table)
				reader, err := p.fetch(t.Context(), ends[0])
				if err != nil {
					t.Fatal(err)
				}
				defer reader.Close()
				f.Match = func(method string, request []byte) bool {
					return actionOf(flightproto.ActionCancel, method, request) != nil
				}
				err = cancelSpoiled(t, n, p.id, &f)
				lost := f.Kind == faultproxy.Drop && !heard // which only the caller's timeout ends
				switch {
				case heard && (f.Kind == faultproxy.Delay || f.Place == faultproxy.Request):
					if err != nil {
						t.Errorf("a cancel that came through is an error: %v", err)
					}
				case err == nil:
					if !heard {
						t.Error("a cancel that the worker has not heard of is no error")
					}
				case !typed(err) && !(lost && sqlstate.CodeOf(err) == sqlstate.QueryCanceled):
					t.Errorf("an error that does not say what happened: %v", err)
				}
				if !heard {
					mustCancel(t, n, p.id)
				}
				if _, err := reader.Next(t.Context()); sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
					t.Errorf("the reader gets error %v", err)
				}
				if ids, err := p.pull(t.Context(), ends[1]); sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
					t.Errorf("who comes late gets %d rows, error %v", len(ids), err)
				}
				mustBeIdle(t, c)
			})
		}
		for _, f := range deliveredFaults() {
			check(f, true)
		}
		for _, f := range undeliveredFaults() {
			check(f, false)
		}
	})
}

// cancelSpoiled cancels a query, and times out if the request is lost.
func cancelSpoiled(t *testing.T, n *node, query string, f *faultproxy.Fault) error {
	t.Helper()
	before := n.proxy.Fired()
	n.proxy.Arm(f)
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	done := make(chan error, 1)
	go func() {
		_, err := n.conn.Cancel(ctx, query, "enough", nil)
		done <- err
	}()
	eventually(t, "the fault happens", func() bool { return n.proxy.Fired() > before })
	if f.Kind == faultproxy.Drop && f.Place == faultproxy.Request {
		giveUp()
	}
	return <-done
}

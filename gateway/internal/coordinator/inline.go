package coordinator

import (
	"context"
	"slices"

	"google.golang.org/protobuf/proto"

	"skein/columnar"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
	"skein/internal/base/compat"
	"skein/internal/base/threshold"
	"skein/planner"
)

// This file starts queries by the tickets of their exchanges, so that each worker gets only one request.

// soleExchange is the only exchange that enters or leaves a worker. The coordinator consumes it.
type soleExchange struct {
	*planner.Exchange
	addr string
	// pulled is the encoded schema if a pull session can carry the rows, and otherwise nil.
	pulled *flightproto.StreamSchema
}

// soleExchanges returns the soleExchange of each worker, or nil if some worker has none. An exchange that awaits join keys
// does not qualify, because the keys could arrive before the start.
func (t *Template) soleExchanges(p *placement) []soleExchange {
	var list []soleExchange
	for _, x := range t.plan.Exchanges {
		from, to := p.address[x.Producer], p.address[x.Consumer]
		if from == to {
			continue
		}
		second := slices.ContainsFunc(list, func(s soleExchange) bool { return s.addr == from })
		if to != "" || x.AwaitsKeys || second {
			return nil
		}
		list = append(list, soleExchange{Exchange: x, addr: from})
	}
	if len(list) != len(p.starts) {
		return nil
	}
	if !slices.ContainsFunc(list, t.needsStream) {
		for i, s := range list {
			list[i].pulled = flightproto.NewExchangeSchema(s.Exchange)
		}
	}
	return list
}

// needsStream reports whether an exchange may have many rows, or a producer that does more than send them. A pull can carry
// any number of rows, but its fragment cannot be restarted alone.
func (t *Template) needsStream(x soleExchange) bool {
	f := t.plan.Fragments[x.Producer]
	rows := f.EstimatedRows
	if n := len(f.OperatorRows); n > 0 {
		rows = f.OperatorRows[n-1]
	}
	few := t.routed || rows <= uint64(threshold.BriefRows.Int())
	for _, op := range f.Operators {
		switch op := op.(type) {
		case *planner.PartialAggregate: // Without statistics, groups are estimated far too high.
			few = true
		case *planner.TopK:
			if op.First > 0 && !op.Refill {
				return true
			}
		}
	}
	return !few || len(t.plan.ExchangesFrom(f.ID)) > 1
}

// startInline starts the fragments without start actions, and reports whether that was possible.
func (r *run) startInline(ctx context.Context) (bool, error) {
	// A query whose measurements or notices are fetched afterwards needs an explicit start.
	if len(r.placed.sole) == 0 || r.analysis != nil || r.wantsNotices {
		return false, nil
	}
	pulls := r.mayPull()
	if !pulls && len(r.placed.sole) > 1 { // A DoGet would not tell that its fragments have started.
		return false, nil
	}
	requests := make([]*pb.StartRequest, len(r.placed.sole))
	for i, x := range r.placed.sole {
		requests[i] = r.request(r.placed.starts[x.addr])
		if proto.Size(requests[i]) > threshold.RidingBytes.Int() {
			return false, nil
		}
	}
	r.inline = requests
	if !pulls {
		return true, nil // The ticket is sent when its exchange is opened.
	}
	return true, r.startPulls(ctx)
}

// mayPull reports whether all soleExchanges can use pull sessions. A pull within the process may run its query twice, so it
// serves only the plans that are brief.
func (r *run) mayPull() bool {
	writes := r.job.target != nil || r.job.files != nil
	if writes || !r.snap.Meta.Compatibility.Open(compat.GeneralPulls) {
		return false
	}
	for _, x := range r.placed.sole {
		if conn, err := r.cluster.Workers().Conn(x.addr); x.pulled == nil || err != nil || conn.InProcess() {
			return false
		}
	}
	return true
}

// soleIndex returns the position of an exchange in placement.sole, run.inline and run.pulls.
func (r *run) soleIndex(x *planner.Exchange) int {
	return slices.IndexFunc(r.placed.sole, func(s soleExchange) bool { return s.Exchange == x })
}

// startPulls sends all tickets, and waits until each worker has accepted its fragments. A worker that lacks the plan or a
// tablet thus fails the attempt before the client has a row.
func (r *run) startPulls(ctx context.Context) error {
	ctx, r.cancelPulls = context.WithCancel(ctx)
	for _, x := range r.placed.sole {
		conn, err := r.cluster.Workers().Conn(x.addr)
		if err != nil {
			return err
		}
		pull, err := conn.Pull(ctx, r.ticket(x.Exchange), x.pulled)
		if err != nil {
			return r.pullFailed(r.producer(x.Exchange), err)
		}
		r.pulls = append(r.pulls, pull)
	}
	for i, x := range r.placed.sole {
		// Other errors are left to the reader of the exchange, because the query may not need its rows.
		switch err := r.pulls[i].AwaitStart(); {
		case err == nil:
			r.answered(x.addr, r.pulls[i].Clock())
		case flightproto.ReasonOf(err) != flightproto.NoReason || retry.TableGone(err):
			r.reportError(x.addr, err)
			return err
		}
	}
	return nil
}

// allArrived reports whether the query was pulled, and all workers have sent their whole answers.
func (r *run) allArrived() bool {
	return len(r.pulls) > 0 && !slices.ContainsFunc(r.pulls, func(p *flightproto.Puller) bool { return !p.Arrived() })
}

// closePulls ends the pulls, once nothing reads them. That also ends their queries on the workers.
func (r *run) closePulls() {
	for i, pull := range r.pulls {
		r.cluster.Clock.Observe(pull.Clock())
		r.noteUsage(r.placed.sole[i].addr, r.id, pull.Usage())
		pull.Close()
	}
	if r.cancelPulls != nil {
		r.cancelPulls()
	}
}

// pulledRows is the operator that reads a pull. It reports a failure to the list of workers.
type pulledRows struct {
	*flightproto.PulledRows
	pull *flightproto.Puller
	run  *run
	addr string
}

func (p pulledRows) Next(ctx context.Context) (*columnar.Batch, error) {
	b, err := p.PulledRows.Next(ctx)
	if err != nil {
		p.run.reportError(p.addr, err)
	} else if b == nil {
		p.run.noteUsage(p.addr, p.run.id, p.pull.Usage())
	}
	return b, err
}

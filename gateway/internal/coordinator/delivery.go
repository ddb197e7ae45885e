package coordinator

import (
	"cmp"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/flightproto/pb"
	"skein/sqlstate"
)

// Delivery is the outcome of a query with direct endpoints.
type Delivery struct {
	Rows  int64
	Ended time.Time
	Err   error
}

// Direct is a query whose rows clients fetch from the workers. The zero value has not started.
type Direct struct {
	// Endpoints is nil until the query has started.
	Endpoints []*flight.FlightEndpoint

	mu      sync.Mutex
	outcome *Delivery
	onEnd   func(Delivery)
}

// Started reports whether workers have the query. A nil *Direct has not started.
func (d *Direct) Started() bool { return d != nil && d.Endpoints != nil }

// OnEnd arranges one call of f, when the workers have no fragments of the query left or the gateway closes.
func (d *Direct) OnEnd(f func(Delivery)) { d.update(func() { d.onEnd = f }) }

func (d *Direct) end(outcome Delivery) { d.update(func() { d.outcome = &outcome }) }

func (d *Direct) update(change func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if change(); d.onEnd != nil && d.outcome != nil {
		d.onEnd(*d.outcome)
	}
}

// workerDelivery is a worker's latest report, and when it arrived.
type workerDelivery struct {
	*pb.Delivery
	at time.Time
}

// outcome sums the workers' reports. cause is why the gateway has ended the query, or nil.
func (q *directRun) outcome(cause error) Delivery {
	var out Delivery
	var failure, cancel error
	completed := 0
	for _, addr := range q.workers {
		d := q.delivered[addr]
		out.Rows, completed = out.Rows+int64(d.GetRows()), completed+int(d.GetCompleted())
		if ended := d.at.Add(-time.Duration(d.GetAgeNanos())); d.Delivery != nil && ended.After(out.Ended) {
			out.Ended = ended
		}
		switch code := sqlstate.Code(d.GetSqlstate()); code {
		case "":
		case sqlstate.QueryCanceled: // A client cancels its other streams after a failure.
			cancel = sqlstate.New(code, "%s", d.GetMessage())
		default:
			failure = sqlstate.New(code, "%s", d.GetMessage())
		}
	}
	if completed < q.endpoints {
		out.Err = cmp.Or[error](failure, cause, cancel,
			sqlstate.New(sqlstate.QueryCanceled, "only %d of %d direct endpoints are known to have been fetched", completed, q.endpoints))
	}
	return out
}

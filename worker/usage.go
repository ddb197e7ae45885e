package worker

import (
	"sync"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/compat"
	"skein/internal/base/usage"
	"skein/worker/internal/delivery"
)

// This file reports what queries, lookups and writes have used.
//
// A query's report comes with the end of each stream that the gateway reads, and covers all of the query's fragments on this
// worker. If the gateway has no final report at the end of a query, it gets one with its cancel, or asks for the progress.

// usageReport returns the report of a reading, or nil while a gateway of release 0.6 may run.
func usageReport(node Node, t usage.Totals, final bool) *pb.Usage {
	if !node.Metadata().Compatibility.Open(compat.StatementUsage) {
		return nil
	}
	report := flightproto.EncodeUsage(t)
	report.Final = final
	return report
}

// used returns what the query has used so far. The buffers of its writes are outside its budget.
func (q *query) used() usage.Totals {
	t := q.meter.Totals()
	t.Memory += q.budget.Peak()
	return t
}

// usageAfter returns the report of a query, one of whose fragments has sent all its rows.
func (s *fragmentService) usageAfter(f *fragment) *pb.Usage {
	final := s.registry.othersAreIdle(f)
	return usageReport(s.node, f.query.used(), final)
}

// othersAreIdle reports whether all other fragments of a fragment's query have ended, or have produced their last row.
func (r *registry) othersAreIdle(f *fragment) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, other := range f.query.fragments {
		if other != f && (other.shared == nil || !other.shared.exhausted.Load()) {
			return false
		}
	}
	return true
}

// usageOf returns the report of a query, or of a transaction's upload, that runs or has ended recently. Otherwise it is nil.
func (s *fragmentService) usageOf(id string) *pb.Usage {
	r := s.registry
	r.mu.Lock()
	q := r.queries[id]
	var t usage.Totals
	ended := false
	if q == nil {
		t, ended = r.usages.Find(id)
	}
	r.mu.Unlock()
	if q == nil && !ended {
		t, ended = s.resolver.service.uploadMeters.find(id)
	}
	switch {
	case q != nil:
		return usageReport(s.node, q.used(), false)
	case ended:
		return usageReport(s.node, t, true)
	}
	return nil
}

// uploadMeters has what the latest upload of each transaction has used. A gateway asks for that if the stream breaks.
// The zero value is empty. It is safe for concurrent use.
type uploadMeters struct {
	mu    sync.Mutex
	open  map[string]*usage.Meter
	ended delivery.UsageLog
}

// begin returns the Meter of a new upload. The caller must call end.
func (u *uploadMeters) begin(txn string) *usage.Meter {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.open == nil {
		u.open = map[string]*usage.Meter{}
	}
	u.open[txn] = new(usage.Meter)
	return u.open[txn]
}

func (u *uploadMeters) end(txn string, meter *usage.Meter) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.open[txn] == meter {
		delete(u.open, txn)
	}
	u.ended.Add(txn, meter.Totals())
}

func (u *uploadMeters) find(txn string) (usage.Totals, bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if meter := u.open[txn]; meter != nil {
		return meter.Totals(), true
	}
	return u.ended.Find(txn)
}

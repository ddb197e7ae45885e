package worker

import (
	"cmp"
	"context"
	"errors"
	"time"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/notice"
	"skein/planner"
	"skein/sqlstate"
)

// maxReports bounds the reports that this worker keeps.
const maxReports = 256

// report holds the statistics of a measured query's local fragments. It outlives the fragments until it is fetched or
// the query's lease expires. The registry's mutex guards it.
type report struct {
	fragments []planner.FragmentStats
	notices   notice.List   // of the file readers; it has its own lock
	left      int           // fragments that are registered
	idle      chan struct{} // closed when none is left; nil when nobody waits
	expires   time.Time
}

// expect makes room for the reports of a measured query's fragments.
func (r *registry) expect(q *query, fragments int, lease time.Time) error {
	if !q.measured {
		return nil
	}
	known := r.reports[q.id]
	if known == nil {
		if len(r.reports) >= maxReports {
			return flightproto.WithReason(flightproto.Reservation,
				sqlstate.New(sqlstate.TooManyRequests, "worker keeps the reports of %d measured queries and takes no more", maxReports).
					WithHint("Retry when other queries have finished."))
		}
		known = &report{}
		r.reports[q.id] = known
	}
	known.left += fragments
	if lease.After(known.expires) {
		known.expires = lease
	}
	return nil
}

// noticesOf returns the notices of a measured query, and nil for another query.
func (r *registry) noticesOf(id string) *notice.List {
	r.mu.Lock()
	defer r.mu.Unlock()
	if known := r.reports[id]; known != nil {
		return &known.notices
	}
	return nil
}

// recordEnd records that a fragment has ended, with its statistics if it ran.
func (r *registry) recordEnd(f *fragment) {
	known := r.reports[f.query.id]
	if known == nil {
		return
	}
	if f.stats != nil {
		known.fragments = append(known.fragments, *f.stats)
	}
	known.left--
	if known.left == 0 && known.idle != nil {
		close(known.idle)
		known.idle = nil
	}
}

// takeReport ends a query, waits until its fragments have ended or ctx ends, and returns the statistics of the
// fragments that have ended.
func (r *registry) takeReport(ctx context.Context, id string, cause error) ([]planner.FragmentStats, bool) {
	r.mu.Lock()
	known := r.reports[id]
	r.cancel(id, cause)
	var idle chan struct{}
	if known != nil && known.left > 0 {
		if known.idle == nil {
			known.idle = make(chan struct{})
		}
		idle = known.idle
	}
	r.mu.Unlock()
	if idle != nil {
		select {
		case <-idle:
		case <-ctx.Done():
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if known == nil || r.reports[id] != known {
		return nil, false
	}
	delete(r.reports, id)
	return known.fragments, true
}

// dropReport drops a query's report. A caller that is waiting for it gets none.
func (r *registry) dropReport(id string) {
	if known := r.reports[id]; known != nil && known.idle != nil {
		close(known.idle)
		known.idle = nil
	}
	delete(r.reports, id)
}

// sweepReports drops the expired reports that were never fetched.
func (r *registry) sweepReports(now time.Time) {
	for id, known := range r.reports {
		if known.left == 0 && !now.Before(known.expires) {
			delete(r.reports, id)
		}
	}
}

// report answers skein.report.
func (s *fragmentService) report(ctx context.Context, request *pb.ReportRequest) (*pb.ReportResponse, error) {
	if request.GetQueryId() == "" {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "a report needs a query id")
	}
	if err := s.auth.authorize(ctx, request.GetQueryId(), request.GetAuthorization()); err != nil {
		return nil, err
	}
	if request.GetRunning() {
		progress := s.registry.progress(request.GetQueryId())
		progress.Delivery = s.registry.deliveryOf(request.GetQueryId()) // Read after the progress, so that it covers the fragments that have ended.
		progress.Usage = s.usageOf(request.GetQueryId())
		return &pb.ReportResponse{Progress: progress}, nil
	}
	notices := s.registry.noticesOf(request.GetQueryId())
	fragments, ok := s.registry.takeReport(ctx, request.GetQueryId(),
		flightproto.WithReason(flightproto.Cancelled, sqlstate.New(sqlstate.QueryCanceled, "query %s is over", request.GetQueryId())))
	if !ok {
		return nil, sqlstate.New(sqlstate.UndefinedObject, "query %s was not measured on this worker", request.GetQueryId())
	}
	response := flightproto.EncodeReport(fragments)
	response.Notices = notices.All()
	return response, nil
}

// measured returns the statistics of a closed fragment.
func (s *fragmentService) measured(f *fragment, began time.Time) *planner.FragmentStats {
	operators := f.profile.Operators()
	for i := 0; !f.query.reportsPaths && i < len(operators); i++ {
		operators[i].Paths = 0 // A gateway of release 0.4 would refuse the field.
	}
	for _, o := range operators {
		if o.Scan != nil && !f.query.reportsBuffers { // A gateway of release 0.5 would refuse the fields.
			o.Scan.CacheHits, o.Scan.StoreReads = 0, 0
		}
	}
	return &planner.FragmentStats{
		Fragment: f.plan.ID, Node: uint64(s.node.ID()), Time: time.Since(began),
		Memory: f.profile.Memory(), Operators: operators,
	}
}

// delivered notes the end of a client's stream. It must precede the end of the fragment.
func (r *registry) delivered(id string, rows int64, err error) {
	if lost := (*lostConsumer)(nil); errors.As(err, &lost) || isCancellation(err) {
		err = sqlstate.New(sqlstate.QueryCanceled, "the client went away, or the statement was cancelled")
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		err = cmp.Or(r.causeOf(id), err)
	}
	r.deliveries.Add(id, rows, err, r.now())
}

func (r *registry) deliveryOf(id string) *pb.Delivery {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.deliveries.Report(id, r.causeOf(id), r.now())
}

package worker

import (
	"context"
	"time"

	"skein/flightproto/pb"
	"skein/planner"
	"skein/sqlstate"
)

// renew answers skein.renew.
func (s *fragmentService) renew(ctx context.Context, request *pb.RenewRequest) (*pb.RenewResponse, error) {
	if request.GetQueryId() == "" || request.GetLeaseMillis() == 0 {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "a renewal needs a query id and a lease")
	}
	if err := s.auth.authorize(ctx, request.GetQueryId(), request.GetAuthorization()); err != nil {
		return nil, err
	}
	lease := min(time.Duration(request.GetLeaseMillis())*time.Millisecond, s.cfg.maxLease)
	return &pb.RenewResponse{}, s.registry.renew(request.GetQueryId(), planner.FragmentID(request.GetFragment()), s.now().Add(lease))
}

// renew lets the lease of a query end no earlier than at a time, for a fragment
// that nobody reads yet.
func (r *registry) renew(queryID string, id planner.FragmentID, lease time.Time) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	f, err := r.fragment(queryID, id)
	if err != nil {
		return err
	}
	if f.running {
		return sqlstate.New(sqlstate.ObjectInUse, "fragment %d of query %s is already being read", id, queryID)
	}
	if lease.After(f.query.lease) {
		f.query.lease = lease
	}
	return nil
}

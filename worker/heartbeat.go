package worker

import (
	"context"
	"maps"
	"math"
	"sync"
	"time"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/proto/lockmove"
)

// keep answers skein.keep, a gateway's heartbeat for its transactions. It releases the locks of ended transactions,
// extends the leases of open ones, and returns the wait-for graph.
func (s *writeService) keep(ctx context.Context, request *pb.KeepRequest) (*pb.KeepResponse, error) {
	if err := s.auth.authorize(ctx, flightproto.SubjectKeep, request.GetAuthorization()); err != nil {
		return nil, err
	}
	for _, txn := range request.GetEnded() {
		if s.locks.ReleaseAll(txn, s.committing.tabletsOf(txn)...) { // Those stay locked until their commits are applied.
			s.mover.releaseCopies(lockmove.Release{Owner: txn})
		}
	}
	if r := request.GetRollback(); r != nil && s.locks.Rollback(r.GetTransactionId(), r.GetFirst(), r.GetLast()) {
		s.mover.releaseCopies(lockmove.Release{Owner: r.GetTransactionId(), First: r.GetFirst(), Last: r.GetLast()})
	}
	if gateway := request.GetGateway(); gateway != "" {
		s.retainHistory(gateway, request.GetOldestSnapshot())
	}
	response := &pb.KeepResponse{}
	if len(request.GetOpen()) == 0 {
		return response, nil
	}
	s.resolver.heartbeat(request.GetOpen()...)
	response.Waits = s.tableWaits.update(request, s.now())
	for _, w := range s.locks.Waits() {
		response.Waits = append(response.Waits, &pb.KeepResponse_Wait{Waiter: w.Waiter, Holder: w.Holder})
	}
	return response, nil
}

// snapshots are the oldest snapshots of each gateway's transactions.
type snapshots struct {
	mu       sync.Mutex
	reported map[string]reportedSnapshot // by gateway
}

type reportedSnapshot struct {
	timestamp uint64
	at        time.Time
}

// retainHistory records the oldest snapshot of a gateway, or removes the record if snapshot is 0. The store retains the
// history that any recently reported snapshot needs.
func (s *writeService) retainHistory(gateway string, snapshot uint64) {
	s.snapshots.mu.Lock()
	defer s.snapshots.mu.Unlock()
	reported, now := s.snapshots.reported, s.now()
	reported[gateway] = reportedSnapshot{snapshot, now}
	maps.DeleteFunc(reported, func(_ string, r reportedSnapshot) bool { return r.timestamp == 0 || now.Sub(r.at) > s.cfg.stagedAlone })
	oldest := uint64(math.MaxUint64)
	for _, r := range reported {
		oldest = min(oldest, r.timestamp)
	}
	if store, ok := s.node.(interface{ RetainHistory(uint64) }); ok {
		store.RetainHistory(oldest)
	}
}

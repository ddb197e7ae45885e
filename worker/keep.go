package worker

import (
	"context"
	"maps"
	"math"
	"sync"
	"time"

	"skein/flightproto"
	"skein/flightproto/pb"
)

// keep answers skein.keep.
func (s *writeService) keep(ctx context.Context, request *pb.KeepRequest) (*pb.KeepResponse, error) {
	if err := s.auth.authorize(ctx, flightproto.SubjectKeep, request.GetAuthorization()); err != nil {
		return nil, err
	}
	for _, txn := range request.GetEnded() {
		s.locks.ReleaseAll(txn)
	}
	if r := request.GetRollback(); r != nil {
		s.locks.Rollback(r.GetTransactionId(), r.GetFirst(), r.GetLast())
	}
	if gateway := request.GetGateway(); gateway != "" {
		s.retainHistory(gateway, request.GetOldestSnapshot())
	}
	response := &pb.KeepResponse{}
	if len(request.GetOpen()) == 0 {
		return response, nil
	}
	s.resolver.keep(request.GetOpen()...)
	response.Waits = s.tableWaits.update(request, s.now())
	for _, w := range s.locks.Waits() {
		response.Waits = append(response.Waits, &pb.KeepResponse_Wait{Waiter: w.Waiter, Holder: w.Holder})
	}
	return response, nil
}

// snapshots are the oldest snapshots of each gateway's transactions.
type snapshots struct {
	mu    sync.Mutex
	heard map[string]reportedSnapshot // by gateway
}

type reportedSnapshot struct {
	timestamp uint64
	at        time.Time
}

// retainHistory replaces the snapshot that a gateway has reported, with 0 by none. The store
// keeps the history of all that were reported lately.
func (s *writeService) retainHistory(gateway string, snapshot uint64) {
	s.snapshots.mu.Lock()
	defer s.snapshots.mu.Unlock()
	heard, now := s.snapshots.heard, s.now()
	heard[gateway] = reportedSnapshot{snapshot, now}
	maps.DeleteFunc(heard, func(_ string, r reportedSnapshot) bool { return r.timestamp == 0 || now.Sub(r.at) > s.cfg.stagedAlone })
	oldest := uint64(math.MaxUint64)
	for _, r := range heard {
		oldest = min(oldest, r.timestamp)
	}
	if store, ok := s.node.(interface{ RetainHistory(uint64) }); ok {
		store.RetainHistory(oldest)
	}
}

package worker

import (
	"context"
	"slices"
	"time"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/internal/base/parallel"
	"skein/storage"
)

// A leader that restarts or hands over loses its asyncCommits. The next leader then inherits prepared transactions whose
// clients may have been acknowledged. It asks their primaries before it relies on its latest rows. Otherwise it could, for
// example, refuse a key that such a client has deleted.

// inquiryTimeout bounds the questions of a new leader. A transaction whose primary does not answer stays in doubt, and is
// left to the resolver's rounds.
const inquiryTimeout = 2 * time.Second

// awaitAcknowledged returns once some tablets have applied the commits that were acknowledged before the call, as far as
// this worker leads them and their primaries answer. It never waits for a transaction that is undecided.
func (r *resolver) awaitAcknowledged(ctx context.Context, tablets ...catalog.TabletID) error {
	if err := r.service.committing.await(ctx, tablets...); err != nil {
		return err
	}
	r.resolveInherited(ctx, tablets...)
	return nil
}

// resolveInherited applies the commits of the inherited transactions on some tablets, once for each term in which this
// worker leads them.
func (r *resolver) resolveInherited(ctx context.Context, tablets ...catalog.TabletID) {
	node, ok := r.service.node.(realNode)
	if !ok {
		return
	}
	var due []catalog.TabletID
	for _, id := range tablets {
		term, _ := r.inquired.Load(id)
		if leader, known := node.Leader(id); !known || leader == node.ID() && term != node.node.Host().Term(id) {
			due = append(due, id)
		}
	}
	if len(due) == 0 {
		return
	}
	asking, cancel := context.WithTimeout(ctx, inquiryTimeout)
	defer cancel()
	_ = parallel.Each(len(due), releaseCalls, func(i int) error {
		id, term := due[i], node.node.Host().Term(due[i])
		// ReadIndex waits for an election, and for the entries of the earlier terms.
		if node.ReadIndex(asking, id) == nil && node.node.Host().IsLeader(id) {
			if r.applyCommitted(asking, id); ctx.Err() == nil {
				r.inquired.Store(id, term)
			}
		}
		return nil
	})
}

// applyCommitted resolves those prepared transactions of a tablet that their primaries have committed.
func (r *resolver) applyCommitted(ctx context.Context, id catalog.TabletID) {
	tablet, hosted := r.service.node.Tablet(id)
	if !hosted {
		return
	}
	prepared := tablet.InDoubt()
	_ = parallel.Each(len(prepared), releaseCalls, func(i int) error {
		// A transaction that changes the catalog commits no secondary in the background.
		if t := prepared[i]; t.Primary != id && t.Primary != catalog.MetaGroupID && r.hasCommitted(ctx, t) {
			_, _ = r.attempt(ctx, id, t) // The resolver's rounds try again.
		}
		return nil
	})
}

// forgetRemoved removes the tablets that this worker no longer hosts from inquired, at most once a minute.
func (r *resolver) forgetRemoved(now time.Time) {
	if now.Sub(r.forgot) < time.Minute {
		return
	}
	r.forgot = now
	for id := range r.inquired.Range {
		if _, hosted := r.service.node.Tablet(id.(catalog.TabletID)); !hosted {
			r.inquired.Delete(id)
		}
	}
}

// hasCommitted asks a primary without deciding anything. It reports false if there is no answer.
func (r *resolver) hasCommitted(ctx context.Context, t storage.InDoubt) bool {
	now := r.service.node.Metadata().Follow(t.Primary)
	if len(now) == 0 {
		return false
	}
	response, err := r.service.send(ctx, &pb.TransactRequest{Step: pb.TransactRequest_INQUIRE, TransactionId: t.Txn, TabletId: uint64(now[0])})
	return err == nil && response.GetOutcome() == pb.TransactResponse_COMMITTED
}

// inquire answers INQUIRE.
func (s *writeService) inquire(ctx context.Context, request *pb.TransactRequest) (*pb.TransactResponse, error) {
	id, outcome := catalog.TabletID(request.GetTabletId()), pb.TransactResponse_STAGED
	if node, ok := s.node.(realNode); ok {
		if err := node.ReadIndex(ctx, id); err != nil {
			return nil, toWireError(err)
		}
	}
	tablet, _ := s.node.Tablet(id)
	if keeper, ok := tablet.(recordKeeper); ok &&
		slices.ContainsFunc(keeper.CommitRecords(), func(c storage.CommitRecord) bool { return c.Txn == request.GetTransactionId() }) {
		outcome = pb.TransactResponse_COMMITTED
	}
	return &pb.TransactResponse{Outcome: outcome, Clock: s.node.Clock().Now()}, nil
}

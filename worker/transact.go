package worker

import (
	"context"
	"errors"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/sqlstate"
	"skein/storage"
)

// transact runs one step of a transaction on a tablet hosted here.
func (s *writeService) transact(ctx context.Context, request *pb.TransactRequest) (*pb.TransactResponse, error) {
	if request.GetStep() == pb.TransactRequest_RELAY {
		return s.relay(ctx, request)
	}
	if err := s.auth.authorize(ctx, request.GetTransactionId(), request.GetAuthorization()); err != nil {
		return nil, err
	}
	if request.GetStep() == pb.TransactRequest_IN_DOUBT {
		return s.listInDoubt(ctx, request)
	}
	if s.undecided(request) {
		return &pb.TransactResponse{Outcome: pb.TransactResponse_STAGED, Clock: s.node.Clock().Now()}, nil
	}
	command, err := s.stepCommand(request)
	if err != nil {
		return nil, err
	}
	tablet := catalog.TabletID(request.GetTabletId())
	if begin, ok := command.(storage.Begin); ok {
		s.resolver.renew(tablet, begin.Txn)
	}
	if subs := decodeSubtransactions(request.GetSubtransactions()); subs != nil {
		// If this aborts the transaction, the command that follows tells why.
		if _, err := s.node.Propose(ctx, tablet, storage.Absorb{Txn: request.GetTransactionId(), Subtransactions: subs}); err != nil {
			return nil, markAmbiguous(err)
		}
	}
	switch command.(type) {
	case storage.Prepare, storage.Commit, storage.Truncate:
		if err := s.fenceRetired(ctx, tablet); err != nil {
			return nil, markAmbiguous(err)
		}
	}
	result, err := s.node.Propose(ctx, tablet, command)
	if err != nil {
		return nil, markAmbiguous(err)
	}
	s.unlock(tablet, request.GetTransactionId(), result.Outcome)
	if result.Outcome == storage.Forgotten {
		return nil, result.Err
	}
	// Aborts and questions are answered by the outcome; other steps that did
	// not do what was asked are answered by the reason.
	switch command.(type) {
	case storage.Begin, storage.Prepare, storage.Commit, storage.Truncate:
		if result.Err != nil {
			return nil, result.Err
		}
	}
	if result.Outcome == storage.Prepared {
		if err := s.passFloor(tablet, request.GetTransactionId()); err != nil {
			return nil, err
		}
	}
	outcome, err := wireOutcome(result.Outcome)
	if err != nil {
		return nil, err
	}
	s.log.DebugContext(ctx, "transaction step", "txn", request.GetTransactionId(), "tablet", tablet, "step", request.GetStep(), "outcome", result.Outcome)
	return &pb.TransactResponse{
		Outcome: outcome, CommitTimestamp: result.Timestamp, Clock: s.node.Clock().Now(),
		Changes: changesOf(result),
	}, nil
}

// fenceRetired stops the writes to a tablet whose table is only kept for its history. The tablet
// then refuses a late commit, and still answers for one that it has applied before.
func (s *writeService) fenceRetired(ctx context.Context, id catalog.TabletID) error {
	metadata := s.node.Metadata()
	if len(metadata.Retired) == 0 {
		return nil
	}
	tablet, hosted := s.node.Tablet(id)
	if !hosted {
		return nil
	}
	retired, ok := metadata.RetiredByID(tablet.Table().ID)
	if !ok {
		return nil
	}
	_, err := s.node.Propose(ctx, id, storage.Fence{Epoch: retired.Table.WriteEpoch})
	return err
}

// markAmbiguous gives the error of a proposal that is no refusal, and not known otherwise,
// the reason Unavailable: the group may have applied it, and says so if asked again.
func markAmbiguous(err error) error {
	known := toWireError(err)
	if flightproto.ReasonOf(known) != flightproto.NoReason || errors.As(known, new(*sqlstate.Error)) {
		return known
	}
	return flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "a proposal ended without an answer: %w", err))
}

// undecided reports whether a coordinator lives that has not decided yet: it says so
// itself, or had done so lately when a participant asks, and no outcome is known here.
func (s *writeService) undecided(request *pb.TransactRequest) bool {
	switch txn := request.GetTransactionId(); request.GetStep() {
	case pb.TransactRequest_KEEP:
		if txn != "" {
			s.resolver.keep(txn)
		}
		return txn != ""
	case pb.TransactRequest_RESOLVE:
		if !s.resolver.lives(txn, s.cfg.resolveAfter) {
			return false
		}
		tablet, ok := s.node.Tablet(catalog.TabletID(request.GetTabletId()))
		return ok && !tablet.Finished(txn)
	}
	return false
}

// passFloor moves the clock past the floor that a transaction was prepared with,
// which an earlier prepare through another worker may have set.
func (s *writeService) passFloor(id catalog.TabletID, txn string) error {
	tablet, ok := s.node.Tablet(id)
	if !ok {
		return nil // it was here a moment ago; a repeated prepare will find out
	}
	for _, t := range tablet.InDoubt() {
		if t.Txn == txn {
			return s.observe(t.Floor)
		}
	}
	return nil
}

func (s *writeService) stepCommand(request *pb.TransactRequest) (storage.Command, error) {
	txn := request.GetTransactionId()
	if txn == "" {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "a transaction step needs a transaction id")
	}
	since := request.GetSince()
	if err := s.observe(since); err != nil {
		return nil, err
	}
	switch request.GetStep() {
	case pb.TransactRequest_BEGIN:
		return storage.Begin{Txn: txn}, nil
	case pb.TransactRequest_PREPARE:
		if request.GetPrimaryTabletId() == 0 {
			return nil, sqlstate.New(sqlstate.ProtocolViolation, "transaction %s: a prepare needs the primary tablet", txn)
		}
		// The response's clock exceeds the floor, and the coordinator commits
		// at or above every response's clock.
		return storage.Prepare{
			Txn: txn, Segments: request.GetSegments(),
			Primary: catalog.TabletID(request.GetPrimaryTabletId()), Floor: s.node.Clock().Now(),
			Deletes: request.GetDeletes(), Epoch: request.GetWriteEpoch(), Since: since,
		}, nil
	case pb.TransactRequest_COMMIT:
		if request.GetCommitTimestamp() == 0 {
			return nil, sqlstate.New(sqlstate.ProtocolViolation, "transaction %s: a commit needs a timestamp", txn)
		}
		if err := s.observe(request.GetCommitTimestamp()); err != nil {
			return nil, err
		}
		var participants []catalog.TabletID
		for _, id := range request.GetParticipants() {
			participants = append(participants, catalog.TabletID(id))
		}
		return storage.Commit{
			Txn: txn, Segments: request.GetSegments(), Deletes: request.GetDeletes(), Timestamp: request.GetCommitTimestamp(),
			Epoch: request.GetWriteEpoch(), Since: since, Participants: participants,
		}, nil
	case pb.TransactRequest_TRUNCATE:
		if err := s.observe(request.GetCommitTimestamp()); err != nil {
			return nil, err
		}
		return storage.Truncate{Txn: txn, Timestamp: request.GetCommitTimestamp()}, nil
	case pb.TransactRequest_FENCE:
		return storage.Fence{Epoch: request.GetWriteEpoch()}, nil
	case pb.TransactRequest_ABORT:
		return storage.Abort{Txn: txn, Since: since, Now: s.node.Clock().Now()}, nil
	case pb.TransactRequest_RESOLVE: // of a prepared participant, whose commit record is kept
		return storage.Resolve{Txn: txn, Now: s.node.Clock().Now()}, nil
	case pb.TransactRequest_END:
		return storage.Resolve{Txn: txn, Since: since, Now: s.node.Clock().Now()}, nil
	}
	return nil, sqlstate.New(sqlstate.ProtocolViolation, "transaction %s: unknown step %d", txn, request.GetStep())
}

func wireOutcome(o storage.Outcome) (pb.TransactResponse_Outcome, error) {
	switch o {
	case storage.Staged:
		return pb.TransactResponse_STAGED, nil
	case storage.Prepared:
		return pb.TransactResponse_PREPARED, nil
	case storage.Committed:
		return pb.TransactResponse_COMMITTED, nil
	case storage.Aborted:
		return pb.TransactResponse_ABORTED, nil
	}
	return 0, sqlstate.New(sqlstate.InternalError, "transaction step ended %s", o)
}

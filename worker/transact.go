package worker

import (
	"context"
	"errors"
	"slices"
	"time"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/sqlstate"
	"skein/storage"
)

// lastPrecheckWait bounds the precheck just before a commit, which the gateway does not await for long. A tablet that builds
// its first runs would take much longer than the commit's own check.
const lastPrecheckWait = 3 * time.Second

// transact runs one step of a transaction on a tablet hosted here.
func (s *writeService) transact(ctx context.Context, request *pb.TransactRequest) (*pb.TransactResponse, error) {
	return s.runStep(ctx, request, preparesLoad(request) || slices.ContainsFunc(request.GetSteps(), preparesLoad))
}

// runStep serves a request, or one step of a batch. The steps share the write slot of their batch.
func (s *writeService) runStep(ctx context.Context, request *pb.TransactRequest, needsSlot bool) (*pb.TransactResponse, error) {
	if request.GetStep() == pb.TransactRequest_RELAY {
		return s.relay(ctx, request)
	}
	if err := s.auth.authorizeStep(ctx, request); err != nil {
		return nil, err
	}
	if needsSlot {
		release, err := s.admit(smallWrites)
		if err != nil {
			return nil, err
		}
		defer release()
	}
	switch step := request.GetStep(); {
	case step == pb.TransactRequest_BATCH:
		return s.transactAll(ctx, request)
	case step == pb.TransactRequest_IN_DOUBT:
		return s.listInDoubt(ctx, request)
	case step == pb.TransactRequest_INQUIRE:
		return s.inquire(ctx, request)
	case step == pb.TransactRequest_COMMIT && request.GetWrite().GetAutoCommit():
		return s.commitInline(ctx, request)
	}
	if s.undecided(request) {
		if request.GetStep() == pb.TransactRequest_RESOLVE {
			if err := s.checkLeader(catalog.TabletID(request.GetTabletId())); err != nil {
				return nil, err
			}
		}
		return &pb.TransactResponse{Outcome: pb.TransactResponse_STAGED, Clock: s.node.Clock().Now()}, nil
	}
	command, err := s.stepCommand(request)
	if err != nil {
		return nil, err
	}
	tablet := catalog.TabletID(request.GetTabletId())
	if request.GetStep() == pb.TransactRequest_RESOLVE {
		if err := s.checkIntact(tablet); err != nil {
			return nil, err
		}
	}
	if commit, ok := command.(storage.Commit); ok && request.GetAsync() && s.commitAsync(tablet, commit) {
		return &pb.TransactResponse{Outcome: pb.TransactResponse_COMMITTED, CommitTimestamp: commit.Timestamp, Clock: s.node.Clock().Now()}, nil
	}
	result, err := s.proposeStep(ctx, request, command)
	if err != nil {
		return nil, err
	}
	s.unlock(tablet, request.GetTransactionId(), result.Outcome)
	if result.Outcome == storage.Forgotten {
		return nil, result.Err
	}
	// For Abort and Resolve, any outcome is a valid answer. The other steps return the tablet's reason if it refused
	// them.
	switch command.(type) {
	case storage.Begin, storage.Prepare, storage.Commit, storage.Truncate:
		if result.Err != nil {
			return nil, result.Err
		}
	}
	if result.Outcome == storage.Prepared {
		if err := s.observeFloor(tablet, request.GetTransactionId()); err != nil {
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
		Changes: changesOf(result), InDoubt: s.awaitedOn(request),
	}, nil
}

// proposeStep replicates the command of a request, with the commands that must precede it.
func (s *writeService) proposeStep(ctx context.Context, request *pb.TransactRequest, command storage.Command) (storage.Result, error) {
	tablet := catalog.TabletID(request.GetTabletId())
	if request.GetWrite() != nil {
		return s.prepareInline(ctx, request, command)
	}
	if s.checksConflicts(request) {
		if err := s.resolver.awaitAcknowledged(ctx, tablet); err != nil {
			return storage.Result{}, markAmbiguous(err)
		}
	}
	if request.GetStep() == pb.TransactRequest_TRUNCATE { // It conflicts with every prepared transaction.
		if err := s.resolver.awaitAbandoned(ctx, tablet); err != nil {
			return storage.Result{}, err
		}
	}
	if begin, ok := command.(storage.Begin); ok {
		s.resolver.renew(tablet, begin.Txn)
	}
	claim := s.beginClaim(request)
	if subs := decodeSubtransactions(request.GetSubtransactions()); subs != nil {
		// If Absorb aborts the transaction, the next command reports the reason.
		if _, err := s.node.Propose(ctx, tablet, storage.Absorb{Txn: request.GetTransactionId(), Subtransactions: subs}); err != nil {
			return storage.Result{}, markAmbiguous(err)
		}
	}
	if err := s.finishClaim(ctx, claim); err != nil {
		return storage.Result{}, markAmbiguous(err) // The step may have reached the log through another worker.
	}
	switch command.(type) {
	case storage.Prepare, storage.Commit, storage.Truncate:
		if request.GetSegments() > 1 {
			checking, cancel := context.WithTimeout(ctx, lastPrecheckWait)
			s.precheck(checking, tablet, request.GetTransactionId())
			cancel()
		}
		if err := s.fenceRetired(ctx, tablet); err != nil {
			return storage.Result{}, markAmbiguous(err)
		}
	}
	result, err := s.node.Propose(ctx, tablet, command)
	if err != nil {
		return storage.Result{}, markAmbiguous(err)
	}
	if request.GetStep() == pb.TransactRequest_FENCE && result.Outcome == storage.Prepared { // The gateway then repeats the step.
		return result, s.resolver.awaitPrepared(ctx, tablet)
	}
	return result, nil
}

// checksConflicts reports whether a step can fail because another transaction is prepared.
func (s *writeService) checksConflicts(request *pb.TransactRequest) bool {
	switch request.GetStep() {
	case pb.TransactRequest_PREPARE, pb.TransactRequest_TRUNCATE:
		return true
	case pb.TransactRequest_COMMIT:
		tablet, _ := s.node.Tablet(catalog.TabletID(request.GetTabletId()))
		stored, ok := tablet.(realTablet)
		return ok && !stored.Prepared(request.GetTransactionId())
	}
	return false
}

// fenceRetired fences a tablet of a retired table, which is kept only for time travel. The tablet then refuses a late
// commit, but still acknowledges the retry of a commit that it has applied.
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

// markAmbiguous gives an unclassified proposal error the reason Unavailable. The Raft group may have applied the
// command, so the gateway must retry it to get the outcome, and must not treat the error as a refusal.
func markAmbiguous(err error) error {
	known := toWireError(err)
	if flightproto.ReasonOf(known) != flightproto.NoReason || errors.As(known, new(*sqlstate.Error)) {
		return known
	}
	return flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "a proposal ended without an answer: %w", err))
}

// undecided reports whether a request can be answered with STAGED, without a log entry. That holds for a heartbeat
// (KEEP), which it records. It also holds for a RESOLVE while the coordinator is alive and the tablet has no outcome.
func (s *writeService) undecided(request *pb.TransactRequest) bool {
	switch txn := request.GetTransactionId(); request.GetStep() {
	case pb.TransactRequest_KEEP:
		if txn != "" {
			s.resolver.heartbeat(txn)
		}
		return txn != ""
	case pb.TransactRequest_RESOLVE:
		if !s.resolver.coordinatorAlive(txn, s.cfg.resolveAfter) {
			return false
		}
		tablet, ok := s.node.Tablet(catalog.TabletID(request.GetTabletId()))
		return ok && !tablet.Finished(txn)
	}
	return false
}

// observeFloor advances the clock past the floor (the lower bound of the commit timestamp) that a transaction was
// prepared with. An earlier Prepare through another worker may have set a floor that is ahead of this clock.
func (s *writeService) observeFloor(id catalog.TabletID, txn string) error {
	tablet, ok := s.node.Tablet(id)
	if !ok {
		return toWireError(consensus.ErrTabletNotHere) // The reply's clock might be below the floor.
	}
	for _, t := range tablet.InDoubt() {
		if t.Txn == txn {
			s.advance(t.Floor)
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
	case pb.TransactRequest_RESOLVE: // Sent by a prepared participant. It needs no Since, because a commit record is never evicted.
		return storage.Resolve{Txn: txn, Now: s.node.Clock().Now()}, nil
	case pb.TransactRequest_END:
		return storage.Resolve{Txn: txn, Since: since, Now: s.node.Clock().Now(), Token: request.GetCommitTimestamp()}, nil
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

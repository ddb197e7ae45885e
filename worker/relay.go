package worker

import (
	"context"
	"errors"
	"time"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/sqlstate"
	"skein/storage"
)

// replicate proposes a command of the write. If this worker has no disk space for it, cannot lift the tablet's
// bounds, or its replica has left, another worker with a replica proposes it. A stream therefore outlives the
// local replica. Commands are idempotent, so it does no harm if both proposals are applied.
func (w *write) replicate(ctx context.Context, command storage.Command) (storage.Result, error) {
	s := w.service
	result, failure := s.node.Propose(ctx, w.tablet, command)
	if !mayRelay(failure) {
		return result, failure
	}
	request := &pb.TransactRequest{Step: pb.TransactRequest_RELAY, TransactionId: w.header.GetTransactionId(), TabletId: uint64(w.tablet)}
	var err error
	request.Command, err = storage.EncodeCommand(command)
	if err != nil {
		return result, errors.Join(failure, err)
	}
	request.Authorization, err = s.auth.signed(request.GetTransactionId())
	if err != nil {
		return result, errors.Join(failure, err)
	}
	for _, step := range s.peers(w.tablet) {
		response, err := step(ctx, request)
		if err == nil {
			s.advance(response.GetClock())
			return relayedResult(response, w.table)
		}
		// A refusal must not replace an ambiguous error, because the earlier proposal may still be applied.
		if !isAmbiguous(failure) && (isAmbiguous(err) || sqlstate.CodeOf(err) != sqlstate.DiskFull) {
			failure = err
		}
	}
	return result, failure
}

// relayedResult decodes the result of a command that another worker has proposed. That encoding has no fields of errors.
func relayedResult(response *pb.TransactResponse, table *catalog.Table) (storage.Result, error) {
	result, err := storage.DecodeResult(response.GetResult())
	if err == nil && result.Err != nil {
		result.Err = withFields(result.Err, table)
	}
	return result, err
}

// mayRelay reports whether another worker could succeed where a proposal has failed.
func mayRelay(err error) bool {
	if err == nil {
		return false
	}
	lacksSpace := sqlstate.CodeOf(err) == sqlstate.DiskFull && !errors.Is(err, consensus.ErrNoRoom)
	return lacksSpace || errors.Is(err, consensus.ErrTabletNotHere) || awaitsMetaGroup(err)
}

// awaitsMetaGroup reports whether a proposal has failed because the meta group has not answered a lifting of bounds.
func awaitsMetaGroup(err error) bool {
	return errors.Is(err, consensus.ErrBoundsNotLifted) && !errors.Is(err, context.Canceled) && isAmbiguous(err)
}

// A write repeats a staging step at intervals of liftPause, for up to liftPatience.
const (
	liftPause    = 250 * time.Millisecond
	liftPatience = 5 * time.Minute
)

// replicateStage is replicate for a step before the commit. It outlasts an outage of the meta group, which a long load needs
// only to lift bounds, because the gateway cannot send all its rows again.
func (w *write) replicateStage(ctx context.Context, stage storage.Command) (storage.Result, error) {
	for began, first := time.Now(), true; ; first = false {
		result, err := w.replicate(ctx, stage)
		if !awaitsMetaGroup(err) || time.Since(began) > liftPatience {
			return result, err
		}
		if first {
			w.service.log.Warn("a write waits for the meta group", "tablet", w.tablet, "err", err)
		}
		select {
		case <-time.After(liftPause):
		case <-ctx.Done():
			return result, context.Cause(ctx)
		}
	}
}

// isAmbiguous reports whether a proposal may take effect in spite of its error.
func isAmbiguous(err error) bool {
	return flightproto.ReasonOf(markAmbiguous(err)) == flightproto.Unavailable
}

// relay proposes a command for a write that another worker is receiving. It never relays the command further.
func (s *writeService) relay(ctx context.Context, request *pb.TransactRequest) (*pb.TransactResponse, error) {
	claims, err := s.auth.claims(ctx, request.GetTransactionId(), request.GetAuthorization())
	if err != nil {
		return nil, err
	}
	if claims != nil && claims.Coverage != nil { // The envelope of a worker has no Coverage.
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "the authorization of user %q does not cover relayed commands", claims.User)
	}
	command, err := storage.DecodeCommand(request.GetCommand())
	if txn := request.GetTransactionId(); err != nil || txn == "" || writeOf(command) != txn {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "transaction %q: the relayed command is not one of its writes", txn)
	}
	tablet := catalog.TabletID(request.GetTabletId())
	switch command.(type) {
	case storage.Commit, storage.InlinePrepare:
		if err := s.fenceRetired(ctx, tablet); err != nil {
			return nil, markAmbiguous(err)
		}
	}
	result, err := s.node.Propose(ctx, tablet, command)
	if err != nil {
		return nil, markAmbiguous(err)
	}
	s.unlock(tablet, request.GetTransactionId(), result.Outcome)
	if result.Outcome == storage.Prepared {
		if err := s.observeFloor(tablet, request.GetTransactionId()); err != nil {
			return nil, err
		}
	}
	return &pb.TransactResponse{Result: storage.EncodeResult(result), Clock: s.node.Clock().Now()}, nil
}

// writeOf returns the transaction of a command that a write proposes, and "" for other commands.
func writeOf(command storage.Command) string {
	switch c := command.(type) {
	case storage.Stage:
		return c.Txn
	case storage.StageDelete:
		return c.Txn
	case storage.Commit:
		return c.Txn
	case storage.InlinePrepare:
		return c.Txn
	case storage.Resolve:
		return c.Txn
	}
	return ""
}

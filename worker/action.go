package worker

import (
	"context"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/protobuf/proto"

	"skein/consensus"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
	"skein/internal/proto/peercall"
	"skein/sqlstate"
	"skein/storage"
)

// handler runs one kind of action: body and results are as on the wire.
type handler func(ctx context.Context, body []byte) (results [][]byte, err error)

// actionType describes an action to ListActions and runs it.
type actionType struct {
	name        string
	description string
	run         handler
}

// actionTypes are the actions of a worker.
func (s *Server) actionTypes() []actionType {
	actions := []actionType{
		{flightproto.ActionStart, "Register fragments of a query", framed(s.auth, s.fragments.start)},
		{flightproto.ActionCancel, "End the fragments of a query", framed(s.auth, s.fragments.cancelQuery)},
		{flightproto.ActionRefill, "Let a fragment send more of its best rows", framed(s.auth, s.fragments.refill)},
		{flightproto.ActionKeys, "Tell a fragment which rows its consumer looks for", framed(s.auth, s.fragments.keys)},
		{flightproto.ActionRenew, "Keep a fragment that nobody reads yet for another while", framed(s.auth, s.fragments.renew)},
		{flightproto.ActionSteal, "Take rows from a scan that is behind", framed(s.auth, s.fragments.steal)},
		{flightproto.ActionBarrier, "Tell how much of their logs followers need for a read", framed(s.auth, s.fragments.reads.barrier)},
		{flightproto.ActionRevoke, "Stop reading a tablet under its leader's promise", framed(s.auth, s.fragments.reads.revoke)},
		{flightproto.ActionReport, "End a query that is measured and tell what its fragments did", framed(s.auth, s.fragments.report)},
		{flightproto.ActionTransact, "Prepare, commit, abort or resolve a transaction on one tablet", framed(s.auth, s.writes.transact)},
		{flightproto.ActionLock, "Lock rows and keys of one tablet for a transaction", framed(s.auth, s.writes.lock)},
		{flightproto.ActionKeep, "Renew open transactions and release the locks of ended ones", framed(s.auth, s.writes.keep)},
		{flightproto.ActionMeta, "Run a command or read of the meta group", s.metaAction},
		{flightproto.ActionStatus, "Tell the state of the worker and its tablets, as JSON", s.statusAction},
		{flightproto.ActionStatusChanges, "Tell what has changed of that state, as JSON in pieces", s.statusChangesAction},
		{flightproto.ActionMaintain, "Compact or analyze the replica of a tablet", s.maintainAction},
		{flightproto.ActionUnchanged, "Tell which tablets have no commit in an interval, as JSON", s.unchangedAction},
		{flightproto.ActionMarkTablet, "Put the mark of a backup into a tablet, as JSON", s.markTabletAction},
		{flightproto.ActionConsistency, "Take a step in comparing the replicas of a tablet, as JSON", s.consistencyAction},
		{flightproto.ActionSurvey, "Inspect a range of a text file, as JSON", s.surveyAction},
		{flightproto.ActionMoveLocks, "Move locks to another leader or tablet, as JSON", s.writes.mover.action},
	}
	if compat.Rehearsal.Known() {
		actions = append(actions, actionType{flightproto.ActionTransactRehearsal, "The same as " + flightproto.ActionTransact, framed(s.auth, s.writes.transact)})
	}
	return actions
}

// framed adapts a method on messages to frames.
func framed[Q, R any, PQ message[Q], PR message[R]](auth *authorizer, run func(context.Context, PQ) (PR, error)) handler {
	return func(ctx context.Context, body []byte) ([][]byte, error) {
		request := PQ(new(Q))
		if err := auth.decode(ctx, body, request); err != nil {
			return nil, err
		}
		response, err := run(ctx, request)
		if err != nil {
			return nil, err
		}
		result, err := flightproto.Encode(response, flightproto.MaxMessageBytes)
		return [][]byte{result}, err
	}
}

// message is a pointer to a protobuf message struct.
type message[T any] interface {
	*T
	proto.Message
}

// ListActions lists the actions of a worker.
func (s *Server) ListActions(_ *flight.Empty, stream flight.FlightService_ListActionsServer) error {
	for _, a := range s.actions {
		if err := stream.Send(&flight.ActionType{Type: a.name, Description: a.description}); err != nil {
			return err
		}
	}
	return nil
}

// DoAction runs one action. Every action returns one result, except skein.meta and skein.status_changes.
func (s *Server) DoAction(action *flight.Action, stream flight.FlightService_DoActionServer) error {
	leave, err := s.enter()
	if err != nil {
		return flightproto.ToStatus(err)
	}
	defer leave()
	results, err := s.runAction(stream.Context(), action)
	if err != nil {
		return flightproto.ToStatus(err)
	}
	for _, result := range results {
		if err := stream.Send(&flight.Result{Body: result}); err != nil {
			return err
		}
	}
	return nil
}

// runAction runs an action of a call that has entered the server.
func (s *Server) runAction(ctx context.Context, action *flight.Action) ([][]byte, error) {
	at := slices.IndexFunc(s.actions, func(a actionType) bool { return a.name == action.GetType() })
	if at < 0 {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a worker has no action %q", action.GetType())
	}
	ctx, cancel := s.bound(ctx)
	defer cancel()
	if err := s.callers.admit(ctx, action); err != nil {
		return nil, err
	}
	results, err := s.actions[at].run(ctx, action.GetBody())
	if err != nil {
		return nil, withCause(ctx, err)
	}
	return results, nil
}

// runInSession is runAction in a pull session. Only pings, barriers and the requests of transactions may come this way,
// because the server's interceptors do not see them.
func (s *Server) runInSession(ctx context.Context, action *flight.Action) (results [][]byte, err error) {
	switch action.GetType() {
	case flightproto.ActionTransact, flightproto.ActionTransactRehearsal, flightproto.ActionLock, flightproto.ActionBarrier:
	case flightproto.ActionMeta:
		if !isPing(action.GetBody()) {
			return nil, sqlstate.New(sqlstate.ProtocolViolation, "a session cannot carry the action %q, except for a ping", action.GetType())
		}
	default:
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "a session cannot carry the action %q", action.GetType())
	}
	err = exec.Guard("serving a transaction", func() (err error) { // Nothing else recovers a panic in a session's goroutine.
		results, err = s.runAction(ctx, action)
		return err
	})
	return results, err
}

// withCause replaces the error of a cancelled context with the cause of the cancellation.
func withCause(ctx context.Context, err error) error {
	if ctx.Err() != nil && isCancellation(err) {
		return context.Cause(ctx)
	}
	if errors.Is(err, storage.ErrClosed) && flightproto.ReasonOf(err) == flightproto.NoReason {
		err = consensus.ErrTabletNotHere // The replica was removed while the request used it.
	}
	return toWireError(err)
}

// The metadata sent to gateways may be four times the size at which CREATE TABLE is refused, because existing tables
// grow and the metadata holds more than tables.
const _ = uint(flightproto.MaxMetaBytes - 4*metastore.MaxTableBytes)
const _ = uint(flightproto.MaxMetaReplyBytes - 4*tableset.MaxBytes)

// metaAction answers skein.meta.
func (s *Server) metaAction(ctx context.Context, body []byte) ([][]byte, error) {
	request := &pb.MetaRequest{}
	if err := s.auth.decode(ctx, body, request); err != nil {
		return nil, err
	}
	response, err := s.meta(ctx, request)
	if err != nil {
		return nil, err
	}
	return flightproto.EncodeMeta(response)
}

// meta passes a command or read on to the meta group.
func (s *Server) meta(ctx context.Context, request *pb.MetaRequest) (*pb.MetaResponse, error) {
	if err := s.auth.authorizeMeta(ctx, request); err != nil {
		return nil, err
	}
	if command := request.GetCommand(); command == metastore.CallWatch || command == metastore.CallAwaitLeaders || command == peercall.Call {
		if s.draining() {
			return nil, errShuttingDown()
		}
		watching, stop := s.untilDrain(ctx)
		defer stop()
		ctx = watching
	}
	var body []byte
	var err error
	if request.GetCommand() == peercall.Call {
		body, err = s.gateways.Serve(ctx, request.GetBody())
	} else {
		body, err = s.cfg.Node.DoMeta(ctx, request.GetCommand(), request.GetBody())
	}
	s.auditOperator(ctx, request, err)
	if err != nil {
		return nil, err
	}
	return &pb.MetaResponse{Body: body, Clock: s.cfg.Node.Clock().Now(), WallMicros: physicalMicros(s.cfg.Node.Clock())}, nil
}

package worker

import (
	"context"
	"slices"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/sqlstate"
)

func (s *fragmentService) cancelQuery(ctx context.Context, request *pb.CancelRequest) (*pb.CancelResponse, error) {
	if request.GetQueryId() == "" {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "a cancel needs a query id")
	}
	claims, err := s.auth.claims(ctx, request.GetQueryId(), request.GetAuthorization())
	if err != nil {
		return nil, err
	}
	if request.GetStatement() {
		if mine, err := s.mayEnd(claims, request.GetQueryId()); err != nil || !mine {
			return &pb.CancelResponse{}, err
		}
	}
	reason := request.GetReason()
	if reason == "" {
		reason = "canceling statement due to user request"
	}
	cancel := s.registry.cancelQuery
	if request.GetStatement() {
		cancel = s.registry.cancelStatement
	}
	n := cancel(request.GetQueryId(), flightproto.WithReason(flightproto.Cancelled, sqlstate.New(sqlstate.QueryCanceled, "%s", reason)))
	s.log.DebugContext(ctx, "query cancelled", "query_id", request.GetQueryId(), "fragments", n, "reason", reason)
	response := &pb.CancelResponse{Fragments: uint32(n)}
	if !request.GetStatement() {
		response.Usage = s.usageOf(request.GetQueryId())
	}
	return response, nil
}

// mayEnd reports whether a statement runs here and the user may cancel it. A superuser may cancel any statement, even
// before it has arrived. Another user's statement gives SQLSTATE 42501.
func (s *fragmentService) mayEnd(claims *flightproto.Claims, statement string) (bool, error) {
	if claims == nil || slices.Contains(claims.Roles, flightproto.RoleSuperuser) {
		return true, nil
	}
	envelopes := s.registry.authorizations(statement)
	for id, envelope := range envelopes {
		owner, err := s.auth.authority.Verify(id, envelope)
		if err != nil || owner.User != claims.User {
			return false, sqlstate.New(sqlstate.InsufficientPrivilege, "statement %s is another user's", statement).
				WithHint("Only its user or a superuser may cancel it.")
		}
	}
	return len(envelopes) > 0, nil
}

// cancelQuery cancels a query, and returns how many fragments it had. It leaves a tombstone even for an unknown query,
// so that a late start is refused.
func (r *registry) cancelQuery(id string, cause error) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := r.cancel(id, cause)
	r.dropReport(id)
	return n
}

// cancelStatement ends all queries of a statement for a reason and returns how
// many fragments they had. Further ones are refused, as by cancelQuery.
func (r *registry) cancelStatement(statement string, cause error) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.markDeleted(statement, cause)
	n := 0
	for id := range r.queries {
		if flightproto.StatementOf(id) == statement {
			n += r.cancel(id, cause)
			r.dropReport(id)
		}
	}
	return n
}

// authorizations are the envelopes of a statement's queries, by query id.
func (r *registry) authorizations(statement string) map[string][]byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	found := map[string][]byte{}
	for id, q := range r.queries {
		if flightproto.StatementOf(id) == statement {
			found[id] = q.authorization
		}
	}
	return found
}

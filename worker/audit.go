package worker

import (
	"context"
	"encoding/json"
	"log/slog"
	"net"

	"google.golang.org/grpc/peer"

	"skein/consensus"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/metastore"
	"skein/internal/metastore/membership"
	"skein/sqlstate"
)

// operatorUser is the name under which skein admin signs its requests.
const operatorUser = "operator"

// auditOperator logs a change that skein admin has sent directly to this worker. The record has the same message and
// keys as the gateways' audit log.
func (s *Server) auditOperator(ctx context.Context, request *pb.MetaRequest, failure error) {
	switch request.GetCommand() {
	case metastore.CmdPutUser, metastore.CmdDropUser, consensus.MetaNewToken, membership.CmdScaleSet, membership.CmdSetNodeState:
	case membership.CmdEnrollNode:
		if failure != nil { // A waiting worker retries every few seconds.
			return
		}
	default:
		return
	}
	claims, err := s.auth.claims(ctx, flightproto.SubjectMeta, request.GetAuthorization())
	if err == nil && (claims == nil || claims.User != operatorUser) { // A gateway audits its own requests.
		return
	}
	host, code := "", "00000"
	if p, ok := peer.FromContext(ctx); ok && p.Addr != nil {
		host, _, _ = net.SplitHostPort(p.Addr.String())
	}
	if failure != nil {
		code = string(sqlstate.CodeOf(failure))
	}
	attrs := []slog.Attr{
		slog.String("event", "operator"), slog.String("user", operatorUser), slog.String("host", host),
		slog.String("sqlstate", code), slog.String("command", request.GetCommand()),
	}
	var fields map[string]any
	_ = json.Unmarshal(request.GetBody(), &fields) // A malformed command is recorded without its fields.
	// The body also holds hashes of secrets, so only these are shown.
	for _, key := range []string{"name", "superuser", "workers", "node", "state", "replaces"} {
		if value := fields[key]; value != nil && value != "" {
			attrs = append(attrs, slog.Any(key, value))
		}
	}
	s.cfg.Logger.LogAttrs(ctx, slog.LevelWarn, "audit", attrs...)
}

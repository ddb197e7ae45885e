package worker

import (
	"context"
	"encoding/json"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/internal/base/strictjson"
	"skein/internal/proto/consistency"
	"skein/sqlstate"
)

// consistencyAction answers skein.consistency.
func (s *Server) consistencyAction(ctx context.Context, body []byte) ([][]byte, error) {
	var request consistency.Request
	if strictjson.Unmarshal(body, &request) != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the body of %s is not a step of a comparison", flightproto.ActionConsistency)
	}
	if err := s.auth.authorize(ctx, flightproto.SubjectConsistency, request.Authorization); err != nil {
		return nil, err
	}
	node, ok := s.cfg.Node.(realNode)
	if !ok {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a node of type %T does not support %s", s.cfg.Node, flightproto.ActionConsistency)
	}
	ctx, stop := s.untilDrain(ctx) // A checksum can take many minutes.
	defer stop()
	reply, err := consensus.ChecksOf(node.node).Serve(ctx, request)
	if err != nil {
		return nil, withCause(ctx, err)
	}
	result, err := json.Marshal(reply)
	return [][]byte{result}, err
}

// sendConsistency runs a step of a comparison on another worker.
func (s *Server) sendConsistency(ctx context.Context, to catalog.NodeID, request consistency.Request) (reply consistency.Reply, err error) {
	node, ok := s.cfg.Node.Metadata().Node(to)
	if !ok || node.Lost || node.FlightAddress == "" {
		return reply, sqlstate.New(sqlstate.ConnectionFailure, "worker %d has no address", to)
	}
	request.Authorization, err = s.auth.signed(flightproto.SubjectConsistency)
	if err != nil {
		return reply, err
	}
	conn, err := s.pool.Conn(node.FlightAddress)
	if err != nil {
		return reply, err
	}
	return conn.Consistency(ctx, request)
}

package worker

import (
	"context"
	"encoding/json"
	"fmt"

	"skein/consensus"
	"skein/flightproto"
	"skein/internal/schema/roworigin"
	"skein/sqlstate"
	"skein/storage"
)

// markTabletAction answers skein.mark_tablet.
func (s *Server) markTabletAction(ctx context.Context, body []byte) ([][]byte, error) {
	var request flightproto.MarkTabletRequest
	if json.Unmarshal(body, &request) != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the body of %s is not a mark", flightproto.ActionMarkTablet)
	}
	if err := s.auth.authorize(ctx, flightproto.SubjectMarkTablet, request.Authorization); err != nil {
		return nil, err
	}
	node, ok := s.cfg.Node.(realNode)
	if !ok {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a node of type %T does not support %s", s.cfg.Node, flightproto.ActionMarkTablet)
	}
	id := request.Mark.Tablet
	if _, err := node.Propose(ctx, id, storage.AddMarks{Marks: []roworigin.Mark{request.Mark}}); err != nil {
		return nil, err
	}
	tablet, ok := node.node.Host().Tablet(id)
	if !ok {
		return nil, fmt.Errorf("%w: the replica of tablet %d has stopped", consensus.ErrNotReady, id)
	}
	result, err := json.Marshal(tablet.BackupMarks())
	return [][]byte{result}, err
}

package worker

import (
	"context"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/sqlstate"
)

// logPosition is a Tablet that reports its applied log index.
type logPosition interface{ Applied() uint64 }

// requestBarriers requests a read barrier from the leader of each tablet that the query reads from a local follower.
func (s *fragmentService) requestBarriers(q *query, tablets []tabletOf) {
	if len(q.uncommitted) > 0 {
		return
	}
	led := map[catalog.NodeID][]catalog.TabletID{}
	for _, t := range tablets {
		if t.table.AsOf != 0 || len(t.tablet.Replicas) < 2 {
			continue
		}
		if leader, ok := s.node.Leader(t.tablet.ID); ok && leader != s.node.ID() {
			led[leader] = append(led[leader], t.tablet.ID)
		}
	}
	for leader, ids := range led {
		ask := q.barriers.Request(leader, ids, func(ctx context.Context, leader catalog.NodeID, ids []catalog.TabletID) ([]uint64, error) {
			conn, err := s.conn(leader)
			if err != nil {
				return nil, err
			}
			response, err := conn.Barrier(ctx, &pb.BarrierRequest{QueryId: q.id, Snapshot: q.snapshot, TabletIds: convertIDs[uint64](ids), Authorization: q.authorization})
			return response.GetApplied(), err
		})
		s.tasks.Go(func() { ask(q.ctx) })
	}
}

// barrier answers skein.barrier.
func (s *fragmentService) barrier(ctx context.Context, request *pb.BarrierRequest) (*pb.BarrierResponse, error) {
	if request.GetQueryId() == "" {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "a barrier needs a query id")
	}
	if err := s.auth.authorize(ctx, request.GetQueryId(), request.GetAuthorization()); err != nil {
		return nil, err
	}
	if err := s.observe(request.GetSnapshot()); err != nil {
		return nil, err
	}
	response := &pb.BarrierResponse{Applied: make([]uint64, len(request.GetTabletIds()))}
	var group errgroup.Group
	group.SetLimit(concurrentReads)
	for i, id := range convertIDs[catalog.TabletID](request.GetTabletIds()) {
		group.Go(func() error {
			tablet, _ := s.node.Tablet(id)
			log, ok := tablet.(logPosition)
			if !ok || s.node.ReadAt(ctx, id, request.GetSnapshot()) != nil {
				return nil // The follower falls back to a log entry, and reports any error itself.
			}
			if now, _ := s.node.Tablet(id); now == tablet { // The replica was not rebuilt during the wait.
				response.Applied[i] = log.Applied()
			}
			return nil
		})
	}
	return response, group.Wait()
}

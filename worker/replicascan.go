package worker

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/compat"
	"skein/planner"
	"skein/sqlstate"
	"skein/worker/internal/tabletscan"
)

// This file has the calls between the replicas of a tablet that read it for one query.

// pinPatience is how long a worker waits for its replica, before it leaves rows to their scan.
const pinPatience = time.Second

// logPosition is a Tablet that knows the log index that it has applied.
type logPosition interface{ Applied() uint64 }

// conn returns the connection to another worker.
func (s *fragmentService) conn(id catalog.NodeID) (*flightproto.Conn, error) {
	node, ok := s.node.Metadata().Node(id)
	if !ok || node.FlightAddress == "" {
		return nil, flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "worker %d has no known address", id))
	}
	return s.pool.Conn(node.FlightAddress)
}

// requestBarriers asks the leaders of the tablets that a query reads here from followers.
func (s *fragmentService) requestBarriers(q *query, tablets []tabletOf) {
	if len(q.uncommitted) > 0 || !s.node.Metadata().Compatibility.Open(compat.WorkerFragments) {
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
				return nil // The follower then asks the log, and meets any error itself.
			}
			if now, _ := s.node.Tablet(id); now == tablet { // It has not been rebuilt in between.
				response.Applied[i] = log.Applied()
			}
			return nil
		})
	}
	return response, group.Wait()
}

// steal answers skein.steal. A scan that has not been opened, or whose query has ended, gives nothing.
func (s *fragmentService) steal(ctx context.Context, request *pb.StealRequest) (*pb.StealResponse, error) {
	if request.GetQueryId() == "" {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "a steal needs a query id")
	}
	if err := s.auth.authorize(ctx, request.GetQueryId(), request.GetAuthorization()); err != nil {
		return nil, err
	}
	q := s.registry.query(request.GetQueryId())
	if q == nil {
		return &pb.StealResponse{}, nil
	}
	scan, ok := q.scans.shared.Load(request.GetShare())
	if !ok {
		return &pb.StealResponse{}, nil
	}
	ranges, spare := scan.(*tabletscan.Scan).Give(convertIDs[catalog.TabletID](request.GetTabletIds()))
	s.givenRanges.Add(int64(len(ranges)))
	return &pb.StealResponse{Ranges: flightproto.EncodeRanges(ranges), TabletIds: convertIDs[uint64](spare)}, nil
}

func (s *scanStore) Steal(ctx context.Context, peer planner.ScanPeer, pinned []catalog.TabletID) ([]planner.TabletRange, []catalog.TabletID, error) {
	conn, err := s.service.conn(peer.Node)
	if err != nil {
		return nil, nil, err
	}
	response, err := conn.Steal(ctx, &pb.StealRequest{QueryId: s.query.id, Share: peer.Share, TabletIds: convertIDs[uint64](pinned), Authorization: s.query.authorization})
	return flightproto.DecodeRanges(response.GetRanges()), convertIDs[catalog.TabletID](response.GetTabletIds()), err
}

func (s *scanStore) Pin(ctx context.Context, ids []catalog.TabletID) []catalog.TabletID {
	if s.limited != nil && s.limited.Used() > 0 {
		return nil // The spill limit has no room for the rows of others.
	}
	var hosted []tabletOf
	for _, id := range ids {
		if tablet, ok := s.table.Tablet(id); ok && hosts(tablet, s.service.node.ID()) {
			hosted = append(hosted, tabletOf{s.table, tablet})
		}
	}
	if len(hosted) == 0 {
		return nil
	}
	s.service.requestBarriers(s.query, hosted)
	ctx, cancel := context.WithTimeout(ctx, pinPatience)
	defer cancel()
	// A scan that is open outlasts an ALTER TABLE or a move, so these rows stay with theirs.
	return slices.DeleteFunc(s.service.pinAll(ctx, s.query, hosted), func(id catalog.TabletID) bool {
		tablet, _ := s.table.Tablet(id)
		return s.current(ctx, tablet) != nil
	})
}

func convertIDs[To, From ~uint64](ids []From) (out []To) {
	for _, id := range ids {
		out = append(out, To(id))
	}
	return out
}

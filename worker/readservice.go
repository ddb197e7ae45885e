package worker

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/consensus"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/compat"
	"skein/worker/internal/barrier"
)

// catchUpTimeout is how long a follower waits for the entries up to a barrier. It then proposes an entry, which also wakes
// a sleeping group and detects a lost quorum.
const catchUpTimeout = 100 * time.Millisecond

// readService makes local replicas readable at a timestamp, and helps the followers of those that lead. It is safe for
// concurrent use.
type readService struct {
	serviceEnv
	host     *consensus.Host // nil unless the Node comes from NodeOf; all reads then use Node.ReadAt
	process  uint64          // a random id, never 0
	barriers *barrier.Follower
	counts   readCounts
}

// readCounts are the metrics of a readService.
type readCounts struct {
	byPromise, byBarrier, byLog atomic.Int64 // reads of followers
	calls, renewals             atomic.Int64 // to leaders
	revoked, unrevoked          atomic.Int64 // promises of leaders here
}

func (c *readCounts) passed(b barrier.Barrier) {
	if b.Promised {
		c.byPromise.Add(1)
	} else {
		c.byBarrier.Add(1)
	}
}

func newReadService(env serviceEnv) *readService {
	s := &readService{serviceEnv: env, process: rand.Uint64() | 1}
	s.barriers = barrier.NewFollower(env.ctx, env.tasks, s.askLeader)
	if node, ok := env.node.(realNode); ok {
		s.host = node.node.Host()
		s.host.RevokeWith(s.sendRevoke)
	}
	return s
}

// remoteLeader returns the leader of a tablet, if that is known and is another worker.
func (s *readService) remoteLeader(id catalog.TabletID) (catalog.NodeID, bool) {
	if s.host == nil {
		return 0, false
	}
	leader, known := s.host.Leader(id)
	return leader, known && leader != s.node.ID()
}

// readableNow is await for a read that must not wait. It reports whether the replica is readable.
func (s *readService) readableNow(id catalog.TabletID, tablet Tablet, timestamp uint64) bool {
	stored, ok := tablet.(realTablet)
	if !ok || s.host == nil {
		return false
	}
	if _, follows := s.remoteLeader(id); !follows {
		return s.host.ReadableNow(id, timestamp)
	}
	if b := s.barriers.Known(id, timestamp); b.Index != 0 && stored.Applied() >= b.Index {
		s.counts.passed(b)
		return true
	}
	if closed, _ := stored.Promised(0); closed >= timestamp {
		s.counts.byLog.Add(1)
		return true
	}
	return false
}

// await is Node.ReadAt, with a barrier in place of a follower's log entry. tablet is the replica that will be read.
func (s *readService) await(ctx context.Context, id catalog.TabletID, tablet Tablet, timestamp uint64) error {
	if leader, follows := s.remoteLeader(id); follows {
		if s.readableNow(id, tablet, timestamp) {
			return nil
		}
		b := s.barriers.Await(ctx, leader, id, timestamp)
		if b.Index != 0 && s.host.AwaitApplied(ctx, tablet.(realTablet).Tablet, b.Index, catchUpTimeout) {
			s.counts.passed(b)
			return nil
		}
		s.counts.byLog.Add(1)
	}
	return s.node.ReadAt(ctx, id, timestamp)
}

// prefetch requests the barriers of the tablets that a query reads at its snapshot, with one call for each leader.
func (s *readService) prefetch(q *query, tablets []tabletOf) {
	led := map[catalog.NodeID][]catalog.TabletID{}
	for _, t := range tablets {
		if leader, follows := s.remoteLeader(t.tablet.ID); follows && readsSnapshot(q, t) {
			led[leader] = append(led[leader], t.tablet.ID)
		}
	}
	for leader, ids := range led {
		s.barriers.Prefetch(leader, ids, q.snapshot)
	}
}

// askLeader is a barrier.Ask.
func (s *readService) askLeader(ctx context.Context, r barrier.Request) []barrier.Answer {
	if r.Renew {
		s.counts.renewals.Add(1)
	} else {
		s.counts.calls.Add(1)
	}
	response, err := s.sendBarrier(ctx, r)
	if err != nil || len(response.GetApplied()) != len(r.Tablets) {
		s.log.Debug("a leader has sent no barriers", "leader", r.Leader, "err", err)
		return nil
	}
	answers := make([]barrier.Answer, len(r.Tablets))
	for i, index := range response.GetApplied() {
		answers[i].Index = index
		if i < len(response.GetPromised()) {
			answers[i].Promised = response.GetPromised()[i]
		}
	}
	return answers
}

func (s *readService) sendBarrier(ctx context.Context, r barrier.Request) (*pb.BarrierResponse, error) {
	conn, envelope, err := s.peer(r.Leader)
	if err != nil {
		return nil, err
	}
	request := &pb.BarrierRequest{
		QueryId: flightproto.SubjectBarrier, Snapshot: r.Timestamp, TabletIds: convertIDs[uint64](r.Tablets), Authorization: envelope,
	}
	cluster := s.node.Metadata().Compatibility
	if cluster.Open(compat.ReadPromises) {
		request.Node, request.Process, request.Renew = uint64(s.node.ID()), s.process, r.Renew
	}
	return conn.BarrierIn(ctx, cluster, request)
}

// peer returns the connection to another worker, and an envelope for a barrier or a revocation.
func (s *readService) peer(id catalog.NodeID) (conn *flightproto.Conn, envelope []byte, err error) {
	if conn, err = s.conn(id); err == nil {
		envelope, err = s.auth.signed(flightproto.SubjectBarrier)
	}
	return conn, envelope, err
}

// revoke answers skein.revoke.
func (s *readService) revoke(ctx context.Context, request *pb.RevokeRequest) (*pb.RevokeResponse, error) {
	if err := s.auth.authorize(ctx, flightproto.SubjectBarrier, request.GetAuthorization()); err != nil {
		return nil, err
	}
	return &pb.RevokeResponse{Process: s.process, Served: s.barriers.Revoke(catalog.TabletID(request.GetTabletId()))}, nil
}

// holdsPromises reports whether a leader may yet send a revocation. Its write would wait if this worker had stopped.
func (s *readService) holdsPromises() bool { return s.barriers.PromisedUntil() > s.node.Clock().Now() }

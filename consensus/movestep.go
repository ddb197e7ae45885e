package consensus

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/lni/dragonboat/v4"

	"skein/consensus/internal/syncutil"
	"skein/consensus/placement"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/sqlstate"
	"skein/storage"
)

// moveStep holds the state from which the leader's node takes one step of a move.
type moveStep struct {
	*mover
	leader  *replica
	move    metastore.Move
	members *dragonboat.Membership
}

// join adds the new replica as a learner, and records the promotion once that replica has caught up.
func (s *moveStep) join(ctx context.Context) error {
	if placement.Reason(s.move.Cause).Optional() && inConflict(s.leader) {
		return nil // The move waits, because the balancer would start an aborted one again.
	}
	newReplica := s.move.New
	_, learner := s.members.NonVotings[newReplica.ID]
	_, votes := s.members.Nodes[newReplica.ID]
	if !learner && !votes {
		if !s.host.book.Known(newReplica.Node) {
			return fmt.Errorf("adding replica %d: %w: the Raft address of node %d is unknown", newReplica.ID, ErrNotReady, newReplica.Node)
		}
		if err := s.leader.leaveSingleReplicaMode(ctx); err != nil {
			return err
		}
		_, err := s.leader.retry(ctx, repairTimeout, func(timeout time.Duration) (*dragonboat.RequestState, error) {
			return s.host.raft.RequestAddNonVoting(s.leader.id, newReplica.ID, s.host.book.Target(newReplica.Node), 0, timeout)
		})
		if err != nil {
			return fmt.Errorf("adding replica %d: %w", newReplica.ID, err)
		}
		s.host.reached(moveAdded)
	}
	if placement.Reason(s.move.Cause).Optional() && s.interruptsWrite() {
		return nil
	}
	s.pace()
	majorityHealthy, err := s.majorityHealthy(ctx, append(s.voters(0), newReplica.ID))
	if err != nil || !majorityHealthy || !slices.Contains(s.move.Vouched, newReplica.ID) {
		return err
	}
	err = s.advance(ctx, metastore.MovePromoting)
	s.host.reached(moveDecided)
	return err
}

// pace throttles writes in proportion to how long the new replica has lagged. A commit does not wait for a learner, so
// a learner would otherwise never catch up with a saturated leader.
func (s *moveStep) pace() {
	newReplica := s.move.New.ID
	s.mu.Lock()
	defer s.mu.Unlock()
	since, known := s.lagging[newReplica]
	if !known || s.leader.streaming.Load() > 0 || s.leader.unreachable(newReplica) || slices.Contains(s.move.Vouched, newReplica) {
		s.lagging[newReplica] = time.Now() // Throttling would not help, so restart the measurement.
	} else if factor := int(time.Since(since) / catchUpTime); factor > 0 {
		s.leader.pace.Slow(min(factor, maxPacing), repairTimeout)
	}
}

// interruptsWrite reports whether a transaction from before the move is still open. Its stream may go through the old
// replica, and a move that only balances load must not interrupt a long ingest.
func (s *moveStep) interruptsWrite() bool {
	now := s.leader.sm.tablet.Staged()
	s.mu.Lock()
	defer s.mu.Unlock()
	first, ok := s.staged[s.move.New.ID]
	if !ok {
		first, s.staged[s.move.New.ID] = now, now
	}
	return slices.ContainsFunc(now, func(a storage.StagedTxn) bool {
		return slices.ContainsFunc(first, func(b storage.StagedTxn) bool { return a.Txn == b.Txn })
	})
}

// promote makes the new replica a voter, and puts it into the tablet's descriptor.
func (s *moveStep) promote(ctx context.Context) error {
	newReplica := s.move.New
	if _, votes := s.members.Nodes[newReplica.ID]; !votes {
		if err := s.leader.leaveSingleReplicaMode(ctx); err != nil {
			return err
		}
		_, err := s.leader.retry(ctx, repairTimeout, func(timeout time.Duration) (*dragonboat.RequestState, error) {
			return s.host.raft.RequestAddReplica(s.leader.id, newReplica.ID, s.host.book.Target(newReplica.Node), 0, timeout)
		})
		if err != nil {
			return fmt.Errorf("giving replica %d a vote: %w", newReplica.ID, err)
		}
		s.host.reached(movePromoted)
	}
	err := s.advance(ctx, metastore.MoveLeaving)
	s.host.reached(moveSwitched)
	return err
}

// leave removes the old replica once it is unused and the remaining members have a healthy majority.
func (s *moveStep) leave(ctx context.Context) error {
	old := s.move.Old
	leads := s.leader.replica == old.ID
	if _, there := s.members.Nodes[old.ID]; !there {
		return s.finish(ctx)
	}
	// The old replica of an unreplicated tablet keeps the leadership until it is ready to be removed.
	if leads && !s.leader.unreplicated() {
		return s.transferLeader(ctx)
	}
	remain := s.voters(old.ID)
	majorityHealthy, err := s.majorityHealthy(ctx, remain)
	if err != nil || !majorityHealthy {
		return err
	}
	if !slices.Contains(s.move.Vouched, old.ID) && !s.leader.unreachable(old.ID) && s.leavingFor(s.move) < s.host.cfg.Drain+confirmationTTL {
		return nil // The old replica is still in use.
	}
	if leads {
		return s.transferLeader(ctx)
	}
	_, err = s.leader.retry(ctx, repairTimeout, func(timeout time.Duration) (*dragonboat.RequestState, error) {
		return s.host.raft.RequestDeleteReplica(s.leader.id, old.ID, 0, timeout)
	})
	if err != nil {
		return fmt.Errorf("removing replica %d: %w", old.ID, err)
	}
	s.host.reached(moveRemoved)
	return s.finish(ctx)
}

// transferLeader transfers the leadership to another member, preferably the new one. It does nothing while the move
// waits for locks.
func (s *moveStep) transferLeader(ctx context.Context) error {
	if s.awaitsLocks() {
		return nil
	}
	others := s.leader.reachableAmong(s.voters(s.move.Old.ID))
	if i := slices.Index(others, s.move.New.ID); i > 0 {
		others = slices.Insert(slices.Delete(others, i, i+1), 0, s.move.New.ID)
	}
	var errs []error
	for _, id := range others {
		err := s.leader.transfer(ctx, id)
		if err == nil || !s.leader.leads() {
			s.host.reached(moveTransferred)
			return nil
		}
		errs = append(errs, err)
	}
	return fmt.Errorf("transferring the leadership: %w", errors.Join(errs...))
}

// undo removes the new replica of an aborted move. It does so even if the membership lacks that replica, because an
// entry that adds it may still be in flight.
func (s *moveStep) undo(ctx context.Context) error {
	_, err := s.leader.retry(ctx, repairTimeout, func(timeout time.Duration) (*dragonboat.RequestState, error) {
		return s.host.raft.RequestDeleteReplica(s.leader.id, s.move.New.ID, 0, timeout)
	})
	if err != nil {
		return fmt.Errorf("removing replica %d again: %w", s.move.New.ID, err)
	}
	s.host.reached(moveRemoved)
	return s.finish(ctx)
}

// voters lists the voters, except the given one.
func (s *moveStep) voters(without uint64) []uint64 {
	list := make([]uint64, 0, len(s.members.Nodes)+1)
	for _, id := range slices.Sorted(maps.Keys(s.members.Nodes)) {
		if id != without {
			list = append(list, id)
		}
	}
	return list
}

// majorityHealthy reports whether a majority of members has confirmed in a round that this node opened within
// confirmationTTL. If there is no such round, it opens one.
func (s *moveStep) majorityHealthy(ctx context.Context, members []uint64) (bool, error) {
	fresh, err := s.asked.Do(ctx, s.move.New.ID, func(ctx context.Context) error {
		_, err := s.meta.AskMove(ctx, metastore.AskMove{
			RequestID: uuid.NewString(), Tablet: s.move.Tablet, New: s.move.New.ID, Round: s.move.Round,
		})
		s.host.reached(moveAsked)
		return ignoreGone(err)
	})
	return fresh && metastore.MajorityHealthy(s.move.Vouching, members), err
}

func (s *moveStep) advance(ctx context.Context, to metastore.MovePhase) error {
	_, err := s.meta.AdvanceMove(ctx, metastore.AdvanceMove{
		RequestID: fmt.Sprintf("advance-move-%d-%s", s.move.New.ID, to), Tablet: s.move.Tablet, New: s.move.New.ID, To: to,
		AtUnixMS: walltime.Now().UnixMilli(),
	})
	if sqlstate.CodeOf(err) == sqlstate.ObjectNotInState { // aborted meanwhile
		return nil
	}
	return ignoreGone(err)
}

func (s *moveStep) finish(ctx context.Context) error {
	_, err := s.meta.FinishMove(ctx, metastore.FinishMove{
		RequestID: fmt.Sprintf("finish-move-%d", s.move.New.ID), Tablet: s.move.Tablet, New: s.move.New.ID,
		AtUnixMS: walltime.Now().UnixMilli(),
	})
	if err = ignoreGone(err); err != nil {
		return err
	}
	s.host.reached(moveFinished)
	s.leader.log.Info("a replica move has ended", "from", uint64(s.move.Old.Node), "to", uint64(s.move.New.Node),
		"aborted", s.move.Phase == metastore.MoveAborting)
	return nil
}

// unused reports whether no statement reads or writes through the replica.
func (r *replica) unused() bool {
	return r.sm.tablet.Pins() == 0 && r.proposals.Load() == 0 &&
		syncutil.SteadySince(r.proposed.Load()) > quietTime
}

// leaveSingleReplicaMode prepares a tablet's only replica for a second member. Afterwards the log covers all reads that
// the replica has served or will serve, so no later leader can commit below them.
func (r *replica) leaveSingleReplicaMode(ctx context.Context) error {
	if !r.unreplicated() {
		return nil
	}
	r.singleReplica.Store(false)
	if err := r.reads.coverServedReads(ctx); err != nil {
		return fmt.Errorf("preparing the only replica for a second member: %w", err)
	}
	return nil
}

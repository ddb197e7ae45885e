package nodehost

import (
	"slices"
	"sync"

	"github.com/lni/dragonboat/v4/raftpb"
)

// Progress is the Raft state of a running replica at one moment.
type Progress struct {
	Term, Leader uint64
	// Index is the last committed entry.
	Index uint64
	// Idle says that the replica has applied that entry, and holds none in memory that follows it. Its group has no
	// learner, and no leadership transfer or snapshot stream is in progress. No forwarded proposal is queued.
	Idle bool
	// Matched has an element for each voter, by replica id. On a leader, it is the last entry that the voter has stored.
	Matched map[uint64]uint64
	// Learners is Matched for the learners. It is nil if there are none.
	Learners map[uint64]uint64
}

// Progress returns the state of a replica. It returns the zero value if the replica is parked or stopped.
func (p *Parking) Progress(group uint64) (now Progress, err error) {
	replica, ok := p.starter.replicas.Load(group)
	if !ok {
		return now, nil
	}
	err = catch(func() error {
		mu := field(replica, replicaRaftLock).Addr().Interface().(*sync.Mutex)
		mu.Lock()
		defer mu.Unlock()
		raft := field(replica, replicaPeer, peerRaft).Interface()
		number := func(path ...private) uint64 { return field(raft, path...).Uint() }
		now = Progress{Term: number(raftTerm), Leader: number(raftLeader), Index: number(raftLog, logCommitted), Matched: map[uint64]uint64{}}
		applied := field(replica, replicaMachine).Interface().(interface{ GetLastApplied() uint64 }).GetLastApplied()
		end := number(raftLog, logTail, tailStart) + uint64(field(raft, raftLog, logTail, tailEntries).Len())
		caughtUp := applied == now.Index && end <= now.Index+1
		stable := number(raftTransfer) == 0 && field(raft, raftLearners).Len() == 0
		now.Idle = caughtUp && stable && !p.proposalQueued(replica)
		for id, remote := range field(raft, raftVoters).Seq2() {
			now.Matched[id.Uint()] = field(remote.Interface(), voterMatched).Uint()
			// dragonboat would drop the outcome of the stream, and never send to that member again.
			now.Idle = now.Idle && field(remote.Interface(), voterSnapshot).Uint() == 0
		}
		for id, remote := range field(raft, raftLearners).Seq2() {
			if now.Learners == nil {
				now.Learners = map[uint64]uint64{}
			}
			now.Learners[id.Uint()] = field(remote.Interface(), voterMatched).Uint()
		}
		return nil
	})
	return now, err
}

// proposalQueued needs the replica's raftMu, under which dragonboat takes messages from the queue and handles them.
func (p *Parking) proposalQueued(replica any) bool {
	q := p.queues.messages.lock(replica)
	defer q.mu.Unlock()
	side := queueRight
	if field(replica, replicaMessages, queueFillsLeft).Bool() {
		side = queueLeft
	}
	queued := field(replica, replicaMessages, side).Interface().([]raftpb.Message)[:*q.idx]
	return slices.ContainsFunc(queued, func(m raftpb.Message) bool { return m.Type == raftpb.Propose })
}

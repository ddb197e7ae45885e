package consensus

import (
	"fmt"
	"math"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
)

// detectLostEntries returns an error if a leader's message shows that the local log, or the leader's, has lost entries.
// It catches some rollbacks that generations miss: those of less than a second, and those among peers of release 0.4.
// dragonboat would panic at such a message, or let the replica diverge from its group.
func (h *Host) detectLostEntries(m *raftpb.Message) error {
	if m.Type != raftpb.Heartbeat && m.Type != raftpb.Replicate {
		return nil
	}
	if log := h.logOf(m.ShardID, m.To); log != nil {
		return lostEntriesIn(log, m)
	}
	return nil
}

// logOf returns the stored log of a local replica, or nil if the replica is not running.
func (h *Host) logOf(group, replica uint64) dragonboat.ReadonlyLogReader {
	g := h.leaders.get(group)
	if g == nil || g.replica != replica {
		return nil
	}
	log, err := h.raft.GetLogReader(group)
	if err != nil || h.leaders.get(group) != g { // The log may be that of a later replica.
		return nil
	}
	return log
}

// The timeout and the polling interval of limitCommit. The wait also delays the link's other messages.
const (
	syncTimeout = 20 * time.Millisecond
	syncPause   = 200 * time.Microsecond
)

// limitCommit keeps a leader from announcing an entry as committed before it has stored the entry. A group's only voter
// commits at once, and dragonboat sends the entry before the sync. If the leader then crashed, a learner would have
// applied an entry that the group has lost.
func (h *Host) limitCommit(m *raftpb.Message) {
	if m.Type == raftpb.Replicate {
		limitCommitTo(h.logOf(m.ShardID, m.From), m)
	}
	if meta := h.Meta(); meta != nil && m.ShardID == catalog.MetaGroupID {
		meta.demotion.Load().conceal(m)
	}
}

func limitCommitTo(log dragonboat.ReadonlyLogReader, m *raftpb.Message) {
	if log == nil { // The leader has stopped.
		m.Commit = 0
		return
	}
	_, stored := log.GetRange()
	// Without the wait, the member would learn of the commit only from the next heartbeat.
	for began := time.Now(); stored < m.Commit && time.Since(began) < syncTimeout; {
		time.Sleep(syncPause)
		_, stored = log.GetRange()
	}
	m.Commit = min(m.Commit, stored)
}

func lostEntriesIn(log dragonboat.ReadonlyLogReader, m *raftpb.Message) error {
	// This is the state at the replica's start. Every leader of that term or a later one has all entries committed by
	// then.
	start, _ := log.NodeState()
	first, last := log.GetRange()
	switch {
	case m.Term < start.Term:
		return nil
	case m.Type == raftpb.Heartbeat && m.Commit > last:
		// A heartbeat commits only entries that the replica has acknowledged, which it does after it has stored them.
		return fmt.Errorf("%w: it has acknowledged entry %d of group %d, and its log ends at %d", ErrRolledBack, m.Commit, m.ShardID, last)
	case m.Type == raftpb.Heartbeat || m.LogIndex > start.Commit:
		return nil
	}
	index := min(start.Commit, m.LogIndex+uint64(len(m.Entries)))
	if index < first {
		return nil
	}
	own, err := log.Entries(index, index+1, math.MaxUint64)
	if err != nil || len(own) == 0 { // The log was truncated meanwhile.
		return nil
	}
	same := own[0].Term == m.LogTerm
	if index > m.LogIndex {
		// Two leaders can have the same term if a voter has lost its vote record. Their proposals still have different
		// keys.
		theirs := &m.Entries[index-m.LogIndex-1]
		same = own[0].Term == theirs.Term && own[0].Key == theirs.Key
	}
	if same {
		return nil
	}
	return fmt.Errorf("%w: the leader of group %d lacks entry %d, which this worker has as committed; another worker must have lost a part of its log", ErrOverwritten, m.ShardID, index)
}

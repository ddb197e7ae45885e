package transport

import (
	"slices"
	"sync"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// FoundingTerm is the term of a new group's first entries, which all founders write identically. It has no leader.
const FoundingTerm = 1

// Bounds of earlyMessages.
const (
	maxEarly      = 1024
	maxEarlyBytes = 4 << 10 // of one message
	earlyTTL      = 5 * time.Second
)

// earlyMessages buffers the messages of a group's first election: the vote request, and the winner's first entries.
// dragonboat drops them if the local replica has not started yet, and the sender would repeat them only after a
// timeout. Delivering them again is safe, because Raft tolerates late and duplicate messages.
type earlyMessages struct {
	mu   sync.Mutex
	list []earlyMessage // the oldest first
}

type earlyMessage struct {
	raftpb.Message
	source string
	at     time.Time
}

// record buffers those messages of a batch that belong to a first election.
func (e *earlyMessages) record(source string, messages []raftpb.Message) {
	for i := range messages {
		m := &messages[i]
		if m.Term != FoundingTerm+1 || m.LogTerm != FoundingTerm ||
			m.Type != raftpb.RequestVote && m.Type != raftpb.Replicate || m.SizeUpperLimit() > maxEarlyBytes {
			continue
		}
		kept := earlyMessage{*m, source, time.Now()}
		kept.Entries = slices.Clone(m.Entries)
		e.mu.Lock()
		if len(e.list) == maxEarly {
			e.list = e.list[1:]
		}
		e.list = append(e.list, kept)
		e.mu.Unlock()
	}
}

// take removes and returns the buffered messages of a group. It also evicts the expired messages of all groups.
func (e *earlyMessages) take(group uint64, now time.Time) (taken []earlyMessage) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.list = slices.DeleteFunc(e.list, func(m earlyMessage) bool {
		old := now.Sub(m.at) > earlyTTL
		if !old && m.ShardID == group {
			taken = append(taken, m)
		}
		return old || m.ShardID == group
	})
	return taken
}

// DeliverEarly delivers the buffered messages of the first election to a founder that has just started.
func (t *Transport) DeliverEarly(group uint64) {
	for _, m := range t.early.take(group, time.Now()) {
		batch := raftpb.MessageBatch{SourceAddress: m.source, Requests: []raftpb.Message{m.Message}}
		t.registry.filter(&batch)
		t.Deliver(batch.Requests...)
	}
}

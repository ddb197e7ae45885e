package transport

import (
	"slices"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// repeatedAckWindow is how long an acknowledgement is not repeated. It is well below a heartbeat's interval, so a leader
// that has lost one and asks again gets an answer.
const repeatedAckWindow = 50 * time.Millisecond

// sentAcks drops the acknowledgements of log entries that a connection has just sent. A leader announces each new commit
// index with a message without entries, and a follower answers that by repeating its last acknowledgement. The leader
// would ignore the answer, but is woken for it. The zero value is ready for use.
type sentAcks struct {
	since time.Time // of the oldest element of last
	last  map[uint64]ack
}

type ack struct{ from, to, term, index uint64 }

// filter returns messages without the repeated acknowledgements. It does not modify messages.
func (s *sentAcks) filter(messages []raftpb.Message, now time.Time) []raftpb.Message {
	if now.Sub(s.since) >= repeatedAckWindow || s.last == nil {
		s.since, s.last = now, map[uint64]ack{}
	}
	kept, copied := messages, false
	for i := range messages {
		if repeated := s.repeats(&messages[i]); repeated && !copied {
			kept, copied = slices.Clone(messages[:i]), true
		} else if !repeated && copied {
			kept = append(kept, messages[i])
		}
	}
	return kept
}

// repeats records a message, and reports whether it is a repeated acknowledgement.
func (s *sentAcks) repeats(m *raftpb.Message) bool {
	if m.Type != raftpb.ReplicateResp {
		return false
	}
	if m.Reject {
		delete(s.last, m.ShardID)
		return false
	}
	sent := ack{m.From, m.To, m.Term, m.LogIndex}
	repeated := s.last[m.ShardID] == sent
	s.last[m.ShardID] = sent
	return repeated
}

package transport

import (
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

func TestOnlyRecentMessagesOfFirstElectionsAreKept(t *testing.T) {
	vote := raftpb.Message{Type: raftpb.RequestVote, ShardID: 7, Term: 2, LogTerm: 1}
	var e earlyMessages
	e.record("a", []raftpb.Message{
		vote,
		{Type: raftpb.Replicate, ShardID: 7, Term: 2, LogTerm: 1, Entries: []raftpb.Entry{{Term: 2}}},
		{Type: raftpb.Replicate, ShardID: 7, Term: 2, LogTerm: 1, Entries: []raftpb.Entry{{Cmd: make([]byte, maxEarlyBytes)}}},
		{Type: raftpb.Replicate, ShardID: 7, Term: 2, LogTerm: 2},
		{Type: raftpb.RequestVote, ShardID: 7, Term: 3, LogTerm: 1},
		{Type: raftpb.RequestVote, ShardID: 8, Term: 2, LogTerm: 1},
	})
	now := e.list[0].at
	if got := e.take(7, now); len(got) != 2 || got[0].Type != raftpb.RequestVote || got[1].source != "a" {
		t.Errorf("group 7 gets %+v", got)
	}
	if got := e.take(7, now); len(got) != 0 {
		t.Errorf("group 7 gets again %+v", got)
	}
	if got := e.take(8, time.Now().Add(2*earlyTTL)); len(got) != 0 || len(e.list) != 0 {
		t.Errorf("group 8 gets old messages: %+v", got)
	}
	for range 2 * maxEarly {
		e.record("a", []raftpb.Message{vote})
	}
	if len(e.list) != maxEarly {
		t.Errorf("%d messages are kept", len(e.list))
	}
}

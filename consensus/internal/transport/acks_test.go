package transport

import (
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

func TestOnlyRepeatedAcknowledgementsAreDropped(t *testing.T) {
	ack := func(group, term, index uint64) raftpb.Message {
		return raftpb.Message{Type: raftpb.ReplicateResp, ShardID: group, From: 2, To: 1, Term: term, LogIndex: index}
	}
	refusal, heartbeat := ack(1, 3, 8), raftpb.Message{Type: raftpb.HeartbeatResp, ShardID: 1}
	refusal.Reject = true
	var sent sentAcks
	now := time.Now()
	for i, step := range []struct {
		message raftpb.Message
		after   time.Duration
		kept    bool
	}{
		{ack(1, 2, 7), 0, true}, {ack(1, 2, 7), 0, false}, {ack(2, 2, 7), 0, true}, {ack(1, 2, 7), 0, false},
		{ack(1, 2, 8), 0, true}, {ack(1, 3, 8), 0, true}, {refusal, 0, true}, {refusal, 0, true}, {ack(1, 3, 8), 0, true},
		{ack(1, 3, 8), repeatedAckWindow / 2, false}, {ack(1, 3, 8), repeatedAckWindow / 2, true},
	} {
		now = now.Add(step.after)
		batch := []raftpb.Message{heartbeat, step.message, heartbeat}
		got := sent.filter(batch, now)
		if (len(got) == 3) != step.kept || got[0].Type != heartbeat.Type || got[len(got)-1].Type != heartbeat.Type || batch[1].Type != raftpb.ReplicateResp {
			t.Errorf("step %d: %v remains of %v", i, got, batch)
		}
	}
}

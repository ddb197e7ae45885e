package nodehost

import (
	"reflect"
	"sync"
	"testing"

	"github.com/lni/dragonboat/v4/raftpb"
)

// Both sides of a queue keep the messages that were handled earlier.
func TestOnlyUnhandledProposalsCountAsQueued(t *testing.T) {
	type messages struct {
		size, idx   uint64
		left, right []raftpb.Message
		leftInWrite bool
		mu          sync.Mutex
	}
	type replica struct{ mq *messages }
	p := &Parking{queues: &Queues{messages: layoutOf(reflect.TypeFor[replica](), replicaMessages, 2)}}
	beat, proposal := raftpb.Message{Type: raftpb.Heartbeat}, raftpb.Message{Type: raftpb.Propose}
	for _, c := range []struct {
		left   bool
		queued uint64
		want   bool
	}{{true, 1, false}, {true, 2, true}, {false, 0, false}, {false, 1, true}} {
		q := &messages{size: 2, idx: c.queued, left: []raftpb.Message{beat, proposal}, right: []raftpb.Message{proposal, beat}, leftInWrite: c.left, mu: sync.Mutex{}}
		if got := p.proposalQueued(&replica{mq: q}); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

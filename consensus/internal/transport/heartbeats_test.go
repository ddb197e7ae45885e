package transport

import (
	"sync"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftpb"

	"skein/consensus/internal/consensustest"
)

func heartbeatsOf(group uint64, count int) []raftpb.Message {
	messages := make([]raftpb.Message, count)
	for i := range messages {
		messages[i] = raftpb.Message{Type: raftpb.Heartbeat, ShardID: group}
	}
	return messages
}

func TestEachSharedHeartbeatIsSentOnceToItsAddress(t *testing.T) {
	t.Parallel()
	const links, ticks = 8, 2000
	addresses := []string{"a", "b"}
	var pool heartbeatPool
	var mu sync.Mutex
	var all sync.WaitGroup
	sent := map[uint64]int{}
	for link := range uint64(links) {
		all.Go(func() {
			for tick := range ticks {
				count := 1
				if tick == 0 {
					count += maxPooledHeartbeats
				}
				batch := pool.share(addresses[link%2], heartbeatsOf(link, count))
				mu.Lock()
				for _, m := range batch {
					if sent[m.ShardID]++; m.ShardID%2 != link%2 {
						t.Errorf("link %d sends a heartbeat for the other address", link)
					}
				}
				mu.Unlock()
				if len(batch) > max(count, maxPooledHeartbeats) {
					t.Errorf("a link sends %d messages", len(batch))
				}
			}
		})
	}
	all.Wait()
	for link := range uint64(links) {
		if want := ticks + maxPooledHeartbeats; sent[link] != want {
			t.Errorf("%d heartbeats of link %d were sent, want %d", sent[link], link, want)
		}
	}
	if len(pool.waiting) > 0 {
		t.Errorf("heartbeats are left: %v", pool.waiting)
	}
}

func TestOnlyHealthyLinksShareOnlyHeartbeats(t *testing.T) {
	t.Parallel()
	address := consensustest.FreeAddress(t)
	peer := newTransport(Config{OnDisconnect: func(string) {}})
	peer.Create(config.NodeHostConfig{RaftAddress: address}, func(raftpb.MessageBatch) {}, nil)
	if err := peer.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = peer.Close() })
	own := newTransport(Config{OnDisconnect: func(string) {}})
	own.Create(config.NodeHostConfig{}, nil, nil)
	l := &link{transport: own, ctx: consensustest.Context(t), address: address}
	defer l.Close()
	check := func(what string, want bool, messages ...raftpb.Message) {
		t.Helper()
		own.heartbeats.add(address, heartbeatsOf(1, 1)) // as another link would
		if err := l.SendMessageBatch(raftpb.MessageBatch{Requests: messages}); err != nil {
			t.Fatal(err)
		}
		if shared := len(own.heartbeats.take(address)) > 1; shared != want {
			t.Errorf("%s: shared is %t", what, shared)
		}
	}
	beat := raftpb.Message{Type: raftpb.Heartbeat}
	check("a link without a connection", false, beat)
	check("periodic messages", true, beat, raftpb.Message{Type: raftpb.HeartbeatResp}, raftpb.Message{Type: raftpb.RateLimit})
	check("a read index", false, raftpb.Message{Type: raftpb.Heartbeat, Hint: 1})
	check("a vote", false, beat, raftpb.Message{Type: raftpb.RequestVote})
	check("large entries", false, raftpb.Message{Type: raftpb.Replicate, Entries: []raftpb.Entry{{Cmd: make([]byte, bulkBytes)}}})
	check("a link that may have a backlog", false, beat)
	l.bulkAt = time.Now().Add(-2 * bulkBacklog)
	check("a link whose backlog has passed", true, beat)
}

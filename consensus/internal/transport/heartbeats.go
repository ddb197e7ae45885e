package transport

import (
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

const (
	// maxPooledHeartbeats bounds the messages that a link sends for the others. A larger batch is worth a write of its own.
	maxPooledHeartbeats = 256
	// After a batch of bulkBytes, a link's socket may have a backlog for up to bulkBacklog. It then carries no other
	// link's heartbeats, which would wait behind that.
	bulkBytes   = 64 << 10
	bulkBacklog = userTimeout
)

// heartbeatPool lets the heartbeats of one tick reach a peer in one write.
//
// A tablet that is only read still has a heartbeat and an answer for each follower, four times a second. The groups are
// divided among several links to each peer, so nearly each of those messages would cost both nodes a system call and a
// wake-up. Instead, the first link with heartbeats yields its processor once, and then also sends those that the other
// links have added meanwhile. No timer delays them. Raft does not need a heartbeat to stay in order with other messages.
//
// The zero value is ready, and safe for concurrent use.
type heartbeatPool struct {
	mu      sync.Mutex
	waiting map[string][]raftpb.Message // by address, while a link collects for it
}

// share returns the messages that the caller must send to an address: its own, and perhaps those of other links. It
// returns none if another link sends them. It keeps no reference to messages.
func (p *heartbeatPool) share(address string, messages []raftpb.Message) []raftpb.Message {
	switch p.add(address, messages) {
	case poolFull:
		return messages
	case poolJoined:
		return nil
	}
	runtime.Gosched()
	return p.take(address)
}

type poolOutcome int

const (
	poolOpened poolOutcome = iota // The caller must call take.
	poolJoined
	poolFull // The messages were not added.
)

func (p *heartbeatPool) add(address string, messages []raftpb.Message) poolOutcome {
	p.mu.Lock()
	defer p.mu.Unlock()
	waiting, open := p.waiting[address]
	if len(waiting)+len(messages) > maxPooledHeartbeats {
		return poolFull
	}
	if p.waiting == nil {
		p.waiting = map[string][]raftpb.Message{}
	}
	p.waiting[address] = append(waiting, messages...)
	if open {
		return poolJoined
	}
	return poolOpened
}

func (p *heartbeatPool) take(address string) []raftpb.Message {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer delete(p.waiting, address)
	return p.waiting[address]
}

// onlyHeartbeats reports whether a batch has only periodic messages, for which no request waits. A heartbeat with a hint
// confirms a read index.
func onlyHeartbeats(messages []raftpb.Message) bool {
	return !slices.ContainsFunc(messages, func(m raftpb.Message) bool {
		beats := m.Type == raftpb.Heartbeat || m.Type == raftpb.HeartbeatResp
		return m.Type != raftpb.RateLimit && !(beats && m.Hint == 0 && m.HintHigh == 0)
	})
}

// sharesHeartbeats reports whether a link is fit to send the heartbeats of others. Any other link sends its own, and so
// reconnects as it would alone.
func (l *link) sharesHeartbeats() bool {
	return l.conn != nil && !l.broken() && time.Since(l.bulkAt) > bulkBacklog
}

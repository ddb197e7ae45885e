// Package encoders bounds the segments that a worker encodes at once, and so their scratch memory.
package encoders

import (
	"context"
	"sync"

	"skein/internal/base/fairshare"
	"skein/storage"
)

// fullUsers is the number of users who can have all their tokens at once.
const fullUsers = 4

// Pool has a token for each segment that may be encoded. It is safe for concurrent use.
//
// A bulk write keeps its token while it yields to queries, which can take long. The first segment
// of each write therefore has tokens of its own, whose holders have used little CPU time. Each user has
// its own tokens too, so that the CPU scheduler decides between the writes of different users.
type Pool struct {
	each int
	all  *fairshare.Semaphore

	mu    sync.Mutex
	users map[string]*tokens // of those who hold a token or wait for one
}

type tokens struct {
	first, later chan struct{}
	callers      int // guarded by Pool.mu
}

// New returns a pool in which a user has the given number of tokens of each kind.
func New(each int) *Pool {
	return &Pool{each: each, all: fairshare.NewSemaphore(int64(2 * each * fullUsers)), users: map[string]*tokens{}}
}

// Run calls encode with a token for segment seq of a user's write.
func (p *Pool) Run(ctx context.Context, user fairshare.User, seq uint32, encode func() (*storage.Segment, error)) (*storage.Segment, error) {
	own := p.enter(user.Name)
	defer p.leave(user.Name, own)
	kind := own.later
	if seq == 0 {
		kind = own.first
	}
	select {
	case kind <- struct{}{}:
		defer func() { <-kind }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if err := p.all.Acquire(ctx, user, 1); err != nil {
		return nil, err
	}
	defer p.all.Release(user, 1)
	return encode()
}

func (p *Pool) enter(user string) *tokens {
	p.mu.Lock()
	defer p.mu.Unlock()
	own := p.users[user]
	if own == nil {
		own = &tokens{first: make(chan struct{}, p.each), later: make(chan struct{}, p.each)}
		p.users[user] = own
	}
	own.callers++
	return own
}

func (p *Pool) leave(user string, own *tokens) {
	p.mu.Lock()
	defer p.mu.Unlock()
	own.callers--
	if own.callers == 0 {
		delete(p.users, user)
	}
}

// Package encoders bounds the segments that a worker encodes at once, and so their scratch memory.
package encoders

import (
	"context"

	"skein/storage"
)

// Pool has a token for each segment that may be encoded.
//
// A bulk write keeps its token while it yields to queries, which can take long. The first segment
// of each write therefore has tokens of its own, whose holders have used little CPU time.
type Pool struct{ first, later chan struct{} }

// New returns a pool with the given number of tokens of each kind.
func New(each int) Pool {
	return Pool{make(chan struct{}, each), make(chan struct{}, each)}
}

// Run calls encode with a token for segment seq of a write.
func (p Pool) Run(ctx context.Context, seq uint32, encode func() (*storage.Segment, error)) (*storage.Segment, error) {
	tokens := p.later
	if seq == 0 {
		tokens = p.first
	}
	select {
	case tokens <- struct{}{}:
		defer func() { <-tokens }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	return encode()
}

package ingest

import (
	"context"
	"sync"

	"skein/gateway/internal/retry"
)

// pendingTables lists the tables that create-or-append ingests on this gateway are
// creating. Of several concurrent ingests, the first creates the table and the
// others append to it.
type pendingTables struct {
	mu    sync.Mutex
	names map[tableKey]chan struct{} // closed when the name is free again
}

type tableKey struct{ schema, name string }

func newPendingTables() *pendingTables {
	return &pendingTables{names: make(map[tableKey]chan struct{})}
}

// claim waits until no other ingest is creating a table of that name, and reserves the name until release is called.
// release is idempotent. Ingests in other modes neither wait nor reserve the name.
func (c *pendingTables) claim(ctx context.Context, key tableKey, r Request) (release func(), err error) {
	if r.IfExists != AppendIfExists || r.IfMissing != CreateIfMissing {
		return func() {}, nil
	}
	for {
		c.mu.Lock()
		busy, taken := c.names[key]
		if !taken {
			free := make(chan struct{})
			c.names[key] = free
			c.mu.Unlock()
			return sync.OnceFunc(func() {
				c.mu.Lock()
				delete(c.names, key)
				c.mu.Unlock()
				close(free)
			}), nil
		}
		c.mu.Unlock()
		select {
		case <-busy:
		case <-ctx.Done():
			return nil, retry.Cause(ctx, ctx.Err())
		}
	}
}

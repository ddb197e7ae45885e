package ingest

import (
	"context"
	"sync"

	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"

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

// claim waits until no other ingest is creating a table of that name, and keeps
// the name until release is called; calling it again does nothing. Ingests in
// other modes neither wait nor keep anything.
func (c *pendingTables) claim(ctx context.Context, key tableKey, options *flightsql.TableDefinitionOptions) (release func(), err error) {
	exists, missing, err := ingestModes(options)
	if err != nil {
		return nil, err
	}
	if exists != flightsql.TableDefinitionOptionsTableExistsOptionAppend ||
		missing != flightsql.TableDefinitionOptionsTableNotExistOptionCreate {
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

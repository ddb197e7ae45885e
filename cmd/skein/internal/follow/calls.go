package follow

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/cmd/skein/internal/backup"
	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
)

// calls are what rounds and base backups ask of a cluster. Tests answer them without a network, on a fake clock.
type calls interface {
	poll(ctx context.Context, c *client.Client, request []byte) ([]byte, error)
	query(ctx context.Context, c *client.Client, query string) (batches, error)
	takeBase(ctx context.Context, o backup.Options, c *metastore.MetaSnapshot, place backup.Chain) (string, error)
}

// batches is the part of client.Result that a read uses.
type batches interface {
	Next() (arrow.RecordBatch, error)
	Close()
}

type gatewayCalls struct{}

func (gatewayCalls) poll(ctx context.Context, c *client.Client, request []byte) ([]byte, error) {
	return c.ActionWith(ctx, archiveproto.ActionPoll, request)
}

func (gatewayCalls) query(ctx context.Context, c *client.Client, query string) (batches, error) {
	return c.Query(ctx, query)
}

func (gatewayCalls) takeBase(ctx context.Context, o backup.Options, c *metastore.MetaSnapshot, place backup.Chain) (string, error) {
	return backup.TakeBase(ctx, o, c, place)
}

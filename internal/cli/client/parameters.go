package client

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
)

// ExecWith runs a statement once for each row of parameters, and returns the rows changed.
func (c *Client) ExecWith(ctx context.Context, statement string, parameters arrow.RecordBatch) (changed int64, err error) {
	err = c.bound(ctx, statement, parameters, func(ctx context.Context, prepared *flightsql.PreparedStatement) error {
		changed, err = prepared.ExecuteUpdate(ctx)
		return err
	})
	return changed, err
}

// QueryWith runs a query with one row of parameters. A batch is valid until visit returns.
func (c *Client) QueryWith(ctx context.Context, query string, parameters arrow.RecordBatch, visit func(arrow.RecordBatch)) error {
	return c.bound(ctx, query, parameters, func(ctx context.Context, prepared *flightsql.PreparedStatement) error {
		info, err := prepared.Execute(ctx)
		if err != nil {
			return err
		}
		r := &Result{streams: info.Endpoint, client: c}
		r.ctx, r.cancel = context.WithCancel(ctx)
		defer r.Close()
		for {
			batch, err := r.Next()
			if batch == nil {
				return err
			}
			visit(batch)
		}
	})
}

// bound prepares a statement for the duration of run. parameters may be nil.
func (c *Client) bound(ctx context.Context, statement string, parameters arrow.RecordBatch, run func(context.Context, *flightsql.PreparedStatement) error) error {
	// arrow-go does not read a DoPut to its end. gRPC keeps such a stream, with a goroutine, until its context ends.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	prepared, err := c.sql.Prepare(ctx, statement)
	if err != nil {
		return c.explain(err)
	}
	defer func() {
		closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
		defer cancel()
		_ = prepared.Close(closing) // the server expires handles anyway
	}()
	if parameters != nil {
		prepared.SetParameters(parameters)
	}
	if err := run(ctx, prepared); err != nil {
		return c.explain(err)
	}
	return nil
}

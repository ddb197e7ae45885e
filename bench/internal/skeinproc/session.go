package skeinproc

import (
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// DialSession is Dial for a client that returns cookies, and so has a session.
func DialSession(ctx context.Context, address string) (*Client, error) {
	c, err := dial(address, flight.NewClientCookieMiddleware())
	if err != nil {
		return nil, err
	}
	// The first reply brings the cookie.
	if _, _, err := c.Query(ctx, "SELECT 1"); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// Update runs a statement without rows and returns the number of changed rows.
func (c *Client) Update(ctx context.Context, statement string) (int64, error) {
	return c.sql.ExecuteUpdate(ctx, statement)
}

// ExecuteMany prepares a statement with one BIGINT parameter and runs it for all values
// in one call, as a driver's executemany does. It returns the number of changed rows.
func (c *Client) ExecuteMany(ctx context.Context, statement string, values []int64) (changed int64, err error) {
	stmt, err := c.sql.Prepare(ctx, statement)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, stmt.Close(ctx)) }()
	builder := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{{Name: "1", Type: arrow.PrimitiveTypes.Int64}}, nil))
	defer builder.Release()
	builder.Field(0).(*array.Int64Builder).AppendValues(values, nil)
	record := builder.NewRecordBatch()
	defer record.Release()
	stmt.SetParameters(record)
	return stmt.ExecuteUpdate(ctx)
}

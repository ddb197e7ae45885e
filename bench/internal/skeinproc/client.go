package skeinproc

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"skein/internal/testing/compare"
)

// Client is a Flight SQL connection.
type Client struct {
	sql *flightsql.Client
}

// Dial connects to host:port.
func Dial(address string) (*Client, error) { return dial(address) }

func dial(address string, middleware ...flight.ClientMiddleware) (*Client, error) {
	c, err := flightsql.NewClient(address, nil, middleware,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithInitialWindowSize(4<<20), grpc.WithInitialConnWindowSize(16<<20), // as docs/clients/go.md says
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)))
	if err != nil {
		return nil, fmt.Errorf("connecting to %s: %w", address, err)
	}
	return &Client{c}, nil
}

// Close ends the connection.
func (c *Client) Close() error { return c.sql.Close() }

// Exec runs a statement without rows.
func (c *Client) Exec(ctx context.Context, statement string) error {
	_, err := c.sql.ExecuteUpdate(ctx, statement)
	return err
}

// ingestRows is the size of the batches that Load sends.
const ingestRows = 64 << 10

// Load streams a Parquet file into an existing table with a Flight SQL ingest
// and returns the rows stored.
func (c *Client) Load(ctx context.Context, table, parquet string) (int64, error) {
	return c.load(ctx, table, parquet, &flightsql.TableDefinitionOptions{
		IfNotExist: flightsql.TableDefinitionOptionsTableNotExistOptionFail,
		IfExists:   flightsql.TableDefinitionOptionsTableExistsOptionAppend,
	})
}

// Replace is Load into a table that the ingest creates or replaces.
func (c *Client) Replace(ctx context.Context, table, parquet string) (int64, error) {
	return c.load(ctx, table, parquet, &flightsql.TableDefinitionOptions{
		IfNotExist: flightsql.TableDefinitionOptionsTableNotExistOptionCreate,
		IfExists:   flightsql.TableDefinitionOptionsTableExistsOptionReplace,
	})
}

func (c *Client) load(ctx context.Context, table, parquet string, mode *flightsql.TableDefinitionOptions) (rows int64, err error) {
	f, err := os.Open(parquet)
	if err != nil {
		return 0, err
	}
	reader, err := file.NewParquetReader(f)
	if err != nil {
		return 0, errors.Join(fmt.Errorf("reading %s: %w", parquet, err), f.Close())
	}
	defer func() { err = errors.Join(err, reader.Close()) }()
	props := pqarrow.ArrowReadProperties{BatchSize: ingestRows, Parallel: true}
	columns, err := pqarrow.NewFileReader(reader, props, memory.DefaultAllocator)
	if err != nil {
		return 0, err
	}
	batches, err := columns.GetRecordReader(ctx, nil, nil)
	if err != nil {
		return 0, err
	}
	defer batches.Release()
	return c.sql.ExecuteIngest(ctx, batches, &flightsql.ExecuteIngestOpts{Table: table, TableDefinitionOptions: mode})
}

// Query runs a query and returns all rows and the time until the last batch
// had arrived, the conversion to rows left out.
func (c *Client) Query(ctx context.Context, query string) (compare.Rows, time.Duration, error) {
	began := time.Now()
	info, err := c.sql.Execute(ctx, query)
	if err != nil {
		return nil, 0, err
	}
	var batches []arrow.RecordBatch
	defer func() {
		for _, b := range batches {
			b.Release()
		}
	}()
	for _, endpoint := range info.Endpoint {
		if batches, err = c.fetch(ctx, endpoint, batches); err != nil {
			return nil, 0, err
		}
	}
	took := time.Since(began)
	rows, err := compare.FromArrow(batches)
	return rows, took, err
}

func (c *Client) fetch(ctx context.Context, endpoint *flight.FlightEndpoint, batches []arrow.RecordBatch) ([]arrow.RecordBatch, error) {
	reader, err := c.sql.DoGet(ctx, endpoint.Ticket)
	if err != nil {
		return batches, err
	}
	defer reader.Release()
	for reader.Next() {
		b := reader.RecordBatch()
		b.Retain()
		batches = append(batches, b)
	}
	return batches, reader.Err()
}

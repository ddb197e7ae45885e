package console

import (
	"context"
	"strconv"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/columnar"
	"skein/sqlstate"
)

// closeTimeout bounds the closing of a prepared statement or a session.
const closeTimeout = 5 * time.Second

func (c *Console) query(ctx context.Context, req *request) (any, error) {
	return c.run(ctx, req.SQL, req.Params)
}

// run executes a statement or a script. It cancels a query whose result is truncated.
func (c *Console) run(ctx context.Context, sql string, params []string) (*result, error) {
	out := &result{}
	return out, c.read(ctx, sql, params, out)
}

// sink receives the outcome of a statement: either updated, or start and then add for each batch.
type sink interface {
	updated(rows int64, schema *arrow.Schema)
	start(*arrow.Schema) error
	// opened gets the schema of each row stream, which may have further notices.
	opened(*arrow.Schema)
	add(*columnar.Batch) (more bool, err error)
}

// read executes a statement or a script. It cancels a query when the sink wants no more.
func (c *Console) read(ctx context.Context, sql string, params []string, out sink) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	prepared, err := c.client.Prepare(ctx, sql)
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
		defer cancel()
		_ = prepared.Close(ctx) // The gateway also evicts unused handles.
	}()
	if len(params) > 0 {
		record := textRecord(params)
		defer record.Release()
		prepared.SetParameters(record)
	}
	info, err := prepared.Execute(ctx) // also an update, whose own call returns no notices
	if err != nil {
		return err
	}
	schema, err := flight.DeserializeSchema(info.GetSchema(), memory.DefaultAllocator)
	if err != nil {
		return err
	}
	if update, _ := prepared.IsUpdate(); update {
		out.updated(info.GetTotalRecords(), schema)
		return nil
	}
	if err := out.start(schema); err != nil {
		return err
	}
	for _, endpoint := range info.GetEndpoint() {
		if more, err := c.fetch(ctx, endpoint, out); err != nil || !more {
			return err
		}
	}
	return nil
}

// fetch passes the rows of an endpoint to a sink, while that wants more.
func (c *Console) fetch(ctx context.Context, endpoint *flight.FlightEndpoint, out sink) (more bool, err error) {
	if len(endpoint.GetLocation()) > 0 {
		return false, sqlstate.New(sqlstate.FeatureNotSupported, "the console cannot fetch rows directly from workers").
			WithHint("Run SET skein.direct_endpoints = off.")
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reader, err := c.client.DoGet(ctx, endpoint.GetTicket())
	if err != nil {
		return false, err
	}
	defer reader.Release()
	out.opened(reader.Schema())
	for reader.Next() {
		var importer columnar.Importer
		batch, err := importer.FromRecord(reader.RecordBatch(), nil)
		if err != nil {
			return false, err
		}
		if more, err := out.add(batch); err != nil || !more {
			return false, err
		}
	}
	return true, reader.Err()
}

// textRecord returns one row with a text column for each value.
func textRecord(values []string) arrow.RecordBatch {
	fields := make([]arrow.Field, len(values))
	for i := range fields {
		fields[i] = arrow.Field{Name: strconv.Itoa(i + 1), Type: arrow.BinaryTypes.String}
	}
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(fields, nil))
	defer b.Release()
	for i, value := range values {
		b.Field(i).(*array.StringBuilder).Append(value)
	}
	return b.NewRecordBatch()
}

package e2e

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"skein/e2e/internal/harness"
)

// TestPivotReadsAtItsSearch adds a value between the planning of a PIVOT and the fetching of its rows.
func TestPivotReadsAtItsSearch(t *testing.T) {
	t.Parallel()
	server, ctx := harness.StartDev(t, ":memory:"), harness.Context(t)
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, "CREATE TABLE t AS SELECT 1 AS g, 'a' AS k")
	plain, err := flightsql.NewClient(server.Flight, nil, nil, grpc.WithTransportCredentials(insecure.NewCredentials()))
	harness.NoError(t, err)
	defer plain.Close()
	prepared, err := plain.Prepare(ctx, "PIVOT t ON k")
	harness.NoError(t, err)
	for _, want := range []struct{ rows, columns int64 }{{1, 2}, {2, 3}} {
		info, err := prepared.Execute(ctx)
		harness.NoError(t, err)
		harness.MustExec(t, c, "INSERT INTO t VALUES (2, 'b')")
		reader, err := plain.DoGet(ctx, info.Endpoint[0].Ticket)
		harness.NoError(t, err)
		var rows int64
		for reader.Next() {
			rows += reader.RecordBatch().NumRows()
		}
		harness.NoError(t, reader.Err())
		if columns := int64(reader.Schema().NumFields()); rows != want.rows || columns != want.columns {
			t.Errorf("got %d rows of %d columns, want %+v", rows, columns, want)
		}
		reader.Release()
	}
}

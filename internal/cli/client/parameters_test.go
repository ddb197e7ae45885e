package client

import (
	"context"
	"net"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// updating prepares any statement, and changes one row for it.
type updating struct{ flightsql.BaseServer }

func (*updating) CreatePreparedStatement(context.Context, flightsql.ActionCreatePreparedStatementRequest) (flightsql.ActionCreatePreparedStatementResult, error) {
	return flightsql.ActionCreatePreparedStatementResult{Handle: []byte("handle")}, nil
}

func (*updating) DoPutPreparedStatementUpdate(context.Context, flightsql.PreparedStatementUpdate, flight.MessageReader) (int64, error) {
	return 1, nil
}

// A stream keeps a goroutine until its context ends. The context of a mirror lasts as long as its connection.
func TestExecWithLeavesNoStreamOpen(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	flight.RegisterFlightServiceServer(server, flightsql.NewFlightServer(&updating{}))
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) }) // It ends with Stop.
	defer serving.Wait()
	defer server.Stop()

	streams := map[string]context.Context{}
	record := func(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, options ...grpc.CallOption) (grpc.ClientStream, error) {
		streams[desc.StreamName] = ctx
		return open(ctx, desc, conn, method, options...)
	}
	sql, err := flightsql.NewClient(l.Addr().String(), nil, nil, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithChainStreamInterceptor(record))
	if err != nil {
		t.Fatal(err)
	}
	c := &Client{sql: sql}
	defer c.Close()
	if changed, err := c.ExecWith(t.Context(), "DELETE FROM t", nil); err != nil || changed != 1 {
		t.Fatalf("%d rows have changed, error %v", changed, err)
	}
	if put := streams["DoPut"]; put == nil || put.Err() == nil {
		t.Errorf("the stream of the update has not ended: %v", put)
	}
}

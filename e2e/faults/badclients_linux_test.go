package faults

import (
	"context"
	"sync"

	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// anyRole is for a fault that no worker causes.
var anyRole = []role{firstWorker}

// narrowGateway leaves memory for four exports.
func narrowGateway(l *lab) {
	l.GatewayArgs[0] = append(l.GatewayArgs[0], "--max-bytes", "16MiB", "--admission-wait", "1h")
}

// stallExports starts more exports than the gateway admits. Their clients stop after the first rows.
func stallExports(l *lab) (end func()) {
	ctx, cancel := context.WithCancel(l.T.Context())
	var exports sync.WaitGroup
	l.T.Cleanup(exports.Wait)
	for range 6 {
		conn := harness.Dial(l.T, l.Flight)
		exports.Go(func() {
			rows, err := conn.Run(ctx, "SELECT * FROM fixed a, fixed b, fixed c")
			if err == nil {
				defer rows.Close()
				_, err = rows.Next()
			}
			if err != nil && ctx.Err() == nil {
				l.T.Errorf("an export: %v", err)
			}
			<-ctx.Done()
		})
	}
	return cancel
}

func admissionQueue(*lab) string { return `admission: 2 queries wait .* max_bytes` }

// loseClient ends the connection of a client that has locked a row. Its locks outlast the bound on waits, because it
// may reconnect, so no workload needs that row. The fault ends by itself, and its complaint with it.
func loseClient(l *lab) (end func()) {
	const complaint = `clients: 1 disconnected client holds locks`
	conn, err := flightsql.NewClient(l.Flight, nil, client.Cookies(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	harness.NoError(l.T, err)
	for _, statement := range []string{"SELECT 1", "BEGIN", "DELETE FROM fixed WHERE id = 1"} {
		_, err := conn.Execute(harness.Context(l.T), statement)
		harness.NoError(l.T, err)
	}
	harness.NoError(l.T, conn.Close())
	l.awaitComplaint(complaint, true)
	return func() {
		harness.ExpectRows(l.T, l.admin, "UPDATE fixed SET n = n WHERE id = 1 RETURNING id", "1")
		l.awaitComplaint(complaint, false)
	}
}

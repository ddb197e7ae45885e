package flightserver

import (
	"context"
	"time"

	"skein/gateway/internal/retry"
)

const (
	// linger is how long a stopping gateway serves after the last transaction. A driver follows a
	// commit with further calls, and reports a failure of those as that of the commit.
	linger = 250 * time.Millisecond
	// A stopping gateway expects the fetch of a result for so long after the request. Some clients
	// never fetch an empty one.
	rowsTimeout, emptyTimeout = 30 * time.Second, time.Second
	fetchPoll                 = 10 * time.Millisecond
)

// Drain precedes the stop of the gRPC server, which refuses the further calls of a transaction.
// It refuses new transactions, scripts and writes with a result. It returns when the running
// ones have ended and their results are being fetched, or when ctx ends. Other statements still run.
// Streams of changes end at once.
func (s *Service) Drain(ctx context.Context) {
	s.cfg.Feeds.Stop()
	s.cfg.Engine.Drain(ctx)
	for ctx.Err() == nil && s.sql.unfetched.contains(time.Now().Before) {
		retry.Sleep(ctx, fetchPoll)
	}
	retry.Sleep(ctx, linger)
}

// expectFetch makes Drain wait for the fetch of a ticket whose request may have committed. A client
// that cannot fetch the result takes the request for failed, and repeats it.
func (s *results) expectFetch(t *ticket, hasRows bool) {
	timeout := emptyTimeout
	if hasRows {
		timeout = rowsTimeout
	}
	s.unfetched.put(t.id, "", time.Now().Add(timeout), 0)
}

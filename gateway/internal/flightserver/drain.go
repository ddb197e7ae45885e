package flightserver

import (
	"context"
	"time"

	"skein/gateway/internal/retry"
)

const (
	// linger is how long a stopping gateway keeps serving after the last transaction. Drivers make further calls after
	// a commit, and report a failure of those calls as a failed commit.
	linger = 250 * time.Millisecond
	// How long after a request a stopping gateway waits for its result to be fetched. Some clients never fetch an empty
	// result.
	rowsTimeout, emptyTimeout = 30 * time.Second, time.Second
	fetchPoll                 = 10 * time.Millisecond
)

// Drain must be called before the gRPC server stops, because a stopping server refuses the remaining calls of open
// transactions. Drain refuses new transactions, scripts and writes with a result. It returns when the running ones have
// ended and their results are being fetched, or when ctx ends. Other statements still run. Change streams end at once.
func (s *Service) Drain(ctx context.Context) {
	s.cfg.Feeds.Stop()
	s.cfg.Engine.Drain(ctx)
	for ctx.Err() == nil && s.sql.unfetched.contains(time.Now().Before) {
		retry.Sleep(ctx, fetchPoll)
	}
	retry.Sleep(ctx, linger)
}

// expectFetch makes Drain wait for the fetch of a ticket whose request may have committed. A client that cannot fetch
// the result would assume that the request has failed, and repeat it.
func (s *results) expectFetch(t *ticket, hasRows bool) {
	timeout := emptyTimeout
	if hasRows {
		timeout = rowsTimeout
	}
	s.unfetched.put(t.id, "", time.Now().Add(timeout), 0)
}

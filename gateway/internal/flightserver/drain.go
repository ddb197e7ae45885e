package flightserver

import (
	"context"
	"time"

	"skein/gateway/internal/retry"
)

// linger is how long a stopping gateway serves after the last transaction. A driver follows a
// commit with further calls, and reports a failure of those as that of the commit.
const linger = 250 * time.Millisecond

// Drain precedes the stop of the gRPC server, which refuses the further calls of a transaction.
// It refuses new transactions, scripts and writes with a result, and returns when the running
// ones have ended or ctx does. Other statements still run.
func (s *Service) Drain(ctx context.Context) {
	s.sql.cfg.Transactions.Drain(ctx)
	retry.Sleep(ctx, linger)
}

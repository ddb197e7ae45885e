package dml

import (
	"context"
	"strings"
	"testing"

	"skein/flightproto"
	"skein/gateway/internal/retry"
	"skein/sqlstate"
)

func TestCancelReportsCommittedSets(t *testing.T) {
	cancelled := sqlstate.New(sqlstate.QueryCanceled, "the query was cancelled on request")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(cancelled)
	err := retry.Cause(ctx, failedSet(cancelled, 2, 3))
	if sent := flightproto.ToStatus(err); !strings.Contains(sent.Error(), "earlier sets") {
		t.Errorf("the client gets %v", sent)
	}
}

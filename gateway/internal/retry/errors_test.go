package retry

import (
	"context"
	"errors"
	"testing"

	"skein/sqlstate"
)

func TestCauseOfClientGoneIsCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	err := Cause(ctx, ctx.Err())
	if sqlstate.CodeOf(err) != sqlstate.QueryCanceled || !errors.Is(err, context.Canceled) {
		t.Fatalf("cause = %v", err)
	}
	if Cause(ctx, nil) != nil {
		t.Fatal("success became an error")
	}
}

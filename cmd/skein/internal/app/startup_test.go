package app

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"skein/consensus"
)

// slowNode opens one of 100 tablets every 20 seconds, up to limit.
type slowNode struct {
	began time.Time
	limit int
}

func (n slowNode) Progress() consensus.StartProgress {
	return consensus.StartProgress{Replicas: 100, Ready: min(int(time.Since(n.began)/(20*time.Second)), n.limit)}
}

func (n slowNode) WaitServing(ctx context.Context) error {
	for n.Progress().Ready < 100 {
		if sleep(ctx, time.Second) != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}

func TestStartGoesOnWhileItMakesProgress(t *testing.T) {
	for limit, want := range map[int]string{100: "<nil>", 7: "the start has made no progress for 30s, with 7 of 100 tablets ready"} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			p := &process{logger: slog.New(slog.NewTextHandler(&log, nil))}
			if err := p.awaitStart(t.Context(), slowNode{time.Now(), limit}, startStallTimeout); fmt.Sprint(err) != want {
				t.Errorf("the start ends with %v, want %s", err, want)
			}
			if state := (*p.ready.Load())(); !strings.Contains(log.String(), "ready_tablets=5 tablets=100") || !strings.Contains(state.Error(), "of 100 tablets") {
				t.Errorf("the state is %q, and the log:\n%s", state, log.String())
			}
		})
	}
}

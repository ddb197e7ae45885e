package app

import (
	"context"
	"fmt"
	"time"

	"skein/consensus"
)

const (
	// startStallTimeout is how long the start of `skein dev` may make no progress.
	startStallTimeout = 30 * time.Second
	// progressInterval is the time between two reports of a slow start. They are warnings, because `skein dev` logs nothing
	// less by default.
	progressInterval = 3 * time.Second
)

// startingNode is a consensus.Startup.
type startingNode interface {
	WaitServing(context.Context) error
	Progress() consensus.StartProgress
}

// awaitStart waits until a standalone node serves, however long that takes. Meanwhile it reports the progress in the log
// and at /readyz. It gives up after stall without any, unless stall is 0.
func (p *process) awaitStart(ctx context.Context, node startingNode, stall time.Duration) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	serving := make(chan error, 1)
	go func() { serving <- node.WaitServing(ctx) }()
	ticker := time.NewTicker(progressInterval)
	defer ticker.Stop()
	var last consensus.StartProgress
	for stalled := time.Duration(0); ; {
		select {
		case err := <-serving:
			return err
		case <-ticker.C:
		}
		now := node.Progress()
		if stalled += progressInterval; now != last { // Counting ticks leaves out the time in which the machine was suspended.
			last, stalled = now, 0
		}
		state := fmt.Errorf("%w: %d of %d tablets are ready", errStarting, now.Ready, now.Replicas)
		p.setReady(func() error { return state })
		p.logger.Warn("still starting", "ready_tablets", now.Ready, "tablets", now.Replicas)
		if stall > 0 && stalled >= stall {
			cancel(fmt.Errorf("the start has made no progress for %v, with %d of %d tablets ready", stall, now.Ready, now.Replicas))
		}
	}
}

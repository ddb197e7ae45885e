package main

import (
	"context"
	"fmt"
	"time"
)

const (
	startTarget       = 3
	idlePercentTarget = 5
	idleMiBTarget     = 500
)

func (r *run) starts(ctx context.Context) error {
	return r.compare("start to the first row", r.small, startTarget, min(r.turns, 3), func(s *server) (cost, error) {
		if err := s.stop(); err != nil {
			return cost{}, err
		}
		began := time.Now()
		if err := s.start(ctx, "SELECT id FROM "+probed); err != nil {
			return cost{}, err
		}
		c := cost{elapsed: time.Since(began)}
		return c, s.awaitQuiet(ctx, r.settle)
	})
}

// awaitQuiet keeps the background work of a start out of the next measurement, for at most a time.
func (s *server) awaitQuiet(ctx context.Context, limit time.Duration) error {
	for began := time.Now(); time.Since(began) < limit; {
		if c, err := s.timed(1, func() error { return sleep(ctx, time.Second/2) }); err != nil || c.cpu < c.elapsed/5 {
			return err
		}
	}
	return nil
}

func (r *run) idling(ctx context.Context) error {
	if err := sleep(ctx, r.settle); err != nil {
		return err
	}
	before := r.large.usage()
	if err := sleep(ctx, r.idle); err != nil {
		return err
	}
	for i, now := range r.large.usage() {
		percent, mib := 100*float64(now.Processor-before[i].Processor)/float64(r.idle), now.Memory>>20
		fmt.Printf("%-34s %9.1f %% of a core, target %d %s; %d MiB resident, target %d %s\n", "idle skein "+r.large.commands[i][1],
			percent, idlePercentTarget, verdict(percent <= idlePercentTarget), mib, idleMiBTarget, verdict(mib <= idleMiBTarget))
	}
	return nil
}

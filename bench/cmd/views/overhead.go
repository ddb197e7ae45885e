package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"skein/bench/internal/figures"
)

const (
	writerTurns = 3
	idleViews   = 20
	// settling lets the work that follows a load or a CREATE end.
	settling = 3 * time.Second
)

// measureWriters compares the rate of updates with and without a view of their table.
func measureWriters(ctx context.Context, s server, o options, out *figures.List) error {
	t, err := loadSales(ctx, s, o.rows/10)
	if err != nil {
		return err
	}
	if _, _, err := s.client.Drain(ctx, t.report()); err != nil { // The first turn gets a warm cache too.
		return err
	}
	var without, with []float64
	for range writerTurns {
		alone, err := updateRate(ctx, s, t, o)
		if err != nil {
			return err
		}
		if err := s.exec(ctx, t.createView("live", scheduled(1))); err != nil {
			return err
		}
		viewed, err := updateRate(ctx, s, t, o)
		if err != nil {
			return err
		}
		if err := eventually(ctx, func() error { return s.same(ctx, "SELECT * FROM live", t.report()) }); err != nil {
			return err
		}
		if err := s.exec(ctx, "DROP MATERIALIZED VIEW live"); err != nil {
			return err
		}
		without, with = append(without, alone), append(with, viewed)
	}
	out.Add(median(without), "updates a second without a view")
	out.Add(median(with), "updates a second with a view")
	out.Add(median(with)/median(without), "rate, with / without")
	return nil
}

// updateRate runs one turn. Each client has its own rows, so that none waits for another.
func updateRate(ctx context.Context, s server, t *sales, o options) (float64, error) {
	var clients sync.WaitGroup
	var updates atomic.Int64
	began, errs := time.Now(), make([]error, o.clients)
	for c := range errs {
		clients.Go(func() {
			for errs[c] == nil && time.Since(began) < time.Duration(o.seconds)*time.Second/4 {
				key := 2 * (rand.IntN(t.rows/o.clients)*o.clients + c)
				var rows int64
				rows, errs[c] = s.client.Update(ctx, fmt.Sprintf("UPDATE %s SET quantity = quantity + 1 WHERE id = %d", t.name, key))
				updates.Add(rows)
			}
		})
	}
	clients.Wait()
	return float64(updates.Load()) / time.Since(began).Seconds(), errors.Join(errs...)
}

// measureIdle measures the CPU time that scheduled views take while their tables do not change.
func measureIdle(ctx context.Context, s server, o options, out *figures.List) error {
	t, err := loadSales(ctx, s, 100_000)
	if err != nil {
		return err
	}
	for _, views := range []int{0, idleViews} {
		for i := range views {
			if err := s.exec(ctx, t.createView(fmt.Sprintf("idle_%d", i), scheduled(1))); err != nil {
				return err
			}
		}
		if err := sleep(ctx, settling); err != nil {
			return err
		}
		began, before := time.Now(), s.process.ProcessorTime()
		if err := sleep(ctx, time.Duration(o.seconds)*time.Second/2); err != nil {
			return err
		}
		out.Add(100*(s.process.ProcessorTime()-before).Seconds()/time.Since(began).Seconds(), "%d views: CPU, %% of a core", views)
	}
	// A scheduler that has stopped would be cheap too.
	if err := t.change(ctx, s, 3); err != nil {
		return err
	}
	return eventually(ctx, func() error { return s.same(ctx, "SELECT * FROM idle_0", t.report()) })
}

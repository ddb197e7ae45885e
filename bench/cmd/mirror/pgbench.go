package main

import (
	"context"
	"errors"
	"slices"

	"skein/bench/internal/mirrorrig"
)

const (
	mostLagMillis    = 2000
	mostMemoryGrowth = 1.25

	pgbenchChecksum = `SELECT concat_ws(' ', (SELECT sum(abalance::bigint * (aid % 1000)) FROM pgbench_accounts), (SELECT sum(tbalance) FROM pgbench_tellers),
		(SELECT sum(bbalance) FROM pgbench_branches), count(*), sum(delta)) FROM pgbench_history`
)

// measurePgbench measures the lag under pgbench at full speed, and then two large transactions on its accounts.
func measurePgbench(ctx context.Context, r *rig) error {
	if err := r.InitPgbench(ctx, r.scale); err != nil {
		return err
	}
	return r.withMirror(ctx, "public", mirrorrig.PgbenchTables, func(m *mirror) error {
		if err := m.measureLag(ctx); err != nil {
			return err
		}
		err := m.measureUpdates(ctx, []int{r.scale * 25_000, r.scale * 100_000}, "UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid <= %d")
		if err != nil {
			return err
		}
		return r.Compare(ctx, pgbenchChecksum)
	})
}

func (m *mirror) measureLag(ctx context.Context) error {
	var tps float64
	done := make(chan error, 1)
	go func() {
		var err error
		tps, err = m.RunPgbench(ctx, m.clients, m.seconds)
		done <- err
	}()
	first := len(m.lags)
	m.memory = nil
	err := m.until(ctx, func() (bool, error) {
		err := m.mark(ctx)
		if err == nil {
			err = m.observe(ctx)
		}
		return len(done) > 0, err
	})
	if err := errors.Join(err, <-done); err != nil {
		return err
	}
	half := (len(m.memory) + 1) / 2
	early, late := slices.Max(m.memory[:half]), slices.Max(m.memory[half-1:])
	if err := m.catchUp(ctx); err != nil {
		return err
	}
	lags := slices.Sorted(slices.Values(m.lags[first:]))
	lag := func(percent int) float64 { return lags[(len(lags)-1)*percent/100].Seconds() * 1000 }
	m.figures.Add(tps, "transactions a second")
	m.figures.Add(lag(50), "lag at p50, ms")
	m.figures.AddWithGoal(lag(95), mostLagMillis, "lag at p95, ms")
	m.figures.Add(lag(100), "greatest lag, ms")
	m.figures.Add(late, "mirror's memory in the second half, MiB")
	m.figures.AddWithGoal(late/early, mostMemoryGrowth, "mirror's memory, second half / first")
	return nil
}

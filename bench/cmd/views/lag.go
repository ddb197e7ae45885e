package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"sync"
	"time"

	"skein/bench/internal/figures"
	"skein/bench/internal/mirrorrig"
)

const (
	mostLagMillis = 3000

	balances    = "SELECT bid, count(*) AS accounts, sum(abalance) AS balance FROM pgbench_accounts GROUP BY bid"
	allBalances = "SELECT string_agg(concat_ws(' ', bid, accounts, balance), ', ' ORDER BY bid) FROM balances"
)

// measureLag measures how far a view of a mirrored table is behind PostgreSQL. pgbench never uses
// account 0 or branch 0, so that branch's balance in the view counts the markers that have arrived.
func measureLag(ctx context.Context, o options, out *figures.List) error {
	return mirrorrig.Run(ctx, o.binary, o.pgBin, func(r *mirrorrig.Rig) error {
		if err := r.InitPgbench(ctx, o.scale); err != nil {
			return err
		}
		if err := r.Exec(ctx, "INSERT INTO pgbench_accounts VALUES (0, 0, 0, ''); CREATE VIEW balances AS %s", balances); err != nil {
			return err
		}
		ctx, cancel := context.WithCancelCause(ctx)
		var mirror sync.WaitGroup
		defer func() { cancel(nil); mirror.Wait() }()
		mirror.Go(func() {
			log, err := exec.CommandContext(ctx, o.binary, "mirror", r.Postgres.URL, "--addr", r.Server.Address, "--schema", "public", "--tables", mirrorrig.PgbenchTables).CombinedOutput()
			cancel(errors.Join(fmt.Errorf("the mirror has ended:\n%s", bytes.TrimSpace(log)), err))
		})
		for _, every := range []int{1, 2} {
			if err := measureLagOfView(ctx, r, o, every, out); err != nil {
				return errors.Join(err, context.Cause(ctx))
			}
		}
		return nil
	})
}

func measureLagOfView(ctx context.Context, r *mirrorrig.Rig, o options, every int, out *figures.List) error {
	if err := r.Exec(ctx, "UPDATE pgbench_accounts SET abalance = 0 WHERE aid = 0"); err != nil {
		return err
	}
	if err := eventually(ctx, func() error { return r.Compare(ctx, "SELECT abalance::text FROM pgbench_accounts WHERE aid = 0") }); err != nil {
		return err
	}
	if err := r.Target.Exec(ctx, "CREATE MATERIALIZED VIEW balances "+scheduled(every)+" AS "+balances); err != nil {
		return err
	}
	tps, lags, err := lagsUnderPgbench(ctx, r, o)
	if err != nil {
		return err
	}
	out.Add(tps, "every %d s: transactions a second", every)
	out.Add(median(lags), "every %d s: lag at p50, ms", every)
	out.AddWithGoal(percentile(lags, 95), mostLagMillis, "every %d s: lag at p95, ms", every)
	out.Add(percentile(lags, 100), "every %d s: greatest lag, ms", every)
	if err := r.Compare(ctx, allBalances); err != nil {
		return err
	}
	return r.Target.Exec(ctx, "DROP MATERIALIZED VIEW balances")
}

// lagsUnderPgbench returns pgbench's rate, and each marker's lag in milliseconds. The markers do not wait for
// Skein, so a stall there counts in full. The last one follows all of pgbench's commits.
func lagsUnderPgbench(ctx context.Context, r *mirrorrig.Rig, o options) (tps float64, lags []float64, err error) {
	var written, seen []time.Time
	loaded, marked := make(chan error, 1), make(chan error, 1)
	go func() {
		var err error
		tps, err = r.RunPgbench(ctx, o.clients, o.seconds)
		loaded <- err
	}()
	go func() {
		var err error
		for last := false; !last && err == nil; {
			last, written = len(loaded) > 0, append(written, time.Now())
			err = errors.Join(r.Exec(ctx, "UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid = 0"), sleep(ctx, pace))
		}
		marked <- err
	}()
	observe := func() error {
		text, err := r.Ask(ctx, "SELECT balance::text FROM balances WHERE bid = 0")
		if err != nil {
			return err
		}
		n, err := strconv.Atoi(text)
		for len(seen) < n {
			seen = append(seen, time.Now())
		}
		return errors.Join(err, sleep(ctx, pace))
	}
	for err == nil && len(marked) == 0 {
		err = observe()
	}
	err = errors.Join(err, <-marked, <-loaded)
	for began := time.Now(); err == nil && len(seen) < len(written) && time.Since(began) < patience; {
		err = observe()
	}
	if err != nil {
		return 0, nil, err
	}
	if len(seen) != len(written) {
		return 0, nil, fmt.Errorf("the view shows %d of %d markers", len(seen), len(written))
	}
	for i := range written {
		lags = append(lags, millis(seen[i].Sub(written[i])))
	}
	return tps, lags, nil
}

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	enduranceParts = 5
	leastFinalRate = 0.9 // as a ratio to a fresh server's
	mostScanTime   = 1.3 // as a ratio to a fresh table's
	scanRounds     = 21
	// scanQuery sums an expression of each row, which zone maps cannot answer.
	scanQuery = "SELECT count(*), sum((aid + bid + abalance) % 7) FROM pgbench_accounts"
)

// pgbenchEndurance runs pgbench's transaction on one node for a long time, and then compares that node with a fresh one.
func pgbenchEndurance(ctx context.Context, o *options, s *server) error {
	used := &bank{name: "Used server", url: s.url}
	if err := used.load(ctx, o); err != nil {
		return err
	}
	seconds := int(o.endurance.Seconds()) / enduranceParts
	fmt.Printf("%-20s %10s %14s\n", "pgbench on one node", "per second", "resident, MiB")
	for i := range enduranceParts {
		part, err := used.run(ctx, o, transactionScript, seconds)
		if err != nil {
			return err
		}
		fmt.Printf("%-20s %10.0f %14d\n", fmt.Sprintf("%d to %d s", i*seconds, (i+1)*seconds), part.rate, s.Memory()>>20)
	}
	return o.withServer(ctx, func(second *server) error {
		fresh := &bank{name: "Fresh server", url: second.url}
		if err := fresh.load(ctx, o); err != nil {
			return err
		}
		if err := compareScans(ctx, used, fresh); err != nil { // This precedes the turns, which update the fresh table.
			return err
		}
		all, err := takeTurns(ctx, o, transactionScript, used, fresh)
		if err != nil {
			return err
		}
		ratio := medianRatio(all[0].rates, all[1].rates)
		fmt.Printf("Final rate: %.0f a second, fresh %.0f, ratio %.2f. Target, at least %v: %s\n",
			median(all[0].rates), median(all[1].rates), ratio, leastFinalRate, verdict(ratio >= leastFinalRate))
		defer fmt.Println()
		return errors.Join(used.check(ctx), fresh.check(ctx))
	})
}

// compareScans scans the accounts of both servers in turns, and prints the median times.
func compareScans(ctx context.Context, used, fresh *bank) (err error) {
	var conns [2]*pgx.Conn
	for i, b := range []*bank{used, fresh} {
		if conns[i], err = pgx.Connect(ctx, b.url); err != nil {
			return err
		}
		defer conns[i].Close(ctx)
	}
	var ms [2][]float64
	for range scanRounds {
		for i, conn := range conns {
			var rows int64
			began := time.Now()
			if err := conn.QueryRow(ctx, scanQuery).Scan(&rows, nil); err != nil {
				return err
			}
			ms[i] = append(ms[i], time.Since(began).Seconds()*1000)
			if rows != pgbenchAccounts {
				return fmt.Errorf("%d accounts instead of %d", rows, pgbenchAccounts)
			}
		}
	}
	ratio := medianRatio(ms[0], ms[1])
	fmt.Printf("Scan of the accounts: %.1f ms, fresh %.1f ms, ratio %.2f. Target, at most %v: %s\n",
		median(ms[0]), median(ms[1]), ratio, mostScanTime, verdict(ratio <= mostScanTime))
	return nil
}

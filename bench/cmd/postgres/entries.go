package main

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"skein/bench/internal/skeinproc"
)

const (
	entriesSettling    = 250 * time.Millisecond // for the entries that follow a commit's acknowledgement
	serialTransactions = 200
)

// proposedEntries sums the log entries that the workers have proposed, including those of background work.
func proposedEntries(ctx context.Context, workers []string) (total int64, err error) {
	time.Sleep(entriesSettling)
	for _, address := range workers {
		n, err := skeinproc.Metric(ctx, address, "skein_raft_commit_duration_seconds_count")
		if err != nil {
			return 0, err
		}
		total += n
	}
	return total, nil
}

// countEntries returns the number of log entries that the workers propose during run.
func countEntries(ctx context.Context, workers []string, run func() error) (int64, error) {
	before, err := proposedEntries(ctx, workers)
	if err != nil {
		return 0, err
	}
	if err := run(); err != nil {
		return 0, err
	}
	after, err := proposedEntries(ctx, workers)
	return after - before, err
}

// serialEntries prints the log entries of a one-tablet transaction that inserts with a serial key and reads its own write.
func serialEntries(ctx context.Context, b *bank) error {
	conn, err := pgx.Connect(ctx, b.url)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if _, err := conn.Exec(ctx, "CREATE TABLE jobs (id bigserial PRIMARY KEY, v bigint) WITH (tablets = 1)"); err != nil {
		return err
	}
	entries, err := countEntries(ctx, b.workers, func() error {
		for v := range int64(serialTransactions) {
			if err := pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error { return insertAndRead(ctx, tx, v) }); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	fmt.Printf("%s: %.2f log entries to insert with a serial key, read the row and commit\n", b.name, float64(entries)/serialTransactions)
	return nil
}

func insertAndRead(ctx context.Context, tx pgx.Tx, want int64) error {
	var id, got int64
	if err := tx.QueryRow(ctx, "INSERT INTO jobs (v) VALUES ($1) RETURNING id", want).Scan(&id); err != nil {
		return err
	}
	if err := tx.QueryRow(ctx, "SELECT v FROM jobs WHERE id = $1", id).Scan(&got); err != nil || got == want {
		return err
	}
	return fmt.Errorf("read %d instead of %d", got, want)
}

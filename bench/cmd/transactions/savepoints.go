package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	savepoints      = 8000
	savepointSample = 500 // updates at each end of the transaction
	savepointTarget = 2.0 // for the cost of the last updates to that of the first
)

// measureSavepoints runs transactions that set a savepoint before each update. It compares the mean
// time of a savepoint with its update at their end and at their start.
func measureSavepoints(ctx context.Context, o *options) (err error) {
	two := *o
	two.clients = 2
	s, err := startServer(ctx, &two, o.skein, 1)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.stop()) }()
	fmt.Printf("\n%-30s %9s %9s %7s  %s\n", fmt.Sprint(savepoints, " savepoints"), "last ms", "first ms", "ratio", "target")
	for _, rows := range []int{1, savepoints / 8, savepoints} {
		took, err := updateBehindSavepoints(ctx, s.clients, rows)
		if err != nil {
			return fmt.Errorf("savepoints over %d rows: %w", rows, err)
		}
		last, first := took[0].Seconds()*1000/savepointSample, took[1].Seconds()*1000/savepointSample
		fmt.Printf("%-30s %9.2f %9.2f %7.2f  %.2f %s\n", fmt.Sprintf("updates of %d rows", rows), last, first, last/first,
			savepointTarget, map[bool]string{true: "met", false: "MISSED"}[last/first <= savepointTarget])
	}
	return s.verify(ctx)
}

// updateBehindSavepoints commits a long and a short transaction, which each cycle through some rows
// of one tablet. The short one takes turns with the end of the long one, so that both meet the same
// load. The result has the time that each has spent in those turns.
func updateBehindSavepoints(ctx context.Context, clients []*client, rows int) (took [2]time.Duration, err error) {
	both := func(statement string) error {
		return errors.Join(clients[0].Exec(ctx, statement), clients[1].Exec(ctx, statement))
	}
	if err := both("BEGIN"); err != nil {
		return took, err
	}
	for i := range savepoints {
		sampled := i >= savepoints-savepointSample
		for tablet, c := range clients {
			if tablet == 1 && !sampled {
				continue
			}
			began := time.Now()
			if err := c.Exec(ctx, "SAVEPOINT s"); err != nil {
				return took, err
			}
			if err := c.changeOne(ctx, fmt.Sprint("UPDATE accounts SET v = v + 1 WHERE k = ", tablet*tabletRows+i%rows)); err != nil {
				return took, err
			}
			if c.updated++; sampled {
				took[tablet] += time.Since(began)
			}
		}
	}
	return took, both("COMMIT")
}

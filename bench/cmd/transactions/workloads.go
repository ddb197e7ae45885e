package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/bench/internal/skeinproc"
)

// batchUpdates is the number of parameter sets of one executemany.
const batchUpdates = 500

// client is a session. It updates only its own rows, so that no statement waits for a lock.
type client struct {
	*skeinproc.Client
	id, of            int
	random            *rand.Rand
	updated, inserted int // acknowledged rows
}

// workload runs one operation.
type workload func(context.Context, *client) error

// rate runs a side's workload for a time, at least once on each client, and returns the
// operations per second.
func (s side) rate(ctx context.Context, turn time.Duration) (float64, error) {
	var done atomic.Int64
	all, ctx := errgroup.WithContext(ctx)
	began := time.Now()
	for _, c := range s.server.clients[:s.clients] {
		all.Go(func() error {
			for first := true; first || time.Since(began) < turn; first = false {
				if err := s.work(ctx, c); err != nil {
					return err
				}
				done.Add(1)
			}
			return nil
		})
	}
	err := all.Wait()
	return float64(done.Load()) / time.Since(began).Seconds(), err
}

// key returns one of the client's keys in tablet 0 or 1.
func (c *client) key(tablet int) int {
	return tablet*tabletRows + c.random.IntN(tabletRows/c.of)*c.of + c.id
}

func (c *client) changeOne(ctx context.Context, statement string) error {
	n, err := c.Update(ctx, statement)
	if err == nil && n != 1 {
		err = fmt.Errorf("%s changed %d rows", statement, n)
	}
	return err
}

func (c *client) increment(ctx context.Context, tablet int) error {
	c.updated++
	return c.changeOne(ctx, fmt.Sprintf("UPDATE accounts SET v = v + 1 WHERE k = %d", c.key(tablet)))
}

func update(ctx context.Context, c *client) error { return c.increment(ctx, c.random.IntN(2)) }

// transaction takes four calls: BEGIN, an update in each tablet, and COMMIT.
func transaction(ctx context.Context, c *client) error {
	if err := c.Exec(ctx, "BEGIN"); err != nil {
		return err
	}
	first := c.random.IntN(2)
	for _, tablet := range [2]int{first, 1 - first} {
		if err := c.increment(ctx, tablet); err != nil {
			return err
		}
	}
	return c.Exec(ctx, "COMMIT")
}

func insert(ctx context.Context, c *client) error {
	c.inserted++
	return c.changeOne(ctx, fmt.Sprintf("INSERT INTO events VALUES (%d, 1)", c.inserted*c.of+c.id))
}

func pointRead(ctx context.Context, c *client) error {
	n, _, err := c.Drain(ctx, fmt.Sprintf("SELECT v FROM accounts WHERE k = %d", c.key(c.random.IntN(2))))
	if err == nil && n != 1 {
		err = fmt.Errorf("a point read returned %d rows", n)
	}
	return err
}

// executeMany updates distinct rows of both tablets. It runs on one client at a time.
func executeMany(ctx context.Context, c *client) error {
	const stride = 2 * tabletRows / batchUpdates
	keys := make([]int64, batchUpdates)
	for i := range keys {
		keys[i] = int64(i*stride + c.random.IntN(stride))
	}
	c.updated += batchUpdates
	n, err := c.ExecuteMany(ctx, "UPDATE accounts SET v = v + 1 WHERE k = $1", keys)
	if err == nil && n != batchUpdates {
		err = fmt.Errorf("executemany changed %d rows, want %d", n, batchUpdates)
	}
	return err
}

package main

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/bench/internal/skeinproc"
	"skein/internal/testing/compare"
)

const (
	workers = 3
	// patience bounds each wait for a state.
	patience = 15 * time.Minute
)

// side is a cluster with the table, and its bucket.
type side struct {
	cold    bool // the table has cold_after
	bucket  *bucket
	cluster *skeinproc.Cluster
	client  *skeinproc.Client
}

// sides are the side without cold_after, and the one with it.
type sides [2]*side

// withSides starts both sides with an empty table and some workers left to start, calls use, and removes them.
func withSides(ctx context.Context, o *options, keyed bool, spares int, env []string, use func(sides) error) (err error) {
	both := sides{{}, {cold: true}}
	for _, s := range both {
		var dir string
		if dir, err = os.MkdirTemp(o.scratch, "skein-cold-"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
		s.bucket, err = startBucket(o.delay)
		if err != nil {
			return err
		}
		defer s.bucket.server.Close()
		s.cluster, err = skeinproc.StartClusterWithEnv(ctx, o.binary, dir, workers, spares, append(s.bucket.env(), env...)...)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, s.cluster.Stop()) }()
		s.client, err = skeinproc.Dial(s.cluster.Address)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, s.client.Close()) }()
		if err := s.set(ctx, "query_history_retention", "0"); err != nil {
			return err
		}
		if err := s.client.Exec(ctx, createEvents(keyed, s.cold)); err != nil {
			return err
		}
	}
	return use(both)
}

// each runs a function for both sides at the same time.
func (both sides) each(ctx context.Context, run func(ctx context.Context, i int, s *side) error) error {
	group, ctx := errgroup.WithContext(ctx)
	for i, s := range both {
		group.Go(func() error { return run(ctx, i, s) })
	}
	return group.Wait()
}

// query runs a query on one side after the other, and returns the seconds of each. It fails if their rows differ.
func (both sides) query(ctx context.Context, text string) (seconds [2]float64, _ error) {
	var rows [2]compare.Rows
	for i, s := range both {
		result, took, err := s.client.Query(ctx, text)
		if err != nil {
			return seconds, fmt.Errorf("%s: %w", text, err)
		}
		rows[i], seconds[i] = result, took.Seconds()
	}
	if len(rows[0]) == 0 {
		return seconds, fmt.Errorf("%s: there are no rows to compare; raise --rows", text)
	}
	if difference := compare.Difference(rows[1], rows[0], nil); difference != "" {
		return seconds, fmt.Errorf("%s: the cold rows differ from the local ones: %s", text, difference)
	}
	return seconds, nil
}

func (s *side) set(ctx context.Context, name, value string) error {
	return s.client.Exec(ctx, fmt.Sprintf("CALL skein.set_setting('%s', '%s')", name, value))
}

// number returns the one integer of a query.
func (s *side) number(ctx context.Context, query string) (float64, error) {
	rows, _, err := s.client.Query(ctx, query)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", query, err)
	}
	if len(rows) == 1 {
		if n, ok := rows[0][0].(*big.Rat); ok {
			value, _ := n.Float64()
			return value, nil
		}
	}
	return 0, fmt.Errorf("%s: got %v, want one integer", query, rows)
}

// metric returns the sum of a metric over the first three workers.
func (s *side) metric(ctx context.Context, name string) (sum float64, _ error) {
	for _, address := range s.cluster.WorkerMetrics() {
		n, err := skeinproc.Metric(ctx, address, name)
		if err != nil {
			return 0, err
		}
		sum += float64(n)
	}
	return sum, nil
}

// await calls done at an interval until it reports true.
func await(ctx context.Context, what string, every time.Duration, done func() (bool, error)) error {
	for began := time.Now(); time.Since(began) < patience; {
		if err := sleep(ctx, every); err != nil {
			return err
		}
		if ok, err := done(); ok || err != nil {
			return err
		}
	}
	return fmt.Errorf("waited %s for %s", patience, what)
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

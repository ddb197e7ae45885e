package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

const (
	lagGoal       = 2 // seconds at p95
	burstInterval = 20 * time.Millisecond

	createTotals = `CREATE MATERIALIZED VIEW totals WITH (refresh = 'incremental', refresh_every = '1 second') AS
		SELECT shard, kind, count(*) AS events, sum(tenant) AS tenants FROM events GROUP BY shard, kind`
	// A partition's records arrive in order, so its count says which of them the view has.
	slowestPartition = "SELECT min(n)::bigint FROM (SELECT sum(events) AS n FROM totals GROUP BY shard) s"
)

// measureLag produces records at a rate, and measures how long they take to reach a view.
func (r *rig) measureLag(ctx context.Context, s *server, rate float64) error {
	// One record in each partition shows that the consumer and the view have started.
	if err := errors.Join(s.Exec(ctx, createTotals), r.createTopic(ctx, "live", r.partitions)); err != nil {
		return err
	}
	plan := schedule{bursts: r.seconds * int(time.Second/burstInterval), size: int(rate*burstInterval.Seconds())/r.partitions + 1}
	var lags []float64
	_, err := r.whileConsuming(ctx, s, "live", func(ctx context.Context) error {
		if err := s.await(ctx, "SELECT count(*) FROM totals", func(n int) bool { return n == r.partitions }); err != nil {
			return err
		}
		plan.start = time.Now()
		group, ctx := errgroup.WithContext(ctx)
		group.Go(func() error { return r.produceBursts(ctx, plan) })
		group.Go(func() (err error) {
			lags, err = watchBursts(ctx, s, plan)
			return err
		})
		return group.Wait()
	})
	if err != nil {
		return err
	}
	r.figures.Add(float64(plan.size*r.partitions)/burstInterval.Seconds(), "the producer, records/s")
	r.figures.Add(median(lags), "lag to the view, median, s")
	r.figures.AddWithGoal(percentile(lags, 95), lagGoal, "lag to the view, p95, s")
	r.figures.Add(slices.Max(lags), "lag to the view, worst, s")
	return s.verify(ctx, plan.offset(plan.bursts)*r.partitions)
}

// schedule says when the producer sends each burst of records.
type schedule struct {
	start  time.Time
	bursts int
	size   int // the records of a burst in each partition
}

func (s schedule) due(burst int) time.Time { return s.start.Add(time.Duration(burst) * burstInterval) }

// offset is where a burst begins in each partition.
func (s schedule) offset(burst int) int { return 1 + burst*s.size }

func (r *rig) produceBursts(ctx context.Context, plan schedule) error {
	sent := kgo.AbortingFirstErrPromise(r.producer)
	for burst := 0; burst < plan.bursts && ctx.Err() == nil; burst++ {
		time.Sleep(time.Until(plan.due(burst)))
		r.produce(ctx, "live", plan.offset(burst)*r.partitions, plan.offset(burst+1)*r.partitions, sent)
	}
	return sent.Err()
}

// watchBursts returns the seconds from when each burst was due until the view had all of it. A late producer thus adds to the lag.
func watchBursts(ctx context.Context, s *server, plan schedule) (lags []float64, _ error) {
	err := s.await(ctx, slowestPartition, func(records int) bool {
		for burst := len(lags); plan.offset(burst+1) <= records; burst++ {
			lags = append(lags, time.Since(plan.due(burst)).Seconds())
		}
		return len(lags) >= plan.bursts
	})
	return lags, err
}

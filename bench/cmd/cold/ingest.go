package main

import (
	"context"
	"time"

	"skein/bench/internal/figures"
)

const (
	batchesPerSecond = 4
	// Workers are idle if together they use less than idleCores for idleTime.
	idleCores, idleTime = 0.15, 3 * time.Second
)

// measureIngest appends the same rows to both sides at the same time, and compares the workers' CPU time until they are idle.
func measureIngest(ctx context.Context, o *options) (list figures.List, _ error) {
	err := withSides(ctx, o, false, 0, nil, func(both sides) error {
		var used, idle [2]float64
		err := both.each(ctx, func(ctx context.Context, i int, s *side) error {
			began, before := time.Now(), s.cluster.ProcessorTime()
			if err := s.ingestSteadily(ctx, o); err != nil {
				return err
			}
			if err := s.awaitCooling(ctx); err != nil {
				return err
			}
			cores, err := s.awaitIdle(ctx, o.quiet)
			used[i], idle[i] = (s.cluster.ProcessorTime() - before).Seconds(), cores*time.Since(began).Seconds()
			return err
		})
		if err != nil {
			return err
		}
		share, err := both[1].number(ctx, "SELECT 100 * cold_bytes / (cold_bytes + local_bytes) FROM skein.tables WHERE table_name = 'events'")
		if err != nil {
			return err
		}
		sorted, err := both[0].number(ctx, "SELECT (100 * sorted_fraction)::bigint FROM skein.tables WHERE table_name = 'events'")
		if err != nil {
			return err
		}
		list.AddWithGoal((used[1]-idle[1])/(used[0]-idle[0]), ingestGoal, "the workers' CPU time beyond that of idling, ratio")
		list.Add(used[1]/used[0], "  with that of idling, ratio")
		list.Add(used[0], "  seconds without cold_after")
		list.Add(used[1], "  seconds with it")
		list.Add(share, "  bytes that have cooled, %%")
		list.Add(sorted, "  local rows that were sorted, %%")
		_, err = both.query(ctx, checksum)
		return err
	})
	return list, err
}

func (s *side) ingestSteadily(ctx context.Context, o *options) error {
	e, began := newEvents(false, o.seconds*o.rate), time.Now()
	for batch := 1; batch <= o.seconds*batchesPerSecond; batch++ {
		if err := e.ingest(ctx, s.client, batch*o.rate/batchesPerSecond-int(e.next)); err != nil {
			return err
		}
		if err := sleep(ctx, time.Until(began.Add(time.Duration(batch)*time.Second/batchesPerSecond))); err != nil {
			return err
		}
	}
	return nil
}

// awaitCooling waits until most bytes of a table with cold_after are in the bucket.
func (s *side) awaitCooling(ctx context.Context) error {
	return await(ctx, "the cooling", time.Second, func() (bool, error) {
		hot, err := s.number(ctx, "SELECT count(*) FROM skein.tables WHERE cold_after IS NOT NULL AND local_bytes > cold_bytes / 2")
		return hot == 0, err
	})
}

// awaitIdle waits for the merges that follow a quiet period. It returns the cores that the workers use then.
func (s *side) awaitIdle(ctx context.Context, quiet time.Duration) (cores float64, _ error) {
	if err := sleep(ctx, quiet); err != nil {
		return 0, err
	}
	err := await(ctx, "the end of compaction", 0, func() (bool, error) {
		backlog, err := s.metric(ctx, "skein_store_compaction_backlog_tablets")
		if err != nil {
			return false, err
		}
		before := s.cluster.ProcessorTime()
		err = sleep(ctx, idleTime)
		cores = (s.cluster.ProcessorTime() - before).Seconds() / idleTime.Seconds()
		return backlog == 0 && cores < idleCores, err
	})
	return cores, err
}

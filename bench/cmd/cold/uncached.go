package main

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"
)

// uncachedRuns bounds the runs that each need a restart.
const uncachedRuns = 3

// measureUncached runs one tenant's month and then a scan, on workers that have just started with empty caches.
func measureUncached(ctx context.Context, o *options, both sides, r *results) error {
	var tenant struct{ chains, requests, delays []float64 }
	var full struct{ chains, local, cold, download, bytes []float64 }
	bucket := both[1].bucket
	// With more memory, the local workers merge further sorted runs. That would take the cores from the cold ones.
	err := both.each(ctx, func(ctx context.Context, _ int, s *side) error {
		if err := s.emptyCaches(ctx); err != nil {
			return err
		}
		_, err := s.awaitIdle(ctx, o.quiet)
		return err
	})
	if err != nil {
		return err
	}
	for run := range min(o.runs, uncachedRuns) {
		if err := both.each(ctx, func(ctx context.Context, _ int, s *side) error { return s.emptyCaches(ctx) }); err != nil {
			return err
		}
		bucket.takeReads()
		seconds, err := both.query(ctx, tenantsMonth(run))
		if err != nil {
			return err
		}
		reads := bucket.takeReads()
		tenant.chains, tenant.requests = append(tenant.chains, float64(longestChain(reads))), append(tenant.requests, float64(len(reads)))
		tenant.delays = append(tenant.delays, seconds[1]/o.delay.Seconds())

		if seconds, err = both.query(ctx, scan); err != nil {
			return err
		}
		reads = bucket.takeReads()
		bytes := 0.0
		for _, read := range reads {
			bytes += float64(read.bytes)
		}
		rate, err := bucket.rate(ctx)
		if err != nil {
			return err
		}
		full.chains, full.bytes = append(full.chains, float64(longestChain(reads))), append(full.bytes, bytes)
		full.local, full.cold = append(full.local, seconds[0]), append(full.cold, seconds[1])
		full.download = append(full.download, max(bytes/rate, o.delay.Seconds()))
	}
	r.list.AddWithGoal(slices.Max(tenant.chains), r.target(chainGoal), "one tenant's month, uncached: most requests in sequence")
	r.list.Add(median(tenant.requests), "  all its requests")
	r.list.Add(median(tenant.delays), "  its time, in delays of %s", o.delay)
	slower := max(median(full.local), median(full.download))
	r.list.AddWithFloor(slower/median(full.cold), r.target(scanFloor), "a scan, uncached: share of the slower rate")
	r.list.Add(1000*median(full.cold), "  its time, ms")
	r.list.Add(1000*median(full.local), "  a local scan's, ms")
	r.list.Add(1000*median(full.download), "  its bytes at the bucket's rate, ms")
	r.list.Add(median(full.chains), "  its requests in sequence")
	r.list.Add(median(full.bytes)/mib, "  its bytes, MiB")
	return nil
}

// emptyCaches restarts the workers without their disk caches. The memory cache gets its default size, which also bounds how far
// a scan reads ahead.
func (s *side) emptyCaches(ctx context.Context) error {
	s.cluster.Setenv("SKEIN_CACHE", "0")
	for worker := 1; worker <= workers; worker++ {
		if err := s.cluster.Kill(worker); err != nil {
			return err
		}
		if err := errors.Join(os.RemoveAll(s.cluster.WorkerPath(worker, "bucket-cache")), s.cluster.Restart(worker)); err != nil {
			return err
		}
	}
	err := await(ctx, "the restarted workers", 200*time.Millisecond, func() (bool, error) {
		for worker := 1; worker <= workers; worker++ {
			if !s.cluster.Ready(ctx, worker) {
				return false, nil
			}
		}
		n, err := s.number(ctx, "SELECT count(*) FROM skein.nodes WHERE local_bytes > 0")
		return n == workers, err
	})
	if err == nil { // This opens the connections, and reads only metadata.
		_, err = s.number(ctx, "SELECT count(*) FROM events")
	}
	return err
}

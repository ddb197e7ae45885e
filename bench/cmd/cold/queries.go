package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
)

const (
	// checksum depends on every value.
	checksum = `SELECT count(*), sum(hashtext(concat_ws('|', customer, seen, client, url, props))) FROM events`
	// scan reads each column with little work, and no metadata can answer it.
	scan = `SELECT sum(customer), count(*) FILTER (WHERE extract(hour FROM seen) = 3), count(*) FILTER (WHERE client < '64.0.0.0'),
sum(length(url)), sum((props->>'cents')::int), sum((props->>'load_ms')::int) FROM events`
)

// tenantsMonth reads all columns of one customer. Each run has another, so that the memory cache does not have its rows.
func tenantsMonth(run int) string {
	return fmt.Sprintf(`SELECT date_trunc('day', seen), count(DISTINCT client), count(DISTINCT url), sum((props->>'cents')::int) FROM events
WHERE customer = %d AND seen >= '2026-04-01Z' AND seen < '2026-05-01Z' GROUP BY 1`, (5+37*run)%customers)
}

var cachedQueries = []struct {
	name string
	text func(run int) string
}{
	{"one tenant's month", tenantsMonth},
	{"a tenant's newest rows", func(run int) string {
		return fmt.Sprintf("SELECT seen, client::text, url, props::text FROM events WHERE customer = %d ORDER BY seen DESC LIMIT 20", (20+37*run)%customers)
	}},
	{"groups of a JSON path", func(int) string {
		return "SELECT props->'device'->>'os', sum((props->>'load_ms')::int) FROM events GROUP BY 1"
	}},
	{"a text search", func(int) string { return "SELECT count(*) FROM events WHERE url LIKE '%newsletter%'" }},
	{"a scan", func(int) string { return scan }},
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

func measureQueries(ctx context.Context, o *options, both sides, r *results) error {
	// A new leader would have an empty disk cache.
	balance := func(on string) error {
		return both.each(ctx, func(ctx context.Context, _ int, s *side) error { return s.set(ctx, "rebalance", on) })
	}
	if err := balance("false"); err != nil {
		return err
	}
	for _, measure := range []func(context.Context, *options, sides, *results) error{measureCached, measureTenant, measureScan} {
		if err := measure(ctx, o, both, r); err != nil {
			return err
		}
	}
	return balance("true")
}

// measureCached runs all queries twice. The first pass fills the disk cache, and the second counts.
func measureCached(ctx context.Context, o *options, both sides, r *results) error {
	var times [][2][]float64
	for range 2 {
		both[1].bucket.takeReads()
		times = make([][2][]float64, len(cachedQueries))
		for run := range o.runs {
			for q, query := range cachedQueries {
				seconds, err := both.query(ctx, query.text(run))
				if err != nil {
					return err
				}
				times[q] = [2][]float64{append(times[q][0], seconds[0]), append(times[q][1], seconds[1])}
			}
		}
	}
	product := 1.0
	for q, query := range cachedQueries {
		ratio := median(times[q][1]) / median(times[q][0])
		product *= ratio
		r.list.Add(ratio, "  from the disk cache: %s, ratio", query.name)
	}
	r.list.AddWithGoal(math.Pow(product, 1/float64(len(cachedQueries))), r.target(cachedGoal),
		"from the disk cache, with a memory cache of only %s: geometric mean", o.cache)
	r.list.Add(float64(len(both[1].bucket.takeReads())), "  requests to the bucket meanwhile")
	return nil
}

// uncached runs a query after it has removed the pages of the disk caches, and returns its reads of the bucket too.
func (both sides) uncached(ctx context.Context, text string) (seconds [2]float64, _ []read, err error) {
	cold := both[1]
	for worker := 1; worker <= workers; worker++ {
		entries, err := filepath.Glob(cold.cluster.WorkerPath(worker, "bucket-cache/*"))
		for _, entry := range entries {
			err = errors.Join(err, os.RemoveAll(entry))
		}
		if err != nil {
			return seconds, nil, err
		}
	}
	cold.bucket.takeReads()
	seconds, err = both.query(ctx, text)
	return seconds, cold.bucket.takeReads(), err
}

func measureTenant(ctx context.Context, o *options, both sides, r *results) error {
	var chains, requests, delays []float64
	for run := range o.runs {
		seconds, reads, err := both.uncached(ctx, tenantsMonth(o.runs+run))
		if err != nil {
			return err
		}
		chains, requests = append(chains, float64(longestChain(reads))), append(requests, float64(len(reads)))
		delays = append(delays, seconds[1]/o.delay.Seconds())
	}
	r.list.AddWithGoal(slices.Max(chains), r.target(chainGoal), "one tenant's month, uncached: most requests in sequence")
	r.list.Add(median(requests), "  all its requests")
	r.list.Add(median(delays), "  its time, in delays of %s", o.delay)
	return nil
}

func measureScan(ctx context.Context, o *options, both sides, r *results) error {
	var local, cold, download, fetched, chains []float64
	for range o.runs {
		seconds, reads, err := both.uncached(ctx, scan)
		if err != nil {
			return err
		}
		rate, err := both[1].bucket.rate(ctx)
		if err != nil {
			return err
		}
		bytes := 0.0
		for _, read := range reads {
			bytes += float64(read.bytes)
		}
		local, cold = append(local, seconds[0]), append(cold, seconds[1])
		chains = append(chains, float64(longestChain(reads)))
		download, fetched = append(download, bytes/rate), append(fetched, bytes)
	}
	r.list.AddWithFloor(max(median(local), median(download))/median(cold), r.target(scanFloor), "a scan, uncached: share of the slower rate")
	r.list.Add(1000*median(cold), "  its time, ms")
	r.list.Add(1000*median(local), "  a local scan's, ms")
	r.list.Add(1000*median(download), "  its bytes at the bucket's rate, ms")
	r.list.Add(median(chains), "  its requests in sequence")
	r.list.Add(median(fetched)/mib, "  its bytes, MiB")
	return nil
}

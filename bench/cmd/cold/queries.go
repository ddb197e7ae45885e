package main

import (
	"context"
	"fmt"
	"math"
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
	if err := measureCached(ctx, o, both, r); err != nil {
		return err
	}
	if err := measureUncached(ctx, o, both, r); err != nil {
		return err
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

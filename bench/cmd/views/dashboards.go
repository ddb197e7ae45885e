package main

import (
	"context"
	"fmt"
	"time"

	"skein/bench/internal/figures"
)

const (
	mostTimesFull = 1.5
	// fixedMillis is allowed for the planning and the commit of any refresh.
	fixedMillis = 20
)

// panels are the usual queries of a dashboard.
var panels = []struct{ name, query string }{
	{"period", "SELECT device, count(*), sum(value) FROM readings WHERE at > now() - interval '20 days' GROUP BY 1"},
	{"top", "SELECT visitor, sum(value) FROM readings GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10"},
	{"shares", "SELECT device, 100 * sum(value) / sum(sum(value)) OVER () AS share, rank() OVER (ORDER BY sum(value)) FROM readings GROUP BY 1"},
	{"latest", "SELECT DISTINCT ON (device) * FROM readings ORDER BY device, at DESC"},
	{"extremes", "SELECT device, sum(value), min(at), max(at), arg_max(value, at) FROM readings GROUP BY 1"},
	{"ranges", "SELECT device, min(value), max(value), avg(value / 7::float8) FROM readings GROUP BY 1"},
	{"visitors", "SELECT device, count(*) AS readings, count(DISTINCT visitor) FROM readings GROUP BY 1"},
	{"medians", "SELECT device, median(value) FROM readings GROUP BY 1"},
}

// measureDashboards compares each panel's refresh with that of a view which is refreshed in full, after changes of several kinds.
func measureDashboards(ctx context.Context, s server, o options, out *figures.List) error {
	rows := o.rows / 10
	start := time.Now().AddDate(0, 0, -30).Format(time.RFC3339)
	insert := func(first, count int) string {
		return fmt.Sprintf(`INSERT INTO readings SELECT i, '%s'::timestamptz + i * (interval '25 days' / %d), i %% 20, i %% 977, i * 7919 %% 5003
			FROM generate_series(%d::bigint, %d) g(i)`, start, rows, first, first+count-1)
	}
	setup := []string{"CREATE TABLE readings (id bigint, at timestamptz, device int, value int, visitor int)", insert(0, rows)}
	for _, p := range panels {
		setup = append(setup, fmt.Sprintf("CREATE MATERIALIZED VIEW %s %s AS %s", p.name, incremental, p.query),
			fmt.Sprintf("CREATE MATERIALIZED VIEW %s_full WITH (refresh_every = '1 day') AS %s", p.name, p.query))
	}
	if err := s.exec(ctx, setup...); err != nil {
		return err
	}
	for _, change := range []struct{ name, statement string }{
		{"few inserts", insert(rows, o.changes)},
		{"few updates", fmt.Sprintf("UPDATE readings SET value = value + 1 WHERE id BETWEEN %d AND %d", rows/2, rows/2+o.changes)},
		{"extremes deleted", fmt.Sprintf("DELETE FROM readings WHERE id < 20 OR id >= %d", rows)},
		{"10% inserted", insert(rows, rows/10)},
		{"10% updated", "UPDATE readings SET value = value + 1 WHERE visitor % 10 = 0"},
		{"few inserts after many", insert(2*rows, o.changes)},
		{"few inserts again", insert(3*rows, o.changes)},
	} {
		if err := s.exec(ctx, change.statement); err != nil {
			return err
		}
		for _, p := range panels {
			if err := measurePanel(ctx, s, p.name, change.name, out); err != nil {
				return err
			}
		}
	}
	return nil
}

func measurePanel(ctx context.Context, s server, view, change string, out *figures.List) error {
	var times []float64
	for _, name := range []string{view + "_full", view} {
		began := time.Now()
		if err := s.exec(ctx, "REFRESH MATERIALIZED VIEW "+name); err != nil {
			return err
		}
		times = append(times, millis(time.Since(began)))
	}
	out.Add(times[0], "%s, %s: full refresh, ms", view, change)
	out.AddWithGoal(times[1], mostTimesFull*times[0]+fixedMillis, "%s, %s: refresh, ms", view, change)
	if view == "period" { // The two views are at different times.
		return nil
	}
	return s.same(ctx, "SELECT * FROM "+view, "SELECT * FROM "+view+"_full")
}

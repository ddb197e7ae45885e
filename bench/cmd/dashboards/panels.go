package main

import (
	"fmt"
	"strings"
)

// panel is a query in which PERIOD stands for the condition on the time.
type panel string

func (p panel) with(condition string) string {
	return strings.Replace(string(p), "PERIOD", condition, 1)
}

const (
	fromEvents = " FROM events WHERE PERIOD"
	fromJoin   = " FROM events JOIN tenants USING (tenant) WHERE PERIOD"
)

var plainPanels = []panel{
	"SELECT count(*), avg(ms), sum(bytes)" + fromEvents,
	"SELECT date_trunc('hour', ts), count(*), avg(ms)" + fromEvents + " GROUP BY 1",
	"SELECT date_trunc('day', ts), status, count(*)" + fromEvents + " GROUP BY 1, 2",
	"SELECT date_trunc('hour', ts), count(*) FILTER (WHERE status >= 500) * 1.0 / count(*)" + fromEvents + " GROUP BY 1",
	"SELECT country, count(*), avg(ms), max(ms)" + fromEvents + " GROUP BY 1",
	"SELECT url, count(*)" + fromEvents + " GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10",
	"SELECT tenant, sum(bytes)" + fromEvents + " AND status = 200 GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 20",
	"SELECT date_trunc('day', ts), count(DISTINCT country)" + fromEvents + " GROUP BY 1",
	"SELECT date_trunc('day', ts), approx_count_distinct(visitor)" + fromEvents + " GROUP BY 1",
	"SELECT ms / 100, count(*)" + fromEvents + " AND url LIKE '/p/1%' GROUP BY 1",
}

var joinedPanels = []panel{
	"SELECT plan, count(*), avg(ms)" + fromJoin + " GROUP BY 1",
	"SELECT date_trunc('day', ts), plan, count(*), sum(bytes)" + fromJoin + " GROUP BY 1, 2",
	"SELECT date_trunc('hour', ts), count(*), avg(ms)" + fromJoin + " AND plan = 'plan 1' GROUP BY 1",
	"SELECT name, count(*)" + fromJoin + " AND status >= 500 GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10",
	"SELECT region, country, count(*)" + fromJoin + " GROUP BY 1, 2",
	"SELECT region, sum(bytes * price)" + fromJoin + " GROUP BY 1",
	"SELECT plan, count(*) FILTER (WHERE ms > promised_ms), count(*)" + fromJoin + " GROUP BY 1",
	"SELECT url, avg(ms)" + fromJoin + " AND region = 'region 2' GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10",
	"SELECT plan, approx_count_distinct(visitor)" + fromJoin + " GROUP BY 1",
	"SELECT date_trunc('day', ts), region, stddev(ms)" + fromJoin + " GROUP BY 1, 2",
}

const (
	createEvents  = "CREATE TABLE events (tenant int, ts timestamptz NOT NULL, visitor bigint, country text, url text, status int, ms int, bytes int)"
	createTenants = `CREATE TABLE tenants AS SELECT i::int AS tenant, 'tenant ' || i AS name, 'plan ' || i % 4 AS plan,
		'region ' || i % 7 AS region, (1 + i % 5)::int AS price, (500 + i % 3 * 500)::int AS promised_ms FROM range(1000) r(i)`
)

// insertEvents returns the statement that adds the rows [first, end), whose time is an expression of their number i.
// Tenants, countries and pages are skewed.
func insertEvents(first, end int, time string) string {
	return fmt.Sprintf(`INSERT INTO events SELECT (h %% 1000) * (h / 1000 %% 1000) / 1000, %s, h / 7 %% 1000000,
		'country ' || (h / 11 %% 40) * (h / 13 %% 40) / 40, '/p/' || (h / 17 %% 5000) * (h / 19 %% 5000) / 5000,
		CASE h / 23 %% 50 WHEN 0 THEN 500 WHEN 1 THEN 404 WHEN 2 THEN 304 ELSE 200 END, h / 29 %% 2000, h / 31 %% 50000
		FROM (SELECT i, abs(hashtext(i::text)::bigint) AS h FROM range(%d, %d) r(i)) numbered`, time, first, end)
}

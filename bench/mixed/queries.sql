-- above_average
SELECT count(*), sum(value) FROM (SELECT value, avg(value) OVER (PARTITION BY device) AS mean FROM readings) r WHERE value > mean + 20;
-- share_of_total
SELECT currency, max(share) FROM (SELECT currency, amount::FLOAT8 / sum(amount) OVER (PARTITION BY currency)::FLOAT8 AS share FROM ledger) l GROUP BY currency;
-- running_total
SELECT max(total), min(total) FROM (SELECT sum(amount) OVER (ORDER BY entry_id) AS total FROM ledger) l;
-- overdrawn
SELECT count(DISTINCT account) FROM (SELECT account, sum(amount) OVER (PARTITION BY account ORDER BY entry_id) AS balance FROM ledger) l WHERE balance < -3000;
-- jumps
SELECT count(*) FROM (SELECT value - lag(value) OVER (PARTITION BY device ORDER BY ts) AS step FROM readings WHERE metric = 'temp') r WHERE step > 80.005;
-- moving_average
SELECT max(smooth) FROM (SELECT avg(value) OVER (PARTITION BY device ORDER BY ts ROWS 9 PRECEDING) AS smooth FROM readings WHERE metric = 'co2') r;
-- latest_lateral
SELECT d.device, r.ts, r.value FROM devices d, LATERAL (SELECT ts, value FROM readings WHERE device = d.device ORDER BY ts DESC LIMIT 1) r;
-- latest_arg_max
SELECT device, arg_max(value, ts), arg_max(metric, ts) FROM readings GROUP BY device;
-- latest_distinct_on
SELECT DISTINCT ON (device, metric) device, metric, ts, value FROM readings ORDER BY device, metric, ts DESC;
-- latest_entry
SELECT count(*), sum(amount) FROM (SELECT amount FROM ledger QUALIFY row_number() OVER (PARTITION BY account ORDER BY entry_id DESC) = 1) l;
-- within_radius
SELECT count(*), avg(value) FROM readings WHERE sqrt(x * x + y * y) < 5 AND ln(value) > 2;
-- grid
SELECT floor(x) AS column_x, floor(y / 2) AS row_y, count(*) FROM readings GROUP BY 1, 2;
-- histogram
SELECT floor(ln(value) * 10) AS bin, count(*), stddev(x) FROM readings GROUP BY 1;
-- hourly
SELECT date_trunc('hour', ts) AS hour, metric, avg(value), max(value) FROM readings GROUP BY 1, 2;
-- buckets
SELECT time_bucket(INTERVAL '15 minutes', ts) AS bucket, metric, count(*), min(battery) FROM readings GROUP BY 1, 2;
-- time_of_day
SELECT extract(hour FROM ts)::INTEGER AS hour, extract(dow FROM ts)::INTEGER AS weekday, metric, avg(value) FROM readings GROUP BY 1, 2, 3;
-- alarms_by_site
SELECT site, metric, count(*) FROM readings JOIN devices USING (device) WHERE value < threshold GROUP BY 1, 2;
-- percentiles
SELECT metric, percentile_cont(0.95) WITHIN GROUP (ORDER BY value) FROM readings GROUP BY metric;
-- fetch_readings
SELECT ts, device, metric, value FROM readings;
-- json_levels
SELECT doc::JSON ->> 'level' AS level, count(*) FROM logs GROUP BY 1;
-- json_paths
SELECT json_extract_string(doc, '$.http.method') AS method, json_extract_string(doc, '$.user.plan') AS plan,
    avg(json_extract_string(doc, '$.http.ms')::INTEGER), count(DISTINCT json_extract_string(doc, '$.user.id'))
FROM logs WHERE json_extract_string(doc, '$.http.status') = '200' GROUP BY 1, 2;
-- json_errors
SELECT (doc::JSON -> 'http') ->> 'path' AS path, count(*) FROM logs
WHERE (doc::JSON ->> 'level') = 'error' AND ((doc::JSON -> 'tags') ->> 0) = 'eu' GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 20;
-- top_tags
SELECT tag, count(*) FROM (SELECT unnest(tags) AS tag FROM posts) t GROUP BY tag;
-- has_tag
SELECT count(*), sum(array_length(topics, 1)) FROM posts WHERE 'tag7' = ANY (tags);
-- topic_areas
SELECT area, count(*) FROM (SELECT unnest(topics) AS id FROM posts) u JOIN topics t ON t.topic_id = u.id GROUP BY area;
-- neighbours
SELECT max(array_length(targets, 1)), sum(targets[1]) FROM (SELECT array_agg(dst ORDER BY dst) AS targets FROM edges GROUP BY src) e;
-- two_hops
SELECT count(*), count(DISTINCT b.dst) FROM edges a JOIN edges b ON a.dst = b.src WHERE a.src % 10 = 0;
-- triangles
SELECT count(*) FROM edges a JOIN edges b ON a.dst = b.src JOIN edges c ON b.dst = c.src AND c.dst = a.src;
-- reachable
WITH RECURSIVE seen(node) AS (SELECT 7::BIGINT UNION SELECT dst FROM seen JOIN edges ON src = node) SELECT count(*) FROM seen;
-- monthly_balance
SELECT date_trunc('month', day)::DATE AS month, currency, sum(amount) FILTER (WHERE amount > 0), sum(amount) FILTER (WHERE amount < 0) FROM ledger GROUP BY 1, 2;
-- rollup
SELECT currency, extract(year FROM day)::INTEGER AS year, account % 100 AS branch, sum(amount) FROM ledger GROUP BY ROLLUP (1, 2, 3);

-- count
SELECT count(*) FROM hits;
-- bounds
SELECT min(ts), max(ts), min(bytes), max(bytes) FROM hits;
-- count_filtered
SELECT count(*) FROM hits WHERE status <> 200;
-- sums
SELECT sum(bytes), avg(duration_ms), sum(score), count(referrer) FROM hits;
-- sums_of_terms
SELECT sum(duration_ms + 1), sum(duration_ms * 2), sum(bytes - duration_ms), sum(score * score), max(bytes / 1024.0) FROM hits;
-- one_user
SELECT hit_id, url FROM hits WHERE user_id = 1194076505174966937;
-- one_day
SELECT event, count(*), sum(revenue) FROM hits WHERE ts >= '2025-03-10' AND ts < '2025-03-11' GROUP BY event;
-- latest
SELECT * FROM hits ORDER BY ts DESC LIMIT 10;
-- latest_filtered
SELECT ts, search_phrase FROM hits WHERE search_phrase <> '' ORDER BY ts DESC LIMIT 10;
-- largest
SELECT * FROM hits ORDER BY bytes DESC, hit_id LIMIT 10;
-- first_phrases
SELECT search_phrase FROM hits WHERE search_phrase <> '' ORDER BY search_phrase LIMIT 10;
-- distinct_users
SELECT count(DISTINCT user_id) FROM hits;
-- distinct_urls
SELECT count(DISTINCT url) FROM hits;
-- users_by_region
SELECT region_id, count(DISTINCT user_id) AS users FROM hits GROUP BY region_id ORDER BY users DESC, region_id LIMIT 10;
-- country_report
SELECT country, count(*), avg(duration_ms), count(DISTINCT user_id), count(DISTINCT site_id) FROM hits GROUP BY country;
-- by_device
SELECT device, browser, count(*), sum(bytes), avg(score) FROM hits GROUP BY device, browser;
-- by_hour
SELECT date_trunc('hour', ts) AS h, count(*), sum(revenue) FROM hits GROUP BY h ORDER BY h;
-- by_hour_of_day
SELECT extract(hour FROM ts) AS h, count(*) FILTER (WHERE is_bot), sum(CASE WHEN status >= 400 THEN 1 ELSE 0 END) FROM hits GROUP BY h;
-- top_users
SELECT user_id, count(*) AS n FROM hits GROUP BY user_id ORDER BY n DESC, user_id LIMIT 10;
-- top_urls
SELECT url, count(*) AS n FROM hits GROUP BY url ORDER BY n DESC, url LIMIT 10;
-- top_titles
SELECT title, count(*) AS n FROM hits WHERE NOT is_bot AND device = 'phone' GROUP BY title ORDER BY n DESC, title LIMIT 10;
-- top_phrases
SELECT search_phrase, count(DISTINCT user_id) AS n FROM hits WHERE search_phrase <> '' GROUP BY search_phrase ORDER BY n DESC, search_phrase LIMIT 10;
-- user_phrases
SELECT user_id, search_phrase, count(*) AS n FROM hits GROUP BY user_id, search_phrase ORDER BY n DESC, user_id, search_phrase LIMIT 10;
-- sessions
SELECT count(*), avg(n), max(bytes) FROM (SELECT session_id, user_id, count(*) AS n, sum(bytes) AS bytes FROM hits GROUP BY session_id, user_id) s;
-- like
SELECT count(*) FROM hits WHERE url LIKE '%chess%';
-- ilike
SELECT count(*) FROM hits WHERE title ILIKE '%cameras%' AND url NOT ILIKE '%UTM_SOURCE%';
-- like_report
SELECT search_phrase, min(url), count(*) AS n FROM hits WHERE url LIKE '%travel%' AND search_phrase <> '' GROUP BY search_phrase ORDER BY n DESC, search_phrase LIMIT 10;
-- url_lengths
SELECT site_id, avg(length(url)) AS l, count(*) FROM hits GROUP BY site_id HAVING count(*) > 1000 ORDER BY l DESC, site_id LIMIT 10;
-- referrer_hosts
SELECT split_part(referrer, '/', 3) AS host, count(*) FROM hits WHERE referrer IS NOT NULL GROUP BY host;
-- referrer_pattern
SELECT regexp_replace(referrer, '^https://([^/]+)/.*$', '\1') AS host, count(*) FROM hits WHERE ts < '2025-03-07' GROUP BY host;
-- cube
SELECT device, browser, event, count(*), sum(bytes) FROM hits GROUP BY CUBE (device, browser, event);
-- rollup
SELECT country, region_id, device, count(*), avg(duration_ms) FROM hits GROUP BY ROLLUP (country, region_id, device);
-- percentiles
SELECT device, percentile_cont(0.5) WITHIN GROUP (ORDER BY duration_ms), percentile_cont(0.99) WITHIN GROUP (ORDER BY score) FROM hits GROUP BY device;
-- median_by_site
SELECT site_id, median(score), stddev(score), corr(score, bytes) FROM hits GROUP BY site_id;
-- last_hit
SELECT count(*), sum(bytes) FROM (SELECT bytes, row_number() OVER (PARTITION BY user_id ORDER BY ts DESC) AS n FROM hits) h WHERE n = 1;
-- top_per_site
SELECT site_id, score FROM (SELECT site_id, score, row_number() OVER (PARTITION BY site_id ORDER BY score DESC) AS n FROM hits) h WHERE n <= 2;
-- gaps
SELECT count(*) FROM (SELECT ts, lag(ts) OVER (PARTITION BY user_id ORDER BY ts) AS earlier FROM hits) h WHERE ts > earlier + INTERVAL '30 minutes';
-- moving_average
SELECT max(a), avg(a) FROM (SELECT avg(score) OVER (PARTITION BY region_id ORDER BY ts ROWS BETWEEN 99 PRECEDING AND CURRENT ROW) AS a FROM hits) h;
-- running_total
SELECT max(t) FROM (SELECT sum(bytes) OVER (ORDER BY ts) AS t FROM hits) h;
-- categories
SELECT category, count(*), sum(revenue) FROM hits JOIN sites USING (site_id) GROUP BY category;
-- funnel
SELECT count(DISTINCT a.user_id) FROM hits a JOIN hits b ON a.user_id = b.user_id AND b.ts > a.ts AND b.ts < a.ts + INTERVAL '1 day' WHERE a.event = 'cart' AND b.event = 'purchase';
-- returning
SELECT count(*) FROM hits WHERE ts >= '2025-03-24' AND user_id IN (SELECT user_id FROM hits WHERE ts < '2025-03-08');

-- top_texts
SELECT site, array_to_string(max(page, 3), ' ') FROM visits GROUP BY site;
-- top_numbers
SELECT list_sum(min(score, 10)) FROM visits;
-- top_rising
SELECT city, max(ts, 5)[5] FROM visits GROUP BY city;
-- top_thousands
SELECT site, max(seconds, 5000)[5000] FROM visits GROUP BY site;
-- top_filtered
SELECT city, (max(amount, 3) FILTER (WHERE site > 1))[3] FROM visits GROUP BY city;
-- top_many_groups
SELECT sum(top[2]) FROM (SELECT max(seconds, 3) AS top FROM visits GROUP BY visitor) t;
-- top_by_key
SELECT city, arg_min(page, score, 3)[3] FROM visits GROUP BY city;
-- top_by_key_many_groups
SELECT max(top[2]) FROM (SELECT arg_max(page, ts, 2) AS top FROM visits GROUP BY visitor) t;
-- running_top
SELECT min(w[2]) FROM (SELECT max(score, 2) OVER (ORDER BY id) AS w FROM recent) t;
-- moving_top_by_key
SELECT max(w[3]) FROM (SELECT arg_min(page, score, 3) OVER (PARTITION BY site ORDER BY id ROWS 100 PRECEDING) AS w FROM recent) t;
-- running_arg_max
SELECT sum(w) FROM (SELECT arg_max(id, score) OVER (PARTITION BY city ORDER BY id) AS w FROM visits) t;
-- running_entropy
SELECT round(avg(w), 6) FROM (SELECT entropy(city % 20) OVER (ORDER BY id) AS w FROM recent) t;
-- moving_mad
SELECT sum(w) FROM (SELECT mad(seconds) OVER (ORDER BY id ROWS 20 PRECEDING) AS w FROM recent) t;
-- moving_median
SELECT sum(w) FROM (SELECT median(seconds) OVER (PARTITION BY city ORDER BY id ROWS 20 PRECEDING) AS w FROM recent) t;
-- moving_distinct_count
SELECT sum(w) FROM (SELECT count(DISTINCT city) OVER (ORDER BY id ROWS 1000 PRECEDING) AS w FROM recent) t;
-- moving_distinct_sum
SELECT sum(w) FROM (SELECT sum(DISTINCT city) OVER (ORDER BY id ROWS 1000 PRECEDING) AS w FROM recent) t;
-- median_pages
SELECT site, median(page) FROM visits GROUP BY site;
-- median_bodies
SELECT median(body) FROM notes;
-- median_letters
SELECT site, median(letter) FROM notes GROUP BY site;
-- median_many_groups
SELECT city, quantile_disc(letter, 0.5), median(body) FROM notes GROUP BY city;
-- whole_table
SELECT count(*) FROM (SELECT seconds, avg(seconds) OVER () AS w FROM visits) t WHERE seconds > w;
-- whole_few
SELECT sum(w - amount), sum(n) FROM (SELECT amount, max(amount) OVER p AS w, count(*) OVER p AS n FROM visits WINDOW p AS (PARTITION BY city)) t;
-- whole_many
SELECT sum(w - amount) FROM (SELECT amount, sum(amount) OVER (PARTITION BY visitor) AS w FROM visits) t;
-- whole_texts
SELECT sum(w) FROM (SELECT count(*) OVER (PARTITION BY page) AS w FROM visits) t;
-- whole_median
SELECT sum(w) FROM (SELECT median(seconds) OVER (PARTITION BY visitor) AS w FROM visits) t;
-- whole_of_groups
SELECT sum(w - n) FROM (SELECT count(*) AS n, sum(count(*)) OVER (PARTITION BY site) AS w FROM visits GROUP BY site, visitor) t;
-- running_sum
SELECT max(w) FROM (SELECT sum(amount) OVER (ORDER BY ts) AS w FROM visits) t;
-- running_sum_unsorted
SELECT sum(w) FROM (SELECT sum(amount) OVER (ORDER BY score ROWS UNBOUNDED PRECEDING) AS w FROM visits) t;
-- running_sum_partitions
SELECT sum(w) FROM (SELECT sum(amount) OVER (PARTITION BY city ORDER BY ts) AS w FROM visits) t;
-- whole_entropy
SELECT round(max(a), 6), round(max(b), 6) FROM (SELECT entropy(city) OVER () AS a, entropy('c' || site) OVER () AS b FROM visits) t;
-- whole_approx_distinct
SELECT max(w) > 0 FROM (SELECT approx_count_distinct(score) OVER (PARTITION BY visitor % 5000) AS w FROM visits) t;
-- whole_product
SELECT round(max(w), 4) FROM (SELECT product(1 + seconds / 1e12) OVER () AS w FROM visits) t;
-- moving_ordered_sum
SELECT sum(w) FROM (SELECT sum(seconds ORDER BY score) OVER (ORDER BY id ROWS 500 PRECEDING) AS w FROM recent WHERE id < 10000) t;
-- moving_approx_quantile
SELECT count(a), count(b) FROM (SELECT approx_quantile(seconds, 0.5) OVER p AS a, approx_quantile(DISTINCT seconds, 0.5) OVER p AS b
FROM recent WHERE id < 4000 WINDOW p AS (ORDER BY id ROWS 500 PRECEDING)) t;

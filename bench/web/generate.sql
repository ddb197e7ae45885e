-- Page views of 30 days in time order, in DuckDB's dialect. $rows is their number.
-- Each value is a function of the row number, so every run makes the same rows.
-- A power of a uniform number makes a few values frequent and most values rare.
CREATE MACRO uniform(i, salt) AS (hash(i * 64 + salt) >> 11) / 9007199254740992.0;
CREATE MACRO skewed(i, salt, n, power) AS floor(pow(uniform(i, salt), power) * n)::BIGINT;
CREATE MACRO pick(items, i, salt, power) AS items[1 + skewed(i, salt, len(items), power)];
CREATE MACRO word(i, salt) AS pick([
    'news', 'Weather', 'sport', 'travel', 'Recipes', 'music', 'garden', 'Finance', 'health', 'movies',
    'science', 'Cameras', 'books', 'fashion', 'games', 'Housing', 'jobs', 'cars', 'history', 'Café',
    'bicycles', 'maps', 'school', 'Phones', 'art', 'fishing', 'chess', 'München', 'tools', 'pets'], i, salt, 1.5);

CREATE VIEW hits AS
SELECT i AS hit_id,
    TIMESTAMP '2025-03-01' + to_microseconds((i * (2592000e6 / $rows))::BIGINT) AS ts,
    (hash(visitor) >> 1)::BIGINT AS user_id,
    (hash(visitor * 4096 + i * 720 // $rows) >> 1)::BIGINT AS session_id,
    skewed(page, 1, 5000, 3)::INTEGER AS site_id,
    'https://www.site' || site_id || '.example/' || word(page, 2) || '/' || word(page, 3) || '/' || page
        || CASE WHEN page % 3 = 0 THEN '?utm_source=' || word(page, 4) ELSE '' END AS url,
    word(page, 3) || ' and ' || word(page, 5) || ' - ' || word(page, 2) || ' ' || page % 1000 AS title,
    CASE WHEN uniform(i, 6) < 0.6 THEN 'https://' || word(i, 7) || '.example/r/' || skewed(i, 8, 20000, 4) END AS referrer,
    CASE WHEN uniform(i, 9) < 0.13 THEN word(i, 10) || ' ' || word(i, 11) || ' ' || skewed(i, 12, 3000, 3) ELSE '' END AS search_phrase,
    chr(65 + (region_id % 60 // 6)::INTEGER) || chr(75 + (region_id % 6)::INTEGER) AS country,
    region_id::INTEGER AS region_id,
    pick(['phone', 'desktop', 'tablet', 'tv'], visitor, 14, 2) AS device,
    pick(['Chrome', 'Safari', 'Firefox', 'Edge', 'Opera', 'Samsung', 'Brave', 'Other'], visitor, 15, 3) AS browser,
    pick(['view', 'click', 'scroll', 'search', 'cart', 'purchase'], i, 16, 3) AS event,
    pick([200, 304, 302, 404, 500], i, 17, 12)::SMALLINT AS status,
    skewed(i, 18, 60000, 4)::INTEGER AS duration_ms,
    skewed(i, 19, 4000000, 3) AS bytes,
    CASE WHEN event = 'purchase' THEN (uniform(i, 20) * 300)::DECIMAL(10, 2) END AS revenue,
    uniform(i, 21) * 100 AS score,
    uniform(visitor, 22) < 0.04 AS is_bot
FROM (
    SELECT range AS i, skewed(i, 23, $rows * 0.3, 2) AS visitor, skewed(i, 24, $rows * 0.4, 3) AS page,
        skewed(visitor, 13, 900, 2) AS region_id
    FROM range($rows));

CREATE VIEW sites AS
SELECT range::INTEGER AS site_id, 'site' || range || '.example' AS name, word(range, 25) AS category FROM range(5000);

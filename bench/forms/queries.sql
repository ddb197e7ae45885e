-- pivot_small
PIVOT (SELECT tick, sensor, v FROM readings WHERE tick < 20) ON sensor USING max(v);
-- pivot_numbers
PIVOT readings ON sensor USING max(v) GROUP BY tick;
-- pivot_texts
PIVOT readings ON label USING avg(level) AS mean, count(*) AS n GROUP BY site;
-- pivot_two_keys
PIVOT readings ON site, taken USING min(label) GROUP BY sensor;
-- pivot_listed
PIVOT readings ON sensor IN (SELECT DISTINCT sensor FROM readings WHERE sensor < 500 ORDER BY 1) USING sum(level) * 8 GROUP BY site;
-- pivot_narrow
PIVOT readings ON taken USING sum(level) GROUP BY tick, site;
-- pivot_narrow_many_groups
SELECT count(*), sum("0"), sum("4") FROM (PIVOT (SELECT tick, sensor, site % 5 AS k, v FROM readings) ON k USING max(v));
-- asof_other_venue
SELECT count(*), sum(quantity * cents) FROM trades t ASOF JOIN quotes q ON t.symbol = q.symbol AND t.ts >= q.ts AND t.venue <> q.venue;
-- asof_tolerance
SELECT count(*), sum(quantity * cents) FROM trades t ASOF LEFT JOIN quotes q ON t.symbol = q.symbol AND t.ts >= q.ts AND t.ts - q.ts < INTERVAL '30 seconds';
-- asof_larger_right
SELECT count(*), sum(quantity * cents) FROM quotes q ASOF JOIN trades t ON t.symbol = q.symbol AND q.ts < t.ts AND (quantity + cents) % 3 = 0;
-- asof_rare_quotes
SELECT count(*), sum(quantity * cents) FROM trades t ASOF JOIN quotes q ON t.symbol = q.symbol AND t.ts >= q.ts AND t.venue <> q.venue AND 100000 // cents > 900;
-- asof_pattern
SELECT count(*), sum(cents) FROM (SELECT *, quantity::text AS code FROM trades WHERE quantity < 10) t
ASOF JOIN (SELECT *, cents || '%' AS pattern FROM quotes WHERE cents < 1000) q ON t.symbol = q.symbol AND t.ts >= q.ts AND code LIKE pattern;
-- unpivot_numbers
SELECT k, count(*), sum(v) FROM (UNPIVOT accounts ON jan, feb, mar, apr, may, jun INTO NAME k VALUE v) GROUP BY k;
-- unpivot_texts
SELECT k, v, count(*), max(holder) FROM (UNPIVOT accounts ON home, office INTO NAME k VALUE v) GROUP BY k, v;
-- unpivot_pairs
SELECT count(n), sum(id), sum(amount) FROM accounts UNPIVOT INCLUDE NULLS ((n, amount) FOR k IN ((jan, fees), (may, interest)));
-- json_items
SELECT sku, count(*), sum(qty * price)
FROM baskets, JSON_TABLE(doc::jsonb, '$.items[*]' COLUMNS (sku text, qty int, price double precision)) j GROUP BY sku
-- In DuckDB:
SELECT j.sku, count(*), sum(j.qty * j.price)
FROM (SELECT unnest(from_json(doc, '{"items": [{"sku": "text", "qty": "int", "price": "double"}]}').items) AS j FROM baskets) GROUP BY 1;
-- json_nested
SELECT tag, max(customer), sum(qty)
FROM baskets, JSON_TABLE(doc::jsonb, '$' COLUMNS (customer text, NESTED '$.items[*]' COLUMNS (qty int, NESTED '$.tags[*]' COLUMNS (tag text PATH '$')))) j
WHERE tag IS NOT NULL GROUP BY tag
-- In DuckDB:
SELECT tag, max(customer), sum(qty) FROM (SELECT customer, j.qty, unnest(j.tags) AS tag FROM (SELECT d.customer, unnest(d.items) AS j
FROM (SELECT from_json(doc, '{"customer": "text", "items": [{"qty": "int", "tags": ["text"]}]}') AS d FROM baskets))) GROUP BY tag;
-- json_wildcards
SELECT tag, count(*) FROM baskets, JSON_TABLE(doc::jsonb, '$.items[*].tags[*]' COLUMNS (tag text PATH '$' ERROR ON ERROR) ERROR ON ERROR) j GROUP BY tag
-- In DuckDB:
SELECT tag, count(*) FROM (SELECT unnest(j.tags) AS tag FROM (SELECT unnest(from_json(doc, '{"items": [{"tags": ["text"]}]}').items) AS j FROM baskets)) GROUP BY tag;

-- Tables to reshape, in DuckDB's dialect. $rows is the number of readings.
CREATE MACRO below(i, salt, n) AS (hash(i * 64 + salt) % n)::BIGINT;

CREATE VIEW readings AS
SELECT i // 1000 AS tick, below(i, 1, 1000)::INTEGER AS sensor, 's' || below(i, 1, 1000) AS label,
    below(i, 2, 50)::INTEGER AS site, DATE '2025-03-01' + below(i, 3, 20)::INTEGER AS taken,
    CASE WHEN below(i, 4, 10) > 0 THEN below(i, 5, 10007) END AS v, below(i, 6, 1000) / 8 AS level
FROM range($rows) AS r(i);

CREATE VIEW accounts AS
SELECT i AS id, 'owner ' || below(i, 1, 100000) AS holder,
    below(i, 2, 1000) AS jan, below(i, 3, 1000) AS feb, nullif(below(i, 4, 10), 0) AS mar,
    below(i, 5, 1000) AS apr, nullif(below(i, 6, 3), 0) AS may, below(i, 7, 1000) AS jun,
    (below(i, 8, 100000) / 100)::DECIMAL(12, 2) AS fees, (below(i, 9, 100000) / 100)::DECIMAL(12, 2) AS interest,
    'city ' || below(i, 10, 200) AS home, 'city ' || nullif(below(i, 11, 200), 0) AS office
FROM range($rows) AS r(i);

-- No two quotes have the same time, so each match is unique. DuckDB compares all pairs, so the quotes do not scale.
CREATE VIEW trades AS
SELECT below(i, 1, 4)::INTEGER AS symbol, TIMESTAMP '2025-03-03' + to_microseconds(i * (1728000000000 // $rows)) AS ts,
    below(i, 2, 4)::INTEGER AS venue, 1 + below(i, 3, 100) AS quantity
FROM range($rows // 20) AS r(i);

CREATE VIEW quotes AS
SELECT below(i, 4, 4)::INTEGER AS symbol, TIMESTAMP '2025-03-03' + to_microseconds(i * 8640000 + below(i, 5, 1000)) AS ts,
    below(i, 6, 4)::INTEGER AS venue, 100 + below(i, 7, 10000) AS cents
FROM range(10000) AS r(i);

CREATE VIEW baskets AS
SELECT i AS id, to_json({customer: 'c' || below(i, 1, 5000), items: [
    {sku: 'p' || below(i, 2 + k, 300), qty: 1 + below(i, 12 + k, 9), price: below(i, 22 + k, 4000) / 4, tags: ['t' || below(i, 32 + k, 7), 'all']}
    FOR k IN range(below(i, 42, 9))]})::VARCHAR AS doc
FROM range($rows // 10) AS r(i);

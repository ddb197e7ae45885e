-- A day of trades and quotes of 1,000 symbols, in DuckDB's dialect. $rows is the number of trades,
-- and there are a tenth as many quotes. No two quotes have the same time, so each match is unique.
CREATE MACRO below(i, salt, n) AS (hash(i * 64 + salt) % n)::BIGINT;

CREATE VIEW trades AS
SELECT below(i, 1, 1000)::INTEGER AS symbol_id, 'S' || below(i, 1, 1000) AS symbol,
    TIMESTAMP '2025-03-03' + to_microseconds(i * (86400000000 // $rows)) AS ts,
    TIMESTAMP '2025-03-03' + to_microseconds(below(i, 2, 86400000000)) AS settled,
    1 + below(i, 3, 100) AS quantity
FROM range($rows) AS r(i);

CREATE VIEW quotes AS
SELECT below(i, 4, 1000)::INTEGER AS symbol_id, 'S' || below(i, 4, 1000) AS symbol,
    TIMESTAMP '2025-03-03' + to_microseconds(i * (864000000000 // $rows) + below(i, 5, 1000)) AS ts,
    100 + below(i, 6, 10000) AS cents
FROM range($rows // 10) AS r(i);

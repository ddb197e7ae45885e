-- Visits of web pages, in DuckDB's dialect. $rows is the number of visits. No two rows have the same
-- score or the same time, so arg_min and the windows have one right answer.
CREATE MACRO below(i, salt, n) AS (hash(i * 64 + salt) % n)::BIGINT;

CREATE VIEW visits AS
SELECT i AS id, below(i, 1, 5)::INTEGER AS site, below(i, 2, 1000)::INTEGER AS city, below(i, 3, $rows // 8) AS visitor,
    TIMESTAMP '2025-03-03' + to_microseconds(i * 1000) AS ts,
    below(i, 4, 1000000) * $rows + i AS score,
    CASE WHEN below(i, 5, 10) > 0 THEN (below(i, 6, 100000) / 100)::DECIMAL(12, 2) END AS amount,
    below(i, 7, 1000000) / 64 AS seconds,
    'https://example.test/articles/archive/' || below(i, 8, 1000003) AS page
FROM range($rows) AS r(i);

-- Texts of about 300 bytes. The letters differ only at their ends.
CREATE VIEW notes AS
SELECT below(i, 1, 5)::INTEGER AS site, below(i, 2, 1000)::INTEGER AS city, repeat(md5(i::VARCHAR), 9) AS body,
    repeat('To whom it may concern. ', 12) || below(i, 9, 1000003) AS letter
FROM range($rows // 8) AS r(i);

-- Few rows, because the frames of some windows are costly.
CREATE VIEW recent AS SELECT * FROM visits WHERE id < $rows // 20;

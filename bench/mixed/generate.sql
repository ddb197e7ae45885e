-- Sensor readings, JSON logs, arrays, a graph and a ledger, in DuckDB's dialect. $rows is the
-- number of readings. Each value is a function of the row number, so every run makes the same rows.
CREATE MACRO uniform(i, salt) AS (hash(i * 64 + salt) >> 11) / 9007199254740992.0;
CREATE MACRO skewed(i, salt, n, power) AS floor(pow(uniform(i, salt), power) * n)::BIGINT;
CREATE MACRO pick(items, i, salt, power) AS items[1 + skewed(i, salt, len(items), power)];

CREATE VIEW devices AS
SELECT 'dev-' || lpad(range::TEXT, 4, '0') AS device, 'site ' || range % 40 AS site, uniform(range, 1) * 50 AS threshold
FROM range(2000);

CREATE VIEW readings AS
SELECT i AS reading_id,
    TIMESTAMP '2025-03-01' + to_microseconds((i * (2592000e6 / $rows))::BIGINT) AS ts,
    'dev-' || lpad(skewed(i, 2, 2000, 1)::TEXT, 4, '0') AS device,
    pick(['temp', 'humidity', 'pressure', 'co2', 'noise'], i, 3, 1) AS metric,
    round(1 + uniform(i, 4) * 99, 2) AS value,
    uniform(i, 5) * 20 - 10 AS x,
    uniform(i, 6) * 20 - 10 AS y,
    CASE WHEN uniform(i, 7) < 0.98 THEN skewed(i, 8, 101, 1)::INTEGER END AS battery
FROM range($rows) AS r(i);

CREATE VIEW logs AS
SELECT i AS log_id, json_object(
    'time', (TIMESTAMP '2025-03-01' + to_seconds(i))::TEXT,
    'level', pick(['info', 'debug', 'warn', 'error'], i, 9, 3),
    'message', 'request ' || i || ' was "handled" by node ' || skewed(i, 10, 64, 1),
    'tags', [pick(['eu', 'us', 'asia'], i, 11, 1), pick(['v1', 'v2'], i, 12, 1)],
    'http', json_object('method', pick(['GET', 'POST', 'PUT'], i, 13, 2), 'path', '/api/items/' || skewed(i, 14, 5000, 3),
        'status', pick([200, 404, 500], i, 15, 6), 'ms', skewed(i, 16, 3000, 3)),
    'user', json_object('id', skewed(i, 17, 100000, 2), 'plan', pick(['free', 'team', 'enterprise'], i, 18, 2)))::TEXT AS doc
FROM range($rows // 9) AS r(i);

CREATE VIEW posts AS
SELECT i AS post_id, skewed(i, 19, 50000, 2) AS author,
    [skewed(i * 8 + j, 20, 60000, 3) FOR j IN range(skewed(i, 21, 8, 1))] AS topics,
    ['tag' || skewed(i * 8 + j, 22, 500, 3) FOR j IN range(1 + skewed(i, 23, 5, 1))] AS tags
FROM range($rows // 9) AS r(i);

CREATE VIEW topics AS SELECT range AS topic_id, 'area ' || range % 25 AS area FROM range(60000);

CREATE VIEW edges AS
SELECT DISTINCT skewed(i, 24, $rows // 30, 1.3) AS src, skewed(i, 25, $rows // 30, 1.3) AS dst FROM range($rows // 5) AS r(i);

CREATE VIEW ledger AS
SELECT i AS entry_id, skewed(i, 26, $rows // 45, 1.5) AS account,
    CASE WHEN uniform(i, 27) < 0.9 THEN skewed(i, 28, $rows // 45, 1.5) END AS counterparty,
    DATE '2024-01-01' + (i * 730 // ($rows // 2))::INTEGER AS day,
    pick(['EUR', 'USD', 'GBP', 'JPY'], i, 29, 2) AS currency,
    (uniform(i, 30) * 2000 - 990)::DECIMAL(12, 2) AS amount
FROM range($rows // 2) AS r(i);

-- Ranges of the ledger's entries, with gaps between them.
CREATE VIEW batches AS
SELECT range AS batch_id, range * 75 AS low, range * 75 + skewed(range, 31, 75, 1) AS high FROM range($rows // 150);

CREATE SCHEMA web;
-- The VACUUM writes a sorted run, and the last batch stays unsorted.
CREATE TABLE web.hits (id BIGINT PRIMARY KEY, ticket INT UNIQUE, site INT, at TIMESTAMPTZ, ip INET, doc JSONB)
    WITH (tablets = 1, sort_key = 'site, at DESC');
CREATE VIEW web.generated AS
SELECT i, i * 7919 % 6007 AS id, -i AS ticket, i % 7 AS site, to_timestamp(1600000000 + i * 60) AS at, ('10.0.' || i % 4 || '.' || i % 200)::inet AS ip,
    jsonb_build_object('ms', i % 100, 'page', 'p' || i % 5) AS doc
FROM generate_series(1, 2000) g (i);
INSERT INTO web.hits SELECT id, ticket, site, at, ip, doc FROM web.generated WHERE i <= 750;
INSERT INTO web.hits SELECT id, ticket, site, at, ip, doc FROM web.generated WHERE i BETWEEN 751 AND 1500;
VACUUM web.hits;
INSERT INTO web.hits SELECT id, ticket, site, at, ip, doc FROM web.generated WHERE i > 1500;
DELETE FROM web.hits WHERE ticket % 10 = 0;
-- Each column invites another encoding.
CREATE VIEW web.patterns AS
SELECT i, 7 AS same, i / 500 AS run, (i % 90)::float8 / 4 AS quarter, (i % 9)::float8 / 7 AS seventh, CASE WHEN i % 999 = 0 THEN i * 1000003::bigint ELSE i % 8 END AS outlier,
    'kind ' || i % 3 AS kind, CASE WHEN i <= 100 THEN md5(i::text) END AS hash, 'request ' || i * 31 || ' was served from the cache' AS line, ARRAY[i, i + 1] AS pair
FROM generate_series(1, 1500) g (i);
CREATE TABLE web.encoded WITH (tablets = 1) AS TABLE web.patterns;
CREATE EXTENSION pg_trgm;
CREATE INDEX encoded_line ON web.encoded USING gin (line gin_trgm_ops);
CREATE INDEX encoded_i ON web.encoded USING brin (i);
CREATE TABLE web.sites (id INT PRIMARY KEY, net CIDR, logo OID, url TEXT, token UUID DEFAULT uuidv7()) WITH (tablets = 1, replicas = 'all');
INSERT INTO web.sites (id, net, logo, url) VALUES (1, '10.0.1.0/24', 4000000000, 'https://one.example/a?b=c'), (2, '2001:db8::/32', NULL, NULL);
CREATE VIEW web.hosts AS SELECT id, url_extract_host(url) AS host FROM web.sites;
CREATE MACRO web.percent(part, whole := 200) AS 100 * part // whole;
-- The rollup keeps its frozen days after their rows are gone.
CREATE TABLE web.clicks (at TIMESTAMPTZ, n INT) WITH (tablets = 1);
INSERT INTO web.clicks VALUES ('2020-01-01 10:00Z', 1), ('2020-01-01 11:00Z', 2), ('2020-01-02 10:00Z', 4);
CREATE MATERIALIZED VIEW web.daily WITH (refresh = 'incremental', freeze_after = '2 days') AS
SELECT date_trunc('day', at) AS day, sum(n) AS n FROM web.clicks GROUP BY 1;
REFRESH MATERIALIZED VIEW web.daily;
DELETE FROM web.clicks;
REFRESH MATERIALIZED VIEW web.daily;
CREATE TABLE web.counters (id INT PRIMARY KEY, n BIGINT) WITH (tablets = 3);
INSERT INTO web.counters SELECT g, 0 FROM generate_series(0, 9) g;
CREATE TABLE web.visits (id SERIAL PRIMARY KEY, counter INT, n INT) WITH (tablets = 1);
CREATE MATERIALIZED VIEW web.extremes WITH (refresh = 'incremental') AS SELECT counter % 2 AS odd, max(n) AS most, count(DISTINCT counter) AS counters FROM web.visits GROUP BY 1;
CREATE MATERIALIZED VIEW web.largest WITH (refresh = 'incremental') AS SELECT n FROM web.visits ORDER BY n DESC LIMIT 2;
CREATE TABLE web.closed WITH (tablets = 1, history_retention = '3650 days', sort_key = 'id') AS SELECT 7 AS id;
DROP TABLE web.closed;
CREATE SCHEMA drafts;
CREATE VIEW drafts.one AS SELECT 1 AS n;
ALTER SCHEMA drafts RENAME TO published;
CREATE ROLE analyst;
ALTER ROLE analyst SET skein.profile = 'duckdb';
SELECT txid_current();
SET skein.profile = 'duckdb';
CREATE VIEW web.secure AS SELECT id FROM web.sites WHERE url GLOB 'https:*' AND regexp_matches(url, 'one');

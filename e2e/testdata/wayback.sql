-- Definitions and queries for TestWayBackFromUpgrade, one on a line. They need not be accepted.
CREATE TABLE t (id int PRIMARY KEY, c char(4), v varchar, n numeric, d date, ts timestamp(2), z timestamptz, a char(2)[])
CREATE TABLE u (id int, anti int, asof int, qualify int)
CREATE SEQUENCE q
SELECT id FROM ONLY t
SELECT id::name, set_config('app.x', 'y', false) FROM t
SELECT id FROM t WHERE EXISTS (SELECT nextval('q') FROM u WHERE u.id < t.id)
SELECT id FROM t WHERE EXISTS (SELECT nextval('q'), set_config('app.x', t.v, false) FROM u WHERE u.id <> t.id LIMIT 2)
SELECT id FROM t WHERE NOT EXISTS (SELECT DISTINCT setval('q', t.id) FROM u)
SELECT t.id FROM t LEFT JOIN u ON EXISTS (SELECT nextval('q') FROM u w WHERE w.id < t.id + u.id)
SELECT t.id FROM t FULL JOIN u ON t.id = u.id AND EXISTS (SELECT nextval('q') + t.id + u.id)
SELECT (SELECT count(*) FROM u WHERE EXISTS (SELECT nextval('q') + t.id FROM u w WHERE w.id < u.id)) FROM t
SELECT CASE WHEN id > 1 THEN (SELECT nextval('q')) END, coalesce(v, (SELECT set_config('app.x', 'y', false))) FROM t
WITH w AS NOT MATERIALIZED (SELECT random() r) SELECT (SELECT max(x.r + y.r) FROM w x, w y WHERE x.r < t.id) FROM t
SELECT (SELECT count(*) FROM u WHERE u.id < t.id AND (z + random() * interval '1 day', interval '1 day') OVERLAPS (z, z)) FROM t
SELECT ((SELECT max(z) FROM t), interval '1 day') OVERLAPS (z, interval '2 days') FROM t
SELECT * FROM t, json_to_record(json_build_object('a', random(), 'b', id)) AS r (a float8, b int)
WITH RECURSIVE r (s) AS (SELECT 'a'::char(2) UNION SELECT s || 'b' FROM r WHERE length(s) < 4) SELECT * FROM r
WITH RECURSIVE r (s) AS (SELECT c FROM t UNION ALL SELECT 'b'::varchar FROM r WHERE false) SELECT * FROM r
SELECT c::char(2) || v, 'a'::bpchar = ANY (a), c::bpchar[], ARRAY[c, v], greatest(c, v), c::"char", c::name FROM t
SELECT v::char(2) IN (c, v), v::varchar::oid, v::char(9)::regclass, min(v::varchar) OVER (), string_agg(c::char(3), v) OVER () FROM t
SELECT c::char(4) FROM t GROUP BY c::char(4)
SELECT c::char(4) FROM t GROUP BY c
SELECT c FROM t GROUP BY c::bpchar
SELECT v::varchar(3)::varchar(3) FROM t GROUP BY v::varchar(3)
SELECT v::varchar(3) FROM t GROUP BY v::varchar(3)::varchar(3)
SELECT DISTINCT v::varchar(3) FROM t ORDER BY v::varchar(3)::varchar(3)
SELECT v::char(3)::char(3) FROM t GROUP BY v::char(3)
SELECT v::char(3)::text FROM t GROUP BY v::char(3)::varchar
SELECT v, v::varchar, v::text, grouping(v::varchar) FROM t GROUP BY GROUPING SETS (v, v::varchar)
SELECT ts::timestamp(1), ts::timestamp(0)::timestamp(0), z::time(1), (z - z)::interval second(1) FROM t GROUP BY ts::timestamp(1), ts::timestamp(0), z
SELECT ts::timestamp(2) FROM t GROUP BY ts
SELECT n::numeric::numeric, v::numeric FROM t GROUP BY n::numeric, v::numeric
SELECT extract(year FROM d) // 10 % 2, (n::numeric(9, 0) // 2) ^ 2, round(extract(epoch FROM z) // 60, 1) FROM t
SELECT isnan(sum(id)::numeric(9, 0) // 2), repeat('a', (floor(max(id)) // 2)::int) FROM t
SELECT round(n::numeric(9, 0) // 2, 1), gcd(extract(year FROM d) // 10, 2) FROM t
SELECT n::numeric(9, 0) // 2 FROM t GROUP BY n::numeric(9, 0)::float8 / 2
SELECT '2020-01-01 10:00 MSK'::timestamptz, z AT TIME ZONE 'SGT', 'today'::date, '{"2020-01-01"}'::timestamptz[] FROM t
SELECT t.id FROM t ANTI JOIN u USING (id)
SELECT t.id FROM public.t SEMI JOIN u USING (id)
SELECT u.anti FROM t ASOF JOIN u ON t.id >= u.id
SELECT id FROM t QUALIFY row_number() OVER () = 1
SELECT id FROM t QUALIFY (row_number() OVER () = 1)
SELECT 1 FROM (SELECT 1 AS id) ANTI JOIN u USING (id)
SELECT 1 FROM generate_series(1, 3) ANTI JOIN u ON true
CREATE FUNCTION unmatched() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM t ANTI JOIN u USING (id)'
CREATE FUNCTION ranked() RETURNS SETOF int BEGIN ATOMIC SELECT id FROM t QUALIFY (row_number() OVER () = 1); END
CREATE FUNCTION padded(s char(3)) RETURNS char(5) RETURN s::char(5)
CREATE FUNCTION lower(n int) RETURNS int RETURN n
CREATE FUNCTION length(s varchar) RETURNS date RETURN current_date
CREATE FUNCTION round(n numeric, m int) RETURNS text RETURN 'own'
CREATE VIEW own_calls AS SELECT lower(1), length(v) + interval '1 day' AS later, round(n, 1) || 'x' AS own FROM t
CREATE POLICY unmatched ON t USING (id IN (SELECT u.id FROM u ANTI JOIN u w USING (anti)) AND z > 'yesterday')
CREATE TABLE defaults (d date DEFAULT ('now'::text)::date, ts timestamp(1) DEFAULT ('now'::text)::timestamp(1), t time DEFAULT ('now'::text)::time, z timestamptz DEFAULT 'tomorrow')
CREATE TABLE checks (d date CHECK (d > 'yesterday'), z timestamptz CHECK (z < '2030-01-01'), n numeric CHECK (extract(year FROM d) // 10 > n // 2))
CREATE TABLE generated (d date, c char(3), decade float8 GENERATED ALWAYS AS (extract(year FROM d) // 10) STORED, e text GENERATED ALWAYS AS (c::char(5) || '|') STORED)
CREATE INDEX ON generated ((extract(year FROM d) // 10), (c::char(2)), date_trunc('month', d)) WHERE d > 'today'
CREATE TABLE sized (v varchar(3), n numeric(9, 0))
SELECT v FROM sized GROUP BY v::varchar(3)
SELECT string_agg(DISTINCT v, ',' ORDER BY v::varchar(3)) FROM sized
SELECT DISTINCT ON (v) v FROM sized ORDER BY v::varchar(3)
CREATE MATERIALIZED VIEW sizes AS SELECT v FROM sized GROUP BY v::varchar(3)
CREATE MATERIALIZED VIEW maintained WITH (refresh = 'incremental', refresh_every = '1 hour') AS SELECT v FROM sized
CREATE FUNCTION first_size() RETURNS text LANGUAGE sql AS 'SELECT v FROM sized GROUP BY v::varchar(3)'
CREATE FUNCTION half() RETURNS float8 RETURN (SELECT n // 2 FROM sized GROUP BY n::float8 / 2)
CREATE POLICY sizes ON t USING (v IN (SELECT v FROM sized GROUP BY v::varchar(3)))
ALTER POLICY unmatched ON t USING (v IN (SELECT v FROM sized GROUP BY v::varchar(3)))

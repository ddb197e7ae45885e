"""Attaches a server with the objects of schema.sql to DuckDB, and prints the results of reading and writing it."""

import os
import sys
from importlib.metadata import files

import duckdb

STEPS = r"""
SELECT schema, name, column_names, column_types FROM (SHOW ALL TABLES) WHERE schema IN ('public', 'shop');
DESCRIBE pg.shop."Orders";
SELECT index_name, table_name FROM duckdb_indexes() WHERE schema_name IN ('public', 'shop') ORDER BY ALL;
CALL postgres_execute('pg', 'CREATE TABLE hits AS SELECT n, md5(n::text) AS url, n % 7 AS day FROM generate_series(1, 300000) n');
CALL postgres_execute('pg', 'ANALYZE hits');
CALL postgres_execute('pg', $$INSERT INTO kinds VALUES (true, -2, 3, 9007199254740993, 1.5, 'NaN', 12.25, 'gänse', 'five', '\x00ff',
    '2024-02-29', '23:59:58.5', '1999-12-31 01:02:03.456789', '2020-01-01 00:00:00.123', '2020-06-01 12:00+02', '1 year 2 days 3 s',
    'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '{"a":  1}', '{"b": [null]}', '{1,NULL,3}', '{sad,glad}')$$);
CALL pg_clear_cache();
SELECT count(*), sum(n), count(DISTINCT url), max(url) FROM pg.hits;
SELECT count(*) FROM pg.hits;
SELECT * FROM pg.hits WHERE n BETWEEN 10 AND 40 AND day IN (1, 3) AND url > '8' ORDER BY n;
SELECT * FROM pg.hits ORDER BY url DESC LIMIT 2;
SELECT count(*) FROM (FROM pg.hits LIMIT 5);
SELECT count(*) FROM pg.hits a JOIN pg.hits b ON a.n = b.day;
SELECT count(*) FROM postgres_scan(getvariable('url'), 'public', 'hits');
FROM postgres_query('pg', 'SELECT day, count(*), sum(n) FROM hits GROUP BY 1 ORDER BY 1');
INSERT INTO pg.kinds FROM pg.kinds;
INSERT INTO pg.kinds (b) VALUES (7);
FROM pg.kinds ORDER BY b;
FROM postgres_query('pg', 'SELECT * FROM kinds ORDER BY b');
SELECT count(*) FROM pg.kinds WHERE a AND b < 0 AND d = 9007199254740993 AND e = 1.5 AND g > 12 AND h = 'gänse' AND i LIKE 'fi%' AND j = '\x00\xFF'::blob
    AND k = '2024-02-29' AND l > '12:00' AND m < '2000-01-01' AND o = '2020-06-01 10:00:00Z' AND p > INTERVAL 1 DAY AND q = 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11';
INSERT INTO pg.customers (email, feeling, tags) VALUES ('a@example.com', 'glad', ['x', 'y z']), ('b@example.com', NULL, []);
SELECT * EXCLUDE joined FROM pg.customers WHERE feeling = 'glad';
FROM pg.names ORDER BY id;
FROM pg.totals;
FROM pg.shop.shelves;
CREATE SCHEMA pg.made;
CREATE TABLE pg.made.copied AS FROM pg.hits WHERE day = 0;
SELECT count(*), sum(n) FROM pg.made.copied;
INSERT INTO pg.made.copied FROM pg.hits WHERE day IN (1, 2, 3, 4);
SELECT count(*), sum(n) FROM pg.made.copied;
CREATE TABLE pg.made.kinds AS SELECT * EXCLUDE u, 1::tinyint AS tiny, 4000000000::uinteger AS unsigned, -0.001::decimal(4, 3) AS small,
    12345678901234567890.12::decimal(30, 2) AS wide, [[1, 2], [3, 4]] AS matrix, [DATE '2020-01-01'] AS days FROM pg.kinds;
CALL pg_clear_cache();
FROM pg.made.kinds ORDER BY b;
CREATE TABLE pg.made.keyed (id int PRIMARY KEY, name varchar NOT NULL DEFAULT 'none', price decimal(10, 2) CHECK (price > 0));
INSERT INTO pg.made.keyed (id, price) VALUES (1, 9.99);
BEGIN;
INSERT INTO pg.made.keyed VALUES (2, 'undone', 1);
SELECT count(*) FROM pg.made.keyed;
ROLLBACK;
CREATE INDEX by_price ON pg.made.keyed (price);
ALTER TABLE pg.made.keyed ADD COLUMN note text;
ALTER TABLE pg.made.keyed RENAME COLUMN note TO remark;
ALTER TABLE pg.made.keyed RENAME TO priced;
CREATE VIEW pg.made.answer AS SELECT 42 AS n;
CALL postgres_execute('pg', 'UPDATE made.priced SET remark = name');
FROM pg.made.priced, pg.made.answer;
CREATE OR REPLACE TABLE pg.made.copied AS SELECT 1 AS one;
SET pg_use_binary_copy = false;
INSERT INTO pg.made.copied VALUES (2), (NULL);
SET pg_use_text_protocol = true;
FROM pg.made.copied ORDER BY 1;
FROM pg.kinds ORDER BY b;
DROP TABLE pg.made.copied;
DROP SCHEMA pg.made CASCADE;
DETACH pg
"""

db = duckdb.connect(
    config={
        "autoinstall_known_extensions": False,
        "autoload_known_extensions": False,
        "threads": 4,
    }
)
# DuckDB loads the file only if it has the signature of DuckDB's makers.
package = files("duckdb-extension-postgres-scanner")
db.load_extension(
    next(str(f.locate()) for f in package if f.suffix == ".duckdb_extension")
)
url = os.environ["SKEIN_POSTGRES_URL"]
db.execute(f"SET TimeZone = 'UTC'; SET VARIABLE url = '{url}'")
db.execute(f"ATTACH '{url}' AS pg (TYPE postgres)")

failures = []
for step in STEPS.strip().split(";\n"):
    print(step)
    try:
        if (result := db.sql(step)) is not None:
            for row in result.project("COLUMNS(*)::varchar").fetchall():
                print("   ", row)
    except duckdb.Error as error:
        failures.append(f"{step}: {error}")
sys.exit("\n".join(failures) or 0)

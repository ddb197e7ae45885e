-- Tables that are replaced below the objects that read them. Release 0.5 computes roots and logarithms as doubles.
CREATE TABLE items (id int, price numeric(12,2), weight numeric, qty int)
INSERT INTO items VALUES (1, 20, 1.5, 4), (2, 7.5, 10, 5)
CREATE TABLE features AS SELECT id, ln(price) AS log, sqrt(weight) AS root, power(price, 2) AS square, [exp(weight)] AS list, price / qty AS unit FROM items
CREATE VIEW dear AS SELECT id, log, root, square, list FROM features WHERE unit > 1
CREATE MATERIALIZED VIEW kept AS SELECT id, log FROM features
CREATE TABLE totals AS SELECT avg(price) AS mean, stddev(price) AS spread, max(ln(price)) AS top FROM items
CREATE FUNCTION top_score() RETURNS int RETURN (SELECT (mean + spread + top)::int FROM totals)
CREATE TABLE guarded AS SELECT id, ln(price) AS log FROM items
CREATE POLICY large ON guarded USING (log > 2.5)
CREATE TABLE logs AS SELECT id, ln(price) AS log FROM items
CREATE TABLE doubled AS SELECT id, log, log * 2 AS twice FROM logs
CREATE VIEW high AS SELECT id FROM doubled WHERE log > 2.5 AND twice > 5
CREATE TABLE heavy AS SELECT id, weight * 2 AS weight FROM items
CREATE VIEW heaviest AS SELECT max(weight)::int AS weight FROM heavy
CREATE TABLE rates AS SELECT 5e-2 AS rate
CREATE MATERIALIZED VIEW percents AS SELECT (rate * 100)::int AS percent FROM rates
CREATE VIEW decay AS WITH RECURSIVE r (i, x) AS (SELECT 1, sqrt(price) FROM items UNION ALL SELECT i + 1, x * 0.5::float8 FROM r WHERE i < 3) SELECT i, (x * 100)::int AS x FROM r
-- upgrade
CREATE OR REPLACE TABLE features AS SELECT id, ln(price) AS log, sqrt(weight) AS root, power(price, 2) AS square, [exp(weight)] AS list, price / qty AS unit FROM items
CREATE OR REPLACE TABLE features AS SELECT id, ln(price) AS log, sqrt(weight) AS root, power(price, 2) AS square, [exp(weight)] AS list, price / qty AS unit FROM items
INSERT INTO features (id, log, unit) VALUES (3, 1e-30, 2)
TABLE dear
REFRESH MATERIALIZED VIEW kept
TABLE kept
CREATE OR REPLACE TABLE totals AS SELECT avg(price) AS mean, stddev(price) AS spread, max(ln(price)) AS top FROM items
SELECT top_score()
CREATE OR REPLACE TABLE guarded AS SELECT id, ln(price) AS log FROM items
TABLE guarded
CREATE OR REPLACE TABLE logs AS SELECT id, ln(price) AS log FROM items
CREATE OR REPLACE TABLE doubled AS SELECT id, log, log * 2 AS twice FROM logs
TABLE high
CREATE OR REPLACE TABLE heavy AS SELECT id, weight * 2 AS weight FROM items
TABLE heaviest
CREATE OR REPLACE TABLE rates AS SELECT 5e-2 AS rate
REFRESH MATERIALIZED VIEW percents
TABLE percents

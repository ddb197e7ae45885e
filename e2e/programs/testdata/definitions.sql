-- Definitions whose types or meaning depend on the value rules, which release 0.4 lacks.
CREATE TABLE sales (day date, at timestamp(0), wait interval, name varchar(9), grid int[][])
INSERT INTO sales VALUES ('2024-03-05', '2024-03-05 10:00', '1 hour', 'BUG one', '{{1,2},{3,4}}')
CREATE VIEW monthly AS SELECT date_trunc('month', day) AS month, count(*) AS n FROM sales GROUP BY 1
CREATE VIEW latest AS SELECT max(month) AS month FROM monthly
CREATE VIEW days AS SELECT generate_series(day, day + 1, interval '1 day') AS d FROM sales
CREATE VIEW zoned AS SELECT day AT TIME ZONE 'Asia/Tokyo' AS z FROM sales
CREATE VIEW due AS SELECT at + wait AS due, at::timestamp(2) AS rounded FROM sales
CREATE VIEW first_rows AS SELECT grid[1] AS r FROM sales
CREATE VIEW bugs AS SELECT count(*) AS n FROM sales WHERE name ~ '\bBUG\b'
CREATE FUNCTION month_of(d date) RETURNS timestamp LANGUAGE sql IMMUTABLE AS $$SELECT date_trunc('month', d)$$
CREATE FUNCTION months() RETURNS TABLE (month timestamp) LANGUAGE sql AS $$SELECT date_trunc('month', day) FROM sales$$
CREATE FUNCTION initials(s varchar, c char(2)) RETURNS varchar RETURN left(s, 2) || c
CREATE FUNCTION is_bug(s text) RETURNS bool RETURN s ~ '^BUG\b'
CREATE VIEW called AS SELECT month_of(day) AS m, initials(name, 'xy')::text AS i, is_bug(name) AS b FROM sales
CREATE TABLE tickets (title text CHECK (title ~ '^BUG\b'), word text GENERATED ALWAYS AS (substring(title from '\b[a-z]+\b')) STORED)
INSERT INTO tickets VALUES ('BUG in login')
CREATE TABLE periods (day date, month timestamp GENERATED ALWAYS AS (date_trunc('month', day)) STORED)
CREATE INDEX ON periods (date_trunc('year', day))
INSERT INTO periods VALUES ('2024-03-05')
-- upgrade
CREATE OR REPLACE VIEW monthly AS SELECT date_trunc('month', day) AS month, count(*) AS n, min(day) AS first FROM sales GROUP BY 1
SELECT * FROM monthly
SELECT * FROM months()

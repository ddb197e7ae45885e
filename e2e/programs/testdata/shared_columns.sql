-- A table below a view, with a shared column of USING and a year, whose types have become wider.
CREATE TABLE packs (size int PRIMARY KEY, name text, made date)
CREATE TABLE stock (size bigint)
INSERT INTO packs VALUES (7, 'box', '2024-03-05')
INSERT INTO stock VALUES (7)
CREATE TABLE held AS SELECT size, extract(year FROM made) AS year FROM packs JOIN stock USING (size)
CREATE VIEW of_held AS SELECT size, year FROM held
-- upgrade
CREATE OR REPLACE TABLE held AS SELECT size, extract(year FROM made) AS year FROM packs JOIN stock USING (size)
TABLE of_held
SELECT size, name FROM packs JOIN stock USING (size) GROUP BY size

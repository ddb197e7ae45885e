CREATE TABLE sale (Id int PRIMARY KEY, Name text, "Unit Price" decimal(9,2), Year int, Info struct(Size int), UNIQUE ("NAME", "YEAR"), CHECK ("id" > 0))
INSERT INTO sale ("ID", "name", "unit price", YEAR, info) VALUES (1, 'a', 2.5, 2020, {Size: 1}), (2, 'A', 5, 2021, {Size: 2}), (3, 'b', 0, 2021, {Size: 3})
CREATE TABLE stock (ID, Amount) AS VALUES (1, 10), (2, 0)
SELECT 7 / 2, 7 // 2, -7 / 2, 1.0 / 8, NULL / 2
SELECT (id / amount)::text = 'Infinity'::float8::text AS Infinite, amount / amount = 'NaN'::float8 AS Undefined FROM stock ORDER BY id
SELECT sum(id) / count(*), sum(ID), sum("Unit Price") / 4, count(DISTINCT Name) FROM sale
SELECT id / 2 AS Half, count(*) Num FROM sale GROUP BY id / 2 HAVING "NUM" > 0 ORDER BY "half"
SELECT id, "NAME", s."unit price", "INFO"."SIZE", {Big: 1} AS Packed, info FROM sale s WHERE "id" = 1
SELECT 1 AS Order, 2 Total, Prefix: 3, 1 IS DISTINCT FROM 2 Differs, TOTAL + 1 AS Größe
SELECT * FROM sale JOIN stock USING ("id") ORDER BY 1
SELECT id, amount FROM sale NATURAL JOIN stock ORDER BY 1
SELECT upper(name) AS NAME, count(*) FROM sale GROUP BY name ORDER BY 1
SELECT -x AS X FROM (VALUES (1), (2)) v (x) ORDER BY x
SELECT id FROM (VALUES (1), (9)) v (id) WHERE id IN (SELECT id FROM stock)
SELECT year + 1 AS Next, count(*) FROM sale GROUP BY ROLLUP (next) ORDER BY 2
SELECT * EXCLUDE ("INFO", "unit price") REPLACE (year + 1 AS YEAR) RENAME ("name" AS Label) FROM sale WHERE id = 1
SELECT max(COLUMNS(['ID', 'year'])) FROM sale
WITH c (One, Two) AS (SELECT 1, 2) SELECT two, "ONE", n FROM c, generate_series(1, 1) g (N)
SELECT 1 AS Ab UNION ALL BY NAME SELECT 2 AS AB ORDER BY "ab"
FROM stock SELECT amount AS Rest, row_number() OVER (ORDER BY Id DESC) AS Place QUALIFY "place" = 1
PIVOT sale ON "YEAR" USING sum(Id) AS Total, max(ID) GROUP BY "name" ORDER BY name
SELECT * FROM (SELECT id, year FROM sale) PIVOT (sum("ID") FOR "year" IN (2020 AS Early, 2021 AS Late))
UNPIVOT stock ON "AMOUNT" INTO NAME Kind VALUE Num ORDER BY id
SELECT -Id, Id::int, Id IN (1, 2), Name IS NULL, coalesce(Id, 0), CASE WHEN Id <> 1 THEN 'x' END, sum(Id) OVER (PARTITION BY Year) FROM sale WHERE id = 1
INSERT INTO stock BY NAME SELECT 5 AS "AMOUNT", 3 AS id
INSERT INTO sale (id, name) VALUES (1, 'c') ON CONFLICT ("ID") DO UPDATE SET "UNIT PRICE" = excluded."ID" / 4
UPDATE stock SET "amount" = "AMOUNT" + 1 WHERE "id" = 3
MERGE INTO stock USING (VALUES (1), (4)) v (Key) ON "id" = "KEY" WHEN MATCHED THEN UPDATE SET "AMOUNT" = 7 WHEN NOT MATCHED THEN INSERT ("id") VALUES (key)
ALTER TABLE stock ADD Note text
ALTER TABLE stock ADD COLUMN IF NOT EXISTS NOTE text
ALTER TABLE stock RENAME "amount" TO AMOUNT
ALTER TABLE stock ALTER "note" TYPE int USING 1
CREATE INDEX by_note ON stock ("NOTE")
SELECT stock.*, "unit price" FROM stock LEFT JOIN sale USING (id) ORDER BY id
CREATE VIEW totals (Num) AS SELECT count(*), sum(Amount), sum(id) / 4 AS Quarter FROM stock
SELECT * FROM totals

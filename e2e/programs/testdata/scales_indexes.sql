-- Statements that repeat the expression or the condition of an index on numerics.
CREATE TABLE cells (lat numeric, price numeric(12,2), qty int, hits int)
CREATE UNIQUE INDEX by_rounded ON cells (round(lat, 3))
CREATE UNIQUE INDEX by_quotient ON cells ((price / qty))
CREATE UNIQUE INDEX by_parts ON cells (coalesce(lat, 0), abs(lat))
CREATE UNIQUE INDEX of_northern ON cells (qty) WHERE lat * 2 > 1
CREATE TABLE offers (price numeric, seen int)
CREATE UNIQUE INDEX ON offers (round(price, 2))
INSERT INTO cells VALUES (1.23456, 10, 3, 1)
INSERT INTO offers VALUES (9.875, 1)
-- upgrade
INSERT INTO cells VALUES (1.2346, 11, 4, 1) ON CONFLICT (round(lat, 3)) DO UPDATE SET hits = cells.hits + 1
INSERT INTO cells VALUES (5, 20, 6, 1) ON CONFLICT ((price / qty)) DO UPDATE SET hits = cells.hits + 10
INSERT INTO cells VALUES (1.23456, 12, 5, 1) ON CONFLICT (abs(lat), coalesce(lat, 0)) DO UPDATE SET hits = cells.hits + 100
INSERT INTO cells VALUES (6, 13, 3, 1) ON CONFLICT (qty) WHERE lat * 2 > 1 DO UPDATE SET hits = cells.hits + 1000
INSERT INTO cells VALUES (1.2346, 14, 7, 1) ON CONFLICT DO NOTHING
INSERT INTO cells VALUES (1.2346, 14, 7, 1) ON CONFLICT ON CONSTRAINT by_rounded DO NOTHING
INSERT INTO cells VALUES (1.2346, 14, 7, 1)
CREATE UNIQUE INDEX IF NOT EXISTS by_rounded ON cells (round(lat, 3))
MERGE INTO cells USING (VALUES (1.235)) AS s (k) ON round(lat, 3) = k WHEN MATCHED THEN UPDATE SET hits = hits + 10000
SELECT hits FROM cells WHERE round(lat, 3) IN (1.235, 2)
INSERT OR REPLACE INTO offers VALUES (9.88, 2)
SELECT seen FROM offers WHERE round(price, 2) = 9.88
DELETE FROM offers WHERE round(price, 2) = 9.88

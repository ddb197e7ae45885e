-- Release 0.4 stored a char(n) as it was written, with or without its padding.
-- The protocols have different types for it, whose mixtures release 0.6 has corrected.
-- one client
CREATE TABLE items (code char(4) PRIMARY KEY, n int)
INSERT INTO items VALUES ('ab  ', 1), ('abcd', 2), ('gone', 3), ('x   ', 4)
CREATE TABLE mixed (id int, code char(4), n int, UNIQUE (id, code))
INSERT INTO mixed VALUES (1, 'ab  ', 1), (1, 'cd', 2), (2, 'ab', 4)
CREATE TABLE lines (id int PRIMARY KEY, code char(4) REFERENCES items)
CREATE TABLE notes (code char(4))
INSERT INTO notes VALUES ('ab  ')
-- upgrade
CREATE TABLE staged (code char(4) PRIMARY KEY, n int)
INSERT INTO staged VALUES ('ab  ', 10), ('new ', 20)
SELECT count(*) FROM items JOIN staged USING (code)
SELECT count(*) FROM staged s JOIN items i ON i.code = s.code
SELECT count(*) FROM items FULL JOIN staged USING (code)
SELECT n FROM items WHERE code IN (SELECT code FROM staged)
SELECT n FROM staged WHERE code NOT IN (SELECT code FROM items)
SELECT n FROM items WHERE (code, 10) IN (SELECT code, n FROM staged)
SELECT n FROM items WHERE code = ANY (ARRAY(SELECT code FROM staged))
SELECT n FROM items WHERE code = (SELECT min(code) FROM staged)
SELECT i.n FROM items i, staged s WHERE i.code IS NOT DISTINCT FROM s.code
SELECT n FROM items WHERE code = 'ab  '::char(4)
SELECT n FROM items WHERE code IN ('ab  '::char(4), 'x   '::char(4))
SELECT count(*) FROM (SELECT code FROM items UNION SELECT code FROM staged) u
SELECT count(*) FROM (SELECT code FROM items EXCEPT SELECT code FROM staged) u
SELECT count(*) FROM (SELECT code FROM staged EXCEPT SELECT code FROM items) u
INSERT INTO items SELECT * FROM staged WHERE n = 10
INSERT INTO items SELECT * FROM staged ON CONFLICT (code) DO UPDATE SET n = excluded.n
INSERT INTO items VALUES ('ab  '::char(4), 0), ('x   '::char(4), 0) ON CONFLICT DO NOTHING
SELECT n FROM items WHERE code = 'new '
INSERT INTO staged VALUES ('m   ', 30)
MERGE INTO items i USING staged s ON i.code = s.code WHEN MATCHED THEN UPDATE SET code = s.code, n = s.n + 1 WHEN NOT MATCHED THEN INSERT VALUES (s.code, s.n)
UPDATE items i SET code = s.code FROM staged s WHERE s.code = i.code
SELECT concat(code, '.'), n FROM items
INSERT INTO lines SELECT n, code FROM staged
INSERT INTO notes SELECT code FROM staged
SELECT count(DISTINCT code) FROM notes
INSERT INTO staged SELECT * FROM items ON CONFLICT (code) DO UPDATE SET n = excluded.n
SELECT concat(code, '.'), n FROM staged
-- A new child of an old parent.
CREATE TABLE parts (code char(4) REFERENCES items ON DELETE CASCADE ON UPDATE CASCADE)
CREATE TABLE holds (code char(4))
INSERT INTO parts VALUES ('x   '), ('gone'), ('ab  ')
INSERT INTO parts VALUES ('no  ')
INSERT INTO holds VALUES ('x   ')
ALTER TABLE holds ADD FOREIGN KEY (code) REFERENCES items
DELETE FROM items WHERE code = 'x   '
DELETE FROM holds
UPDATE items SET code = 'y   ' WHERE code = 'x   '
SELECT concat(code, '.') FROM parts
DELETE FROM items WHERE code IN ('y   ', 'gone')
SELECT concat(code, '.') FROM parts
-- An old child of a new parent.
ALTER TABLE notes ADD FOREIGN KEY (code) REFERENCES staged
INSERT INTO notes VALUES ('x   ')
INSERT INTO notes VALUES ('no  ')
DELETE FROM staged WHERE code = 'x   '
-- A child keeps its parent when another spelling of the key is deleted.
INSERT INTO items VALUES ('tw', 1), ('tw  ', 2)
INSERT INTO parts VALUES ('tw')
DELETE FROM items WHERE code = 'tw  '
SELECT count(*) FROM parts WHERE code = 'tw'
-- The exact key wins, and a text is never padded.
INSERT INTO items VALUES ('tw  ', 2)
INSERT INTO items VALUES ('tw'::char(4), 9) ON CONFLICT (code) DO UPDATE SET n = 9 RETURNING concat(code, '.')
INSERT INTO mixed SELECT 1, 'ab' || left(code, 0), 5 FROM staged LIMIT 1 RETURNING concat(code, '.')

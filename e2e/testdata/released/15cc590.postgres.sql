BEGIN;
CREATE TABLE bank.branches (id int PRIMARY KEY, parent int REFERENCES bank.branches INITIALLY DEFERRED, code char(4) UNIQUE DEFERRABLE,
    name varchar COLLATE "C", opens time(3), pause interval(1), rate numeric, token uuid DEFAULT uuid_generate_v4()) WITH (tablets = 1);
CREATE INDEX branches_name ON bank.branches (name DESC) INCLUDE (code) WITH (fillfactor = 70);
INSERT INTO bank.branches VALUES (1, 2, 'ab', 'é', '08:00:00.1234', '1.23 seconds', 0.125);
INSERT INTO bank.branches (id) VALUES (2);
COMMIT;
CREATE VIEW bank.letters AS SELECT name ~ '\w' AS letter, concat(code, '|') AS padded FROM bank.branches WHERE id = 1;
-- These definitions exceed a plain log entry, so that their commit is compressed.
BEGIN;
CREATE SCHEMA wide;
SELECT format('CREATE VIEW wide.v%s AS SELECT %L AS s', g, repeat('<', 20000)) FROM generate_series(1, 12) g \gexec
COMMIT;
DROP SCHEMA wide CASCADE;

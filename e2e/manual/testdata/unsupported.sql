-- Statements for the lists of "Unsupported features" in docs/sql/differences.md. See TestUnsupportedFeatures.
-- A line with "--:" quotes a phrase of the lists, without its links. Each statement below it must fail,
-- with 0A000 unless it names another code. The statements above the first phrase prepare the server.

CREATE TABLE t (id int PRIMARY KEY, n int, s text, a int[], grid int[][], r struct(x int, y int));
CREATE TABLE u (id int PRIMARY KEY, n int) PARTITION BY HASH (id) WITH (tablets = 4);
INSERT INTO t (id, n, s) VALUES (1, 1, 'a'), (2, 2, 'b');
INSERT INTO u VALUES (1, 1), (2, 2);
CREATE VIEW v AS SELECT id, n FROM t;
CREATE SEQUENCE counter;
CREATE FUNCTION scripted(n int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN n; END';
PREPARE pair(float8, timestamptz) AS SELECT $1, $2;
COPY u TO '/data/u.csv';

--: PL/pgSQL functions that are called for each row
SELECT scripted(n) FROM t;
--: Triggers
CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f();
--: rules
CREATE RULE g AS ON INSERT TO t DO NOTHING;
--: most extensions
CREATE EXTENSION hstore;
CREATE EXTENSION postgis;
SELECT crypt('a', 'b'); -- fails with 42883
--: `PREPARE TRANSACTION`
PREPARE TRANSACTION 'x';
--: deferrable primary keys
CREATE TABLE x (id int PRIMARY KEY DEFERRABLE);
--: exclusion constraints
CREATE TABLE x (id int, EXCLUDE (id WITH =));
--: Additional databases
CREATE DATABASE other;
--: table inheritance
CREATE TABLE x () INHERITS (u);
--: writable views
INSERT INTO v VALUES (3, 3);
UPDATE v SET n = 0;
DELETE FROM v;
--: collations
SELECT s COLLATE "en_US" FROM t;
CREATE COLLATION german (locale = 'de_DE');
--: User-defined types other than enums and domains
CREATE TYPE x AS (a int, b int);
CREATE TYPE x AS RANGE (subtype = int);
--: built-in types that Types does not list, such as `MACADDR`
CREATE TABLE x (a macaddr);
--: `LISTEN`
LISTEN channel;
--: `NOTIFY`
NOTIFY channel;
--: `SCROLL` cursors
DECLARE c SCROLL CURSOR WITH HOLD FOR SELECT 1;
--: `WHERE CURRENT OF`
DELETE FROM t WHERE CURRENT OF c;

--: Creating tables inside `CREATE SCHEMA`
CREATE SCHEMA x CREATE TABLE y (id int);
--: Whole rows, the current user or sequences in a `CHECK`
CREATE TABLE x (id int, CHECK (x IS NOT NULL));
CREATE TABLE x (s text CHECK (s = current_user));
CREATE TABLE x (id int CHECK (id < nextval('counter')));
--: Retyping a column twice
ALTER TABLE u ALTER n TYPE bigint, ALTER n TYPE text;
--: changing the default of a new serial, identity or generated column, in one `ALTER TABLE`
ALTER TABLE u ADD x serial, ALTER x DROP DEFAULT;
ALTER TABLE u ADD x int GENERATED ALWAYS AS IDENTITY, ALTER x DROP IDENTITY;
ALTER TABLE u ADD x int GENERATED ALWAYS AS (n + 1) STORED, ALTER x DROP EXPRESSION;

--: `WITH CHECK OPTION`
CREATE VIEW x AS SELECT id FROM t WHERE id > 0 WITH CHECK OPTION;
--: column defaults
ALTER VIEW v ALTER n SET DEFAULT 0;
--: Sequences, locking clauses and unqualified `regclass` constants in the query
CREATE VIEW x AS SELECT nextval('counter');
CREATE VIEW x AS SELECT id FROM t FOR UPDATE;
CREATE VIEW x AS SELECT 't'::regclass;

--: Mutual recursion
WITH RECURSIVE a(n) AS (SELECT 1 UNION SELECT n FROM b), b(n) AS (SELECT 1 UNION SELECT n FROM a) SELECT n FROM a;
--: a recursive query that reads an enclosing recursion
WITH RECURSIVE a(i) AS (SELECT 1 UNION (WITH RECURSIVE b(j) AS (SELECT i FROM a UNION SELECT j FROM b) SELECT j FROM b)) SELECT i FROM a;
--: has its own `ORDER BY`, `LIMIT`, `OFFSET` or `UNION BY NAME`
WITH RECURSIVE w(i) AS (SELECT 1 UNION SELECT i FROM w ORDER BY 1) SELECT i FROM w;
WITH RECURSIVE w(i) AS (SELECT 1 UNION SELECT i FROM w LIMIT 1) SELECT i FROM w;
WITH RECURSIVE w(i) AS (SELECT 1 UNION SELECT i FROM w OFFSET 1) SELECT i FROM w;
WITH RECURSIVE w AS (SELECT 1 AS i UNION BY NAME SELECT i FROM w) SELECT i FROM w;
--: Sequence functions in the condition of a distributed outer join
SELECT count(*) FROM u a LEFT JOIN u b ON a.n = b.n AND a.id + b.id < nextval('counter');
--: A volatile key in `PIVOT`
PIVOT u ON random() IN (1) USING count(*) GROUP BY id;

--: Hypothetical-set aggregates with `OVER` or a volatile sort key
SELECT rank(1) WITHIN GROUP (ORDER BY n) OVER () FROM t;
SELECT rank(1) WITHIN GROUP (ORDER BY random()) FROM t;
--: A fraction that is not constant over a window
SELECT quantile_cont(n, id / 10.0) OVER () FROM t;
--: A hypothetical value that is volatile or missing from a grouping set
SELECT rank(random()) WITHIN GROUP (ORDER BY n) FROM t;
SELECT rank(id) WITHIN GROUP (ORDER BY n) FROM t GROUP BY ROLLUP (id);

--: Subqueries in `RETURNING` and `ON CONFLICT`
INSERT INTO u VALUES (3, 3) RETURNING (SELECT max(n) FROM t);
INSERT INTO u VALUES (1, 1) ON CONFLICT (id) DO UPDATE SET n = (SELECT max(n) FROM t);
--: Data-modifying `WITH` in a subquery or view
SELECT * FROM (WITH d AS (DELETE FROM u RETURNING id) SELECT id FROM d) s;
CREATE VIEW x AS WITH d AS (DELETE FROM u RETURNING id) SELECT id FROM d;
--: `CREATE TABLE AS` with a locking clause
CREATE TABLE x AS SELECT id FROM t FOR UPDATE;

--: Columns of `INTERVAL` with fields other than `SECOND`, `DAY TO SECOND` and `HOUR TO SECOND`
CREATE TABLE x (i interval year);
CREATE TABLE x (i interval minute to second);

--: `ROW()`
SELECT ROW();
--: arrays of intervals with fields
SELECT '{1}'::interval day[];
--: `array_fill` with a computed number of dimensions
SELECT array_fill(1, a) FROM (VALUES (ARRAY[2]), (ARRAY[2, 2])) x(a);
--: Assignment to a multidimensional slice
UPDATE t SET grid[1:1][1:1] = '{{1}}';
--: Subscripts and fields in the column list of `INSERT`
INSERT INTO t (id, a[1]) VALUES (3, 1);
INSERT INTO t (id, r.x) VALUES (4, 1);

--: Calls in conditions, `CASE`, `COALESCE`, aggregates, windows or the arguments of a function in `FROM`
SELECT id FROM t WHERE unnest(a) = 1;
SELECT CASE WHEN n > 0 THEN unnest(a) END FROM t;
SELECT coalesce(unnest(a), 0) FROM t;
SELECT sum(unnest(a)) FROM t;
SELECT sum(unnest(a)) OVER () FROM t;
SELECT * FROM generate_series(1, generate_series(1, 2));
--: A lateral call with `USING` or `NATURAL`
SELECT * FROM t JOIN unnest(t.a) AS e(n) USING (n);
SELECT * FROM t NATURAL JOIN unnest(t.a) AS e(n);
--: A random start or step of a series
SELECT * FROM generate_series((random() * 2)::int, 5);
SELECT * FROM generate_series(1, 5, 1 + (random() * 2)::int);
--: `WITH ORDINALITY` and column definition lists for file functions
SELECT * FROM read_csv('/data/u.csv') WITH ORDINALITY;
SELECT * FROM read_csv('/data/u.csv') AS f(id int, n int);

--: `jsonpath` columns
CREATE TABLE x (p jsonpath);
--: JSON in a primary or partition key
CREATE TABLE x (j jsonb PRIMARY KEY);
CREATE TABLE x (j jsonb) PARTITION BY HASH (j);
--: Wildcards in `json_extract`
SELECT json_extract('[1]', '$[*]');
--: `BYTEA` as JSON text
SELECT JSON('1'::bytea);
--: `RETURNING VARCHAR(n)` in a constructor
SELECT JSON_ARRAY(1 RETURNING varchar(9));
--: `infinity` in `PASSING`
SELECT JSON_VALUE('1', '$d' PASSING date 'infinity' AS d ERROR ON ERROR);
--: A JSON string as an array or row field of a record
SELECT * FROM json_to_record('{"a": "{1}"}') AS x(a int[]);
SELECT * FROM json_to_record('{"r": "(1)"}') AS x(r struct(a int));

--: `setseed`
SELECT setseed(0.5);
--: `to_ascii`
SELECT to_ascii('a');
--: `xmlexists`
SELECT xmlexists('/a' PASSING '<a/>');
--: `jsonb_populate_record_valid`
SELECT jsonb_populate_record_valid(NULL, '{}');
--: `to_regcollation`
SELECT to_regcollation('"C"');
--: `to_regtypemod`
SELECT to_regtypemod('varchar(3)');
--: `pg_column_size`
SELECT pg_column_size(1);
--: Multibyte encodings other than UTF-8
SELECT convert_to('a', 'SJIS');
--: `VARIADIC` before anything but `ARRAY[...]`
SELECT concat(VARIADIC a) FROM t;

--: `SET SESSION AUTHORIZATION` to another user
SET SESSION AUTHORIZATION ann;
--: Random arguments of `EXECUTE` combined with placeholders or the current time
EXECUTE pair(random() + extract(epoch FROM now()), now());
--: `pg_sleep` in a table definition
CREATE TABLE x (s text DEFAULT pg_sleep(0));

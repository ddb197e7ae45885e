"""Scripts of macros, listings and cells that run again, with DuckDB as the oracle.

Each statement must fail in both systems or in neither, and each query must have the same rows.
"""

import duckdb
import pytest
from comparison import comparable

import skein

SETUP = """
CREATE TABLE t (id int PRIMARY KEY, k text NOT NULL, x float8, l int[], d decimal(9, 2) DEFAULT 1.25)
INSERT INTO t VALUES (1, 'a', 2, [1, 2], 1.5), (2, 'a', 8, [3], NULL), (3, 'b', NULL, [], 4)
"""

SCRIPTS = {
    "scalar_macros": """
        CREATE MACRO add(a, b := 5) AS a + b
        SELECT add(1), add(1, 2), add(b := 2.5, a := 1)::float8, add(x), add(DATE '2024-01-01', id) FROM t
        SELECT add()
        SELECT add(1, c := 2)
        CREATE MACRO add(a) AS a
        CREATE MACRO IF NOT EXISTS add(a) AS a
        CREATE FUNCTION ifelse(c, yes, no) AS CASE WHEN c THEN yes ELSE no END
        SELECT ifelse(id > 1, k, 'none'), ifelse(x IS NULL, NULL, add(id, -1)) FROM t
        CREATE FUNCTION greeting() AS 'hello'
        SELECT greeting(), upper(greeting()) FROM t WHERE greeting() <> k
        CREATE MACRO half(time, "Two" := -2, s := 'a,b') AS time / "Two" || s -- a comment
        SELECT half(7), half(7, s => '!')
        CREATE MACRO typed(n bigint, s varchar := 'x') AS n // 2 || s
        SELECT typed(id), typed(5, k) FROM t
        CREATE MACRO field(s) AS s.a + s.b
        SELECT field({'a': id, 'b': 2}) FROM t
        CREATE MACRO since(d) AS DATE '2024-03-01' - d::date
        SELECT since('2024-02-01')
        CREATE MACRO cut(part, d) AS date_trunc(part, d)
        SELECT cut('month', TIMESTAMP '2024-02-11 10:00')
        CREATE MACRO plus(list, n) AS list_transform(list, lambda v: v + n)
        SELECT plus(l, id), list_transform(l, lambda w: list_sum(plus([10, 20], w))::int) FROM t
        CREATE MACRO upper(s) AS 'mine'
        SELECT upper(k) FROM t
        DROP MACRO upper
        SELECT upper(k) FROM t
        CREATE MACRO broken(a) AS a + nothing
        CREATE MACRO broken(a) AS (SELECT 1 FROM nothing)
        CREATE MACRO broken(a) AS a +
        CREATE MACRO broken(a, a) AS a
        CREATE MACRO broken(a := 1, b) AS a
        DROP MACRO broken
        DROP MACRO IF EXISTS broken
    """,
    "aggregates_and_subqueries": """
        CREATE MACRO geomean(v) AS exp(avg(ln(v)))
        SELECT k, geomean(x) FROM t GROUP BY ALL
        SELECT geomean(x + 1) FROM t HAVING geomean(x) > 1
        SELECT id FROM t WHERE geomean(x) > 1
        SELECT geomean(sum(x)) FROM t
        SELECT id, geomean(x) FROM t
        CREATE MACRO share(v) AS v / sum(v) OVER ()
        SELECT id, share(id) FROM t
        SELECT k, share(count(*)) FROM t GROUP BY k
        CREATE MACRO twice(v) AS v + v
        SELECT twice(id), count(*) FROM t GROUP BY twice(id)
        SELECT twice(id), count(*) FROM t GROUP BY ROLLUP (id)
        SELECT twice((SELECT max(u.id) FROM t u WHERE u.k = t.k)), twice(row_number() OVER (ORDER BY id)) FROM t
        CREATE MACRO above(n) AS (SELECT count(*) FROM t WHERE id > n)
        SELECT i, above(i), above(1), above((SELECT min(id) FROM t)) FROM range(3) r(i)
        CREATE MACRO part(v) AS count(v) / (SELECT count(*) FROM t)
        SELECT k, part(x) FROM t GROUP BY k
        CREATE MACRO items(list) AS unnest(list) + 1
        SELECT id, items(l) FROM t
    """,
    "table_macros": """
        CREATE MACRO top(n := 1) AS TABLE SELECT id, k FROM t ORDER BY id DESC LIMIT n
        FROM top()
        SELECT a.id, b.k FROM top(2) a(id, c), top(n := 3) b
        CREATE MACRO named(wanted) AS TABLE (FROM t SELECT id WHERE k = wanted QUALIFY row_number() OVER (ORDER BY id) = 1)
        FROM named('a')
        SELECT u.id, n.id FROM t u, named(u.k) n
        FROM named((SELECT max(k) FROM t))
        SELECT named('a')
        CREATE MACRO counted(name) AS TABLE SELECT count(*) AS n FROM query_table(name)
        FROM counted('t')
        CREATE TEMP TABLE own AS FROM range(4)
        FROM counted('own')
        FROM counted('nothing')
        CREATE MACRO upto(n) AS TABLE FROM range(n)
        FROM upto(3)
        CREATE MACRO matched() AS TABLE SELECT a.id, b.id AS earlier FROM t a ASOF JOIN t b ON a.id > b.id
        FROM matched()
        CREATE OR REPLACE TABLE t AS SELECT 'z' AS id, 2 AS k
        FROM top()
        DROP MACRO TABLE top
        FROM top()
    """,
    "overloads_and_replacements": """
        CREATE MACRO f(a) AS a, (a, b) AS a * b
        SELECT f(2), f(2, 3)
        CREATE MACRO g(a) AS f(a) + 1
        CREATE VIEW v AS SELECT id, f(id) AS y FROM t
        CREATE OR REPLACE MACRO f(n, m := 0.5) AS (n * m)::float8
        SELECT g(4), y FROM v
        DROP MACRO f
        FROM v
        SELECT g(1)
        CREATE MACRO f(n) AS 'n' || n
        FROM v
        CREATE TEMP MACRO f(n) AS -n
        CREATE TEMP MACRO h(n) AS f(n) * 2
        SELECT f(1), h(1)
        DROP MACRO f
        SELECT f(1)
        CREATE MACRO rows_of() AS TABLE SELECT 1 AS a, 2 AS b
        CREATE VIEW w AS FROM rows_of()
        CREATE OR REPLACE MACRO rows_of() AS TABLE SELECT 3 AS b, 4 AS c, 5 AS d
        SELECT b, d FROM w
        CREATE OR REPLACE MACRO rows_of() AS TABLE FROM t
        CREATE OR REPLACE TABLE t AS SELECT 'new' AS only_column
        FROM w
        DROP TABLE t
        FROM w
        CREATE TABLE t AS SELECT 1 AS id, 2 AS other
        FROM w
        BEGIN
        CREATE OR REPLACE MACRO f(n) AS 0
        ROLLBACK
        SELECT f(1)
    """,
    "replaced_table": """
        CREATE TABLE raw AS SELECT 1 AS n, 'x' AS s
        CREATE VIEW star AS FROM raw
        CREATE VIEW tidy AS SELECT n / 2 AS Half FROM star
        CREATE VIEW listed (a) AS SELECT * FROM raw
        CREATE TEMP VIEW both_ AS SELECT * FROM tidy, star
        CREATE OR REPLACE TABLE raw AS SELECT 2.5::double AS n, 7 AS s, true AS more
        FROM both_
        SELECT a, more FROM listed
        SELECT column_name, column_type FROM (DESCRIBE star)
        CREATE OR REPLACE TABLE raw (s text, N int)
        INSERT INTO raw VALUES ('y', 3)
        FROM both_
        CREATE OR REPLACE TABLE raw AS SELECT s FROM raw
        FROM star
        FROM tidy
        FROM both_
        ALTER TABLE raw ADD COLUMN n int DEFAULT 9
        CREATE OR REPLACE TABLE raw AS SELECT 5 AS n
        FROM both_
        BEGIN
        CREATE OR REPLACE TABLE raw AS SELECT 1.5::double AS n, 2 AS m
        FROM both_
        ROLLBACK
        FROM both_
    """,
    "dropped_table": """
        CREATE TABLE raw AS SELECT 1 AS n
        CREATE VIEW tidy AS SELECT n, 'it''s' AS s FROM raw
        CREATE VIEW top AS SELECT * FROM tidy JOIN (SELECT id FROM t) ON id = 1
        DROP TABLE raw
        FROM top
        SHOW TABLES
        CREATE VIEW later AS FROM top
        CREATE TABLE raw AS SELECT 'a' AS other
        FROM top
        DROP TABLE IF EXISTS raw
        CREATE TABLE raw (other int, n date)
        INSERT INTO raw VALUES (1, '2024-01-01')
        FROM top
        CREATE VIEW later AS FROM top
        DROP VIEW tidy
        FROM later
        CREATE VIEW tidy AS SELECT other FROM raw
        FROM later
        DROP TABLE raw
        DROP VIEW top
        CREATE VIEW raw AS SELECT 4 AS other
        FROM tidy
        DROP VIEW raw
        CREATE TABLE staged AS SELECT 6 AS other
        ALTER TABLE staged RENAME TO raw
        FROM tidy
    """,
    "replaced_view": """
        CREATE VIEW a AS SELECT id, k FROM t
        CREATE VIEW b AS FROM a
        CREATE VIEW c AS SELECT max(k) AS m FROM b
        CREATE OR REPLACE VIEW a AS SELECT x AS k, id, 1 AS one FROM t
        FROM b
        FROM c
        CREATE OR REPLACE VIEW a AS SELECT id FROM t
        FROM b
        FROM c
        CREATE OR REPLACE VIEW c AS SELECT count(*) AS n FROM b
        CREATE VIEW IF NOT EXISTS c AS SELECT 0
        CREATE VIEW IF NOT EXISTS d AS SELECT 0 AS zero
        FROM c, d
    """,
    "schema_main": """
        CREATE TABLE main.u AS FROM main.t
        INSERT INTO main.u (id, k) VALUES (4, 'c')
        UPDATE main.u SET k = 'z' WHERE id = 1
        CREATE VIEW main.v AS SELECT id, k FROM main.u
        CREATE MACRO main.one() AS 1
        SELECT main.one(), * FROM v
        DROP TABLE main.u
        FROM u
        SET schema = 'main'
        CREATE TABLE u AS SELECT 1 AS id, 2 AS k
        FROM main.v
        SHOW u
    """,
    "variables_and_sequences": """
        SET VARIABLE rate = 10.4
        SET VARIABLE Low TO (SELECT min(id) FROM t)
        SET VARIABLE names = ['a', 'it''s', NULL]
        SET VARIABLE pair = {'day': DATE '2024-01-02', 'x': 0.1::double}
        SET VARIABLE empty = ''
        SET VARIABLE minus=-1
        SELECT getvariable('rate') * id, getvariable('names'), getvariable('pair'), getvariable('empty') FROM t WHERE id > getvariable('low')
        SELECT getvariable('minus'), getvariable('nothing')
        SET VARIABLE rate = getvariable('rate') + 1
        RESET VARIABLE low
        SET VARIABLE names = NULL
        SELECT getvariable('rate'), getvariable('low'), getvariable('names')
        SET VARIABLE many = (SELECT id FROM t)
        CREATE OR REPLACE SEQUENCE s START 5
        SELECT nextval('s')
        CREATE OR REPLACE SEQUENCE s INCREMENT BY 2
        SELECT nextval('s') FROM t
        FROM (WITH RECURSIVE d AS (SELECT DATE '2024-01-30' AS v UNION ALL SELECT v + INTERVAL 1 DAY FROM d WHERE v < DATE '2024-02-02') FROM d)
    """,
    "listings": """
        CREATE TABLE u (id int REFERENCES t (id), n int CHECK (n > 0), UNIQUE (n))
        CREATE INDEX by_k ON t (k)
        CREATE VIEW v AS SELECT id, l FROM t
        CREATE SEQUENCE s START 5
        CREATE SCHEMA other
        CREATE MACRO m(a, b := 1) AS a
        COMMENT ON TABLE t IS 'things'
        COMMENT ON MACRO m IS 'the first'
        PRAGMA table_info('t')
        PRAGMA table_info(v)
        PRAGMA table_info('nothing')
        CALL pragma_table_info('u')
        SELECT name FROM pragma_table_info('t') WHERE pk
        PRAGMA show_tables
        PRAGMA nothing
        SELECT table_name, comment, has_primary_key, estimated_size, column_count, index_count, check_constraint_count FROM duckdb_tables()
        SELECT table_name FROM duckdb_tables WHERE NOT temporary
        SELECT view_name, column_count, is_bound FROM duckdb_views() WHERE NOT internal
        SELECT table_name, column_name, column_index, is_nullable, data_type, numeric_precision, numeric_scale FROM duckdb_columns() WHERE NOT internal
        SELECT table_name, constraint_type, constraint_text, constraint_column_names, referenced_table FROM duckdb_constraints()
        SELECT index_name, table_name, is_unique, expressions FROM duckdb_indexes()
        SELECT sequence_name, start_value, last_value FROM duckdb_sequences()
        SELECT schema_name FROM duckdb_schemas() WHERE NOT internal
        SELECT function_name, function_type, comment, parameters, macro_definition FROM duckdb_functions() WHERE NOT internal
        SELECT DISTINCT function_name, function_type FROM duckdb_functions() WHERE function_name IN ('median', 'upper')
        SELECT name FROM duckdb_settings() WHERE name IN ('threads', 'memory_limit', 'TimeZone')
        SELECT count(*) FROM duckdb_tables() JOIN duckdb_columns() c USING (table_oid)
        CREATE VIEW names AS SELECT table_name FROM duckdb_tables()
        FROM names
        SELECT count(*) FROM pragma_version(), pragma_platform(), pragma_database_size(), pragma_database_list
    """,
}


def outcome(con, error, statement):
    try:
        con.execute(statement)
        is_query = statement.startswith(("SELECT", "FROM", "PRAGMA", "CALL", "SHOW"))
        return sorted(comparable(con.fetchall()), key=repr) if is_query else None
    except error as e:
        print(statement, e, sep="\n")
        return "fails"


@pytest.fixture
def con(local_database):
    """A session in the default schema, unlike the fixture db."""
    with local_database.cursor() as con:
        yield con
    local_database.execute("DROP SCHEMA IF EXISTS public, other CASCADE")
    local_database.execute("CREATE SCHEMA public")


@pytest.mark.parametrize("name", SCRIPTS)
def test_script_agrees(con, name):
    differences = []
    with duckdb.connect(config={"autoinstall_known_extensions": False}) as oracle:
        for line in (SETUP + SCRIPTS[name]).splitlines():
            if statement := line.strip():
                expected = outcome(oracle, duckdb.Error, statement)
                if (got := outcome(con, skein.Error, statement)) != expected:
                    differences.append((statement, got, expected))
    assert differences == []


@pytest.mark.parametrize("statement", ["SHOW ALL TABLES", "DESCRIBE", "DESC;"])
def test_all_tables_are_shown(con, statement):
    con.execute("CREATE SCHEMA other; CREATE TABLE other.t (n int, s text)")
    assert con.sql(statement).fetchall() == [
        ("skein", "other", "t", ["n", "s"], ["INTEGER", "VARCHAR"], False)
    ]


@pytest.mark.parametrize(
    ("statement", "notice"),
    [
        ("PRAGMA threads = 2", "GOMAXPROCS"),
        ("SET threads TO 2", "GOMAXPROCS"),
        ("PRAGMA disable_progress_bar", "progress=False"),
        ("PRAGMA enable_profiling", "EXPLAIN ANALYZE"),
        ("SET enable_progress_bar = true", "progress=False"),
    ],
)
def test_setting_without_effect_says_so(con, statement, notice):
    with pytest.warns(Warning, match=notice):
        con.execute(statement)


def test_memory_limit_limits_queries(con):
    with pytest.warns(Warning, match="each query"):
        con.execute("PRAGMA memory_limit = '0.5GiB'")
    both = (
        "SELECT current_setting('memory_limit'), current_setting('skein.query_memory')"
    )
    assert con.sql(both).fetchall() == [("512MB", "512MB")]
    con.execute("RESET memory_limit")
    assert con.sql(both).fetchall() == [("0", "0")]


@pytest.mark.parametrize(
    "statement",
    [
        "PRAGMA default_order = 'desc'",
        "SET enable_external_access = false",
        "SET memory_limit = 'much'",
    ],
)
def test_setting_that_skein_cannot_keep_is_refused(con, statement):
    with pytest.raises(skein.Error):
        con.execute(statement)


def test_body_does_not_capture_the_names_of_an_argument(con):
    con.execute("CREATE TABLE t AS FROM range(3) r(id)")
    con.execute("CREATE MACRO above(n) AS (SELECT count(*) FROM t WHERE id > n)")
    assert con.sql("SELECT above(id) FROM t ORDER BY 1").fetchall() == [
        (0,),
        (1,),
        (2,),
    ]
    assert con.sql("SELECT above(min(id)) FROM t").fetchall() == [(2,)]


def test_temporary_macro_belongs_to_its_session(con):
    count = "SELECT count(*) FROM duckdb_functions() WHERE NOT internal"
    with con.cursor() as other:
        other.execute("CREATE TEMP MACRO mine() AS 1; CREATE VIEW v AS SELECT mine()")
        assert other.sql("FROM v").fetchall() == [(1,)]
        assert con.sql(count).fetchall() == [(0,)]
        assert con.sql("SHOW TABLES").fetchall() == []
        with pytest.raises(skein.Error, match="does not exist"):
            con.execute("SELECT mine()")
        other.execute("DISCARD TEMP")
        assert other.sql(count).fetchall() == [(0,)]

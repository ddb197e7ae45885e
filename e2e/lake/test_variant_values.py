"""Variants compare, sort and print by their values, through files, tables and exports."""

from decimal import Decimal

import adbc_driver_flightsql.dbapi as flightsql
import duckdb
import pytest

# n is a number, s a string, and m any kind. The row with id 4 has no values.
ROWS = [
    ("9", "'ab'", "'x'"),
    ("350", "'ab c'", "7"),
    ("20.5", """'a"b'""", "true"),
    ("NULL", "NULL", "NULL"),
    ("-4", "'10'", "[1, 10]"),
    ("9000000000000000001", "'9'", "[1, 9]"),
]
QUERIES = [
    "SELECT id FROM t ORDER BY n",
    "SELECT id FROM t ORDER BY s DESC",
    "SELECT id FROM t ORDER BY m",
    "SELECT id FROM t ORDER BY o.n DESC",
    "SELECT id FROM (SELECT n, id FROM t ORDER BY ALL LIMIT 2) ORDER BY id",
    "SELECT min(n)::text, max(n)::text, max(s)::text, max(o.n)::text FROM t",
    "SELECT arg_min(id, n), arg_max(id, s), list(id ORDER BY n) FROM t",
    "SELECT list_max(list(n))::text FROM t",
    "SELECT rank() OVER (ORDER BY n), greatest(n, o.n)::text FROM t ORDER BY id",
    "SELECT n > 20, n BETWEEN 0 AND 100, s > '9', s = '10', s = 10 FROM t ORDER BY id",
    "SELECT m = 7, m IN (7, 'x'), s IN ('9', '10'), o.n NOT IN (9) FROM t ORDER BY id",
    "SELECT s IS DISTINCT FROM '9', nullif(s, '9')::text FROM t ORDER BY id",
    "SELECT a.id, b.id FROM t a JOIN t b ON a.n < b.n ORDER BY ALL",
    "SELECT s::text, try_cast(s AS text), s || '!', s LIKE 'a%' FROM t ORDER BY id",
    "SELECT list(s ORDER BY id)::text[], string_agg(s, '|' ORDER BY id) FROM t",
    "SELECT array_to_string(list(s ORDER BY id), '|') FROM t",
    "SELECT m[2]::int FROM t WHERE id > 4 ORDER BY id",
]


@pytest.fixture
def sessions(lake):
    """DuckDB, and a function that runs a statement on Skein. Both have the view t."""
    path = f"'{lake.root / 'values.parquet'}'"
    selects = (
        f"SELECT {i} AS id, ({n})::VARIANT AS n, ({s})::VARIANT AS s, "
        f"({m})::VARIANT AS m, {{n: {n}}}::VARIANT AS o"
        for i, (n, s, m) in enumerate(ROWS, 1)
    )
    with (
        duckdb.connect() as duck,
        flightsql.connect(lake.uri, autocommit=True) as connection,
        connection.cursor() as cursor,
    ):

        def rows(sql):
            cursor.execute(sql)
            return cursor.fetchall()

        duck.execute("SET autoinstall_known_extensions = false")
        duck.execute(f"COPY ({' UNION ALL '.join(selects)}) TO {path}")
        duck.execute(f"CREATE VIEW t AS FROM {path}")
        rows("SET skein.dialect = duckdb")
        rows(f"CREATE TEMP VIEW t AS FROM {path}")
        yield duck, rows


def test_values_agree_with_duckdb(lake, sessions):
    duck, rows = sessions
    copy = f"'{lake.root / 'values_copy.parquet'}'"
    rows("CREATE TEMP TABLE stored AS FROM t")
    rows(f"COPY stored TO {copy}")
    for sql in QUERIES:
        want = duck.execute(sql).fetchall()
        assert rows(sql) == want, sql
        for source in "stored", copy:
            assert rows(f"WITH t AS (FROM {source}) {sql}") == want, (sql, source)


def test_strings_are_stored_without_quotes(lake, sessions):
    duck, rows = sessions
    want = duck.execute("SELECT id, s::text FROM t ORDER BY id").fetchall()
    rows("CREATE TEMP TABLE texts (id int, s text)")
    rows("INSERT INTO texts SELECT id, s FROM t")
    assert rows("FROM texts ORDER BY id") == want
    path = f"'{lake.root / 'values.csv'}'"
    rows(f"COPY (SELECT id, s FROM t ORDER BY id) TO {path}")
    assert duck.execute(f"FROM {path}").fetchall() == want


def test_arithmetic_keeps_all_digits(sessions):
    _, rows = sessions
    assert rows("SELECT sum(n) FROM t WHERE id < 6") == [(Decimal("375.5"),)]
    assert rows("SELECT o.n - 9000000000000000000 FROM t WHERE id = 6") == [(1,)]
    found = rows("SELECT abs(n), -n, greatest(n, 0), n * o.n FROM t WHERE id = 5")
    assert found == [(4, 4, 0, 16)]
    assert rows("SELECT len(m), len(s) FROM t WHERE id = 5") == [(2, 2)]
    assert rows("SELECT median(n), quantile_disc(n, 0.3) FROM t") == [("20.5", "9")]
    with pytest.raises(flightsql.Error, match="22P02"):
        rows("SELECT sum(s) FROM t")

import contextlib
import io

import psycopg2
import pytest
from psycopg2 import errors, extras
from samples import COLUMNS, ENDLESS, NULLS, ROW, URL

extras.register_uuid()


@pytest.fixture
def cursor():
    with contextlib.closing(
        psycopg2.connect(URL, options="-c search_path=psycopg2")
    ) as conn:
        conn.autocommit = True
        cursor = conn.cursor()
        cursor.execute("DROP SCHEMA IF EXISTS psycopg2 CASCADE")
        cursor.execute("CREATE SCHEMA psycopg2")
        cursor.execute("CREATE TABLE t (id serial PRIMARY KEY, name text UNIQUE)")
        conn.autocommit = False
        yield cursor


def rows(cursor, text, parameters=None):
    cursor.execute(text, parameters)
    return [
        tuple(bytes(v) if isinstance(v, memoryview) else v for v in row)
        for row in cursor
    ]


def test_types(cursor):
    cursor.execute(f"CREATE TABLE every ({COLUMNS})")
    cursor.executemany("INSERT INTO every VALUES %s", [(ROW,), (NULLS,)])
    assert rows(cursor, "SELECT * FROM every ORDER BY c0") == [ROW, NULLS]
    assert (cursor.description[6].precision, cursor.description[6].scale) == (20, 4)
    assert rows(
        cursor, "SELECT %s::jsonb, %s", [extras.Json({"a": [1]}), float("inf")]
    ) == [({"a": [1]}, float("inf"))]


def test_batches(cursor):
    made = extras.execute_values(
        cursor,
        "INSERT INTO t (name) VALUES %s RETURNING id",
        [("a",), ("b",)],
        fetch=True,
    )
    assert made == [(1,), (2,)]
    extras.execute_batch(
        cursor, "UPDATE t SET name = %s WHERE id = %s", [("c", 1), ("d", 2)]
    )
    assert rows(
        cursor, "SELECT name FROM t WHERE id IN %s AND id = ANY(%s)", [(1, 2), [2]]
    ) == [("d",)]


def test_transactions(cursor):
    conn = cursor.connection
    with conn:
        cursor.execute("INSERT INTO t (name) VALUES ('a')")
    with pytest.raises(errors.UniqueViolation), conn:
        cursor.execute("INSERT INTO t (name) VALUES ('b')")
        cursor.execute("INSERT INTO t (name) VALUES ('a')")
    conn.set_session(isolation_level="REPEATABLE READ", readonly=True)
    assert rows(
        cursor, "SELECT name, current_setting('transaction_isolation') FROM t"
    ) == [("a", "repeatable read")]
    conn.reset()
    conn.set_client_encoding("UTF8")
    conn.autocommit = True
    conn.set_session(
        isolation_level="REPEATABLE READ", readonly=False, deferrable=False
    )
    assert rows(cursor, "SHOW default_transaction_isolation") == [("repeatable read",)]


@pytest.mark.parametrize("withhold", [False, True])
def test_named_cursor(cursor, withhold):
    with cursor.connection.cursor(
        "c", withhold=withhold, cursor_factory=extras.RealDictCursor
    ) as named:
        named.execute("SELECT i FROM generate_series(1, %s) s(i) ORDER BY i", [5000])
        assert named.fetchone() == {"i": 1}
        if withhold:
            cursor.connection.commit()
        assert [row["i"] for row in named] == list(range(2, 5001))


def test_copy(cursor):
    cursor.copy_from(io.StringIO("a\\tb\n\\N\n"), "t", columns=["name"])
    cursor.copy_expert(
        "COPY t FROM STDIN WITH CSV HEADER", io.StringIO('id,name\n7,"x,""y"""\n')
    )
    out = io.StringIO()
    cursor.copy_to(out, "t", sep="|", null="-")
    assert sorted(out.getvalue().splitlines()) == ["1|a\\tb", "2|-", '7|x,"y"']


def test_callproc_and_timeout(cursor):
    cursor.callproc("lower", ["AB"])
    assert cursor.fetchall() == [("ab",)]
    cursor.execute("SET LOCAL statement_timeout = 50")
    with pytest.raises(errors.QueryCanceled):
        cursor.execute(ENDLESS)
    cursor.connection.rollback()
    assert rows(cursor, "SHOW statement_timeout") == [("0",)]

import datetime as dt
from concurrent.futures import ThreadPoolExecutor, wait
from decimal import Decimal
from zoneinfo import ZoneInfo

import psycopg
import pytest
from psycopg import errors, sql
from psycopg.pq import TransactionStatus
from psycopg.types import TypeInfo
from psycopg.types.enum import EnumInfo
from psycopg.types.json import Jsonb
from samples import COLUMNS, ENDLESS, NULLS, ROW, SAMPLES, URL


@pytest.fixture
def conn():
    with psycopg.connect(URL, autocommit=True) as conn:
        conn.execute("DROP SCHEMA IF EXISTS psycopg CASCADE")
        conn.execute("CREATE SCHEMA psycopg")
        conn.execute("SET search_path = psycopg")
        conn.execute("CREATE TABLE t (id int PRIMARY KEY, name text)")
        yield conn


def ids(conn):
    return [row[0] for row in conn.execute("SELECT id FROM t ORDER BY id")]


@pytest.mark.parametrize("placeholder", ["%s", "%t", "%b"])
def test_types(conn, placeholder):
    conn.execute(f"CREATE TABLE every ({COLUMNS})")
    conn.cursor().executemany(
        f"INSERT INTO every VALUES ({', '.join([placeholder] * len(ROW))})",
        [ROW, NULLS],
    )
    for binary in (False, True):
        assert conn.execute(
            "SELECT * FROM every ORDER BY c0", binary=binary
        ).fetchall() == [ROW, NULLS]
    for i, (name, value) in enumerate(SAMPLES):
        cast = f"::{name}" if isinstance(value, list) else ""
        assert conn.execute(
            f"SELECT count(*) FROM every WHERE c{i} = {placeholder}{cast}", [value]
        ).fetchone() == (1,)


def test_parameters_without_a_column(conn):
    values = (
        1,
        2**40,
        10**30,
        1.5,
        Decimal("1.250"),
        "a",
        None,
        True,
        b"b",
        dt.date(2020, 1, 2),
        [1, 2],
    )
    assert (
        conn.execute("SELECT " + ", ".join(["%s"] * len(values)), values).fetchone()
        == values
    )
    assert conn.execute(
        "SELECT %s ->> 'a', %s", [Jsonb({"a": 1}), Jsonb([None])]
    ).fetchone() == ("1", [None])
    conn.execute("INSERT INTO t SELECT i, 'n' FROM generate_series(1, %s) s(i)", [5])
    found = conn.execute(
        "SELECT id FROM t WHERE id = ANY(%s) ORDER BY id LIMIT %s OFFSET %s",
        [[2, 3, 4], 1, 1],
    )
    assert found.fetchall() == [(3,)]
    assert conn.execute("SELECT id FROM t WHERE id = ANY(%s)", [[]]).fetchall() == []


def test_description_and_status(conn):
    cursor = conn.execute(
        "INSERT INTO t VALUES (1, 'a'), (2, 'b') RETURNING id, 1.5::numeric(5, 2) AS n"
    )
    assert (cursor.rowcount, cursor.statusmessage) == (2, "INSERT 0 2")
    assert [(c.name, c.type_display) for c in cursor.description] == [
        ("id", "int4"),
        ("n", "numeric(5,2)"),
    ]
    assert conn.execute("UPDATE t SET name = %s", ["c"]).rowcount == 2
    cursor = conn.execute("SELECT 1; SELECT 2")
    assert (cursor.fetchone(), cursor.nextset(), cursor.fetchone()) == (
        (1,),
        True,
        (2,),
    )
    assert conn.info.server_version >= 150000
    conn.execute("SET TimeZone = 'Asia/Tokyo'")
    assert conn.execute("SELECT now()").fetchone()[0].tzinfo == ZoneInfo("Asia/Tokyo")


def test_transactions(conn):
    with conn.transaction():
        conn.execute("INSERT INTO t VALUES (1)")
        with pytest.raises(errors.UniqueViolation), conn.transaction():
            conn.execute("INSERT INTO t VALUES (2)")
            conn.execute("INSERT INTO t VALUES (1)")
        conn.execute("INSERT INTO t VALUES (3)")
    conn.autocommit = False
    conn.execute("DELETE FROM t")
    with pytest.raises(errors.UndefinedColumn) as error:
        conn.execute("SELECT nam FROM t")
    assert error.value.diag.statement_position == "8"
    assert conn.info.transaction_status == TransactionStatus.INERROR
    with pytest.raises(errors.InFailedSqlTransaction):
        conn.execute("SELECT 1")
    conn.rollback()
    conn.isolation_level, conn.read_only = psycopg.IsolationLevel.REPEATABLE_READ, True
    assert ids(conn) == [1, 3]
    with pytest.raises(errors.ReadOnlySqlTransaction):
        conn.execute("DELETE FROM t")
    conn.rollback()


def test_prepared_statements_are_evicted(conn):
    conn.prepare_threshold, conn.prepared_max = 0, 2
    for i in range(12):
        assert conn.execute(f"SELECT %s + {i % 4}", [i]).fetchone() == (i + i % 4,)
    with conn.transaction(force_rollback=True):
        conn.execute("SELECT %s::int", [1])
    assert conn.execute("SELECT %s::int", [1]).fetchone() == (1,)


def test_executemany_with_changing_types(conn):
    """psycopg declares the narrowest type of each integer, and none for None."""
    conn.execute("CREATE TABLE sums (id int PRIMARY KEY, n bigint, no serial)")
    rows = [(i % 50, [None, 1, 70_000, 2**40][i % 7 % 4]) for i in range(400)]
    expected, sums = [], {}
    for key, n in rows:
        sums[key] = sums.get(key, 0) + (n or 0)
        expected.append((key, sums[key], key + 1))
    cursor = conn.cursor()
    cursor.executemany(
        "INSERT INTO sums VALUES (%s, %s) ON CONFLICT (id) DO UPDATE"
        " SET n = coalesce(sums.n, 0) + coalesce(excluded.n, 0)"
        " RETURNING id, coalesce(n, 0), no",
        rows,
        returning=True,
    )
    returned = cursor.fetchall()
    while cursor.nextset():
        returned += cursor.fetchall()
    assert returned == expected
    cursor.executemany("DELETE FROM sums WHERE id = %s", [[i // 2] for i in range(40)])
    assert cursor.rowcount == 20


def test_pipeline(conn):
    with conn.pipeline() as pipeline:
        inserted = [
            conn.execute("INSERT INTO t VALUES (%s) RETURNING id", [i])
            for i in range(20)
        ]
        assert [cursor.fetchone()[0] for cursor in inserted] == list(range(20))
        pipeline.sync()
        with pytest.raises(errors.UniqueViolation):
            for i in (100, 0, 101):
                conn.execute("INSERT INTO t VALUES (%s)", [i])
            pipeline.sync()
    assert ids(conn) == list(range(20))


@pytest.mark.parametrize("binary", [False, True])
def test_named_cursor_and_stream(conn, binary):
    text = "SELECT i FROM generate_series(1, %s::int) s(i) ORDER BY i"
    with conn.transaction(), conn.cursor("big one", binary=binary) as cursor:
        cursor.execute(text, [5000])
        assert cursor.fetchmany(2) == [(1,), (2,)]
        cursor.scroll(8)
        assert [row[0] for row in cursor] == list(range(11, 5001))
    assert sum(row[0] for row in conn.cursor(binary=binary).stream(text, [100])) == 5050


@pytest.mark.parametrize("form", ["text", "binary"])
def test_copy(conn, form):
    conn.execute(f"CREATE TABLE every ({COLUMNS})")
    cursor = conn.cursor()
    types = [
        column.type_code for column in cursor.execute("SELECT * FROM every").description
    ]
    with cursor.copy(f"COPY every FROM STDIN (FORMAT {form})") as copy:
        copy.set_types(types)
        copy.write_row(ROW)
        copy.write_row(NULLS)
    assert cursor.rowcount == 2
    with (
        pytest.raises(KeyError),
        cursor.copy(f"COPY every FROM STDIN (FORMAT {form})") as copy,
    ):
        copy.write_row(NULLS)
        raise KeyError
    with cursor.copy(
        f"COPY (SELECT * FROM every ORDER BY c0) TO STDOUT (FORMAT {form})"
    ) as copy:
        copy.set_types(types)
        assert list(copy.rows()) == [ROW, NULLS]


def test_client_side_binding(conn):
    cursor = psycopg.ClientCursor(conn)
    cursor.execute(f"CREATE TABLE every ({COLUMNS})")
    cursor.execute(
        sql.SQL("INSERT INTO every VALUES ({})").format(sql.SQL(", ").join(ROW))
    )
    assert cursor.execute("SELECT * FROM every").fetchall() == [ROW]


def test_type_lookup(conn):
    conn.execute("CREATE TYPE mood AS ENUM ('sad', 'glad')")
    assert EnumInfo.fetch(conn, "mood").labels == ["sad", "glad"]
    assert TypeInfo.fetch(conn, "text").array_oid == 1009
    assert TypeInfo.fetch(conn, "hstore") is None


def test_notice(conn):
    notices = []
    conn.add_notice_handler(lambda notice: notices.append(notice.message_primary))
    conn.execute("COMMIT")
    assert notices == ["there is no transaction in progress"]


def test_cancel(conn):
    with ThreadPoolExecutor() as pool:
        running = pool.submit(conn.execute, ENDLESS)
        while wait(
            [running], timeout=0.05
        ).not_done:  # A request that precedes the statement has no effect.
            conn.cancel_safe()
    assert isinstance(running.exception(), errors.QueryCanceled)

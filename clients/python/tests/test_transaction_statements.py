"""BEGIN, COMMIT and ROLLBACK that the caller sends as SQL."""

import pandas as pd
import pytest
import sqlalchemy as sa

import skein
from skein.statements import controls


@pytest.fixture
def cursor(connection):
    cursor = connection.execute("CREATE TABLE t (a int PRIMARY KEY)")
    connection.commit()
    return cursor


def kept(cursor):
    cursor.connection.rollback()
    return [a for (a,) in cursor.execute("TABLE t ORDER BY a").fetchall()]


@pytest.mark.parametrize(
    "sql",
    [
        "SELECT ';commit', \";end\", $$;abort$$, $a$ $$;begin $a$ -- ;commit",
        r"SELECT E'\';commit', CASE WHEN a THEN 1 END /* /* */ ;commit */",
        "ROLLBACK TO s; rollback work /**/ to savepoint s",
    ],
)
def test_words_that_control_nothing(sql):
    assert controls(sql) == []


@pytest.mark.parametrize(
    ("sql", "expected"),
    [
        ("COMMIT", [1]),
        ("/* a /* b */ */ end work; -- c", [1]),
        ("-- a\nabort", []),
        ("ROLLBACK;", []),
        ("INSERT INTO t VALUES (2); COMMIT; SELECT '\\'", [1, 2]),
    ],
)
def test_the_next_statement_begins_a_transaction(connection, cursor, sql, expected):
    cursor.execute("INSERT INTO t VALUES (1)")
    cursor.execute(sql).fetchall()
    assert not connection.in_transaction
    cursor.execute("INSERT INTO t VALUES (3)")
    assert connection.in_transaction
    assert kept(cursor) == expected


@pytest.mark.parametrize(
    ("sql", "is_open", "expected"),
    [
        ("INSERT INTO t VALUES (1); COMMIT", True, []),
        ("COMMIT; INSERT INTO t VALUES (1); BEGIN", False, [1]),
        ("COMMIT; BEGIN; INSERT INTO t VALUES (1); SELECT 1", False, [1]),
        ("COMMIT; BEGIN; INSERT INTO t VALUES (1)", True, [1]),
    ],
)
def test_a_script_that_fails(connection, cursor, sql, is_open, expected):
    cursor.execute("INSERT INTO t VALUES (1)")
    with pytest.raises(skein.IntegrityError):
        cursor.execute(sql)
    assert connection.in_transaction == is_open
    cursor.execute("INSERT INTO t VALUES (3)")
    assert kept(cursor) == expected


@pytest.mark.parametrize("method", ["execute", "executescript"])
def test_begin_with_autocommit(connection, cursor, method):
    connection.autocommit = True
    run = getattr(cursor, method)
    run("START TRANSACTION; INSERT INTO t VALUES (1)")
    pd.DataFrame({"a": [2]}).to_sql("t", connection, index=False, if_exists="append")
    assert connection.in_transaction
    assert kept(cursor) == []
    run("BEGIN")
    run("INSERT INTO t VALUES (3)")
    connection.commit()
    assert not connection.in_transaction
    assert kept(cursor) == [3]


def test_commit_through_sqlalchemy(address, schema, cursor):
    engine = sa.create_engine(f"skein://{address}")
    with engine.connect() as c:
        c.execute(sa.text(f"INSERT INTO {schema}.t VALUES (1)"))
        c.execute(sa.text("COMMIT"))
        c.execute(sa.text(f"INSERT INTO {schema}.t VALUES (2)"))
    engine.dispose()
    assert kept(cursor) == [1]


def test_the_end_of_a_function_is_no_commit(connection):
    function = "CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT CASE WHEN true THEN 7 END; END"
    assert controls(function) == []
    assert controls(f"{function}; END") == [None, "commit"]
    with connection.execute(function) as cursor:
        assert cursor.execute("SELECT f()").fetchall() == [(7,)]


def test_prepare_and_from_first(cursor):
    cursor.execute("PREPARE put (int) AS INSERT INTO t VALUES ($1)")
    assert cursor.execute("EXECUTE put (4)").rowcount == 1
    assert cursor.execute("FROM t").fetchall() == [(4,)]
    cursor.connection.rollback()
    assert kept(cursor) == []

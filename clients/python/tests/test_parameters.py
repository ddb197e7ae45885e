import datetime as dt
import json
from decimal import Decimal
from ipaddress import ip_address, ip_interface, ip_network

import pandas as pd
import pyarrow as pa
import pytest
import sqlalchemy as sa

import skein

DAY = dt.date(2024, 1, 2)
NAIVE = dt.datetime.combine(DAY, dt.time(3, 4, 5))
AWARE = NAIVE.replace(tzinfo=dt.timezone(dt.timedelta(hours=9)))
DOCUMENTS = [
    {"a": 1, "b": "b"},
    {"b": {"c": [1, 2.0, None, "é"]}, "big": 2**70},
    {},
    [{"a": 1}, {"b": []}],
]


def stored(cursor, table="t"):
    return [
        v for (v,) in cursor.execute(f"SELECT v FROM {table} ORDER BY k").fetchall()
    ]


@pytest.mark.parametrize(
    ("kind", "values"),
    [
        ("timestamp", [None, DAY, NAIVE, AWARE, "2024-05-06", pd.Timestamp(NAIVE)]),
        ("timestamptz", [DAY, NAIVE, AWARE, None]),
        ("date", [NAIVE, DAY, AWARE]),
        ("timestamp[]", [None, [DAY], [], [NAIVE, None, DAY]]),
        ("text", [DAY, NAIVE, AWARE]),
        ("text", [Decimal("1.5"), Decimal("1.250"), 3, Decimal("1E+3")]),
        ("numeric(38,2)", [0.5, 1234567890123456, 2**70]),
        ("numeric(38,2)", [0.5, 1234567890123456]),
        ("numeric(38,20)", [Decimal("1e17"), Decimal("1e-20")]),
        ("numeric(38,0)[]", [[1], [2**70]]),
        ("double precision", [1, 2.5]),
        ("struct('a text')", [{"a": DAY}, None, {"a": NAIVE}, {}]),
    ],
)
def test_sets_store_what_single_ones_do(connection, kind, values):
    cursor = connection.execute("SET TIME ZONE 'America/Lima'")
    cursor.execute(f"CREATE TABLE t (k int, v {kind}); CREATE TABLE u (LIKE t)")
    cursor.executemany("INSERT INTO t VALUES (?, ?)", enumerate(values))
    assert cursor.rowcount == len(values)
    for row in enumerate(values):
        cursor.execute("INSERT INTO u VALUES (?, ?)", row)
    assert stored(cursor) == stored(cursor, "u")


@pytest.mark.parametrize("autocommit", [False, True])
def test_several_executions_are_all_or_none(connection, autocommit):
    connection.autocommit = autocommit
    cursor = connection.execute("CREATE TABLE t (k int PRIMARY KEY, v timestamp)")
    with pytest.raises(skein.IntegrityError):
        cursor.executemany("INSERT INTO t VALUES (?, ?)", [(1, NAIVE), (1, AWARE)])
    with pytest.raises(skein.ProgrammingError, match="between 1 and 2"):
        cursor.executemany("INSERT INTO t VALUES (?, ?)", [(1, NAIVE), (2,)])
    assert stored(cursor) == []
    assert connection.in_transaction != autocommit


def test_no_sets_change_no_rows(connection):
    cursor = connection.execute("CREATE TABLE t AS SELECT 1 AS k, 1 AS v")
    table = pa.table({"v": pa.array([], pa.int64())})
    batch = pa.record_batch({"v": pa.array([], pa.int64())})
    for nothing in [], iter(()), table, batch:
        cursor.executemany("UPDATE t SET v = v + ?", [(1,)])
        cursor.executemany("UPDATE t SET v = v + ?", nothing)
        assert cursor.rowcount == 0
    for nothing in table, batch:
        for sql in "UPDATE t SET v = ? RETURNING v", "SELECT v FROM t WHERE k = ?":
            assert cursor.execute(sql, nothing).fetchall() == []
    assert stored(cursor) == [5]


@pytest.mark.parametrize("kind", ["json", "jsonb", "text"])
def test_dicts_are_json(address, schema, connection, kind):
    documents = DOCUMENTS + ([] if kind == "text" else [[1, "a", [True]], []])
    cursor = connection.execute(f"CREATE TABLE t (k int, v {kind})")
    cursor.executemany("INSERT INTO t VALUES (?, ?)", enumerate(documents))
    cursor.execute("INSERT INTO t SELECT 10, ?::jsonb", (DOCUMENTS[1],))
    struct = pa.table({"k": [11], "v": DOCUMENTS[:1]})
    cursor.executemany("INSERT INTO t VALUES (?, ?)", struct)
    connection.commit()
    engine = sa.create_engine(f"skein://{address}")
    with engine.begin() as c:
        sql = sa.text(f"INSERT INTO {schema}.t VALUES (:k, :v)")
        c.execute(sql, [{"k": 20 + k, "v": v} for k, v in enumerate(documents)])
    engine.dispose()
    more = [DOCUMENTS[1], DOCUMENTS[0]]
    assert list(map(json.loads, stored(cursor))) == documents + more + documents


def test_dicts_fill_structs_by_name(connection):
    cursor = connection.execute("CREATE TABLE t (k int, v struct('a text, b text')[])")
    cursor.execute("INSERT INTO t VALUES (1, ?)", ([{"b": "x", "A": "y"}, {"b": {}}],))
    assert stored(cursor) == [[{"a": "y", "b": "x"}, {"a": None, "b": "{}"}]]
    with pytest.raises(skein.ProgrammingError, match="'c'.*42703"):
        cursor.execute("INSERT INTO t VALUES (2, ?)", ([{"a": "x", "c": "y"}],))
    sql, value = "SELECT $1, to_json($1)", {"a": 1}
    assert cursor.execute(sql, (value,)).fetchall() == [(value, '{"a":1}')]


def test_frames_of_mixed_objects(connection):
    def frame(*values):
        v = pd.Series(values, dtype=object)
        return pd.DataFrame({"k": range(len(values)), "v": v})

    cursor = connection.cursor()
    frame(DAY, None, NAIVE).to_sql("t", connection, index=False)
    cursor.adbc_ingest("u", frame(DAY, None, NAIVE))
    expected = [NAIVE.replace(hour=0, minute=0, second=0), None, NAIVE]
    assert stored(cursor) == stored(cursor, "u") == expected
    for mixed in (NAIVE, AWARE), (AWARE, NAIVE), (DAY, 5), ([DAY], [NAIVE]):
        with pytest.raises(skein.ProgrammingError, match="column 'v'.*42804"):
            cursor.adbc_ingest("t", frame(*mixed), "replace")


def test_strings_keep_their_digits(connection):
    cursor = connection.cursor()
    cursor.execute("CREATE TABLE t (p numeric(6,2), s timestamp(0), n timestamp(9))")
    cursor.execute("INSERT INTO t VALUES (?, ?, ?)", ["1.004", str(NAIVE), str(NAIVE)])
    for expression, value, wanted in [
        ("p = ?", "1.004", False),
        ("p = ?", "1.000", True),
        ("p < ?", "1000000", True),
        ("p < ?", "1004e-3", True),
        ("p IN (?, 7)", "1.004", False),
        ("p = ANY (?)", ["1.004", None, "7"], None),
        ("p * ?", "1.005", Decimal("1.005")),
        ("s = ?", f"{NAIVE}.4", False),
        ("s = ?", str(NAIVE), True),
        ("s = ANY (?)", [f"{NAIVE}.4"], False),
        ("n < ?", "9999-12-31", True),
        ("n < ?", DAY.replace(year=9999), True),
        ("n < ?", f"{NAIVE}.000000001", True),
    ]:
        row = cursor.execute(f"SELECT {expression} FROM t", [value]).fetchone()
        assert row == (wanted,), (expression, value)
    with pytest.raises(skein.Error, match="22P02"):
        cursor.execute("SELECT p = ? FROM t", ["1.00x"]).fetchall()


def test_struct_fields_arrive_by_name(connection):
    cursor = connection.cursor()
    cursor.execute("CREATE TABLE t (k int, v struct('a integer, b text')[])")
    cursor.adbc_ingest("t", pa.table({"v": [[{"b": "x", "a": 1}]]}), mode="append")
    assert stored(cursor) == [[{"a": 1, "b": "x"}]]


def test_numerics_keep_their_own_scales(connection):
    texts = ["1.5", "10.50", "3"]
    cursor = connection.execute("SET numeric_rules = postgresql")
    cursor.execute("CREATE TABLE t (k int, v numeric)")
    cursor.executemany("INSERT INTO t VALUES (?, ?)", enumerate(map(Decimal, texts)))
    assert stored(cursor, "(SELECT k, v::text FROM t) texts") == texts


def test_addresses_are_sent_as_text(connection):
    cursor = connection.execute("CREATE TABLE t (k int, v inet)")
    values = [ip_address("10.1.2.3"), ip_interface("::1/64"), "10.0.0.1/8"]
    cursor.executemany("INSERT INTO t VALUES (?, ?)", enumerate(values))
    cursor.execute("SELECT v FROM t WHERE v << ?", [ip_network("10.0.0.0/8")])
    assert cursor.fetchall() == [("10.1.2.3",)]

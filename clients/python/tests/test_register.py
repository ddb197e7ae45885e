"""register() and unregister()."""

from datetime import UTC, date, datetime

import pandas
import polars
import pyarrow as pa
import pyarrow.dataset
import pytest

import skein
from skein import registered

TABLE = pa.table({"n": [1, 2], "s": ["a", None]})


def rows(connection, sql):
    return connection.execute(sql).fetchall()


def of(*values):
    return pa.table({"n": values})


def failing():
    def batches():
        yield from of(8).to_batches()
        raise OSError("the source has failed")

    return pa.RecordBatchReader.from_batches(of(8).schema, batches())


def is_missing(connection, name):
    return connection.execute("SELECT to_regclass(?)", [name]).fetchone() == (None,)


class Stream:
    def __arrow_c_stream__(self, requested_schema=None):
        return TABLE.__arrow_c_stream__()


@pytest.fixture(params=["idle", "in transaction"])
def c(connection, request):
    if request.param != "idle":
        rows(connection, "SELECT 1")
    return connection


def test_kinds_of_frames(c):
    frames = [
        TABLE,
        TABLE.to_batches()[0],
        TABLE.to_reader(1),
        pyarrow.dataset.dataset(TABLE),
        Stream(),
        TABLE.to_pandas().astype({"s": "category"}),
        polars.DataFrame(TABLE).lazy().cast({"s": polars.Categorical}),
    ]
    for i, frame in enumerate(frames):
        c.register(f"f{i}", frame)
    for i in range(len(frames)):
        assert rows(c, f"FROM f{i} ORDER BY n") == [(1, "a"), (2, None)]
    assert pandas.read_sql("SELECT sum(n) AS n FROM f5", c)["n"].tolist() == [3]
    assert polars.read_database("FROM f6 WHERE s = 'a'", c).rows() == [(1, "a")]


def test_pandas(connection):
    noon = pandas.Timestamp("2024-07-01 12:00", tz="Europe/Berlin")
    frame = pandas.DataFrame({"k": ["a", "b"], 0: [1.5, None], "at": [noon, None]})
    instant = datetime(2024, 7, 1, 10, tzinfo=UTC)
    for variant in frame, frame.set_index("k"), frame.set_index("k", drop=False):
        cursor = connection.register("f", variant[::-1]).execute("FROM f ORDER BY k")
        assert [column[0] for column in cursor.description] == ["k", "0", "at"]
        assert cursor.fetchall() == [("a", 1.5, instant), ("b", None, None)]
    assert list(frame.columns) == ["k", 0, "at"]
    connection.register("f", frame.groupby("k").agg({0: ["min", "count"]}))
    assert rows(connection, 'SELECT k FROM f WHERE "0_count" = 1') == [("a",)]
    connection.register("f", frame[:0])
    assert rows(connection, "SELECT count(k) FROM f") == [(0,)]


def test_periods_and_bins_become_text(connection):
    months = pandas.PeriodIndex(["2024-01", None], freq="M", name="month")
    frame = pandas.DataFrame({"bin": pandas.cut([1, 9], [0, 5])}, index=months)
    connection.register("f", frame).register("g", frame.reset_index(drop=True))
    assert rows(connection, "FROM f ORDER BY 1") == [
        ("2024-01", "(0, 5]"),
        (None, None),
    ]
    assert frame["bin"].dtype == "category"


def test_names(c):
    for name in "Sales", 'a "b".c; --', "select", "Größe":
        quoted = '"' + name.replace('"', '""') + '"'
        c.register(name, of(0)).register(name, TABLE)
        assert rows(c, f"SELECT max(s) FROM {quoted}") == [("a",)]
    assert rows(c, "SELECT count(*) FROM Sales, Größe") == [(4,)]
    c.register("SALES", of(3))
    assert rows(c, "TABLE sales") == [(3,)] and is_missing(c, '"Sales"')
    c.unregister("sales")
    assert is_missing(c, "sales") and is_missing(c, '"SALES"')


def test_a_failure_keeps_the_old_frame(c):
    c.register("F", of(1))
    imaginary = pandas.DataFrame({"n": [1j]})
    for bad in failing(), imaginary, of("\0"), [1, 2], pa.array([1]), None:
        with pytest.raises((skein.Error, OSError)):
            c.register("F", bad)
    for name in "", "x" * 64, "a\0b", TABLE:
        with pytest.raises(skein.DatabaseError):
            c.register(name, TABLE)
    assert rows(c, 'TABLE "F"') == [(1,)]


def test_a_permanent_table_is_only_hidden(c, schema):
    c.execute("CREATE TABLE t AS SELECT 1 AS n")
    c.unregister("t").register("t", of(2)).register("t", of(3))
    assert rows(c, f"FROM t, {schema}.t AS p") == [(3, 1)]
    c.unregister("t").unregister("t")
    assert rows(c, "TABLE t") == [(1,)]


@pytest.mark.parametrize(
    "end", ["rollback", "commit", "ROLLBACK", "COMMIT", "ROLLBACK; BEGIN"]
)
def test_frames_outlast_the_transaction(connection, end, monkeypatch):
    monkeypatch.setattr(registered, "SPOOL_BYTES", 100)
    c = connection.register("old", of(1)).register("gone", of(1))
    assert not c.in_transaction
    c.execute("CREATE TABLE written (n int)")
    c.register("old", of(2)).register("New", of(3).to_reader()).unregister("gone")
    c.execute("UPDATE old SET n = 4")
    getattr(c, end)() if end.islower() else c.execute(end)
    committed = end.lower() == "commit"
    for _ in range(2):
        assert rows(c, 'FROM old, "New"') == [(4 if committed else 2, 3)]
        assert is_missing(c, "gone") and is_missing(c, "written") != committed
        c.rollback()


def test_unregister_spares_a_later_temporary_table(c):
    c.register("t", of(1)).unregister("t")
    c.execute("CREATE TEMPORARY TABLE t AS SELECT 2 AS n")
    assert rows(c.unregister("t"), "TABLE t") == [(2,)]


def test_views_on_a_frame(c):
    c.register("f", of(1)).execute("CREATE VIEW doubled AS SELECT 2 * n FROM f")
    assert rows(c.register("f", of(2)), "TABLE doubled") == [(4,)]
    assert is_missing(c.unregister("f"), "doubled")


def test_a_result_of_the_same_connection(connection):
    with connection.execute("FROM range(500000)") as cursor:
        connection.register("f", cursor.fetch_record_batch())
    assert rows(connection, "SELECT count(*) FROM f") == [(500000,)]


def test_a_clone_has_a_session_of_its_own(connection, schema):
    with connection.register("f", TABLE).adbc_clone() as clone:
        assert rows(clone, "SELECT current_schema") == [(schema,)]
        assert is_missing(clone, "f")


@pytest.mark.parametrize(
    ("usual", "odd"),
    [
        (17, "B4"),
        (1.5, True),
        ("a", b"b"),
        (1, 2**70),
        (date(2024, 1, 2), 3),
        ([1], "ab"),
    ],
)
def test_mixed_objects_become_text(connection, usual, odd):
    values = [usual] * 3000 + [None, float("nan"), pandas.NA, odd]
    for column in values, values[::-1]:
        connection.register("f", pandas.Series(column, dtype=object, name="x"))
        counts = dict(rows(connection, "SELECT x, count(*) FROM f GROUP BY x"))
        assert counts == {str(usual): 3000, None: 3, str(odd): 1}


def test_repeated_column_names_get_a_suffix(connection, address):
    frame = pandas.DataFrame([range(6)], columns=["a", "a", "A", "", 0, "0"])
    found = connection.register("f", frame).execute("FROM f").df()
    assert list(found) == ["a", "a_1", "A", "C3", "0", "0_1"]
    with skein.connect(address, settings={"skein.column_names": "preserve"}) as c:
        c.register("f", pa.table([[1], [2], [3]], names=["a", "a", "A"]))
        assert list(c.execute("FROM f").df()) == ["a", "a_1", "A_2"]

"""Subclasses of str on the way in, and infinities on the way out."""

import enum
from datetime import UTC, date, datetime, timedelta

import pyarrow as pa
import pytest


class Text(str, enum.Enum):  # noqa: UP042
    QUERY = "SELECT n FROM t WHERE n > ?"
    INSERT = "INSERT INTO t VALUES (?)"
    DELETE = "DELETE FROM t WHERE n = 3"
    TABLE = "t"


def test_subclasses_of_str(connection):
    with connection.cursor() as cursor:
        cursor.adbc_ingest(Text.TABLE, pa.table({"n": [1]}))
        cursor.executemany(Text.INSERT, [(2,), (3,)])
        cursor.executescript(Text.DELETE)
        assert len(cursor.adbc_prepare(Text.INSERT)) == 1
        assert cursor.adbc_execute_schema(Text.QUERY, [1]).names == ["n"]
    with connection.execute(Text.QUERY, [1]) as cursor:
        assert cursor.fetchall() == [(2,)]
    assert connection.adbc_get_table_schema(Text.TABLE).names == ["n"]


def test_infinite_intervals_are_the_extremes_of_timedelta(engine):
    query = "SELECT interval 'infinity', ARRAY[interval '-infinity']"
    with engine.connect() as c:
        assert c.exec_driver_sql(query).all() == [(timedelta.max, [timedelta.min])]


def test_infinities_are_the_extremes_of_python(connection, engine):
    query = """SELECT v::date, v::timestamp(0), ARRAY[v::timestamptz, NULL], ROW(v::date)
        FROM unnest(ARRAY['infinity', '2024-01-02', '-infinity']) AS v ORDER BY 1"""
    rows = [
        (t.date(), t, [t.replace(tzinfo=UTC), None], {"f1": t.date()})
        for t in map(
            datetime.fromisoformat,
            ["0001-01-01", "2024-01-02", "9999-12-31 23:59:59.999999"],
        )
    ]
    with connection.execute(query) as cursor:
        assert [cursor.fetchone(), *cursor.fetchmany(1), *cursor.fetchall()] == rows
        assert cursor.rownumber == 3
        with pytest.raises(OverflowError):
            cursor.execute("SELECT ?::date + 1", [date.max]).fetchall()
    with engine.connect() as c:
        assert c.exec_driver_sql(query).all() == rows


@pytest.mark.parametrize("kind", ["date", "timestamp(0)", "timestamp", "timestamptz"])
def test_frames_have_the_extremes_too(connection, kind):
    pandas = pytest.importorskip("pandas")
    connection.execute(f"""CREATE TABLE t AS SELECT v, ARRAY[v] AS vs, ROW(v) AS s
        FROM unnest('{{infinity,2024-01-02,-infinity}}'::{kind}[]) AS v""").close()
    with connection.execute("TABLE t") as cursor:
        fetched = cursor.fetch_df()
    read = pandas.read_sql("TABLE t", connection)
    for frame in fetched, read, pandas.read_sql_table("t", connection):
        for values in frame.v, frame.vs.str[0], frame.s.str["f1"]:
            days = sorted(str(v)[:10] for v in values)
            assert days == ["0001-01-01", "2024-01-02", "9999-12-31"]
    kept = pandas.read_sql("SELECT v FROM t", connection, dtype_backend="pyarrow")
    kept.to_sql("copy", connection)
    with connection.execute("SELECT count(*) FROM copy WHERE isinf(v)") as cursor:
        assert cursor.fetchall() == [(2,)]

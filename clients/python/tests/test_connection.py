import datetime as dt
import subprocess
import uuid

import pandas as pd
import polars as pl
import pyarrow as pa
import pytest
import servers

import skein


def rows(connection, sql, parameters=None):
    with connection.cursor() as cursor:
        cursor.execute(sql, parameters)
        return cursor.fetchall()


@pytest.fixture
def other(address, schema):
    """A second connection, which commits each statement."""
    with skein.connect(address, autocommit=True, settings={"search_path": schema}) as c:
        yield c


def test_commit_and_rollback(connection, other):
    rows(connection, "CREATE TABLE t (a int)")
    connection.commit()
    rows(connection, "INSERT INTO t VALUES (1)")
    assert rows(other, "SELECT * FROM t") == []
    connection.rollback()
    rows(connection, "INSERT INTO t VALUES (?)", (2,))
    with pytest.raises(skein.ProgrammingError):
        connection.autocommit = True
    connection.commit()
    assert rows(other, "SELECT * FROM t") == [(2,)]


def test_closing_rolls_back(address, schema, other):
    rows(other, "CREATE TABLE t AS SELECT 1 AS a")
    with skein.connect(address) as c:
        rows(c, f"UPDATE {schema}.t SET a = 2")
    rows(other, "SET lock_timeout = '10s'")
    assert rows(other, "UPDATE t SET a = a + 10 RETURNING a") == [(11,)]


def test_connection_survives_conflicts(connection, other):
    rows(
        other,
        "CREATE TABLE t (k int PRIMARY KEY, u int UNIQUE); INSERT INTO t VALUES (1, 1)",
    )
    rows(connection, "SELECT * FROM t")
    rows(other, "UPDATE t SET u = 2")
    with pytest.raises(skein.OperationalError) as conflict:
        rows(connection, "UPDATE t SET u = 3")
    assert conflict.value.sqlstate == "40001"
    connection.rollback()

    rows(connection, "INSERT INTO t VALUES (2, 7)")
    rows(other, "DROP TABLE t; CREATE TABLE t (k int)")
    with pytest.raises(skein.DatabaseError):
        connection.commit()
    rows(connection, "INSERT INTO t VALUES (5)")
    connection.commit()
    assert rows(other, "SELECT * FROM t") == [(5,)]


def test_definitions_outside_transactions(address, schema, connection, other):
    rows(other, "CREATE TABLE t (a int)")
    rows(connection, "CREATE INDEX ON t (a)")
    rows(connection, "INSERT INTO t VALUES (1)")
    with pytest.raises(skein.ProgrammingError) as refusal:
        rows(connection, "ALTER TABLE t ADD COLUMN b int")
    assert refusal.value.sqlstate == "25001"
    connection.rollback()
    with skein.connect(address, ddl_commits=True) as c:
        rows(c, f"INSERT INTO {schema}.t VALUES (2)")
        rows(c, f"ALTER TABLE {schema}.t ADD COLUMN b int")
    assert rows(other, "SELECT * FROM t") == [(2, None)]


@pytest.mark.parametrize(
    ("sql", "kind", "sqlstate"),
    [
        ("SELEC 1", skein.ProgrammingError, "42601"),
        ("SELECT * FROM missing", skein.ProgrammingError, "42P01"),
        ("SELECT '(SQLSTATE 23505)'::int", skein.DataError, "22P02"),
        ("INSERT INTO t VALUES (1)", skein.IntegrityError, "23505"),
        ("INSERT INTO t VALUES (NULL)", skein.IntegrityError, "23502"),
        ("CREATE TABLE t (a int)", skein.ProgrammingError, "42P07"),
        ("SELECT * FROM t FOR SHARE", skein.NotSupportedError, "0A000"),
        (
            "SELECT 1 / (900000 - i) FROM generate_series(1, 900000) i",
            skein.DataError,
            "22012",
        ),
    ],
)
def test_errors(other, sql, kind, sqlstate):
    rows(other, "CREATE TABLE t (k int PRIMARY KEY); INSERT INTO t VALUES (1)")
    with other.cursor() as cursor:
        for _ in range(2):
            with pytest.raises(kind) as failure:
                cursor.execute(sql).fetch_arrow_table()
            assert failure.value.sqlstate == sqlstate
            assert "FlightSQL" not in str(failure.value)


def test_cursor_follows_a_changed_table(other):
    with other.cursor() as cursor:
        rows(other, "CREATE TABLE t AS SELECT 1 AS a")
        assert cursor.execute("SELECT * FROM t").fetchall() == [(1,)]
        rows(other, "ALTER TABLE t ADD COLUMN b int")
        assert cursor.execute("SELECT * FROM t").fetchall() == [(1, None)]
        cursor.execute("DELETE FROM t")
        assert (cursor.rowcount, cursor.description) == (1, None)


def test_gateways_are_tried_in_turn(address):
    dead = servers.free_addresses(2)
    with skein.connect([*dead, f"grpc://{address}"]) as c:
        assert rows(c, "SELECT 1") == [(1,)]
    with pytest.raises(
        skein.OperationalError, match=f"{dead[0]}.*{dead[1]}"
    ) as failure:
        skein.connect(",".join(dead))
    assert failure.value.sqlstate == "08006"
    with pytest.raises(skein.InterfaceError):
        skein.connect("http://localhost")
    with pytest.raises(skein.ProgrammingError):
        skein.connect(address, settings={"x'; DROP": "y"})


def test_login_and_restart(tmp_path):
    (address,) = servers.free_addresses(1)
    dev = ["dev", "--data", str(tmp_path), "--flight", address]
    with servers.running(dev), skein.connect(address) as c:
        rows(c, "CREATE USER ann SUPERUSER PASSWORD 'a:b'")
    with servers.running([*dev, "--auth", "users"]):
        with pytest.raises(skein.OperationalError) as failure:
            skein.connect(address, user="ann", password="wrong")
        assert failure.value.sqlstate == "28P01"
        c = skein.connect(address, user="ann", password="a:b")
        rows(c, "CREATE TABLE t AS SELECT current_user")
    with c, pytest.raises(skein.OperationalError) as failure:
        rows(c, "SELECT 1")
    assert failure.value.sqlstate == "08006"


def test_pandas_frames_of_any_size(connection, schema):
    def write(frame):
        return frame.to_sql(
            "t", connection, schema=schema, index=False, if_exists="replace"
        )

    large = pd.DataFrame({"n": range(400_000), "s": ["x" * 60] * 400_000})
    assert write(large) == len(large)
    read = pd.read_sql("SELECT * FROM t ORDER BY n", connection)
    pd.testing.assert_frame_equal(read, large)
    assert write(pd.DataFrame({"s": ["y" * (20 << 20)]})) == 1
    assert rows(connection, "SELECT length(s) FROM t") == [(20 << 20,)]
    assert write(large.iloc[:0]) == 0
    assert list(pd.read_sql("SELECT * FROM t", connection).columns) == ["n", "s"]


def test_failed_replace_keeps_the_table(connection, schema, other):
    rows(other, "CREATE TABLE t AS SELECT 1 AS a")
    with pytest.raises(pd.errors.DatabaseError):
        bad = pd.DataFrame({"s": ["\0"]})
        bad.to_sql("t", connection, schema=schema, if_exists="replace")
    with pytest.raises(skein.OperationalError):
        connection.commit()
    assert rows(connection, "SELECT * FROM t") == [(1,)]


def test_broken_stream_stores_nothing(other):
    def batches():
        yield pa.record_batch({"a": [1]})
        raise ValueError("the source broke")

    source = pa.RecordBatchReader.from_batches(pa.schema({"a": pa.int64()}), batches())
    with other.cursor() as cursor, pytest.raises(Exception, match="the source broke"):
        cursor.adbc_ingest("t", source)
    assert (
        rows(other, "SELECT 1 FROM pg_tables WHERE schemaname = current_schema") == []
    )


def test_polars(connection):
    frame = pl.DataFrame(
        {
            "n": pl.Series(range(300_000), dtype=pl.UInt64),
            "s": ["a text that does not fit into a view" * 3] * 300_000,
        }
    ).with_columns(
        d=pl.duration(days=1, microseconds="n"),
        c=(pl.col("n") % 3).cast(pl.String).cast(pl.Categorical),
        z=pl.lit(dt.datetime(2024, 1, 1)).dt.replace_time_zone("Asia/Tokyo"),
        l=pl.concat_list("s"),
    )
    for written in frame, frame.clear():
        written.write_database(
            "t", connection, if_table_exists="replace", engine="adbc"
        )
        read = pl.read_database("SELECT * FROM t ORDER BY n", connection)
        assert read.schema == written.schema
        assert read.equals(written)


def test_backups_keep_arrow_types(address, schema, other, tmp_path):
    sent = pa.table({"u": pa.array([1], pa.uint8()), "d": [dt.timedelta(1)]})
    with other.cursor() as cursor:
        cursor.adbc_ingest("t", sent)
        for verb in ["backup"], ["restore", "--replace", "--table", f"{schema}.t"]:
            subprocess.run(
                [servers.BINARY, *verb, tmp_path, "--addr", address], check=True
            )
        assert cursor.execute("SELECT * FROM t").fetch_arrow_table() == sent


def test_uuids(other):
    key = uuid.uuid4()
    rows(other, "CREATE TABLE t (k uuid)")
    rows(other, "INSERT INTO t VALUES (?)", (key,))
    assert rows(other, "SELECT k, coalesce(k, k) FROM t WHERE k = ?", (key,)) == [
        (key, key)
    ]


@pytest.mark.parametrize("ddl_commits", [False, True])
def test_a_refused_script_does_not_run_twice(address, schema, ddl_commits):
    settings = {"search_path": schema}
    with skein.connect(address, settings=settings, ddl_commits=ddl_commits) as c:
        cursor = c.cursor()
        cursor.executescript("CREATE TABLE t (a int); CREATE INDEX first ON t (a)")
        with pytest.raises(skein.ProgrammingError, match="statement 2 of 2"):
            cursor.execute("INSERT INTO t VALUES (1); CREATE INDEX second ON t (a)")
        assert cursor.execute("SELECT count(*) FROM t").fetchall() == [(1,)]
        c.rollback()
        assert cursor.execute("SELECT count(*) FROM t").fetchall() == [(0,)]

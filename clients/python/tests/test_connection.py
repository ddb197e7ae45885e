import datetime as dt
import subprocess
import time
import uuid
from contextlib import ExitStack
from functools import partial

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
    rows(connection, "CREATE SEQUENCE first")
    rows(connection, "INSERT INTO t VALUES (1)")
    with pytest.raises(skein.ProgrammingError) as refusal:
        rows(connection, "CREATE SEQUENCE second")
    assert refusal.value.sqlstate == "25001"
    connection.rollback()
    with skein.connect(address, ddl_commits=True) as c:
        rows(c, f"INSERT INTO {schema}.t VALUES (2)")
        rows(c, f"CREATE SEQUENCE {schema}.second")
    assert rows(other, "SELECT a, nextval('first'), nextval('second') FROM t") == [
        (2, 1, 1)
    ]


@pytest.mark.parametrize(
    ("sql", "kind", "sqlstate"),
    [
        ("SELEC 1", skein.ProgrammingError, "42601"),
        ("SELECT * FROM missing", skein.ProgrammingError, "42P01"),
        ("SELECT '(SQLSTATE 23505)'::int", skein.DataError, "22P02"),
        ("INSERT INTO t VALUES (1)", skein.IntegrityError, "23505"),
        ("INSERT INTO t VALUES (NULL)", skein.IntegrityError, "23502"),
        ("CREATE TABLE t (a int)", skein.ProgrammingError, "42P07"),
        ("LISTEN t", skein.NotSupportedError, "0A000"),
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


def test_a_cursor_closes_after_its_password_has_changed(tmp_path):
    (address,) = servers.free_addresses(1)
    dev = ["dev", "--data", str(tmp_path), "--flight", address]
    with servers.running(dev), skein.connect(address) as c:
        rows(c, "CREATE USER ann SUPERUSER PASSWORD 'old'")
    with servers.running([*dev, "--auth", "users"]):
        with skein.connect(address, user="ann", password="old", autocommit=True) as c:
            rows(c, "ALTER USER ann PASSWORD 'new'")
        with skein.connect(address, user="ann", password="new") as c:
            assert rows(c, "SELECT current_user") == [("ann",)]


def test_a_nul_does_not_cut_text_off(connection, schema):
    rows(connection, "CREATE TABLE t AS SELECT generate_series(1, 3) AS n")
    delete, frame = "DELETE FROM t\0 WHERE n = 1", pa.table({"n": [1]})
    with connection.cursor() as cursor:
        for call in (
            partial(cursor.execute, delete),
            partial(cursor.executemany, delete, [[]]),
            partial(cursor.executescript, delete),
            partial(cursor.adbc_prepare, delete),
            partial(cursor.adbc_execute_schema, delete),
            partial(cursor.adbc_execute_partitions, delete),
            partial(cursor.adbc_ingest, "t\0u", frame, "replace"),
            partial(cursor.adbc_ingest, "t", frame, db_schema_name=f"{schema}\0u"),
            partial(connection.adbc_get_table_schema, "t\0u"),
            partial(connection.adbc_get_objects, table_name_filter="t\0u"),
        ):
            with pytest.raises(skein.DataError, match="NUL.*22021"):
                call()
    assert rows(connection, "SELECT count(*) FROM t") == [(3,)]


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


def test_a_failed_ingest_undoes_the_transaction(connection, other):
    rows(other, "CREATE TABLE t AS SELECT 1 AS a")
    rows(connection, "DROP TABLE t")
    with pytest.raises(skein.DataError), connection.cursor() as cursor:
        cursor.adbc_ingest("t", pa.table({"s": ["\0"]}))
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
        cursor.executescript("CREATE TABLE t (a int); CREATE SEQUENCE first")
        with pytest.raises(skein.ProgrammingError, match="statement 2 of 2"):
            cursor.execute("INSERT INTO t VALUES (1); CREATE SEQUENCE second")
        assert cursor.execute("SELECT count(*) FROM t").fetchall() == [(1,)]
        c.rollback()
        assert cursor.execute("SELECT count(*) FROM t").fetchall() == [(0,)]


@pytest.mark.parametrize("autocommit", [False, True])
@pytest.mark.parametrize("if_exists", ["replace", "delete_rows"])
@pytest.mark.parametrize("bad", [["x", 1], ["a\0"]], ids=["client", "server"])
def test_a_failed_to_sql_keeps_the_table(connection, autocommit, if_exists, bad):
    connection.autocommit = autocommit

    def write(name, values, if_exists):
        pd.DataFrame({"a": values}).to_sql(
            name, connection, index=False, if_exists=if_exists
        )

    write("kept", ["old"], "fail")
    with pytest.raises((pa.ArrowException, pd.errors.DatabaseError)):
        write("kept", bad, if_exists)
    write("kept", ["more"], "append")
    assert connection.execute("TABLE kept ORDER BY a").fetchall() == [
        ("more",),
        ("old",),
    ]
    write("kept", ["new"], if_exists)
    connection.rollback()
    assert connection.execute("TABLE kept").fetchall() == [("new",)]


@pytest.mark.parametrize("if_exists", ["replace", "append"])
def test_to_sql_beside_a_table_of_another_schema(
    address, connection, schema, if_exists
):
    frame = pd.DataFrame({"a": [1]})
    frame.to_sql(schema, connection)
    with skein.connect(address, autocommit=True) as other:
        frame.to_sql(schema, other, index=False, if_exists=if_exists)
        assert other.execute(f"TABLE public.{schema}").fetchall() == [(1,)]
        other.execute(f"DROP TABLE public.{schema}").close()


def test_parameters_that_arrow_cannot_infer(connection):
    key = uuid.uuid4()
    sql = "SELECT ? - 1 = 9223372036854775807, ?::uuid = ANY(?)"
    assert connection.execute(sql, (2**63, key, [key])).fetchall() == [(True, True)]


@pytest.mark.parametrize("zone", [None, "Asia/Tokyo"])
def test_timestamp_parameters_keep_nanoseconds(connection, zone):
    moment = pd.Timestamp("2020-01-01 00:00:00.123456789", tz=zone)
    pd.DataFrame({"t": [moment]}).to_sql("moments", connection, index=False)
    connection.cursor().executemany(
        "INSERT INTO moments VALUES (?)", [(moment,), (pd.NaT,), (moment.floor("s"),)]
    )
    connection.execute("INSERT INTO moments VALUES (?)", (pd.NA,)).close()
    sql = "SELECT count(*), count(t), count(*) FILTER (WHERE t = ?) FROM moments"
    assert connection.execute(sql, (moment,)).fetchall() == [(5, 3, 2)]


@pytest.mark.parametrize(
    ("kind", "values"), [("bigint", [2**53 + 1, 2.0]), ("text", [True, "a", 2.0, 2.5])]
)
def test_mixed_parameter_sets_store_what_single_ones_do(connection, kind, values):
    cursor = connection.execute(f"CREATE TABLE mixed (v {kind}, many boolean)")
    cursor.executemany("INSERT INTO mixed VALUES (?, true)", [(v,) for v in values])
    for value in values:
        cursor.execute("INSERT INTO mixed VALUES (?, false)", (value,))
    sql = "SELECT v FROM mixed WHERE many = ? ORDER BY v"
    many, single = (cursor.execute(sql, (m,)).fetchall() for m in (True, False))
    assert len(many) == len(values)
    assert many == single


def test_a_failed_commit_does_not_succeed_when_repeated(address, connection, schema):
    with skein.connect(address, settings={"search_path": schema}) as other:
        for c in connection, other:
            c.execute("CREATE TABLE taken (a int)").close()
        other.commit()
    with pytest.raises(skein.ProgrammingError, match="42P07"):
        connection.commit()
    with pytest.raises(skein.OperationalError, match="25P02"):
        connection.commit()
    connection.cursor().executescript("INSERT INTO taken VALUES (1)")
    connection.commit()
    assert connection.execute("TABLE taken").fetchall() == [(1,)]


def test_settings_outlast_a_restart(tmp_path):
    (address,) = servers.free_addresses(1)
    command = ["dev", "--data", str(tmp_path), "--flight", address]
    with ExitStack() as stack:
        with servers.running(command):
            unused, listing, committed, writing, by_sql = (
                stack.enter_context(
                    skein.connect(address, settings={"search_path": "s"})
                )
                for _ in range(5)
            )
            with skein.connect(address) as c, c.cursor() as cursor:
                cursor.executescript("CREATE SCHEMA s; CREATE TABLE s.t (a int)")
            committed.execute("INSERT INTO t VALUES (1)").close()
            committed.commit()
            writing.execute("INSERT INTO t VALUES (2)").close()
            by_sql.autocommit = True
            by_sql.execute("BEGIN; INSERT INTO t VALUES (3)").close()
        with servers.running(command):
            for c in unused, listing, committed, writing, by_sql:
                call = (
                    c.adbc_get_objects
                    if c is listing
                    else partial(c.execute, "SELECT 1")
                )
                deadline, sqlstate = time.monotonic() + 60, "08006"
                while sqlstate == "08006" and time.monotonic() < deadline:
                    with pytest.raises(skein.OperationalError) as failure:
                        call()
                    sqlstate = failure.value.sqlstate
                assert sqlstate == "57P05"
                if c is writing:
                    for _ in range(2):
                        with pytest.raises(skein.OperationalError, match="25P02"):
                            c.commit()
                if c is by_sql:
                    with pytest.raises(skein.OperationalError, match="25P02"):
                        c.execute("INSERT INTO s.t VALUES (4)")
                    c.execute("ROLLBACK").close()
                assert c.execute("TABLE t").fetchall() == [(1,)]
                c.close()

"""A statement takes only what it needs of a frame, from an embedded server or a cluster."""

# ruff: noqa: B007, F841

import gc
import os
import signal
import subprocess
import sys
import threading
import weakref
from datetime import date
from decimal import Decimal

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.dataset
import pyarrow.parquet as pq
import pytest
import servers

import skein
from skein import socket_sink
from skein.notebook import excerpts, uploads

ROWS = 300_000  # More than two slices.
ALL = np.arange(ROWS)
LONG = pa.table({"i": ALL, "x": ALL / 2, "s": pa.array(ALL % 7).cast(pa.string())})
SHORT = pa.table({"a": [1, 2, 2], "B": ["x", "y", None], "c": [1.5, 2.5, 3.5]})


@pytest.fixture(params=["embedded", "cluster"])
def both(request):
    if request.param == "embedded":
        yield request.getfixturevalue("db")
        return
    address, schema = map(request.getfixturevalue, ("address", "schema"))
    with skein.open(f"skein://{address}?search_path={schema}") as session:
        yield session


@pytest.fixture
def sent(monkeypatch):
    """The number of values that have left the client, for each column."""
    counts, batches = {}, excerpts.Excerpt._batches
    lock = threading.Lock()

    def counting(self, columns, start, stop):
        for arrays in batches(self, columns, start, stop):
            for i, values in zip(columns, arrays, strict=True):
                if values.type != pa.null():
                    with lock:
                        name = self.schema.names[i]
                        counts[name] = counts.get(name, 0) + len(values)
            yield arrays

    monkeypatch.setattr(excerpts.Excerpt, "_batches", counting)
    return counts


KINDS = {
    "pandas": LONG.to_pandas,
    "objects": lambda: LONG.to_pandas().astype({"s": object}),
    "polars": lambda: pl.DataFrame(LONG),
    "lazy": lambda: pl.DataFrame(LONG).lazy(),
    "arrow": lambda: pa.Table.from_batches(LONG.to_batches(70_001)),
    "reader": lambda: LONG.to_reader(50_000),
    "dataset": lambda: pyarrow.dataset.dataset(LONG),
    "scanner": lambda: pyarrow.dataset.dataset(LONG).scanner(),
    "numpy": lambda: {name: LONG[name].to_numpy() for name in LONG.column_names},
}


@pytest.mark.parametrize("kind", KINDS)
def test_only_the_needed_part_is_sent(both, sent, kind):
    df = KINDS[kind]()
    assert [row[0] for row in both.sql("DESCRIBE df").fetchall()] == ["i", "x", "s"]
    assert max(sent.values(), default=0) <= 1
    sent.clear()
    assert both.sql("FROM df LIMIT 2 OFFSET 1").fetchall() == [
        (1, 0.5, "1"),
        (2, 1.0, "2"),
    ]
    assert sent == {"i": 3, "x": 3, "s": 3}
    sent.clear()
    query = "SELECT s, sum(i * 2), count(*) FROM df GROUP BY s ORDER BY s LIMIT 1"
    assert both.sql(query).fetchall() == [("0", 2 * ALL[::7].sum(), len(ALL[::7]))]
    assert sent == {"i": ROWS, "s": ROWS}
    assert both.sql("SELECT count(*) FROM df").fetchall() == [(ROWS,)]


def test_printing_sends_the_first_rows(both, sent):
    assert "│" in str(both.sql("FROM LONG"))
    assert sent == {"i": 1001, "x": 1001, "s": 1001}


def test_a_filter_with_a_limit_stops_early(db, sent):
    n = 40_000_000
    df = pa.table({"i": pa.chunked_array([pa.array(np.arange(n // 100))] * 100)})
    assert db.sql("FROM df WHERE i % 2 = 1 LIMIT 2").fetchall() == [(1,), (3,)]
    assert sent["i"] < n // 2


def test_counting_sends_nothing(db, sent):
    assert len(db.sql("FROM LONG")) == ROWS
    assert sent == {}


def test_a_cluster_gets_a_short_frame_once(address, sent):
    with skein.open(f"skein://{address}") as db:
        result = db.sql("SELECT a FROM SHORT")
        assert "│" in str(result) and len(result) == 3
    assert sent == {"a": 3}


def test_row_order(monkeypatch):
    monkeypatch.setenv("GOMAXPROCS", "6")
    steps = np.arange(1_000_000)
    df = pd.DataFrame({"i": steps})
    with skein.open() as db:
        for sql, want in {
            "FROM df": steps,
            "FROM df WHERE i % 3 = 0 LIMIT 200000 OFFSET 5": steps[::3][5:200005],
            "SELECT row_number() OVER () - 1 - i FROM df": 0 * steps,
            "SELECT unnest([first(i), last(i)]) FROM df": steps[[0, -1]],
            "FROM df UNION ALL FROM df": np.r_[steps, steps],
            "CREATE TABLE t AS FROM df; INSERT INTO t FROM df; FROM t": np.r_[
                steps, steps
            ],
        }.items():
            found = db.sql(sql).to_arrow_table()[0]
            np.testing.assert_array_equal(found, want, err_msg=sql)


@pytest.mark.parametrize("obstacle", ["none", "bound", "vmsplice", "splice"])
def test_converted_buffers_arrive_intact(db, monkeypatch, obstacle):
    def forbidden(*_):
        raise PermissionError

    if obstacle == "bound":
        monkeypatch.setattr(socket_sink, "MAX_SPLICED_BYTES", 1 << 20)
    elif obstacle == "vmsplice":
        monkeypatch.setattr(socket_sink, "_vmsplice", lambda *_: -1)
    elif obstacle == "splice":
        monkeypatch.setattr(os, "splice", forbidden, raising=False)
    # Each slice of polars' texts is a new buffer, which Arrow would use again.
    df = pl.select(i=pl.int_range(2_000_000)).with_columns(s=pl.col("i").cast(str))
    query = "SELECT count(*) FILTER (s::bigint = i) FROM df"
    assert db.sql(query).fetchall() == [(len(df),)]


def test_nothing_is_stored(db, monkeypatch):
    monkeypatch.setattr(skein.Connection, "register", None)
    assert "FileScan" in db.sql("FROM LONG").explain()
    assert len(db.sql("FROM LONG a JOIN LONG b USING (i)")) == ROWS


@pytest.mark.parametrize(
    "sql",
    [
        "SELECT a FROM x",
        'SELECT "B", b, x.C FROM x',
        "SELECT count(*), sum(a * 2), max((a) * a) FROM x",
        "SELECT DISTINCT ON (a) * FROM x ORDER BY a, 3",
        "SELECT a, * EXCLUDE (a) FROM x",
        "SELECT COLUMNS('b|c') FROM x",
        "SELECT x FROM x",
        "SELECT y FROM y: x",
        "SELECT to_json(y) FROM x y",
        "SELECT (SELECT row(x.*)::text) FROM x",
        "SELECT q FROM x AS t(p, q)",
        "SELECT count(*) FROM x NATURAL JOIN x y",
        "SELECT count(*) FROM x JOIN x y USING (c)",
        "SELECT 7, 'z', 0.5::double UNION ALL FROM x",
        "FROM x UNION ALL SELECT 7, 'z', 0.5",
        "SELECT * FROM (x JOIN (SELECT 2 AS a) y USING (a))",
        "SELECT count(*) FROM x PIVOT (count(*) FOR a IN (1, 2))",
        "SELECT count(*) FROM (PIVOT x ON a)",
        "SELECT count(*) FROM (SELECT DISTINCT * FROM x)",
        'SELECT U&"\\0061" FROM x',
        "SELECT a FROM x ORDER BY c DESC LIMIT 1",
        "SELECT DISTINCT a FROM x LIMIT 2",
        "SELECT max(a) FROM x LIMIT 1",
        "SELECT a FROM x WHERE c > 3 LIMIT 1",
        "FROM x SELECT a WHERE c > 3 LIMIT 1",
        "FROM (FROM x OFFSET 1) LIMIT 1 OFFSET 1",
        "FROM (FROM x LIMIT 2) ORDER BY a DESC LIMIT 1",
        "FROM (FROM x LIMIT 1), x y",
        "SELECT (SELECT max(c) FROM x y WHERE y.a = x.a) FROM x LIMIT 2",
        "WITH RECURSIVE r(n) AS (SELECT 0::bigint UNION SELECT a FROM r, x WHERE a = n + 1) FROM r",
        "SELECT a FROM x FOR UPDATE",
        "SELECT a FROM x TABLESAMPLE bernoulli(100) REPEATABLE (1)",
        "CREATE TABLE y (LIKE x); DESCRIBE y",
    ],
)
def test_the_rows_are_those_of_a_table(both, monkeypatch, sql):
    monkeypatch.setattr(uploads, "SMALL_ROWS", 0)
    found = []
    for x in SHORT, pl.DataFrame(SHORT).lazy(), None:
        if x is None:
            both.register("x", SHORT)
        found.append(sorted(both.sql(sql).fetchall(), key=str))
        both.execute("DROP TABLE IF EXISTS y")
    assert found[0] == found[1] == found[2]


def test_types_are_those_of_a_registered_frame(both):
    n = 140_000

    def late(usual, last):
        return pd.Series([usual] * (n - 1) + [last], dtype=object)

    steps = np.arange(n)
    df = pd.DataFrame(
        {
            "small": (steps % 100).astype("uint8"),
            "huge": steps.astype("uint64") + np.uint64(2**63),
            "real": np.where(steps == n - 1, np.nan, steps).astype("float32"),
            "flag": steps % 2 == 0,
            "nullable": pd.array([1, None] * (n // 2), "Int32"),
            "at": pd.to_datetime(steps, unit="s", utc=True).tz_convert("Asia/Tokyo"),
            "took": pd.to_timedelta(steps, unit="h"),
            "risk": pd.Categorical.from_codes(steps % 2, ["low", "high"], ordered=True),
            "many": pd.Categorical((steps % 9000).astype(str)),
            "text_first": pd.Series(["a"] + [1] * (n - 2) + [b"b"], dtype=object),
            "text_last": late(1, "a"),
            "float_last": late(1, 0.5),
            "decimal": late(Decimal("1.5"), Decimal("100.125")),
            "day": late(None, date(2024, 1, 2)),
        }
    ).set_index(["small", "flag"])
    both.register("stored", df)
    pulled, stored = (both.sql(f"FROM {name}").df() for name in ("df", "stored"))
    pd.testing.assert_frame_equal(pulled, stored)
    extremes = "SELECT max(risk), min(text_last), max(took)::text AS took FROM {}"
    for sql in "FROM {} LIMIT 1", extremes:
        pulled, stored = (both.sql(sql.format(name)) for name in ("df", "stored"))
        assert pulled.types == stored.types
        assert pulled.to_arrow_table().equals(stored.to_arrow_table())


def test_categories_keep_their_order(both):
    risks = ["low", "mid", "high"]
    enums = pl.DataFrame({"x": ["high", "low"]}, schema={"x": pl.Enum(risks)})
    for df in enums, enums.lazy(), pa.table(enums), enums.to_pandas():
        assert both.sql("SELECT max(x) FROM df").fetchall() == [("high",)]
        assert list(both.sql("FROM df LIMIT 0").df().x.cat.categories) == risks
    df = pd.DataFrame({"x": pd.Categorical([b"a"], [b"b", b"a"], ordered=True)})
    with pytest.warns(skein.NoticeWarning, match="type binary"):
        both.execute("FROM df")


def test_many_categories_of_polars(both):
    texts = pl.int_range(ROWS, eager=True).cast(str).alias("c")
    for kind in pl.Categorical, pl.Enum(texts[:9000]):
        df = texts.cast(kind, strict=False).to_frame()
        found = both.sql("SELECT count(DISTINCT c) FROM df").fetchall()
        assert found == [(df["c"].count(),)]


def test_a_bad_column_fails_only_if_it_is_read(both):
    odd = pa.UnionArray.from_sparse(pa.array([0, 0], pa.int8()), [pa.array([1, 2])])
    for df, code in [
        (pd.DataFrame({"z": [1j, 2j], "n": ["a", "b"]}), "42804"),
        (pd.DataFrame({"z": ["a", "\ud800"], "n": ["a", "b"]}, dtype=object), "42804"),
        (pa.table({"z": ["a", "\0"], "n": ["a", "b"]}), "22021"),
        (pa.table({"z": odd, "n": ["a", "b"]}), "0A000"),
    ]:
        assert both.sql("SELECT max(n), count(*) FROM df").fetchall() == [("b", 2)]
        with pytest.raises(skein.Error, match="column ['\"]z") as failure:
            both.sql("FROM df").fetchall()
        assert failure.value.sqlstate == code
    with pytest.raises(skein.BinderException, match='meant "amount"'):
        df = pd.DataFrame({"amount": [Decimal(1)]})
        both.sql("SELECT amout FROM df")


def test_a_star_can_exclude_a_bad_column(db):
    df = pd.DataFrame({"z": [1j], "n": ["a"]})
    assert db.sql("SELECT * EXCLUDE (z) FROM df").fetchall() == [("a",)]
    assert len(db.sql("FROM df")) == 1


def test_a_null_in_a_column_that_declares_none(db):
    schema = pa.schema([pa.field("n", pa.int64(), nullable=False)])
    df = pa.Table.from_arrays([pa.array([1, None])], schema=schema)
    with pytest.raises(skein.ConstraintException):
        db.sql("SELECT count(n), sum(n) FROM df").fetchall()


def test_a_result_keeps_its_rows_while_it_streams(db):
    df = pd.DataFrame({"i": np.arange(3_000_000)})
    reader = db.execute("FROM df").arrow()
    df.loc[:, "i"] = -1
    df.iloc[-1, 0] = -2
    gc.collect()
    np.testing.assert_array_equal(reader.read_all()["i"], np.arange(3_000_000))
    assert db.sql("SELECT min(i), max(i) FROM df").fetchall() == [(-2, -1)]


def test_a_frame_is_released(db):
    df = pa.table({"i": ALL})
    held = weakref.ref(df)
    db.execute("FROM df LIMIT 1").fetchall()
    db.sql("FROM df").fetchall()
    del df
    locals()  # Before Python 3.13, this refreshes the dict in which the variable was found.
    servers.wait_for(lambda: gc.collect() >= 0 and held() is None)


def test_a_lazy_frame_is_computed_once_for_all_scans(both):
    shuffled = pl.LazyFrame({"i": range(1000)}).select(pl.col("i").shuffle()).head(10)
    query = "SELECT count(*) FROM shuffled a JOIN shuffled b USING (i)"
    assert both.sql(query).fetchall() == [(10,)]
    failing = pl.LazyFrame({"s": ["a"], "n": [1]}).with_columns(pl.col("s").cast(int))
    assert both.sql("SELECT n FROM failing").fetchall() == [(1,)]
    with pytest.raises(pl.exceptions.InvalidOperationError):
        both.sql("SELECT s FROM failing")


def test_a_lazy_frame_is_evaluated_at_the_call(both, tmp_path):
    path = tmp_path / "a.parquet"
    pq.write_table(SHORT, path)
    for df in pyarrow.dataset.dataset(path), pl.scan_parquet(path):
        result = both.sql("SELECT sum(a) FROM df")
        assert len(both.sql("FROM df LIMIT 9999999999").fetchall()) == 3
        moved = path.rename(tmp_path / "moved")
        assert result.fetchall() == [(5,)]
        moved.rename(path)


def test_an_order_after_parentheses_precedes_their_limit(both):
    for df in LONG, pl.DataFrame(LONG).lazy():
        found = both.sql("((SELECT i FROM df LIMIT 1)) ORDER BY i DESC").fetchall()
        assert found == [(ROWS - 1,)]


def test_a_reader_that_has_failed_is_not_read_again(db):
    def batches():
        yield from SHORT.to_batches()
        raise OSError("the source is gone")

    reader = pa.RecordBatchReader.from_batches(SHORT.schema, batches())
    with pytest.raises(OSError, match="is gone"):
        db.sql("CREATE TABLE t AS FROM reader")
    with pytest.raises(skein.Error, match="Create the reader again"):
        db.sql("CREATE TABLE t AS FROM reader")


def test_interrupt_stops_the_scan_of_a_scanner(db):
    def batches():
        db.interrupt()
        yield from SHORT.to_batches()

    scanner = pyarrow.dataset.Scanner.from_batches(batches(), schema=SHORT.schema)
    with pytest.raises(skein.InterruptException):
        db.execute("CREATE TABLE t AS FROM scanner")
    assert db.sql("SHOW TABLES").fetchall() == []
    db.interrupt()  # No statement runs, so the next one is not affected.
    assert db.sql("SELECT 1").fetchall() == [(1,)]


def test_slices_of_list_views(both):
    lists = pa.ListViewArray.from_arrays(ALL, np.ones(ROWS, "int32"), ALL)
    df = pa.table({"v": lists})
    assert both.sql("SELECT sum(v[1]) FROM df").fetchall() == [(ALL.sum(),)]


def test_a_frame_is_read_after_the_main_thread_has_ended():
    program = """if True:
        import atexit, pyarrow, skein
        db, df = skein.open(), pyarrow.table({"a": [1, 2]})
        def show():
            print(db.sql("SELECT sum(a) FROM df").fetchall())
        show()
        atexit.register(show)"""
    command = [sys.executable, "-c", program]
    assert subprocess.check_output(command, text=True, timeout=120) == "[(3,)]\n" * 2


@pytest.mark.parametrize("name", ["b", "a.b", "^a$", "*"])
def test_names_in_lazy_frames(db, tmp_path, name):
    table = pa.table({"a": [1], name: [2]})
    pq.write_table(table, tmp_path / "a.parquet")
    for df in pyarrow.dataset.dataset(tmp_path), pl.DataFrame(table).lazy():
        assert db.sql(f'SELECT "{name}" FROM df').fetchall() == [(2,)]


def test_writes_in_a_transaction(db):
    db.begin().execute("CREATE TABLE t AS FROM LONG")
    db.execute("INSERT INTO t FROM LONG LIMIT 5")
    changes = pd.DataFrame({"i": [7, -1], "x": [0.25, 0.75]})
    db.execute("""MERGE INTO t USING changes c ON t.i = c.i
        WHEN MATCHED THEN UPDATE SET x = c.x WHEN NOT MATCHED THEN INSERT VALUES (c.i, c.x)""")
    bad = pa.concat_tables([LONG, pa.table({"i": [0], "x": [0.0], "s": ["\0"]})])
    with pytest.raises(skein.DataError):
        db.execute("INSERT INTO t FROM bad")
    db.commit()
    totals = "SELECT count(*), sum(x) FILTER (i IN (7, -1)) FROM t"
    assert db.sql(totals).fetchall() == [(ROWS + 6, 1.0)]


def test_a_frame_needs_no_privilege(tmp_path):
    with skein.open(tmp_path) as db:
        db.execute("CREATE ROLE guest")
        with skein.open(tmp_path, read_only=True) as guest:
            assert len(guest.execute("SET ROLE guest; FROM SHORT").fetchall()) == 3


def test_a_frame_belongs_to_its_connection(db, connection):
    result = db.sql("FROM SHORT")
    (offered,) = db._connection._lease.offers()._frames
    name = f"pg_frame.{offered}"
    assert len(db._connection.execute(f"FROM {name}").fetchall()) == 3
    with db.cursor() as other:
        for c, sql in [
            (connection, f"FROM {name}"),
            (other._connection, f"FROM {name}"),
            (db._connection, f"CREATE VIEW v AS FROM {name}"),
            (db._connection, f"CREATE MATERIALIZED VIEW v AS FROM {name}"),
            (db._connection, "FROM pg_frame.unknown"),
        ]:
            with pytest.raises(skein.ProgrammingError, match="does not exist"):
                c.execute(sql)


def test_interrupt_while_the_client_is_slow(db, monkeypatch):
    asked, released = threading.Event(), threading.Event()

    def stalled(*_):
        asked.set()
        released.wait()
        yield from ()

    def interrupt():
        asked.wait()
        while not released.wait(0.01):
            db.interrupt()

    thread = threading.Thread(target=interrupt)
    thread.start()
    with monkeypatch.context() as patch, pytest.raises(skein.InterruptException):
        patch.setattr(excerpts.Excerpt, "_batches", stalled)
        try:
            db.sql("SELECT sum(i) FROM LONG").fetchall()
        finally:
            released.set()
            thread.join()
    assert len(db.sql("FROM LONG")) == ROWS


def test_sockets_and_threads_end_with_their_session(local_database):
    before = set(threading.enumerate())
    with local_database.cursor() as db:
        path = db._connection._lease._greeting["frames"]
        db.sql("FROM SHORT").fetchall()
        os.unlink(path)  # As a cleaner of temporary files does.
        big = pa.table({"i": np.arange(5_000_000)})
        assert db.execute("FROM big").fetchone() == (0,)
        assert os.path.exists(path)
    assert not os.path.exists(path)
    assert not [t for t in set(threading.enumerate()) - before if "frames" in t.name]


def test_a_server_that_cannot_pull_gets_copies(db, sent):
    del db._connection._lease._greeting["frames"]  # As in release 0.5.
    assert db.sql("SELECT i FROM LONG LIMIT 2").fetchall() == [(0,), (1,)]
    assert sent == {"i": 2}


@pytest.mark.parametrize("end", ["pass", "os.kill(os.getpid(), signal.SIGKILL)"])
def test_a_program_ends_during_a_scan(tmp_path, end):
    program = f"""
import os, signal, sys, numpy, pyarrow, skein
signal.signal(signal.SIGPIPE, signal.SIG_DFL)
big = pyarrow.table({{"i": numpy.arange(10_000_000)}})
db = skein.open(sys.argv[1])
db.sql("FROM big WHERE i > 0 LIMIT 1").fetchall()
db.execute("FROM big").fetchone()
print(db._connection._lease._greeting["frames"], flush=True)
{end}
"""
    with skein.open(tmp_path) as db:
        command = [sys.executable, "-c", program, tmp_path]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        assert (done.returncode, done.stderr) == (-signal.SIGKILL * (end != "pass"), "")
        servers.wait_for(lambda: not os.path.exists(done.stdout.strip()))
        running = "FROM skein.queries WHERE statement LIKE 'FROM pg_frame%'"
        servers.wait_for(lambda: not db.sql(running).fetchall())

"""Embedded mode: who shares a server, how long it lives, and what it reads."""

import gc
import multiprocessing
import os
import select
import shutil
import signal
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

import polars
import pytest
import servers
from servers import has_ended, wait_for

import skein
from skein import connection as connection_module
from skein.errors import error

FORK = multiprocessing.get_context("fork")

pytestmark = [
    pytest.mark.filterwarnings("error::ResourceWarning"),
    pytest.mark.filterwarnings("error::pytest.PytestUnraisableExceptionWarning"),
    pytest.mark.filterwarnings("ignore:.*fork.*"),
]


@pytest.fixture(autouse=True)
def in_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    """A directory whose server runs."""
    path = tmp_path_factory.mktemp("shared")
    with skein.connect(path):
        yield path


def rows(connection, sql):
    return connection.execute(sql).fetchall()


@contextmanager
def program(text, *arguments):
    """Run Python in a process group of its own, as a terminal does."""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    command = [sys.executable, "-u", "-c", text, *map(str, arguments)]
    with subprocess.Popen(command, start_new_session=True, **pipes) as process:
        try:
            yield process
        finally:
            process.kill()


def test_a_directory_keeps_commits_and_is_free_after_close():
    with skein.connect(path="a b/data") as c:
        c.execute("CREATE TABLE t AS SELECT 1 AS n")
        c.commit()
        c.execute("INSERT INTO t VALUES (2)")
        pid = c._lease.pid
    os.rename("a b/data", "moved")
    with skein.connect("./moved") as c:
        assert rows(c, "TABLE t") == [(1,)]
    with pytest.raises(skein.Error, match="closed"):
        c.execute("SELECT 1")
    wait_for(lambda: has_ended(pid))
    (address,) = servers.free_addresses(1)
    with (
        servers.running(["dev", "--data", "moved", "--flight", address]),
        skein.connect(address) as c,
    ):
        assert rows(c, "TABLE t") == [(1,)]
        with pytest.raises(skein.OperationalError, match="moved"):
            skein.connect("./moved")


def test_spellings_of_a_path_share_a_server(shared, monkeypatch):
    monkeypatch.setenv("HOME", str(shared.parent))
    monkeypatch.setenv("SKEIN_USER", "of another database")
    Path("link").symlink_to(shared)
    names = [str(shared), Path("link"), f"~/{shared.name}", os.path.relpath(shared)]

    def server(name):
        with skein.connect(name) as c:
            return c._lease.pid

    with ThreadPoolExecutor() as threads:
        assert len(set(threads.map(server, names))) == 1


def test_each_memory_database_is_its_own(tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    settings = {"TimeZone": "Asia/Tokyo"}
    with (
        skein.connect(":memory:", autocommit=True, settings=settings) as first,
        skein.connect(path=":memory:") as other,
    ):
        first.execute("CREATE TABLE t AS SELECT 1")
        assert rows(other, "SHOW TABLES") == []
        clone = first.adbc_clone()
    assert rows(clone, "TABLE t") == [(1,)]
    assert clone.autocommit and rows(clone, "SHOW TimeZone") == [("Asia/Tokyo",)]
    clone.close()
    assert os.listdir() == []
    with pytest.raises(skein.OperationalError, match="has ended"):
        clone.adbc_clone()


@pytest.mark.parametrize(
    "arguments",
    [
        {"address": "127.0.0.1:1", "path": "data"},
        {"address": "./data", "user": "ann"},
        {"path": "data", "tls": True},
        {"path": ""},
        {"path": "s3://bucket/data"},
        {"address": ":memory:named"},
    ],
)
def test_bad_arguments(arguments):
    with pytest.raises(skein.InterfaceError):
        skein.connect(**arguments)
    assert os.listdir() == []


def test_a_host_name_stays_an_address(monkeypatch):
    def unreachable(session, uri):
        raise error("08006", "unreachable")

    monkeypatch.setattr(connection_module._Session, "open", unreachable)
    with pytest.raises(
        skein.OperationalError, match="my.db:8815.*skein.open.*path='my.db'"
    ):
        skein.connect("my.db")
    assert os.listdir() == []


def test_failures_to_start(monkeypatch):
    Path("file").write_text("#!/bin/sh\necho unknown command >&2\n")
    with pytest.raises(skein.DatabaseError, match="file"):
        skein.connect("./file")
    os.chmod("file", 0o700)
    monkeypatch.setenv("SKEIN_BINARY", "./file")
    with pytest.raises(skein.OperationalError, match="unknown command"):
        skein.connect(":memory:")


def test_garbage_collection_ends_a_connection(shared):
    c = skein.connect(shared)
    sockets = [c._lease.uri]
    assert rows(c, "SELECT 1") == [(1,)]
    del c
    assert not os.path.exists(sockets[0].removeprefix("grpc+unix://"))
    cycle = [skein.connect(shared)]
    cycle += [cycle[0].execute("SELECT 1"), cycle]
    sockets.append(cycle[0]._lease.uri)
    del cycle
    gc.collect()
    assert not os.path.exists(sockets[1].removeprefix("grpc+unix://"))


def test_a_killed_server():
    c = skein.connect("./data", autocommit=True)
    c.execute("CREATE TABLE t AS SELECT 1")
    unread = c.execute("FROM range(1000000000)")
    os.kill(c._lease.pid, signal.SIGKILL)
    for call in unread.fetch_arrow_table, lambda: c.execute("TABLE t"):
        with pytest.raises(skein.OperationalError, match="was killed") as lost:
            call()
        assert lost.value.sqlstate == "08006"
    with skein.connect("./data") as again:
        assert rows(again, "TABLE t") == [(1,)]
    c.close()


def test_the_sockets_of_a_dead_server_are_not_used():
    c = skein.connect("./data")
    c.execute("CREATE TABLE t AS SELECT 1")
    flight = Path(c._lease.uri.removeprefix("grpc+unix://"))
    os.kill(c._lease.pid, signal.SIGKILL)
    wait_for(lambda: not flight.parent.exists() and c._lease._stopped(0))
    flight.parent.mkdir(0o500)  # A server deletes abandoned ones with mode 0o700.
    flight.parent.chmod(0o755)
    with ExitStack() as stack:
        stack.callback(shutil.rmtree, flight.parent)
        listeners = []
        for path in flight, flight.with_name("lease"):
            listeners.append(stack.enter_context(socket.socket(socket.AF_UNIX)))
            listeners[-1].bind(str(path))
            listeners[-1].listen()
        for call in lambda: c.execute("SELECT 1"), c.commit:
            with pytest.raises(skein.OperationalError, match="was killed"):
                call()
        with c.adbc_clone() as clone:
            assert rows(clone, "SHOW TABLES") == []
        assert select.select(listeners, [], [], 0)[0] == []
    c.close()


def test_a_server_that_stops_says_why():
    with skein.connect("./data", autocommit=True) as c:
        os.kill(c._lease.pid, signal.SIGTERM)
        wait_for(lambda: has_ended(c._lease.pid))
        with pytest.raises(skein.OperationalError, match="has stopped: .*Hint: "):
            c.execute("SELECT 1")


def test_a_killed_program_leaves_neither_locks_nor_a_server():
    def child():
        c = skein.connect("./data")
        c.execute("CREATE TABLE t (n int PRIMARY KEY); INSERT INTO t VALUES (1)")
        c.commit()
        c.execute("INSERT INTO t VALUES (2)")
        ours.close()
        # This process outlives the child, and must not hold its lease.
        with subprocess.Popen(["cat"], stdin=theirs.fileno(), close_fds=False):
            theirs.send(c._lease.uri.removeprefix("grpc+unix://"))

    ours, theirs = FORK.Pipe()
    process = FORK.Process(target=child, daemon=True)
    process.start()
    theirs.close()
    with ours:
        flight = ours.recv()
        with skein.connect("./data", autocommit=True) as c:
            process.kill()
            c.execute("INSERT INTO t VALUES (2)")
            assert rows(c, "SELECT n FROM t ORDER BY n") == [(1,), (2,)]
        wait_for(lambda: not os.path.exists(os.path.dirname(flight)))
    process.join()


def test_forked_children(shared):
    def child(n):
        with pytest.raises(skein.OperationalError, match="parent process"):
            parent.execute("SELECT 1")
        unread.close()
        parent.close()
        with parent.adbc_clone() if n else skein.connect(shared) as c:
            c.execute("INSERT INTO forked VALUES (?)", [n])
            c.commit()

    with skein.connect(shared, autocommit=True) as parent:
        parent.execute("CREATE TABLE forked (n int); CREATE TEMP TABLE mine (n int)")
        unread = parent.execute("SELECT 7")
        children = [FORK.Process(target=child, args=[n], daemon=True) for n in (0, 1)]
        for process in children:
            process.start()
        for process in children:
            process.join(120)
            assert process.exitcode == 0
        assert unread.fetchall() == [(7,)]
        assert rows(parent, "TABLE forked UNION TABLE mine ORDER BY n") == [(0,), (1,)]


INTERRUPTED = """
import itertools, signal, sys, polars, pyarrow as pa, skein
signal.signal(signal.SIGINT, signal.default_int_handler)
c = skein.connect(sys.argv[1])
c.execute("CREATE TEMP TABLE kept AS SELECT 1 AS n")
slow = "SELECT sum(range % 7) AS n FROM range(1000000000000)"

def endless():
    batch = pa.record_batch({"n": [2] * 100})
    def batches():
        yield batch
        print("sending")
        yield from itertools.repeat(batch)
    return pa.RecordBatchReader.from_batches(batch.schema, batches())

for call in [
    lambda: c.execute("INSERT INTO kept " + slow),
    lambda: c.execute(slow).fetchall(),
    lambda: c.execute(slow).fetch_record_batch().read_all(),
    lambda: polars.read_database(slow, c),
    lambda: c.cursor().adbc_ingest("kept", endless(), "append", temporary=True),
]:
    try:
        call()
    except KeyboardInterrupt:
        print(c.execute("TABLE kept").fetchall())
    input()
"""


def test_ctrl_c_cancels_the_statement_only(shared):
    running = "FROM skein.queries WHERE statement LIKE '%range % 7%' AND statement NOT LIKE '%skein.queries%'"
    with (
        skein.connect(shared, autocommit=True) as c,
        program(INTERRUPTED, shared) as p,
    ):
        for ingests in False, False, False, False, True:
            if ingests:
                assert p.stdout.readline() == "sending\n"
            else:
                wait_for(lambda: p.poll() is not None or rows(c, running))
            os.killpg(p.pid, signal.SIGINT)
            assert p.stdout.readline() == "[(1,)]\n"
            wait_for(lambda: not rows(c, running))
            print(file=p.stdin, flush=True)
        assert p.wait() == 0


def test_polars_reads_a_registered_frame(shared):
    frame = polars.DataFrame({"n": [1, 2], "s": ["a", None]})
    with skein.connect(shared).register("f", frame) as c:
        assert polars.read_database("FROM f ORDER BY n", c).equals(frame)
        assert polars.read_database("FROM f LIMIT 0", c).equals(frame[:0])
        assert polars.DataFrame(c.execute("FROM f ORDER BY n").fetch_arrow()).equals(
            frame
        )
        parts = polars.read_database("FROM f", c, iter_batches=True, batch_size=1)
        assert sum(map(len, parts)) == 2


def test_ctrl_c_while_a_cursor_is_collected(shared):
    def interrupted():
        del cursor.close
        raise KeyboardInterrupt

    with skein.connect(shared) as c:
        cursor = c.execute("SELECT 1")
        cursor.close = interrupted
        cursor.__del__()
        with pytest.raises(KeyboardInterrupt):
            c.execute("SELECT 2")
        assert rows(c, "SELECT 3") == [(3,)]


def test_adbc_cancel_is_no_keyboard_interrupt(shared):
    with skein.connect(shared) as c, c.execute("FROM range(1000000000000)") as cursor:
        cursor.adbc_cancel()
        with pytest.raises(skein.OperationalError) as cancelled:
            cursor.fetch_arrow_table()
        assert cancelled.value.sqlstate == "57014"


def test_file_names_follow_the_current_directory(shared, tmp_path):
    with skein.connect(shared) as c, c.cursor() as cursor:
        folders = [tmp_path / "one", tmp_path / "zwö 100%"]
        for n, folder in enumerate(folders):
            folder.mkdir()
            os.chdir(folder)
            cursor.executemany("COPY (SELECT ?::int AS n) TO 'n.parquet'", [[n]])
        for n, folder in enumerate(folders):
            os.chdir(folder)
            assert cursor.execute("FROM read_parquet('n.parquet')").fetchall() == [(n,)]
        shutil.rmtree(folders[1])
        with pytest.raises(skein.DatabaseError):
            cursor.execute("FROM read_parquet('n.parquet')").fetchall()
        assert cursor.execute(
            f"FROM read_parquet('{folders[0]}/n.parquet')"
        ).fetchall() == [(0,)]


def test_the_parent_of_a_link_is_that_of_its_target():
    os.makedirs("disk/project")
    os.symlink("disk/project", "link")
    Path("a.csv").write_text("n\n1\n")
    Path("disk/a.csv").write_text("n\n2\n")
    with skein.connect(path="link/../data") as c:
        assert rows(c, "FROM 'link/../a.csv'") == [(2,)]
        c.execute("COPY (SELECT 3 AS n) TO 'link/../a.csv'")
    assert Path("a.csv").read_text() == "n\n1\n"
    assert sorted(os.listdir("disk")) == ["a.csv", "data", "project"]


@pytest.mark.parametrize(
    ("sql", "lost"),
    [
        ("INSERT INTO w VALUES (1)", True),
        ("/* a */ CREATE TABLE other (n INT)", True),
        ("WITH a AS (SELECT 1) INSERT INTO w SELECT * FROM a", True),
        ("COMMIT; BEGIN; DELETE FROM w", True),
        ("DELETE FROM w; COMMIT; BEGIN", False),
        ("DELETE FROM w; ROLLBACK", False),
        ("SELECT 'insert into' FROM w FOR UPDATE", False),
        ("CREATE TEMP TABLE other (n INT)", False),
        ("COPY w TO 'w.csv'", False),
    ],
)
def test_closing_warns_of_uncommitted_writes(shared, caplog, sql, lost):
    with skein.connect(shared) as c:
        c.execute("CREATE TABLE IF NOT EXISTS w (n INT PRIMARY KEY)")
        c.commit()
        c.execute(sql)
        c.execute("SELECT 1")
        c.register("frame", polars.DataFrame({"n": [1]}))
    c.close()
    assert caplog.text.count("without commit()") == lost


def test_every_end_but_an_exception_warns_of_uncommitted_writes(shared, caplog):
    with pytest.raises(KeyError), skein.connect(shared) as c:
        c.execute("CREATE TABLE lost (n INT)")
        raise KeyError
    assert not caplog.text
    skein.connect(shared).cursor().adbc_ingest("lost", polars.DataFrame({"n": [1]}))
    gc.collect()
    assert "without commit()" in caplog.text
    text = "import skein, sys; c = skein.connect(sys.argv[1]); c.execute(sys.argv[2])"
    command = [sys.executable, "-c", text, shared, "CREATE TABLE lost (n INT)"]
    ended = subprocess.run(command, capture_output=True, text=True, check=True)
    assert ended.stderr.count("without commit()") == 1


def test_fetchall_continues_after_other_fetches(shared):
    with skein.connect(shared) as c:
        cursor = c.execute("SELECT range, range::text FROM range(70000) ORDER BY 1")
        found = [cursor.fetchone(), *cursor.fetchmany(2), *cursor.fetchall()]
        assert found == [(n, str(n)) for n in range(70000)]
        assert (cursor.rownumber, cursor.fetchall()) == (70000, [])


def test_the_method_names_of_duckdb(shared):
    with skein.connect(shared, autocommit=True) as c:
        c.execute("CREATE TEMP TABLE m (n INT)")
        assert c.executemany("INSERT INTO m VALUES (?)", [(1,), (2,)]).rowcount == 2
        for fetch in "df", "fetchdf", "pl":
            frame = getattr(c.execute("FROM m ORDER BY n"), fetch)()
            assert list(frame["n"]) == [1, 2]

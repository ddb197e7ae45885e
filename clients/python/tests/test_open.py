"""The sessions of skein.open(), and the module's default one."""

import os
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pandas as pd
import polars as pl
import pytest
import servers

import skein
from skein.notebook import opening, progress, rivals

ENDLESS = "SELECT max(md5(a.range::text || b.range || c.range)) FROM t a, t b, t c"


def python(*arguments, **options):
    done = subprocess.run(
        [sys.executable, *arguments],
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
        **options,
    )
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout


def test_the_manual(address, tmp_path):
    page = servers.ROOT / "docs/clients/notebooks.md"
    python(servers.ROOT / "examples/snippets.py", page, "python", tmp_path, address)
    printed = "".join(python(p, cwd=tmp_path) for p in sorted(tmp_path.glob("*.py")))
    assert printed == (tmp_path / "expected.txt").read_text()


def test_a_star_import_keeps_the_builtin():
    assert "open" not in skein.__all__


def test_paths(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with pytest.raises(skein.IOException):
        skein.open("my.db", read_only=True)
    for path in (
        "127.0.0.1:1",
        "postgres://127.0.0.1:1",
        "skein://a:se/cret@127.0.0.1:1",
    ):
        with pytest.raises(skein.InterfaceError, match="skein://") as failure:
            skein.open(path)
        assert "cret" not in str(failure.value)
    assert not os.listdir()
    python(
        "-c",
        "import os, skein; c = skein.open('my.db'); c.sql('CREATE TABLE t AS SELECT 1'); os._exit(0)",
    )
    with skein.open(tmp_path / "my.db", read_only=True) as db:
        frame = pd.DataFrame({"n": [2]})
        assert db.sql("FROM t, frame").fetchall() == [(1, 2)]
        with pytest.raises(skein.InvalidInputException):
            db.append("t", frame)
    with pytest.raises(skein.ConnectionException):
        db.sql("FROM t")


def test_a_login_in_the_uri(tmp_path):
    address, dead = servers.free_addresses(2)
    with skein.open(tmp_path) as db:
        db.sql("CREATE USER ann SUPERUSER PASSWORD 'test/only@'")
    uri = f"skein://ann:test%2Fonly%40@{dead},{address}?application_name=x"
    with servers.running(
        ["dev", "--data", tmp_path, "--flight", address, "--auth", "users"]
    ):
        with skein.open(uri) as db:
            who = db.sql("SELECT current_user, current_setting('application_name')")
            assert who.fetchall() == [("ann", "x")]
        with pytest.raises(skein.ConnectionException, match="tls"):
            skein.open(uri + "&tls=true")


def test_a_server_without_the_settings(address, monkeypatch):
    monkeypatch.setitem(opening.SETTINGS, "skein.of_a_later_release", "on")
    with pytest.raises(skein.NotSupportedError, match="Upgrade"):
        skein.open(f"skein://{address}")


DEFAULT = """
import os, skein
skein.execute("CREATE TABLE t AS SELECT 1 AS n")
unfinished = skein.sql("FROM range(10000000)")
unfinished.fetchone()
skein.execute("FROM unfinished")
if os.fork():
    assert os.wait()[1] == 0
    print(skein.sql("SELECT sum(n) FROM t").fetchall())
else:
    skein.sql("INSERT INTO t VALUES (2)")
"""


def test_the_default_database_survives_a_fork():
    assert python("-W", "ignore::DeprecationWarning", "-c", DEFAULT) == "[(3,)]\n"


def test_parameters(db):
    sql = """SELECT $a + $A, '$b', $$ $b; $$, $q$?$q$, E'\\'$b' /* /* $b */ $b */ AS "$b", $c AS x$b -- $b"""
    assert db.sql(sql, params={"a": 1, "c": None}).fetchall() == [
        (2, "$b", " $b; ", "?", "'$b", None)
    ]
    assert db.execute("SELECT $2, $1", (1, "x")).fetchall() == [("x", 1)]
    for sql, values in [
        ("$a", {}),
        ("$a", [1]),
        ("?", [1, 2]),
        ("?", None),
        ("?", "x"),
    ]:
        with pytest.raises(skein.InvalidInputException):
            db.sql(f"SELECT {sql}", values)


def test_execute(db):
    assert db.execute("CREATE TABLE t (a int PRIMARY KEY, b text)").description is None
    db.executemany(
        "INSERT INTO t VALUES ($a, $b)", [{"a": 1, "b": "x"}, {"b": "y", "a": 2}]
    )
    with pytest.raises(skein.ConstraintException):
        db.executemany("INSERT INTO t VALUES (?, 'z')", ([n] for n in (3, 1)))
    db.append("t", pd.DataFrame({"b": ["z"], "a": [3]}), by_name=True)
    assert db.execute("FROM t ORDER BY a").fetchone() == (1, "x")
    assert [d[:2] for d in db.description] == [("a", "INTEGER"), ("b", "VARCHAR")]
    assert db.df()["b"].tolist() == ["y", "z"]
    assert db.fetchone() is None
    assert (db.execute("DELETE FROM t").fetchall(), db.rowcount) == ([(3,)], 3)
    assert db.execute("-- nothing").fetchall() == []


def test_scripts(db):
    db.sql(
        "CREATE TABLE t (n int); CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT 1; END;"
    )
    for rest in "SELEC", "/* open":
        with pytest.raises(skein.ParserException):
            db.sql(f"INSERT INTO t VALUES (5); {rest}")
    with pytest.raises(skein.CatalogException):
        db.sql("BEGIN; INSERT INTO t VALUES (6); FROM nope; COMMIT")
    assert db.sql("INSERT INTO t SELECT f(); SELECT n + ? FROM t", [1]).fetchall() == [
        (2,)
    ]


@pytest.mark.filterwarnings("error")
def test_pandas_and_polars_share_the_session(db):
    frame = pd.DataFrame({"n": [1, 2]})
    frame.to_sql("t", db, index=False)
    db.begin()
    frame[:1].to_sql("t", db, index=False, if_exists="replace")
    pl.DataFrame({"n": [3]}).write_database("t", db, if_table_exists="append")
    assert pl.read_database("FROM t ORDER BY n", db).rows() == [(1,), (3,)]
    assert pd.read_sql("FROM t ORDER BY n", db.rollback()).equals(frame)


def test_a_forgotten_transaction_does_not_hang(db, monkeypatch):
    db.sql("CREATE TABLE t AS SELECT 1 AS n")
    other = db.cursor().begin()
    kept = other.sql("UPDATE own.t SET n = 2; FROM own.t")
    monkeypatch.setattr(rivals, "TIMEOUT", "10ms")
    with pytest.raises(skein.OperationalError, match="another session of this thread"):
        db.sql("UPDATE t SET n = 3")
    assert db.sql("SHOW lock_timeout").fetchall() == [("0",)]
    del other
    db.sql("UPDATE t SET n = n + 10")
    assert kept.fetchall() == [(11,)]


def test_frames_outlast_the_servers_session(tmp_path):
    (address,) = servers.free_addresses(1)
    dev = ["dev", "--data", tmp_path, "--flight", address]
    frame = pd.DataFrame({"n": [7]})
    with servers.running(dev):
        sessions = [
            skein.open(f"skein://{address}").register("f", frame) for _ in range(3)
        ]
        sessions[1].sql("CREATE TEMP TABLE t (n int)")
        sessions[2].begin()
        results = [s.sql("SELECT n / 2 FROM f JOIN frame USING (n)") for s in sessions]
    with servers.running(dev):
        for result in results[1:]:
            with pytest.raises(skein.ConnectionException, match="57P05"):
                result.fetchall()
        sessions[2].rollback()
        assert [r.fetchall() for r in results] == [[(3.5,)]] * 3
        for session in sessions:
            session.close()


def test_threads_take_turns(db):
    def total(n):
        return db.from_df(pd.DataFrame({"n": [n]})).fetchall()[0][0]

    with ThreadPoolExecutor(3) as pool:
        assert list(pool.map(total, range(9))) == list(range(9))


@pytest.mark.parametrize("remote", [False, True])
@pytest.mark.parametrize("sql", [ENDLESS, f"CREATE TABLE u AS {ENDLESS}"])
@pytest.mark.parametrize("stop", [KeyboardInterrupt, skein.InterruptException])
def test_progress_and_interrupts(db, address, remote, sql, stop, monkeypatch):
    lines = []

    def draw(line):
        if "%" in line and not any("%" in seen for seen in lines):
            if stop is KeyboardInterrupt:
                os.kill(os.getpid(), signal.SIGINT)
            else:
                session.interrupt()
        lines.append(line)

    assert progress._output() is None or sys.stderr.isatty()
    handler = signal.signal(signal.SIGINT, signal.default_int_handler)
    with skein.open(f"skein://{address}") if remote else db.cursor() as session:
        session.sql(
            "SET statement_timeout = '60s'; CREATE TEMP TABLE t AS FROM range(5000)"
        )
        with monkeypatch.context() as patch, pytest.raises(stop):
            patch.setattr(progress, "DELAY", 0)
            patch.setattr(progress, "_output", lambda: draw)
            session.sql(sql).df()
        signal.signal(signal.SIGINT, handler)
        assert "%" in "".join(lines) and lines[-1] == ""
        assert len(session.table("t")) == 5000


@pytest.mark.parametrize(
    "sql", ["RESET ALL", "DISCARD ALL", "RESET skein.integer_division"]
)
def test_a_reset_returns_to_the_settings_of_open(db, sql):
    db.sql(f"SET skein.integer_division = on; {sql}")
    assert db.sql("SELECT 7 / 2").fetchall() == [(3.5,)]


def test_config_says_what_to_write():
    with pytest.raises(skein.Error, match="settings="):
        skein.open(config={"threads": 2})

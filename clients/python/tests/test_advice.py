"""The warnings about the implicit transaction of connect()."""

import logging
import subprocess
import sys
from types import SimpleNamespace

import pytest

from skein import advice


@pytest.fixture
def end_cell(monkeypatch, caplog):
    """Stands in for IPython. The result ends a cell, and returns its warnings."""
    hooks = []
    events = SimpleNamespace(
        callbacks={"post_run_cell": hooks}, register=lambda _, hook: hooks.append(hook)
    )
    monkeypatch.setattr(advice, "_shell", lambda: SimpleNamespace(events=events))

    def end():
        for hook in hooks:
            hook(None)
        text = caplog.text
        caplog.clear()
        return text

    return end


def test_a_cell_that_leaves_writes(end_cell, connection):
    connection.execute("CREATE TABLE t (n INT)")
    connection.commit()
    connection.execute("FROM t")
    assert not end_cell()
    for warns in True, False:
        connection.execute("INSERT INTO t VALUES (1)")
        assert ("uncommitted writes" in end_cell()) == warns
    connection.close()
    assert "without commit()" in end_cell()


def test_deliberate_transactions_are_silent(end_cell, connection, engine):
    connection.autocommit = True
    connection.execute("BEGIN; CREATE TABLE t (n INT)")
    with engine.begin() as managed:
        managed.exec_driver_sql("CREATE TABLE u (n INT)")
        assert not end_cell()
    connection.commit()


@pytest.mark.parametrize("level", [None, "READ COMMITTED", "REPEATABLE READ"])
def test_stale_rows(end_cell, connection, level):
    connection.isolation_level = level
    with connection.adbc_clone() as other:
        other.cursor().executescript("CREATE TABLE t (n INT)")
        connection.execute("FROM t")
        assert not end_cell()
        other.execute("INSERT INTO t VALUES (1)")
        other.commit()
    connection.execute("SELECT n FROM t")
    assert ("has committed since" in end_cell()) == (level is None)
    connection.rollback()
    for warns in False, level is None, False:
        connection.execute("FROM t")
        assert ("may be stale" in end_cell()) == warns


def test_waiting_for_an_earlier_connection(end_cell, connection, monkeypatch):
    def release(record):
        connection.rollback()
        return True

    monkeypatch.setattr(advice, "WAIT_SECONDS", 0.05)
    monkeypatch.setattr(logging.getLogger("skein"), "filters", [release])
    connection.cursor().executescript("CREATE TABLE t (n INT PRIMARY KEY)")
    connection.execute("INSERT INTO t VALUES (1)")
    with connection.adbc_clone() as again:
        again.execute("INSERT INTO t VALUES (1)")
        again.commit()
    assert "waiting for the locks" in end_cell()


@pytest.mark.parametrize("flags", [["-i"], []])
def test_only_a_prompt_warns_at_the_write(address, schema, flags):
    lines = f"""import skein
c = skein.connect({address!r})
c.execute("CREATE TABLE {schema}.t (n INT)"); c.commit()
c.execute("INSERT INTO {schema}.t VALUES (1)")
c.commit()
"""
    ended = subprocess.run(
        [sys.executable, *flags],
        input=lines,
        capture_output=True,
        text=True,
        check=True,
    )
    assert ended.stderr.count("uncommitted writes") == len(flags)

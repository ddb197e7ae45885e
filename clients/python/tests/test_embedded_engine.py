"""Embedded mode through both versions of SQLAlchemy."""

import os
import signal
from unittest import mock

import pytest
import sqlalchemy as sa
from sqlalchemy.engine import make_url

from skein.sqlalchemy.url import connect_arguments


def run(engine, sql):
    with engine.begin() as c:
        result = c.execute(sa.text(sql))
        return result.scalars().all() if result.returns_rows else None


@pytest.mark.parametrize(
    ("url", "path"),
    [
        ("skein://", None),
        ("skein:///skein", None),
        ("skein://gateway/skein", None),
        ("skein:///./skein", "./skein"),
        ("skein:///my.db?search_path=s", "my.db"),
        ("skein:////srv/data", "/srv/data"),
        ("skein:///:memory:", ":memory:"),
    ],
)
def test_urls(url, path):
    assert connect_arguments(make_url(url)).get("path") == path


def test_memory_outlasts_the_connections_of_the_pool():
    engine = sa.create_engine("skein:///:memory:", poolclass=sa.pool.NullPool)
    run(engine, "CREATE TABLE t AS SELECT 1")
    with engine.connect() as c:
        pid = c.connection._lease.pid
        c.invalidate()
    assert run(engine, "TABLE t") == [1]
    os.kill(pid, signal.SIGKILL)
    with pytest.raises(sa.exc.OperationalError, match="data is gone"):
        run(engine, "TABLE t")
    assert sa.inspect(engine).get_table_names() == []
    engine.dispose()


def test_dispose_frees_the_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    engine = sa.create_engine("skein:///data")
    monkeypatch.chdir(tmp_path.parent)
    run(engine, "CREATE TABLE t AS SELECT 1")
    assert engine.url.database == "data"
    engine.dispose()
    moved = (tmp_path / "data").rename(tmp_path / "moved")
    engine = sa.create_engine(f"skein:///{moved}", pool_pre_ping=True)
    with engine.connect() as c:
        pid = c.connection._lease.pid
    os.kill(pid, signal.SIGKILL)
    assert run(engine, "TABLE t") == [1]
    engine.dispose()


def test_embedded_servers_can_be_forbidden(tmp_path):
    with pytest.raises(sa.exc.ArgumentError, match="cannot be opened here"):
        sa.create_engine(f"skein:///{tmp_path}", allow_embedded=False)
    arguments = {"path": str(tmp_path)}
    engine = sa.create_engine("skein://", connect_args=arguments, allow_embedded=False)
    with pytest.raises(sa.exc.ArgumentError, match="cannot be opened here"):
        engine.connect()
    assert os.listdir(tmp_path) == []


def test_a_host_is_never_a_path(monkeypatch):
    connect = mock.Mock()
    monkeypatch.setattr("skein.connect", connect)
    engine = sa.create_engine("skein://?host=./data")
    engine.dialect.connect(**connect_arguments(engine.url))
    given = connect.call_args.kwargs
    assert given["address"] == ["./data"] and "path" not in given

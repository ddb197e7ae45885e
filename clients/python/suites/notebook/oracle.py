"""Runs queries on DuckDB and on skein.open(), for the modules that have a script SETUP."""

import duckdb
import pytest
from comparison import comparable

import skein


@pytest.fixture(scope="module")
def both_engines(request):
    with (
        duckdb.connect(config={"autoinstall_known_extensions": False}) as oracle,
        skein.open() as con,
    ):
        oracle.execute(request.module.SETUP)
        con.execute(request.module.SETUP)
        yield oracle, con


@pytest.fixture
def engines(both_engines):
    """DuckDB, and a session in its dialect."""
    both_engines[1].execute("SET skein.dialect = duckdb")
    return both_engines


def rows(con, query, parameters=None):
    return sorted(comparable(con.execute(query, parameters).fetchall()), key=repr)


def check_query_and_view(engines, query):
    """Compare a query with DuckDB, also as a view that another dialect reads."""
    oracle, con = engines
    expected = rows(oracle, query)
    assert rows(con, query) == expected
    con.execute(f"CREATE OR REPLACE VIEW stored AS {query}")
    con.execute("SET skein.dialect = postgresql")
    assert rows(con, "FROM stored") == expected

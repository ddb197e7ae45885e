"""Runs the snippets on DuckDB and on Skein. The results agree, or Skein says what to write instead."""

import contextlib
import functools
import inspect

import duckdb
import pandas as pd
import pytest
import sample_data
import snippets
from comparison import comparable

import skein

# The snippets that Skein refuses, each with the advice that its error must have.
REFUSED = {
    "relational_methods": "Ibis",
    "python_function": "CREATE FUNCTION",
    "attach": "CREATE SCHEMA",
}


def of_query(query):
    def snippet(con):
        orders, customers = snippets.orders, snippets.customers  # noqa: F841
        return con.sql(query).df()

    return snippet


SNIPPETS = dict(inspect.getmembers(snippets, inspect.isfunction))
SNIPPETS |= {
    f"query_{name}": of_query(query) for name, query in snippets.QUERIES.items()
}

duckdb.execute("SET autoinstall_known_extensions = false")
CONNECT = {
    duckdb: functools.partial(
        duckdb.connect, config={"autoinstall_known_extensions": False}
    ),
    skein: skein.open,
}


def run(snippet, db, parent):
    folder = parent / db.__name__
    folder.mkdir()
    sample_data.write_files(folder)
    wanted = inspect.signature(snippet).parameters
    with (
        contextlib.chdir(folder),
        CONNECT[db]() if "con" in wanted else contextlib.nullcontext() as con,
    ):
        offered = {"db": db, "connect": CONNECT[db], "con": con}
        result = snippet(*(offered[name] for name in wanted))
    assert result is not None
    return comparable(result)


@pytest.mark.parametrize("name", [name for name in SNIPPETS if name not in REFUSED])
def test_agrees(name, tmp_path):
    expected = run(SNIPPETS[name], duckdb, tmp_path)
    assert run(SNIPPETS[name], skein, tmp_path) == expected


@pytest.mark.parametrize("name", REFUSED)
def test_says_what_to_write(name, tmp_path):
    run(SNIPPETS[name], duckdb, tmp_path)
    with pytest.raises((skein.Error, AttributeError), match=REFUSED[name]):
        run(SNIPPETS[name], skein, tmp_path)


def test_few_are_refused():
    assert len(REFUSED) * 12 <= len(SNIPPETS)


@pytest.mark.parametrize(
    "other",
    [{"a": [2, 1]}, {"A": [1, 2]}, {"a": [1.0, 2.0]}, {"a": ["1", "2"]}, {"a": [1]}],
)
def test_comparison_is_strict(other):
    assert comparable(pd.DataFrame(other)) != comparable(pd.DataFrame({"a": [1, 2]}))

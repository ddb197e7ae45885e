"""Numbers that are sent as text still sort as numbers."""

# ruff: noqa: F841

import numpy as np
import pandas as pd
import polars as pl
import pytest

import skein

pytestmark = pytest.mark.filterwarnings("ignore::skein.NoticeWarning")

HUGE = [9, 350, None, 10**20, -(10**20), -4]
FRAMES = {
    "pandas": lambda values: pd.DataFrame({"x": pd.Series(values, dtype=object)}),
    "categories": lambda values: FRAMES["pandas"](values).astype("category"),
    "polars": lambda values: pl.DataFrame([pl.Series("x", values, pl.Object)]),
}


def column(connection, sql):
    with connection.execute(sql) as cursor:
        return [value for (value,) in cursor.fetchall()]


def printed(values):
    return [str(value) for value in sorted(v for v in values if v is not None)]


@pytest.mark.parametrize("library", FRAMES)
@pytest.mark.parametrize("values", [HUGE, [*HUGE, 1.5, 1e21, -np.inf, np.inf, -0.25]])
def test_registered_numbers(connection, library, values):
    connection.register("f", FRAMES[library](values))
    connection.execute("CREATE TABLE kept AS SELECT * FROM f").close()
    want = printed(values)
    for table in "f", "kept":
        assert column(connection, f"SELECT x FROM {table} ORDER BY x") == [*want, None]
        assert column(connection, f"SELECT max(x) FROM {table}") == want[-1:]
        assert column(connection, f"SELECT min(x) FROM {table}") == want[:1]
        between = f"SELECT x FROM {table} WHERE x BETWEEN '10' AND '1000'"
        assert column(connection, between) == ["350"]


def test_the_column_is_still_text(connection):
    with pytest.warns(skein.NoticeWarning, match="sort as numbers"):
        connection.register("f", FRAMES["pandas"](HUGE))
    connection.execute("INSERT INTO f VALUES ('n/a')").close()
    assert column(connection, "SELECT max(length(x)) FROM f") == [22]
    assert column(connection, "SELECT max(x) FROM f") == ["n/a"]
    assert column(connection, "SELECT max(x::text) FROM f WHERE x < 'a'") == ["9"]
    assert column(connection, "SELECT count(*) FROM f WHERE x >= ''") == [6]


@pytest.mark.parametrize("library", [*FRAMES, "numpy"])
def test_integers_beyond_decimals(db, library):
    values = [9, 10**40, 350]
    numpy = {"x": np.array(values, object)}
    df = numpy if library == "numpy" else FRAMES[library](values)
    assert db.sql("SELECT max(x) FROM df").fetchall() == [(str(10**40),)]

"""Ordered categoricals in register(). e2e/testdata/slt/categories.slt has their SQL."""

import pandas
import polars
import pyarrow as pa
import pytest

import skein
from skein import category_order
from skein.pandas_types import to_pandas, to_polars

RISKS = ["low", "mid", "high", "unused"]


def of(values, categories):
    return pandas.DataFrame({"x": pandas.Categorical(values, categories, ordered=True)})


FRAME = of(["mid", "high", None, "low"], RISKS)
ENUMS = polars.DataFrame(
    {"x": ["mid", "high", None, "low"]}, schema={"x": polars.Enum(RISKS)}
)


def extremes(connection, table="f"):
    return connection.execute(f"SELECT min(x), max(x) FROM {table}").fetchone()


@pytest.mark.filterwarnings("error::skein.NoticeWarning")
def test_kinds_of_frames(connection):
    table = pa.table(FRAME)
    for frame in FRAME, ENUMS, ENUMS.lazy(), pa.table(ENUMS), table, table.to_reader(1):
        assert not connection.register("F", frame).in_transaction
        assert extremes(connection) == ("low", "high")
        assert connection.execute('FROM "F"').df().x.dtype == FRAME.x.dtype
        assert connection.execute("FROM f").pl().schema == ENUMS.schema
        connection.register("g", FRAME).rollback()
        assert extremes(connection, "g") == ("low", "high")
        connection.rollback()
    for empty in FRAME[:0], ENUMS[:0]:
        result = connection.register("f", empty).execute("FROM f").df()
        assert result.x.dtype == FRAME.x.dtype


@pytest.mark.parametrize(
    "categories",
    [
        [3, 10, -1],
        [1, 2, 10],
        [0.1, float("inf"), 1e-30],
        ["z" * 5000, "", "NULL", ' a"\\{,} ', "<é>'"],
        [f"c{n}" for n in range(70_000, 0, -1)],
        pandas.to_datetime(["2024-07-01", "2020-01-01"]).tz_localize("Asia/Tokyo"),
        pandas.to_datetime(["2024-07-01", "2020-01-01"]).date,
    ],
)
def test_kinds_of_categories(connection, categories):
    connection.register("f", of(categories[::-1], categories))
    assert extremes(connection) == (categories[0], categories[-1])
    x = connection.execute("FROM f ORDER BY x").df().x
    assert x.cat.ordered and list(x) == list(x.cat.categories) == list(categories)
    later = connection.execute("SELECT count(*) FROM f WHERE x > ?", [categories[0]])
    assert later.fetchone() == (len(categories) - 1,)


def test_bins(connection):
    bins = pandas.DataFrame({"x": pandas.cut([50, 7], [0, 5, 10, 100])})
    assert extremes(connection.register("f", bins)) == ("(5, 10]", "(10, 100]")


def test_a_table_keeps_the_order_over_a_restart(tmp_path):
    with skein.connect(tmp_path / "db", autocommit=True) as c:
        c.register("f", FRAME).execute("CREATE TABLE t AS FROM f")
    with skein.connect(tmp_path / "db", autocommit=True) as c:
        assert extremes(c, "t") == ("low", "high")
        c.execute("INSERT INTO t VALUES ('added')")
        rows = c.execute("FROM t WHERE x IS NOT NULL ORDER BY x").fetch_arrow_table()
        x = to_pandas(rows).x
        assert list(x.cat.categories) == [*RISKS, "added"]
        assert x.is_monotonic_increasing


def test_a_lost_order_is_reported(connection, monkeypatch):
    chunks = pa.concat_tables([pa.table(FRAME), pa.table(of(["low"], RISKS[::-1]))])
    with pytest.warns(skein.NoticeWarning, match="differ between its batches"):
        connection.register("f", chunks)
    with pytest.warns(skein.NoticeWarning, match="type binary"):
        connection.register("f", of([b"a"], [b"b", b"a"]))
    with pytest.warns(skein.NoticeWarning, match="more than 900000 bytes"):
        connection.register("f", of(["a"], ["b" * 900_000, "a"]))
    monkeypatch.setattr(category_order, "CATEGORIES", b"unknown to the server")
    with pytest.warns(skein.NoticeWarning, match="upgrade"):
        connection.register("f", FRAME)
    assert extremes(connection) == ("high", "mid")


def test_enums_are_categoricals_only_for_open(connection):
    connection.execute("CREATE TYPE r AS ENUM ('low', 'mid', 'high', 'unused')")
    table = connection.execute("SELECT 'mid'::r AS x").fetch_arrow_table()
    assert table["x"].type == pa.string()
    assert to_pandas(table).x.dtype == FRAME.x.dtype
    assert to_polars(table).schema == ENUMS.schema


def test_connect_keeps_the_type_of_a_computed_column(connection):
    cursor = connection.register("f", FRAME).execute("SELECT max(x) AS x FROM f")
    table = cursor.fetch_arrow_table()
    assert table["x"].type == pa.string()
    assert to_pandas(table).x.dtype == FRAME.x.dtype

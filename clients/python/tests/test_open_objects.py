"""The types of columns of Python objects."""

# ruff: noqa: B007, F841

import enum
import warnings
from collections import namedtuple
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from fractions import Fraction
from pathlib import PurePosixPath
from uuid import UUID
from zoneinfo import ZoneInfo

import numpy as np
import pandas as pd
import polars as pl
import pytest

import skein

pytestmark = pytest.mark.filterwarnings("error::skein.NoticeWarning")

Ring = namedtuple("Ring", "number species")
Color = enum.Enum("Color", "RED")
DAY, NOON = date(2024, 1, 2), datetime(2024, 1, 2, 12)
MIDNIGHT, ID = NOON.replace(hour=0), UUID(int=7)
WEI = [9, 10**20, 350]


def frame(**columns):
    return pd.DataFrame({k: pd.Series(v, dtype=object) for k, v in columns.items()})


def values(result):
    return [value for (value,) in result.fetchall()]


TYPED = {
    "huge": (WEI, WEI),
    "both signs": ([-1, 2**63, 1 - 10**38], None),
    "numpy integers": ([np.int8(3), np.uint64(2**63), -1], [3, 2**63, -1]),
    "floats": ([1.5, 10**20], None),
    "beyond doubles": ([0.5, 2**53 + 1], None),
    "decimals": ([10**20, Decimal("2.5"), Decimal("NaN")], [10**20, 2.5, None]),
    "infinity": ([Decimal("9.5"), Decimal("Infinity")], None),
    "tiny": ([Decimal("1e-50"), Decimal(1)], [1e-50, 1]),
    "booleans": ([True, 10, 9], None),
    "fractions": ([Fraction(1, 4), 10], None),
    "named tuples": ([Ring(1, "a")], [{"number": 1, "species": "a"}]),
    "sets": ([frozenset({10, 9}), (3,), range(2)], [[9, 10], [3], [0, 1]]),
    "matrices": ([np.eye(2)], [[[1, 0], [0, 1]]]),
    "lists": ([[1, 10**20], [], [pd.NA]], [[1, 10**20], [], [None]]),
    "records": ([{"a": 10**20, "b": [DAY, NOON]}], [{"a": 10**20, "b": [MIDNIGHT, NOON]}]),
    "nested times": ([{"t": time(1), "u": [ID]}], None),
    "instants": ([np.datetime64("2024-01-02"), NOON], [MIDNIGHT, NOON]),
    "nanoseconds": ([pd.Timestamp(1), NOON], None),
    "zones": ([[NOON.replace(tzinfo=ZoneInfo("Asia/Tokyo")), pd.Timestamp(1, tz=UTC)]], None),
    "durations": ([timedelta(200_000), np.timedelta64(-1, "s")], [timedelta(200_000), timedelta(seconds=-1)]),
}  # fmt: skip


@pytest.mark.parametrize("kind", TYPED)
def test_objects_keep_their_values(db, tmp_path, kind):
    given, want = TYPED[kind]
    given, want = [*given, None], [*(want or given), None]
    objects = frame(x=given)
    for df in objects, pl.Series("x", given, pl.Object), {"x": objects.x.to_numpy()}:
        db.register("registered", df).execute("CREATE OR REPLACE TABLE t AS FROM df")
        assert values(db.sql("FROM df")) == values(db.table("registered")) == want
        assert values(db.append("t", df).table("t")) == want * 2
    db.table("t").write_parquet(tmp_path / "a.parquet")
    assert values(db.read_parquet(tmp_path / "a.parquet")) == want * 2


def test_numbers_compare_as_numbers(db, address):
    late = frame(wei=[9] * 140_000 + WEI)
    wide = pl.DataFrame({"wei": [WEI]}, {"wei": pl.List(pl.Int128)})
    with skein.open(f"skein://{address}") as cluster:
        for df in late, late.set_index("wei").assign(n=1), late.astype("category"):
            for session in db, cluster:
                assert values(session.sql("SELECT max(wei) FROM df")) == [10**20]
    assert values(db.sql("SELECT list_max(wei) FROM wide")) == [10**20]


@pytest.mark.parametrize(
    "given",
    [
        [{1: "a"}, {2: "b", 3: None}, None],
        [{"red": 1}, {"blue": 2}, {}],
        [{}, {}],
        [[{DAY: [1]}]],
    ],
)
def test_dicts_whose_keys_are_data_become_maps(db, given):
    df = frame(x=given)
    db.execute("CREATE TABLE t AS FROM df")
    assert values(db.sql("FROM df")) == values(db.table("t")) == given


def test_records_may_lack_fields(db):
    df = frame(x=[{"id": 1, "n": 2}, {"id": 3}], y=[{"a": 1}, {"b": "x"}])
    assert db.sql("SELECT x.n, y.b FROM df").fetchall() == [(2, None), (None, "x")]


@pytest.mark.parametrize(
    ("given", "notice", "want"),
    [
        ([1, "a", np.nan], r"\(int, str\)", ["1", "a", None]),
        ([9, 10**38], "more than 38 digits", ["9", str(10**38)]),
        ([NOON, NOON.replace(tzinfo=UTC)], "zone", [str(NOON), f"{NOON}+00:00"]),
        ([Color.RED], "Color", ["Color.RED"]),
        ([PurePosixPath("a/b")], "PurePosixPath", ["a/b"]),
        ([(1, "a")], r"a part of .*\(int, str\)", [["1", "a"]]),
        ([{1: 1, "1": 2}], "dict", ["{1: 1, '1': 2}"]),
        ([1e-30, 2**53 + 1], "rounds 9007199254740993", [1e-30, 2**53]),
        ([Fraction(1, 3)], "rounds 1/3", [1 / 3]),
    ],
)
def test_a_guess_warns_once(db, given, notice, want):
    df = frame(x=given, n=range(len(given)))
    result = db.sql("SELECT x FROM df")
    with pytest.warns(skein.NoticeWarning, match=notice) as caught:
        assert values(result) == values(result) == want
    assert len(caught) == 1 and "'x'" in str(caught[0].message)
    assert caught[0].filename == __file__
    assert len(db.sql("SELECT n FROM df").fetchall()) == len(given)


def test_a_connection_warns_of_printed_objects(connection):
    for df in frame(x=WEI, s=["a", None, "b"]), pl.Series("x", WEI, pl.Object):
        with pytest.warns(skein.NoticeWarning, match=r"'x'.*\(int\)") as caught:
            connection.register("f", df)
        assert len(caught) == 1


def test_deep_nesting_ends_in_text(db):
    value = 10**20
    for _ in range(40):
        value = frozenset([value])
    df = frame(x=[value])
    with pytest.warns(skein.NoticeWarning, match="nested more than"):
        assert values(db.sql("SELECT count(x) FROM df")) == [1]


def test_text_functions_get_the_printed_form(db):
    df = frame(wei=WEI, ring=[Ring(1, "a")] * 3)
    db.register("registered", df)
    for name in "df", "registered":
        with pytest.warns(skein.NoticeWarning, match="'wei'.*length"):
            assert values(db.sql(f"SELECT length(wei) FROM {name}")) == [1, 21, 3]
        sql = f"SELECT max(wei) FROM {name} WHERE ring LIKE 'Ring(number=1,%'"
        with pytest.warns(skein.NoticeWarning, match="objects in 'ring' are"):
            assert values(db.execute(sql)) == [10**20]
        with pytest.raises(skein.CatalogException, match=r"nope\(decimal"):
            db.sql(f"SELECT nope(wei) FROM {name}")
    with pytest.raises(skein.OutOfRangeException):
        db.execute("SELECT max(wei)::int FROM df")
    result = db.sql("FROM df")
    with pytest.warns(skein.NoticeWarning):
        db.execute("SELECT upper(wei), upper(ring) FROM result")
    assert values(db.sql("SELECT max(wei) FROM result")) == [10**20]


def test_functions_of_any_type_get_the_printed_form(db):
    df = frame(wei=WEI[:2], pair=[(1, "a")] * 2, counts=[{"a": 1}, {"b": 2}])
    with warnings.catch_warnings(action="ignore"):
        db.register("registered", df).execute(
            "CREATE VIEW v AS SELECT pair::text FROM registered"
        )
    for name in "df", "registered":
        for item in "concat(t.pair, '')", "pair::text AS pair", "CAST(pair AS varchar)":
            assert values(db.sql(f"SELECT {item} FROM {name} t")) == ["(1, 'a')"] * 2
        unpacked = db.sql(f"SELECT unnest(counts) FROM {name}")
        assert unpacked.fetchall() == [(1, None), (None, 2)]
        with warnings.catch_warnings(action="ignore"):
            assert values(db.sql(f"SELECT counts.b FROM {name}")) == [None, 2]
        both = db.sql(f"SELECT max(wei), min(wei::text) FROM {name}")
        assert both.fetchall() == [(10**20, str(10**20))]
        joined = db.sql(
            f"SELECT string_agg(pair, '' ORDER BY 1, wei) || min(wei) FROM {name}"
        )
        assert values(joined) == ["(1, 'a')(1, 'a')9"]


def test_a_join_with_texts(db):
    df = frame(wei=WEI)
    db.execute(f"CREATE TABLE t AS FROM (VALUES ('9'), ('{10**20}'), ('x')) v(id)")
    with warnings.catch_warnings(action="ignore"):
        for sql in "df JOIN t ON wei = id", "df WHERE wei IN (FROM t)":
            assert values(db.sql(f"SELECT count(*) FROM {sql}")) == [2]


def test_a_changed_table_is_not_replaced_by_its_frame(db):
    db.register("f", frame(wei=WEI)).execute("DELETE FROM f WHERE wei > 9")
    with pytest.raises(skein.CatalogException):
        db.sql("SELECT length(wei) FROM f")


@pytest.mark.parametrize(
    "sql",
    [
        None,
        "INSERT INTO t FROM df",
        "INSERT INTO t FROM registered",
        "INSERT INTO own.t AS a (x, wei) SELECT x, wei FROM df RETURNING 1",
        "INSERT INTO t BY NAME (SELECT df.x, wei FROM df WHERE wei > 0)",
    ],
)
def test_a_text_column_gets_the_printed_form(db, sql):
    for given in [(1, "a"), [2]], [True, 2], [Fraction(1, 3), 2**70]:
        df = frame(wei=WEI[:2], x=given)
        db.execute("CREATE OR REPLACE TABLE t (wei hugeint, x text)")
        with warnings.catch_warnings(action="ignore"):
            db.register("registered", df)
        db.execute(sql) if sql else db.append("t", df)
        assert db.table("t").fetchall() == list(zip(WEI, map(str, given), strict=False))


def test_an_aggregate_for_a_text_column_compares_numbers(db):
    df = frame(wei=WEI)
    db.execute(
        "CREATE TABLE t (wei text); INSERT INTO t SELECT max(wei) AS wei FROM df"
    )
    assert values(db.table("t")) == [str(10**20)]


@pytest.mark.parametrize(
    ("given", "greatest"),
    [
        ([9.5, 10**20], 10**20),
        ([Decimal("9.5"), 10.25, None], 10.25),
        ([True, 10, np.int8(9)], 10),
        ([Fraction(19, 2), 10], 10),
        ([Decimal(9), float("inf")], float("inf")),
        (frozenset([9, 10]), 10),
        (range(11), 10),
        (np.array([[9, 10]]), [9, 10]),
        ([np.float32(9.5), 10.0], 10),
    ],
)
def test_the_numbers_of_a_parameter_compare_as_numbers(db, given, greatest):
    assert values(db.execute("SELECT max(x) FROM unnest(?) t(x)", [given])) == [
        greatest
    ]


def test_polars_writes_no_addresses(connection):
    objects, wide = (
        pl.Series([(1, "a")], dtype=pl.Object),
        pl.Series([10**20], dtype=pl.Int128),
    )
    df = pl.DataFrame({"x": objects, "n": wide})
    with pytest.warns(skein.NoticeWarning, match="'x'.*tuple"):
        df.write_database("t", connection, engine="adbc")
    assert connection.execute("FROM t").fetchall() == [("(1, 'a')", 10**20)]


def test_huge_integers_divide_as_integers(db):
    db.register("frame", pd.DataFrame({"v": [10**20 + 1001, 1999]}))
    db.execute("CREATE TABLE t AS FROM frame")
    for source in "frame", "t":
        rows = db.sql(f"SELECT v // 1000 FROM {source} ORDER BY v").fetchall()
        assert rows == [(1,), (10**17 + 1,)]


def test_decimals_among_floats_keep_their_digits(db):
    exact = Decimal(10**20 + 1)
    df = pd.DataFrame({"x": [exact, 0.5]})
    assert db.sql("SELECT max(x) FROM df").fetchall() == [(exact,)]
    df = pd.DataFrame({"x": [exact, 1e300]})
    with pytest.warns(skein.NoticeWarning, match="rounds 100000000000000000001"):
        assert db.sql("SELECT min(x) FROM df").fetchall() == [(1e20,)]

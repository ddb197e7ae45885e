"""The values of frames survive open(), also in a new table, a UNION and a Parquet file."""

# ruff: noqa: F841

from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from uuid import UUID

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pytest

KEYS = [2**60 + 1, 2**64 - 1]
INTEGERS = [f"{sign}int{bits}" for sign in ("", "u") for bits in (8, 16, 32, 64)]
UNITS = ["s", "ms", "us", "ns"]


def ways(db, frame, tmp_path):
    """Yield results that should have the frame's rows."""
    db.from_df(frame).write_parquet(tmp_path / "a.parquet")
    db.execute("CREATE OR REPLACE TABLE t AS FROM frame")
    for sql in "FROM frame", "FROM t", "FROM frame UNION ALL (FROM t LIMIT 0)":
        yield db.sql(sql)
    yield db.read_parquet(tmp_path / "a.parquet")


def listed(series):
    return [None if v is pd.NA or v is pd.NaT or v != v else v for v in series.tolist()]  # noqa: PLR0124


def test_pandas(db, tmp_path):
    ticks = [1, -1_700_000_001, "NaT"]
    columns = {
        **{t: np.array([np.iinfo(t).min, np.iinfo(t).max, 1], t) for t in INTEGERS},
        **{f"f{b}": np.array([0.1, -np.inf, np.nan], f"f{b}") for b in (2, 4, 8)},
        **{f"at_{u}": np.array(ticks, f"M8[{u}]") for u in UNITS},
        **{f"took_{u}": np.array(ticks, f"m8[{u}]") for u in UNITS},
        "zoned": pd.to_datetime([1, -1, None], utc=True).tz_convert("Asia/Tokyo"),
        "masked": pd.array([*KEYS, None], "UInt64"),
        "arrow": pd.array([*KEYS, None], "uint64[pyarrow]"),
        "category": pd.Categorical.from_codes([0, 1, 1], np.array(KEYS, "uint64")),
        "flag": pd.array([True, False, None], "boolean"),
        "text": ["ü ", "", None],
    }
    objects = {
        "keys": [*KEYS, None],
        "decimals": [Decimal(2**60 + 1), Decimal(-1), None],
        "bytes": [b"\0", b"", None],
        "times": [time(1, 2, 3, 4), time(), None],
        "durations": [pd.Timedelta(1), timedelta(-400), None],
        "ids": [UUID(int=7), UUID(int=0), None],
        "dicts": [{"n": 2**60 + 1}, {"n": None}, None],
    }
    columns |= {name: pd.Series(v, dtype=object) for name, v in objects.items()}
    frame = pd.DataFrame(columns)
    want = {name: listed(column) for name, column in frame.items()}
    for result in ways(db, frame, tmp_path):
        got = result.df()
        assert {name: listed(column) for name, column in got.items()} == want
        assert result.fetchall() == list(zip(*want.values(), strict=True))
        assert (got.uint64.dtype, got.masked.dtype) == ("uint64", "UInt64")
        assert result.fetchnumpy()["masked"].tolist() == want["masked"]


def test_polars(db, tmp_path):
    columns = [
        ([-128], pl.Int8),
        ([2**64 - 1], pl.UInt64),
        ([-(2**100) - 1], pl.Int128),
        ([0.1], pl.Float32),
        ([Decimal("0.12345678901234567891")], pl.Decimal(38, 20)),
        (["b"], pl.Categorical),
        (["b"], pl.Enum(["z", "b"])),
        ([b"\0"], pl.Binary),
        ([date(1, 1, 1)], pl.Date),
        ([time(1, 2, 3, 4)], pl.Time),
        ([1], pl.Datetime("ns", "Asia/Tokyo")),
        ([-86_400 * 10**9 - 1], pl.Duration("ns")),
        ([KEYS], pl.Array(pl.UInt64, 2)),
        ([[1, None]], pl.List(pl.Duration("ms"))),
        ([{"k": KEYS[1]}], pl.Struct({"k": pl.UInt64})),
    ]
    frame = pl.DataFrame(
        pl.Series(f"c{i}", [*values, None], kind)
        for i, (values, kind) in enumerate(columns)
    )
    for result in ways(db, frame, tmp_path):
        assert result.pl().cast(frame.schema).equals(frame)


def test_arrow(db, tmp_path):
    columns = [
        pa.array([2**64 - 1], pa.uint64()),
        pa.array([Decimal("-1.25")], pa.decimal256(50, 2)),
        pa.array(["ü"], pa.string_view()),
        pa.array([b"abc"], pa.binary(3)),
        pa.array([date(9999, 12, 31)], pa.date32()),
        pa.array([time(23, 59, 59)], pa.time32("s")),
        pa.array([-1], pa.timestamp("s", "+05:30")),
        pa.array([-86_401], pa.duration("s")),
        pa.array([KEYS], pa.large_list(pa.uint64())),
        pa.array([3], pa.uint16()).dictionary_encode(),
        pa.nulls(1),
    ]
    frame = pa.table(columns, names=[f"c{i}" for i in range(len(columns))])
    want = [tuple(column[0].as_py() for column in columns)]
    for result in ways(db, frame, tmp_path):
        assert result.fetchall() == result.pl().rows() == want


def test_keys_stay_exact_in_expressions(db):
    frame = pd.DataFrame({"k": np.array(KEYS, "uint64"), "i": [-(2**60) - 1, 2]})
    for sql, want in [
        ("SELECT max(k) FROM frame", KEYS[1:]),
        ("SELECT k - 1 FROM frame", [k - 1 for k in KEYS]),
        ("SELECT k // 10007 FROM frame", [k // 10007 for k in KEYS]),
        ("SELECT k % 10 FROM frame", sorted(k % 10 for k in KEYS)),
        ("SELECT sum(i) FROM frame", [1 - 2**60]),
        ("SELECT k FROM frame UNION SELECT i FROM frame", [*frame.i, *KEYS]),
        (f"SELECT k FROM frame WHERE k = {KEYS[0]}", KEYS[:1]),
    ]:
        assert db.sql(sql + " ORDER BY 1").df().iloc[:, 0].tolist() == want, sql
    assert db.sql("SELECT list(k ORDER BY k) l FROM frame").df().l[0].tolist() == KEYS
    floats = db.sql("SELECT sum(k) s, 5::decimal(10, 0) d, 1.5 x FROM frame").df()
    assert set(floats.dtypes) == {np.dtype("float64")}


def test_objects_without_a_type_become_text(db):
    offsets = pd.DataFrame({"x": [pd.DateOffset(day=3), pd.DateOffset(2, days=1)]})
    assert db.sql("FROM offsets").df().x.tolist() == list(map(str, offsets.x))
    ids = pl.Series("x", [UUID(int=1), None], pl.Object)
    assert db.sql("FROM ids").fetchall() == [(str(UUID(int=1)),), (None,)]


def test_a_timedelta_has_days(db, connection):
    waits = pd.to_timedelta(["10 days 05:00:00", "-36 hours", "400 days", None])
    frame = pd.DataFrame(
        {
            "plain": waits,
            "objects": pd.Series(waits, dtype=object),
            "category": pd.Categorical(waits),
            "lists": [[w] for w in waits[:3]] + [None],
        }
    )
    db.execute("CREATE TABLE t AS FROM frame LIMIT 0").append("t", frame)
    db.register("registered", frame)
    want = [(10, 5), (-1, -12), (400, 0), (None, None)]
    for table in "frame", "t", "registered":
        for x in "plain", "objects", "category", "lists[1]":
            sql = f"SELECT extract(day FROM {x}), extract(hour FROM {x}) FROM {table}"
            assert db.sql(sql).fetchall() == want, sql
    back = connection.register("f", frame).execute("SELECT plain FROM f").df()
    assert back.plain.equals(frame.plain)


def test_a_day_of_arrow_has_24_hours(db):
    frame = pa.table({"d": [timedelta(1)]})
    db.execute("SET TimeZone = 'Europe/Berlin'")
    after = db.sql("SELECT TIMESTAMPTZ '2024-03-30 12:00Z' + d FROM frame")
    assert after.fetchall() == [(datetime(2024, 3, 31, 12, tzinfo=UTC),)]


@pytest.mark.parametrize(
    ("text", "days"), [("1 year", 360), ("-13 months", -390), ("2 years 1 day", 721)]
)
def test_a_year_has_360_days_in_each_method(db, text, days):
    r = db.sql(f"SELECT INTERVAL '{text}' AS x, [INTERVAL '{text}'] AS l")
    (x, (element,)) = r.fetchone()
    values = x, element, r.df().x[0], r.pl()["x"][0], r.fetchnumpy()["x"].tolist()[0]
    assert values == (timedelta(days),) * 5


def test_one_batch_has_nanoseconds(db):
    ticks = np.arange(200_000) * 1000
    ticks[-1] += 1
    frame = pd.DataFrame({"x": ticks.astype("m8[ns]")})
    assert db.sql("SELECT x + INTERVAL '0 s' AS x FROM frame").df().equals(frame)

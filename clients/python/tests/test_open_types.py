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
from pyarrow import feather

from skein.notices import NoticeWarning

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
        ("SELECT (k - 1) // 3 FROM frame", [(k - 1) // 3 for k in KEYS]),
        ("SELECT k % 10 FROM frame", sorted(k % 10 for k in KEYS)),
        ("SELECT sum(i) FROM frame", [1 - 2**60]),
        ("SELECT k FROM frame UNION SELECT i FROM frame", [*frame.i, *KEYS]),
        (f"SELECT k FROM frame WHERE k = {KEYS[0]}", KEYS[:1]),
    ]:
        assert db.sql(sql + " ORDER BY 1").df().iloc[:, 0].tolist() == want, sql
    assert db.sql("SELECT list(k ORDER BY k) l FROM frame").df().l[0].tolist() == KEYS
    floats = db.sql("SELECT sum(k) s, 5::decimal(10, 0) d, 1.5 x FROM frame").df()
    assert set(floats.dtypes) == {np.dtype("float64")}


def test_only_unsigned_integers_become_uint64(db, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    frame = pd.DataFrame({"k": np.array([7], "uint64")})
    frame.to_parquet("a.parquet")
    feather.write_feather(frame, "a.arrow")
    db.execute("""CREATE TABLE copied AS FROM 'a.parquet';
        CREATE TABLE declared (k ubigint, d decimal(20, 0)); INSERT INTO declared VALUES (7, 7)""")
    queries = "(FROM frame UNION FROM copied)", "(SELECT 7::ubigint AS k)"
    for source in "frame", "'a.parquet'", "'a.arrow'", "copied", "declared", *queries:
        got = db.sql(f"SELECT max(k), max(k // 2), list(k) FROM {source}").df()
        values = got.iloc[0, 0], got.iloc[0, 1], *got.iloc[0, 2]
        assert [(v, v.dtype) for v in values] == [(n, "uint64") for n in (7, 3, 7)]
    got = db.sql("SELECT d, d % 4, d // 2, k::decimal(20, 0) FROM declared").df()
    assert (set(got.dtypes), got.iloc[0].tolist()) == (
        {np.dtype(float)},
        [7, 3, 3.5, 7],
    )
    db.execute("UPDATE copied SET k = k - 8")
    assert db.table("copied").df().k.tolist() == [-1]


def test_maps_and_bytes_stay_what_they_are(db):
    raw, pairs = b"0123456789abcdef", pa.map_(pa.string(), pa.binary(16))
    frame = pa.table(
        {
            "m": pa.array([[("a", raw)]], pairs),
            "b": pa.array([raw], pa.binary(16)),
            "s": pa.array([{"l": [[("a", raw)]]}], pa.struct({"l": pa.list_(pairs)})),
            "u": pa.array([raw], pa.uuid()),
        }
    )
    want = [({"a": raw}, raw, {"l": [{"a": raw}]}, UUID(bytes=raw))]
    db.execute("""CREATE TABLE t AS FROM frame; CREATE TABLE u AS FROM t UNION FROM frame;
        CREATE VIEW v AS FROM t UNION FROM u; CREATE MATERIALIZED VIEW w AS FROM v""")
    for query in [
        *(f"FROM {name}" for name in "tuvw"),
        "FROM t INTERSECT FROM u",
        "FROM t UNION BY NAME (SELECT u FROM t WHERE false)",
        "SELECT first(m), coalesce(max(b), NULL), any_value(s), min(u) FROM t",
    ]:
        assert db.sql(query).fetchall() == want, query
    assert db.sql("SELECT b FROM t UNION SELECT u FROM t").fetchall() == [want[0][3:]]
    assert len(db.sql("SELECT m || m FROM t").fetchall()[0][0]) == 2


@pytest.mark.parametrize(
    ("condition", "value", "codes"),
    [
        ("code = ?", 7, ["007", "7"]),
        ("code <> ?", 7, ["10", "2024-1-2", "abc"]),
        ("code > ?", 8, ["10", "abc"]),
        ("code = ?", "7", ["7"]),
        ("code = ?::text", 7, ["7"]),
        ("code = ?", 2**63 - 1, []),
        ("code = ?", date(2024, 1, 2), ["2024-1-2"]),
        ("code IS NOT DISTINCT FROM ?", 7.0, ["007", "7"]),
        ("code = ANY (?)", [7, 10], ["007", "10", "7"]),
        ("code <> ALL (?)", [7.0, 1.5], ["10", "2024-1-2", "abc"]),
        ("code IN (?, 'abc', 10)", 7, ["007", "10", "7", "abc"]),
        ("code NOT IN (?, 'abc')", 7, ["10", "2024-1-2"]),
        ("code NOT IN (?, NULL)", 7, []),
        (f"trim(code) IN ({'$1, ' * 40}8)", 7, ["007", "7"]),
        ("code IN (SELECT ?)", 10, ["10"]),
        ("'2024-01-02 10:00' || left(code, 0) <= ?", date(2024, 1, 2), []),
    ],
)
def test_a_text_is_compared_by_the_type_of_an_argument(db, condition, value, codes):
    frame = pa.table({"code": ["007", "10", "2024-1-2", "7", "abc", None]})
    db.execute("CREATE TABLE t (code text UNIQUE); INSERT INTO t FROM frame")
    found = db.execute(f"SELECT code FROM t WHERE {condition} ORDER BY 1", [value])
    assert [code for (code,) in found.fetchall()] == codes


def test_a_comparison_with_text_keeps_the_types_of_the_result(db):
    query = "SELECT code = $1, $1 FROM (SELECT '7' AS code)"
    assert db.execute(query, [7]).fetchall() == [(True, "7")]


def test_a_tiny_product_is_not_lost_silently(db, tmp_path):
    (tmp_path / "a.csv").write_text("x\n1.234500000000000012e-15\n")
    file = db.read_csv(tmp_path / "a.csv")
    frame = pl.DataFrame({"x": [Decimal("1.2345e-25")]})
    for source, want in ("file", 1.2345e-15), ("frame", 1.2345e-25):
        [(square,)] = db.sql(f"SELECT x * x FROM {source}").fetchall()
        assert square == pytest.approx(want**2, rel=1e-12, abs=0)
    db.execute("CREATE TABLE t AS SELECT 1.5::decimal(38, 18) AS x")
    with pytest.warns(NoticeWarning, match="product of decimals is rounded"):
        assert db.sql("SELECT x * x FROM t").fetchall() == [(Decimal("2.25"),)]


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

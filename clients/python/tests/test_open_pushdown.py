"""A lazy frame is evaluated only for the columns and rows that a plan needs."""

# ruff: noqa: B007, F841

import math
import random
from datetime import UTC, date, datetime
from decimal import Decimal

import polars as pl
import pyarrow as pa
import pyarrow.dataset as ds
import pyarrow.parquet as pq
import pytest

import skein
from skein.notebook import conditions, lazy

STEPS = range(400)
PARTS = pa.table(
    {
        "Part": [i // 10 for i in STEPS],
        "n": list(STEPS),
        "code": [f"c{i:03}" for i in STEPS],
        "day": pa.array([i // 10 for i in STEPS], pa.date32()),
        "seen": pa.array([i * 8640 for i in STEPS], pa.timestamp("s")),
        "note": [None if i < 10 else "x" for i in STEPS],
    }
)


@pytest.fixture
def evaluations(monkeypatch):
    """The number of rows and of columns of each evaluation."""
    shapes, evaluated = [], lazy.evaluated

    def recording(*arguments):
        rows = evaluated(*arguments)
        shapes.append(rows.shape)
        return rows

    monkeypatch.setattr(lazy, "evaluated", recording)
    return shapes


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    path = tmp_path_factory.mktemp("parts")
    pq.write_to_dataset(PARTS, path, partition_cols=["Part"])
    return path


@pytest.fixture(params=["dataset", "polars"])
def df(request, folder):
    if request.param == "dataset":
        return ds.dataset(folder, partitioning="hive")
    return pl.scan_parquet(folder, hive_partitioning=True)


def same_rows(db, sql, df, values=None):
    """Compare the rows of a lazy frame with those of the same frame in memory."""
    got = db.execute(sql, values).fetchall()
    df = df.collect() if isinstance(df, pl.LazyFrame) else df.to_table()
    want = db.execute(sql, values).fetchall()
    assert sorted(got, key=str) == sorted(want, key=str), (sql, values)


@pytest.mark.parametrize(
    ("sql", "values", "shape"),
    [
        ("SELECT max(code) FROM df WHERE part = 3", None, (10, 2)),
        ("SELECT n FROM df WHERE part IN (1, 2) OR n BETWEEN 395 AND 999", None, (25, 2)),
        ("SELECT n FROM df WHERE part NOT IN (1, 2) AND n < 30.5", None, (11, 2)),
        ("SELECT n FROM df WHERE code LIKE 'c01%' AND n % 2 = 0", None, (10, 2)),
        ("SELECT n FROM df WHERE note IS NULL", None, (10, 2)),
        ("SELECT n FROM df WHERE day = ? AND n > ?", [date(1970, 1, 2), 14], (5, 2)),
        ("SELECT n FROM df WHERE seen < ?", [datetime(1970, 1, 2, tzinfo=UTC)], (10, 2)),
        ("SELECT n FROM df WHERE seen::date = '1970-01-03'", None, (10, 2)),
        ("SELECT n FROM df WHERE n = ANY (?)", [list(range(0, 400, 10))], (40, 1)),
        ("SELECT n FROM df WHERE seen > now() - INTERVAL '1 day'", None, (0, 2)),
        ("WITH a AS (FROM df) SELECT sum(n) FROM a WHERE part = 3", None, (10, 2)),
        ("WITH a AS (FROM df) SELECT count(*) FROM (FROM a LIMIT 7)", None, (7, 1)),
        ("SELECT n FROM df JOIN range(9) r ON range = part WHERE range = 3", None, (10, 2)),
        ("SELECT a.n FROM df a, df b WHERE a.part = 1 AND b.part = 2", None, (20, 2)),
        ("SELECT n FROM df WHERE part = 1 UNION SELECT n FROM df", None, (400, 2)),
        ("SELECT n FROM df JOIN PARTS USING (n) WHERE df.part = 3", None, (10, 2)),
        ("(SELECT n FROM df WHERE part = 3) ORDER BY n", None, (10, 2)),
        ("SELECT n FROM (FROM df LIMIT 1000) WHERE part = 3", None, (400, 6)),
        ("SELECT n FROM df WHERE part = 3 OR n % 2 = 0", None, (400, 2)),
    ],
)  # fmt: skip
def test_only_the_needed_rows_are_evaluated(db, df, evaluations, sql, values, shape):
    same_rows(db, sql, df, values)
    assert evaluations == [shape]


def test_statements_that_write(db, df, evaluations, tmp_path):
    db.execute("CREATE TABLE t AS SELECT n FROM df WHERE part = 1")
    db.execute("INSERT INTO t SELECT n FROM df WHERE part = ?", [2])
    db.execute(f"COPY (SELECT n FROM df WHERE (part = 3)) TO '{tmp_path}/a.csv'")
    db.execute(f"INSERT INTO t FROM '{tmp_path}/a.csv'")
    db.execute("DELETE FROM t WHERE n IN (SELECT n FROM df WHERE part = 2)")
    db.execute("EXPLAIN ANALYZE SELECT n FROM df WHERE part = 4")
    assert evaluations == [(10, 2)] * 5
    db.executemany("INSERT INTO t SELECT n FROM df WHERE part = ?", [[5], [6]])
    parts = db.sql("SELECT n // 10, count(*) FROM t GROUP BY 1 ORDER BY 1").fetchall()
    assert parts == [(1, 10), (3, 10), (5, 10), (6, 10)]


def test_a_result_is_evaluated_once(db, df, evaluations):
    result = db.sql("FROM df WHERE part = ?", params=[3])
    assert evaluations == [(10, 6)]
    assert len(result) == len(result.fetchall()) == 10 and "c030" in str(result)
    assert db.sql("SELECT count(*) FROM result WHERE n > 34").fetchall() == [(5,)]
    assert evaluations == [(10, 6)]


def test_a_bound_that_moves(db, df, evaluations):
    db.begin().execute("CREATE TABLE chosen AS SELECT 3 AS p")
    result = db.sql("SELECT min(n) FROM df WHERE part = (SELECT p FROM chosen)")
    assert result.fetchall() == [(30,)]
    db.execute("UPDATE chosen SET p = 4")
    assert result.fetchall() == [(40,)]
    db.commit()
    same_rows(db, "SELECT n FROM df WHERE part = (SELECT max(part) FROM df)", df)
    same_rows(
        db, "PIVOT (SELECT part, n FROM df WHERE part < 2) ON part USING sum(n)", df
    )
    db.execute("CREATE TABLE t AS SELECT n FROM df WHERE part = 3 AND seen < now()")
    assert len(db.table("t")) == 10 and evaluations[-1][0] == 10


def test_a_plan_that_needs_more_gets_it(db, df, evaluations):
    result = db.sql("SELECT count(*) FROM df WHERE part < 2 AND seen < now()")
    db.begin().execute("CREATE TABLE kept (n int)")
    assert result.fetchall() == [(20,)]
    assert db.commit().table("kept").fetchall() == []
    assert result.fetchall() == [(20,)]
    assert evaluations == [(20, 2)] * 2  # The second one has only the fixed bound.


def test_scans_with_different_filters_see_the_same_rows(db):
    df = pl.LazyFrame({"i": range(1000)}).select(pl.col("i").shuffle()).head(100)
    sql = (
        "SELECT count(*) FROM (FROM df WHERE i < 500 UNION ALL FROM df WHERE i >= 500)"
    )
    assert db.sql(sql).fetchall() == [(100,)]


def test_a_filter_stays_above_a_python_function(db):
    df = pl.LazyFrame({"n": [1, 2]}).map_batches(
        lambda d: d * 10, predicate_pushdown=True
    )
    assert db.sql("FROM df WHERE n = 20").fetchall() == [(20,)]


def test_other_partitions_are_not_opened(db, tmp_path):
    pq.write_to_dataset(PARTS, tmp_path, partition_cols=["Part"])
    dictionaries = ds.HivePartitioning.discover(infer_dictionary=True)
    frames = [ds.dataset(tmp_path, partitioning=p) for p in ("hive", dictionaries)]
    frames.append(pl.scan_parquet(tmp_path, hive_partitioning=True))
    for file in (tmp_path / "Part=9").iterdir():
        file.write_bytes(b"damaged")
    for df in frames:
        assert len(db.sql("FROM df WHERE part = 3").fetchall()) == 10
        assert len(db.sql("FROM df WHERE part IN ?", params=[[*range(10, 40)]])) == 300


def test_a_server_that_announces_no_scans(db, df, evaluations):
    del db._connection._lease._greeting["scans"]  # As in release 0.6.
    same_rows(db, "SELECT n FROM df WHERE part = 3", df)
    assert evaluations == [(400, 2)]


def test_errors_are_those_of_the_statement(db, df):
    with pytest.raises(skein.BinderException, match="at character 8"):
        db.sql("SELECT nope FROM df WHERE part = 3")
    with pytest.raises(skein.CatalogException, match="nowhere"):
        db.sql("FROM df, nowhere WHERE part = 3")


def test_a_long_disjunction(db, df, evaluations):
    many = range(conditions._MAX_PARTS + 1)
    where = " OR ".join(f"(n = {i} AND part = {i // 10})" for i in many)
    assert db.sql(f"SELECT count(*) FROM df WHERE {where}").fetchall() == [(len(many),)]


def test_columns_that_cannot_be_filtered(db):
    views = pa.table({"s": pa.array(["a", "b"], pa.string_view()), "n": [1, 2]})
    twins = pa.table([[1, 2], [2, 1]], names=["N", "n"])
    objects = pl.DataFrame({"s": pl.Series(["a", "b"], dtype=pl.Object), "n": [1, 2]})
    same_rows(db, "FROM df WHERE n = 1 AND n_1 = 2", ds.dataset(twins))
    for df in ds.dataset(views), objects.lazy():
        same_rows(db, "FROM df WHERE s = 'a' AND n < 5", df)


NUMBERS = "0 1 -1 2 127 128 255 256 -129 1.5 -0.5 0.1 1e0 -0e0 0.1::real 'NaN'::double"
NUMBERS += (
    " 9007199254740993 9007199254740992e0 9223372036854775808 18446744073709551615"
)
TEXTS = "'' 'a' 'A' 'ab' 'b' 'é' 'a%' '\U0010ffff' '\ud7ff' 'z' '1'"
INSTANTS = [
    f"'{text}'{cast}"
    for text in (
        *("1970-01-01", "1970-01-02", "1969-12-31", "1970-01-01 00:00:00.0005"),
        *("1970-01-01 00:00:01", "1970-01-01 09:00", "1969-12-31 23:59:59.999999"),
        *("1000-01-01", "9999-01-01", "infinity", "-infinity"),
    )
    for cast in ("", "::date", "::timestamp", "::timestamptz")
]
LABELS = ["", "a", "A", "ab", "b", "é", "\U0010ffff", "\ud7ffx", "a%"]
TICKS = [0, 1, -1, 500, 1000, 10**6, 86400, -86400, 32400 * 10**3, 86400 * 10**6]
FLOATS = [0.0, -0.0, 0.1, 1.0, math.nan, math.inf, -1.5]
COLUMNS = {
    "tiny": (pa.int8(), [0, 1, -1, 2, 127, -128]),
    "Byte": (pa.uint8(), [0, 1, 2, 128, 255]),
    "big": (pa.int64(), [0, 1, -1, 2**53, 2**53 + 1, 2**63 - 1, -(2**63)]),
    "huge": (pa.uint64(), [0, 1, 2**63, 2**64 - 1]),
    "single": (pa.float32(), FLOATS),
    "wide": (pa.float64(), FLOATS),
    "price": (pa.decimal128(5, 2), [Decimal("1.5"), Decimal("0.1"), Decimal(0)]),
    "whole": (pa.decimal128(5, 0), [Decimal(1), Decimal(2)]),
    "s": (pa.string(), LABELS),
    "label": (pa.dictionary(pa.int32(), pa.string()), LABELS),
    "day": (pa.date32(), [0, 1, -1, 20000]),
    "at_ms": (pa.timestamp("ms"), TICKS[:-1]),
    "at_us": (pa.timestamp("us", "Asia/Tokyo"), TICKS),
    "at_ns": (pa.timestamp("ns"), [*TICKS, 499_999, 10**9, 86400 * 10**9]),
    "flag": (pa.bool_(), [True, False]),
    "shard": (pa.int32(), [0, 1, 2]),
}


def random_table(rng):
    """Short runs of one value give row groups whose statistics are tight."""
    columns = {}
    for name, (kind, values) in COLUMNS.items():
        runs = ([rng.choice([*values, None])] * rng.randint(1, 4) for _ in range(60))
        columns[name] = pa.array([v for run in runs for v in run][:60], kind)
    return pa.table({"id": range(60), **columns})


def random_filter(rng, depth):
    if depth and rng.random() < 0.5:
        left, right = random_filter(rng, depth - 1), random_filter(rng, depth - 1)
        return f"{rng.choice(['', '', 'NOT '])}({left} {rng.choice(['AND', 'OR'])} {right})"
    name, (kind, _) = rng.choice(list(COLUMNS.items()))
    negation = rng.choice(["", "NOT "])
    if rng.random() < 0.15:
        return f"{name} IS {negation}NULL"
    if name == "flag":
        return rng.choice(
            [f"{negation}flag", f"flag IS {negation}TRUE", "flag <> true"]
        )
    constants, casts = NUMBERS.split(), ["::double", "::real", "::decimal(30, 2)"]
    if pa.types.is_temporal(kind):
        constants, casts = INSTANTS, ["::date", "::timestamp(0)", "::timestamptz"]
    elif name in ("s", "label"):
        constants, casts = TEXTS.split(), ["::char(1)", "::varchar(1)", "::text"]
        if rng.random() < 0.3:
            return f"{name} {negation}LIKE {rng.choice(constants)} || '%'"
    operand = name + (rng.choice(casts) if rng.random() < 0.25 else "")
    a, b = rng.choices(constants, k=2)
    many = ", ".join(rng.choices(constants, k=rng.choice([2, 60])))
    return rng.choice(
        [
            *(f"{operand} {op} {a}" for op in ("=", "<>", "<", "<=", ">", ">=")),
            f"{a} < {operand}",
            f"{operand} {negation}IN ({many})",
            f"{operand} {negation}IN ({a}, NULL)",
            f"{operand} {negation}BETWEEN {a} AND {b}",
            f"{operand} IS {negation}DISTINCT FROM {a}",
        ]
    )


def ids(db, df, where):
    try:
        return db.execute(f"SELECT id FROM df WHERE {where} ORDER BY id").fetchall()
    except (skein.DataError, skein.ProgrammingError):
        return None


@pytest.mark.parametrize("kind", ["files", "memory", "scan", "lazy"])
def test_a_filter_keeps_the_rows_that_sql_keeps(
    db, tmp_path, evaluations, kind, seed=1, tries=60
):
    rng = random.Random(f"{kind}{seed}")
    table = random_table(rng)
    pq.write_to_dataset(table, tmp_path, ["shard"], row_group_size=3)
    df = {
        "files": lambda: ds.dataset(tmp_path, partitioning="hive"),
        "memory": lambda: ds.dataset(table),
        "scan": lambda: pl.scan_parquet(tmp_path, hive_partitioning=True),
        "lazy": lambda: pl.LazyFrame(table).cast({"label": pl.Enum(LABELS)}),
    }[kind]()
    whole = df.collect() if isinstance(df, pl.LazyFrame) else df.to_table()
    for zone in "UTC", "America/St_Johns":
        db.execute(f"SET TimeZone = '{zone}'")
        for _ in range(tries // 2):
            where = random_filter(rng, 2)
            if (want := ids(db, whole, where)) is not None:
                assert ids(db, df, where) == want, (zone, where)
    assert sum(rows < len(table) for rows, _ in evaluations) > tries // 6

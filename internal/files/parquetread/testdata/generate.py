"""Writes the fixtures: NAME.VARIANT.parquet, and the expected rows as NAME.arrows.

Run it in this folder. It needs pyarrow, pandas and duckdb.
"""

import datetime as dt
import random
import uuid
from collections.abc import Callable
from decimal import Decimal
from typing import Any

import duckdb
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq

ROWS = 40
rng = random.Random(1)


def column(kind: Any, value: Callable[[], Any], *edges: Any) -> Any:
    drawn = [None if rng.random() < 0.2 else value() for _ in range(ROWS - len(edges))]
    return pa.array([*edges, *drawn], kind)


def integers(kind: Any, low: int, high: int) -> Any:
    return column(kind, lambda: rng.randint(low, high), low, high)


def decimals(kind: Any) -> Any:
    top = 10 ** min(kind.precision, 38) - 1
    return column(
        kind,
        lambda: Decimal(f"{rng.randint(-top, top)}e-{kind.scale}"),
        Decimal(f"-{top}e-{kind.scale}"),
    )


def word() -> str:
    return rng.choice(["", "a", "grün", "prefix one", "prefix two", "日本語"])


def maybe(value: Any) -> Any:
    return None if rng.random() < 0.2 else value


def some(value: Callable[[], Any]) -> list[Any]:
    return [maybe(value()) for _ in range(rng.randint(0, 3))]


def expect(name: str, table: Any) -> None:
    with pa.ipc.new_stream(f"{name}.arrows", table.schema) as out:
        out.write_table(table.combine_chunks())


def write(name: str, table: Any, **variants: dict[str, Any]) -> None:
    expect(name, table)
    for variant, options in variants.items():
        pq.write_table(table, f"{name}.{variant}.parquet", **options)


PAGES = {"data_page_size": 1, "write_batch_size": 16, "write_page_checksum": True}
flat = pa.table(
    {
        "bool": column(pa.bool_(), lambda: rng.random() < 0.5),
        **{
            f"i{n}": integers(
                getattr(pa, f"int{n}")(), -(2 ** (n - 1)), 2 ** (n - 1) - 1
            )
            for n in (8, 16, 32, 64)
        },
        **{
            f"u{n}": integers(getattr(pa, f"uint{n}")(), 0, 2**n - 1)
            for n in (8, 16, 32, 64)
        },
        "f32": column(pa.float32(), rng.random, float("nan"), -0.0, float("-inf")),
        "f64": column(pa.float64(), rng.random, float("nan"), 0.0, float("inf")),
        **{f"d{p}": decimals(pa.decimal128(p, 2)) for p in (5, 15, 19, 38)},
        "d50": decimals(pa.decimal256(50, 3)),
        "text": column(pa.string(), word),
        "category": column(pa.string(), word).dictionary_encode(),
        "bytes": column(pa.large_binary(), lambda: rng.randbytes(rng.randint(0, 5))),
        "fixed": column(pa.binary(3), lambda: rng.randbytes(3)),
        "uuid": column(pa.uuid(), lambda: uuid.UUID(int=rng.getrandbits(128)).bytes),
        "nothing": pa.nulls(ROWS),
        "date": integers(pa.date32(), -700_000, 2_900_000),
        "time_s": integers(pa.time32("s"), 0, 86_399),
        "time_us": integers(pa.time64("us"), 0, 86_399_999_999),
        "time_ns": column(pa.time64("ns"), lambda: rng.randint(0, 10**10) * 1000),
        **{
            f"at_{u}": integers(pa.timestamp(u), -(10**10), 10**10)
            for u in ("s", "ms", "us", "ns")
        },
        "zoned": integers(pa.timestamp("us", "Asia/Tokyo"), -(10**15), 10**15),
        **{
            f"for_{u}": integers(pa.duration(u), -(10**9), 10**9)
            for u in ("s", "ms", "ns")
        },
    }
)
numbers = ["i8", "i32", "i64", "u32", "u64", "date", "at_ns"]
write(
    "flat",
    flat,
    default={},
    plain={
        "use_dictionary": False,
        "compression": "none",
        "store_decimal_as_integer": True,
        "row_group_size": 25,
    },
    delta={
        "use_dictionary": False,
        "compression": "zstd",
        "data_page_version": "2.0",
        "column_encoding": {
            **dict.fromkeys(numbers, "DELTA_BINARY_PACKED"),
            "bool": "RLE",
            "bytes": "DELTA_LENGTH_BYTE_ARRAY",
            **dict.fromkeys(["text", "fixed", "d19"], "DELTA_BYTE_ARRAY"),
            **dict.fromkeys(["f32", "f64", "i16", "uuid", "d5"], "BYTE_STREAM_SPLIT"),
        },
    },
)

point = pa.struct(
    [
        ("x", pa.decimal128(4, 1)),
        ("tags", pa.list_(pa.string())),
        ("wait", pa.duration("ms")),
    ]
)


def a_point() -> dict[str, Any]:
    return {
        "x": maybe(Decimal(rng.randint(-99, 99))),
        "tags": maybe(some(word)),
        "wait": maybe(rng.randint(0, 9)),
    }


nested = pa.table(
    {
        "matrix": column(
            pa.list_(pa.large_list(pa.uint8())),
            lambda: some(lambda: some(lambda: rng.randint(0, 255))),
        ),
        "point": column(point, a_point),
        "points": column(pa.list_(point), lambda: some(a_point)),
        "map": column(
            pa.map_(pa.string(), pa.duration("s")),
            lambda: [(k, maybe(7)) for k in "abc"[: rng.randint(0, 3)]],
        ),
        "pair": pa.array(
            [[i, -i] for i in range(ROWS)],
            pa.list_(pa.field("item", pa.int32(), False), 2),
        ),
        "nothings": column(pa.list_(pa.null()), lambda: some(lambda: None)),
    }
)
write(
    "nested",
    nested,
    v1=PAGES,
    v2={**PAGES, "data_page_version": "2.0", "use_compliant_nested_type": False},
)

codecs = ["none", "snappy", "gzip", "brotli", "lz4", "zstd"]
repetitive = pa.table({c: column(pa.string(), lambda: word() * 5) for c in codecs})
by_column = {**PAGES, "compression": {c: c for c in codecs}}
write(
    "codecs",
    repetitive,
    v1=by_column,
    v2={**by_column, "data_page_version": "2.0", "use_dictionary": False},
)

INT96 = {"use_deprecated_int96_timestamps": True}
write("int96", flat.select(["at_ms", "at_ns", "zoned"]), default=INT96)
write(
    "int96_bare",
    pa.table(
        {
            "fine": pa.array([1, -1], pa.timestamp("ns", "UTC")),
            "far": pa.array(
                [dt.datetime(9999, 12, 31, 1, 2, 3, 4), dt.datetime(1, 1, 1)],
                pa.timestamp("us", "UTC"),
            ),
        }
    ),
    default={**INT96, "store_schema": False},
)
write("empty", nested.slice(0, 0), default={})

halves = pa.array(
    [1, 0x03FF, 0x3C00, 0x8000, 0xFBFF, 0x7C00, 0x7E00, None], pa.uint16()
).view(pa.float16())
pq.write_table(pa.table({"half": halves}), "half.default.parquet")
expect("half", pa.table({"half": halves.cast(pa.float32())}))

frame = pd.DataFrame(
    {
        "n": pd.array([1, None], "Int64"),
        "kind": pd.Categorical(["a", "b"]),
        "wait": pd.to_timedelta([1, None], unit="D"),
    }
)
frame.to_parquet("pandas.default.parquet")
expect("pandas", pa.Table.from_pandas(frame))

db = duckdb.connect()
db.execute("SET arrow_lossless_conversion = true")
db.execute("""CREATE TABLE t AS SELECT i::UTINYINT AS u8, (18446744073709551615 - i)::UBIGINT AS u64, i * i * -7 AS i64,
    (i / 7)::DECIMAL(4,2) AS d4, (-i / 7)::DECIMAL(18,3) AS d18, (-i / 7)::DECIMAL(30,9) AS d30, i / 3 AS f64,
    md5(i::TEXT)::UUID AS id, ['a', 'b'][i % 3]::ENUM('a', 'b') AS enum, json_object('n', i) AS json, 'n' || i AS text,
    to_months(i::INT) + to_days(3) + to_milliseconds(i * 1001) AS span, TIME '01:02:03.000004' AS time,
    TIMESTAMP_NS '2001-02-03 04:05:06.123456789' AS at_ns, TIMESTAMPTZ '2001-02-03 04:05:06+02' AS zoned,
    [i, NULL] AS list, {'a': i, 'b': ['x']} AS struct, MAP {'k': i} AS map FROM range(40) r(i)""")
expect("duckdb", db.sql("FROM t").to_arrow_table())
for version in ("v1", "v2"):
    db.execute(f"COPY t TO 'duckdb.{version}.parquet' (PARQUET_VERSION {version})")
db.execute(
    """COPY (SELECT 'infinity'::DATE AS d, '-infinity'::TIMESTAMP AS t, 'infinity'::TIMESTAMP_NS AS n)
    TO 'infinity.refused' (FORMAT parquet)"""
)
db.execute(
    """COPY (SELECT i AS id, v::JSON::VARIANT AS v FROM (VALUES
    (1, '{"city":"Ely","n":3,"tags":["a",1]}'), (2, '{"city":7}'), (3, NULL), (4, '"text"')) t(i, v))
    TO 'shredded.variants' (FORMAT parquet)"""
)

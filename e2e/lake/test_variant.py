"""Variants in Parquet files and lake tables, compared with DuckDB."""

import json
import random
from decimal import Decimal

import duckdb
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

# A value of each type, and the type as which DuckDB can shred it.
SCALARS = {
    "true": "BOOLEAN",
    "(-128)::TINYINT": "TINYINT",
    "300::SMALLINT": "SMALLINT",
    "70000": "INTEGER",
    "-9223372036854775807": "BIGINT",
    "0.1::FLOAT": "FLOAT",
    "1e300": "DOUBLE",
    "-1.50::DECIMAL(4,2)": "DECIMAL(4,2)",
    "0.000000000001::DECIMAL(18,12)": "DECIMAL(18,12)",
    "-123456789012345678901234.5678::DECIMAL(38,4)": "DECIMAL(38,4)",
    "DATE '2024-02-29'": "DATE",
    "DATE 'infinity'": "DATE",
    "TIME '23:59:59.000001'": "TIME",
    "TIMESTAMP '1969-12-31 23:59:59.5'": "TIMESTAMP",
    "TIMESTAMP '-infinity'": "TIMESTAMP",
    "TIMESTAMPTZ '2024-01-02 03:04:05+02'": "TIMESTAMPTZ",
    "TIMESTAMP_NS '2024-01-02 03:04:05.123456789'": "TIMESTAMP_NS",
    "UUID 'f0112233-4455-6677-8899-aabbccddeeff'": "UUID",
    "'a' || chr(0)": "VARCHAR",
    "repeat('ü\"', 50000)": "VARCHAR",
}


@pytest.fixture
def duck():
    with duckdb.connect() as db:
        db.execute("SET autoinstall_known_extensions = false; SET TimeZone = 'UTC'")
        yield db


def parsed(rows):
    return [
        tuple(x if x is None else json.loads(x, parse_float=Decimal) for x in row)
        for row in rows
    ]


def struct(**types):
    fields = [{"name": name, "type": kind} for name, kind in types.items()]
    return {"type": "struct", "fields": fields}


def document(rng, depth=0):
    """Return a value whose keys usually have the same types."""
    kind = rng.randrange(12) if depth < 3 else rng.randrange(4)
    if kind < 4:
        return [None, rng.randrange(-999, 999), "é" * rng.randrange(70), True][kind]
    if kind < 6:
        return [document(rng, depth + 1) for _ in range(rng.randrange(4))]
    usual = {"city": rng.choice("xyz"), "n": rng.randrange(9), "tags": ["a", "b"]}
    usual |= {rng.choice(["n", "N", "", "in"]): document(rng, depth + 1)}
    return {key: value for key, value in usual.items() if rng.random() < 0.8}


def write_documents(duck, path, ids, options=""):
    rng = random.Random(ids[0])
    texts = [json.dumps(document(rng)) for _ in ids]
    duck.register("documents", pa.table({"id": ids, "text": texts}))
    duck.execute(
        f"""COPY (SELECT id, text::JSON::VARIANT AS v FROM documents)
        TO '{path}' (FORMAT parquet, ROW_GROUP_SIZE 2048 {options})"""
    )
    return [(None if t == "null" else t,) for t in texts]


@pytest.mark.parametrize("shredded", [False, True])
def test_scalars(lake, duck, shredded):
    for i, (value, kind) in enumerate(SCALARS.items()):
        path = lake.root / f"scalar-{shredded}-{i}.parquet"
        kind = kind if shredded else "BOOLEAN[]"
        duck.execute(
            f"COPY (SELECT ({value})::VARIANT AS v) TO '{path}' (SHREDDING {{v: '{kind}'}})"
        )
        sql = f"SELECT v::JSON::TEXT FROM '{path}'"
        assert parsed(lake.rows(sql)) == parsed(duck.sql(sql).fetchall()), value


def test_files_that_are_shredded_differently(lake, duck):
    folder = lake.root / "documents"
    folder.mkdir()
    shapes = ["INTEGER", "VARCHAR[]", "STRUCT(n BIGINT, tags VARCHAR[], gone DATE)"]
    options = ["", *(f", SHREDDING {{v: '{s}'}}" for s in shapes)]
    want = []
    for i, option in enumerate(options):
        ids = list(range(5000 * i, 5000 * i + 5000))
        want += write_documents(duck, folder / f"{i}.parquet", ids, option)
    want, files = parsed(want), f"'{folder}/*.parquet'"

    lake.execute(f"CREATE TABLE created AS FROM {files}")
    lake.execute("CREATE TABLE copied (id bigint, v jsonb)")
    lake.execute(f"COPY copied FROM {files}")
    lake.execute(f"CREATE VIEW viewed AS FROM {files}")
    assert lake.cli("load", folder, "--table", "variants", "--create").returncode == 0
    exported = f"'{lake.root}/exported.parquet'"
    lake.execute(f"COPY (FROM {files}) TO {exported}")
    for source in (files, "created", "copied", "viewed", "variants", exported):
        assert parsed(lake.rows(f"SELECT v::text FROM {source} ORDER BY id")) == want

    count = sum(isinstance(v, dict) and v.get("city") == "x" for (v,) in want[7000:])
    sql = f"SELECT count(*) FROM {files} WHERE id >= 7000 AND v->>'city' = 'x'"
    assert lake.rows(sql) == [(count,)]


def test_variants_in_structs_lists_and_maps(lake, duck):
    source, path = lake.root / "flat.parquet", lake.root / "nested.parquet"
    want = parsed(write_documents(duck, source, list(range(3000))))
    # DuckDB writes variants only as columns. Spark declares them in the footer.
    stored = pq.read_table(source)["v"]
    kind, values = stored.type, list(enumerate(stored.to_pylist()))
    table = pa.table(
        {
            "id": range(len(values)),
            "s": pa.array(
                [{"b": v} if i % 7 else None for i, v in values], pa.struct({"b": kind})
            ),
            "l": pa.array([[v, None, v][: i % 4] for i, v in values], pa.list_(kind)),
            "m": pa.array([[("k", v)] for _, v in values], pa.map_(pa.string(), kind)),
        }
    )
    schema = struct(
        s=struct(b="variant"),
        l={"type": "array", "elementType": "variant"},
        m={"type": "map", "valueType": "variant"},
    )
    footer = {"org.apache.spark.sql.parquet.row.metadata": json.dumps(schema)}
    table = table.replace_schema_metadata(footer)
    pq.write_table(
        table, path, row_group_size=1100, data_page_size=512, write_batch_size=64
    )
    rows = lake.rows(
        f"SELECT (s).b::text, l[3]::text, (m[1]).value::text FROM '{path}' ORDER BY id"
    )
    assert parsed(rows) == [
        (v if i % 7 else None, v if i % 4 == 3 else None, v)
        for i, (v,) in enumerate(want)
    ]


def test_delta_table(lake):
    path = lake.root / "variant"
    (path / "_delta_log").mkdir(parents=True)
    values = [{"value": v, "metadata": b"\1\0\0"} for v in (b"\0", b"\x09hi")] + [None]
    nested = [{"x": v} for v in values]
    table = pa.table({"v": values, "s": ["a", "b", "c"], "n": nested, "raw": values})
    pq.write_table(table, path / "f")

    schema = struct(
        v="variant",
        s="string",
        n=struct(x="variant"),
        raw=struct(value="binary", metadata="binary"),
        added="variant",
    )
    metadata = {"format": {"provider": "parquet"}, "schemaString": json.dumps(schema)}
    actions = [
        {"protocol": {"minReaderVersion": 3, "readerFeatures": ["variantType"]}},
        {"metaData": metadata},
        {"add": {"path": "f"}},
    ]
    (path / f"_delta_log/{0:020}.json").write_text("\n".join(map(json.dumps, actions)))
    scan = f"FROM read_delta('{path}')"
    assert lake.rows(f"SELECT s FROM (SELECT * {scan}) t WHERE v IS NULL") == [("c",)]
    assert lake.rows(f"SELECT count(*) {scan}") == [(3,)]
    columns = "v::text, (n).x::text, (raw).value, added::text"
    assert lake.rows(f"SELECT {columns} {scan} ORDER BY s") == [
        ("null", "null", b"\0", None),
        ('"hi"', '"hi"', b"\x09hi", None),
        (None, None, None, None),
    ]

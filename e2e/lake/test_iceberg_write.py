"""Tables that COPY TO writes, as pyiceberg reads them."""

import uuid
from concurrent.futures import ThreadPoolExecutor

import fastavro
import pyarrow as pa
import pytest
from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.conversions import to_bytes
from pyiceberg.expressions import EqualTo, IsNaN, IsNull
from pyiceberg.table import StaticTable
from pyiceberg.types import LongType


@pytest.fixture
def path(lake):
    return lake.root / uuid.uuid4().hex


def copy(query, path, options=""):
    return f"COPY ({query}) TO '{path}' (FORMAT iceberg{options})"


def opened(path):
    return StaticTable.from_metadata(str(path))


def rows(scan):
    return sorted(scan.to_arrow().to_pylist(), key=lambda row: row["id"])


def files(path):
    return {f for f in path.rglob("*") if f.is_file()}


PARTITIONABLE = {
    "boolean": ("true", "false"),
    "smallint": ("-32768", "7"),
    "integer": ("-1", "7"),
    "bigint": ("-9223372036854775808", "7"),
    "decimal(9,2)": ("-1.29", "1.28"),
    "decimal(18,3)": ("-0.001", "123456789012345.678"),
    "decimal(30,1)": ("-12345678901234567890123.4", "0"),
    "text": ("a b/c%20+=:é?#", ""),
    "varchar(40)": ("__HIVE_DEFAULT_PARTITION__", "null"),
    "date": ("1969-12-31", "2024-02-29"),
    "time": ("00:00:00", "23:59:59.999999"),
    "timestamp": ("1969-12-31 23:59:59.999999", "2024-02-29 01:02:03"),
    "timestamp(0)": ("1969-12-31 23:59:59", "2024-02-29 01:02:03"),
    "timestamptz(3)": ("1969-12-31 23:59:59.999+00", "2024-02-29 01:02:03+05"),
    "uuid": (
        "00000000-0000-0000-0000-000000000001",
        "ffffffff-0000-0000-0000-000000000000",
    ),
}
VALUES = PARTITIONABLE | {
    "real": ("0.5", "-2"),
    "double precision": ("0.1", "-1e300"),
    "bytea": ("\\x00ff", "\\x"),
    "jsonb": ('{"a": 1}', "[]"),
}


@pytest.mark.parametrize(
    ("kind", "options"),
    [(k, "") for k in VALUES] + [(k, ', PARTITION_BY "1 v"') for k in PARTITIONABLE],
)
def test_types(lake, path, kind, options):
    a, b = VALUES[kind]
    query = f"""FROM (VALUES (0, '{a}'::{kind}), (1, '{b}'), (2, NULL)) t(id, "1 v")"""
    lake.execute(copy(f"SELECT * {query}", path, options))
    want = lake.table(f"SELECT * {query} ORDER BY id").to_pylist()
    assert (
        lake.table(f"SELECT * FROM read_iceberg('{path}') ORDER BY id").to_pylist()
        == want
    )
    table = opened(path)
    got = rows(table.scan())
    if kind == "uuid":  # pyiceberg cannot filter by this type.
        assert [str(row["1 v"]) for row in got] == [a, b, "None"]
        return
    assert got == want
    for row in want:
        value = row["1 v"]
        scan = table.scan(IsNull("1 v") if value is None else EqualTo("1 v", value))
        assert rows(scan) == [row]
        assert len(list(scan.plan_files())) == 1


def summaries(path):
    table = opened(path)
    with open(table.current_snapshot().manifest_list, "rb") as file:
        return [entry["partitions"] for entry in fastavro.reader(file)]


def drop_summaries(path):
    """Give the table a manifest list as release 0.3 writes it."""
    name = opened(path).current_snapshot().manifest_list
    with open(name, "rb") as file:
        reader = fastavro.reader(file)
        entries = [entry | {"partitions": None} for entry in reader]
    with open(name, "wb") as file:
        fastavro.writer(file, reader.writer_schema, entries)


@pytest.mark.parametrize("kind", PARTITIONABLE)
def test_partition_summaries(lake, path, kind):
    a, b = PARTITIONABLE[kind]
    query = f"SELECT * FROM (VALUES ('{a}'::{kind}), ('{b}')) t(v)"
    lake.execute(copy(query, path, ", PARTITION_BY v"))
    written = summaries(path)
    field = opened(path).schema().find_type("v")
    low, high = (to_bytes(field, v) for (v,) in lake.rows(f"{query} ORDER BY v"))
    want = [(low, low), (high, high)] if kind == "uuid" else [(low, high)]
    assert sorted(tuple(s.values()) for (s,) in written) == [
        (False, False, *bounds) for bounds in want
    ]
    drop_summaries(path)
    lake.execute(copy(f"SELECT NULL::{kind} AS v", path))
    (nulls,), *earlier = summaries(path)
    assert tuple(nulls.values()) == (True, False, None, None)
    assert earlier == written
    lake.execute(copy(f"{query} LIMIT 1", path, ", OVERWRITE"))
    assert len(opened(path).scan().to_arrow()) == 1


def test_summaries_without_partitions(lake, path):
    lake.execute(copy("SELECT 1 AS id", path))
    drop_summaries(path)
    lake.execute(copy("SELECT 2 AS id", path))
    lake.execute(copy("SELECT 3 AS id", path))
    assert summaries(path) == [[], [], []]


def test_summaries_let_readers_skip_manifests(lake, path):
    lake.execute(copy("SELECT 1 AS id", path, ", PARTITION_BY id"))
    (first,) = path.glob("metadata/*-m0.avro")
    lake.execute(copy("SELECT 2 AS id", path))
    first.unlink()
    assert rows(opened(path).scan("id = 2")) == [{"id": 2}]


TRANSFORMS = [
    *((k, "bucket(1000,") for k in [*PARTITIONABLE, "bytea"] if k != "boolean"),
    *((k, "TRUNCATE(4,") for k in ("integer", "bigint", "text")),
    *((k, "truncate(7,") for k in PARTITIONABLE if "decimal" in k),
    *(
        (k, f"{unit}(")
        for k in ("date", "timestamp", "timestamptz(3)")
        for unit in ("year", "months", "days", "hours")
        if (k, unit) != ("date", "hours")
    ),
]


@pytest.mark.parametrize(("kind", "call"), TRANSFORMS)
def test_transforms(lake, path, kind, call):
    a, b = VALUES[kind]
    query = f"""FROM (VALUES (0, '{a}'::{kind}), (1, '{b}'), (2, NULL)) t(id, "1 V")"""
    for more in ("", ", OVERWRITE"):
        options = f', PARTITION_BY ({call} "1 V"), id){more}'
        lake.execute(copy(f"SELECT * {query}", path, options))
    table = opened(path)
    transform = (
        table.spec().fields[0].transform.transform(table.schema().find_type("1 V"))
    )
    partitions = [task.file.partition for task in table.scan().plan_files()]
    assert sorted((p[1], p[0]) for p in partitions) == [
        (n, transform(v)) for n, v in lake.rows(f"SELECT * {query} ORDER BY id")
    ]
    for n, test in enumerate([f"= '{a}'", f"= '{b}'", "IS NULL"]):
        sql = f"""SELECT id FROM read_iceberg('{path}') WHERE "1 V" {test}"""
        assert lake.rows(sql) == [(n,)]


@pytest.mark.parametrize(
    ("value", "call", "code"),
    [
        ("'infinity'::date", "days(v)", "22008"),
        ("'-2147483648'::int", "truncate(10, v)", "22003"),
        ("'-9223372036854775808'::bigint", "truncate(10, v)", "22003"),
        ("-9.9::decimal(2,1)", "truncate(10, v)", "22003"),
        ("current_date", "hours(v)", "0A000"),
        ("true", "bucket(2, v)", "0A000"),
    ],
)
def test_values_without_a_partition(lake, path, value, call, code):
    sql = copy(f"SELECT {value} AS v", path, f", PARTITION_BY {call}")
    assert code in lake.cli("sql", "-c", sql).stderr
    assert not files(path)


def test_nested_types(lake, path):
    lake.execute("CREATE TYPE mood AS ENUM ('fine')")
    query = """SELECT 1 AS id, 'fine'::mood AS e, ARRAY[1, NULL]::smallint[] AS l,
        struct_pack(a := 1.5, b := ARRAY['2020-01-01'::timestamp(0)]) AS s"""
    lake.execute(copy(query, path))
    lake.execute(copy("SELECT 2 AS id", path))
    want = [*lake.table(query).to_pylist(), {"id": 2, "e": None, "l": None, "s": None}]
    assert rows(opened(path).scan()) == want
    assert (
        lake.table(f"SELECT * FROM read_iceberg('{path}') ORDER BY id").to_pylist()
        == want
    )


def test_statistics_span_row_groups(lake, path):
    query = """SELECT n AS id, (150000 - n)::decimal(12,1) AS d, nullif(n % 5, 0) AS k,
        CASE n WHEN 299999 THEN 'NaN'::float8 ELSE n END AS x,
        CASE n WHEN 7 THEN repeat('z', 300) ELSE 'a' END AS s
        FROM generate_series(1, 300000) t(n) ORDER BY n"""
    lake.execute(copy(query, path, ", COMPRESSION zstd"))
    table = opened(path)
    (metrics,) = table.inspect.files()["readable_metrics"].to_pylist()
    assert (metrics["d"]["lower_bound"], metrics["d"]["upper_bound"]) == (
        -150000,
        149999,
    )
    assert (metrics["k"]["value_count"], metrics["k"]["null_value_count"]) == (
        300000,
        60000,
    )
    assert [row["id"] for row in rows(table.scan(IsNaN("x")))] == [299999]
    assert [row["id"] for row in rows(table.scan("s > 'b'"))] == [7]


def test_appends_from_three_workers(lake, path):
    lake.execute(
        "CREATE TABLE spread (id bigint PRIMARY KEY, k int) WITH (tablets = 3)"
    )
    lake.execute(
        "INSERT INTO spread SELECT n, n % 4 FROM generate_series(1, 30000) t(n)"
    )
    lake.execute(f"COPY spread TO '{path}' (FORMAT iceberg, PARTITION_BY k)")
    lake.rows(copy("SELECT 1 AS k, $1::int AS id", path), 0)
    lake.execute(copy("SELECT * FROM spread WHERE false", path))
    lake.execute(
        copy(f"SELECT -id AS id, k FROM read_iceberg('{path}') WHERE id > 0", path)
    )
    table = opened(path)
    assert [row["id"] for row in rows(table.scan())] == list(range(-30000, 30001))
    assert len(table.scan("k = 1").to_arrow()) == 15001
    totals = [s.summary["total-records"] for s in table.snapshots()]
    assert totals == ["30000", "30001", "60001"]
    assert (
        len(table.scan(snapshot_id=table.history()[0].snapshot_id).to_arrow()) == 30000
    )
    assert "did not write it" in lake.error(
        f"COPY spread TO '{path}/data/' (OVERWRITE)"
    )


def test_concurrent_statements(lake, path):
    def append(n):
        return lake.cli("sql", "-c", copy(f"SELECT {n} AS id", path))

    with ThreadPoolExecutor(8) as pool:
        assert [
            done.stderr for done in pool.map(append, range(16)) if done.returncode
        ] == []
    assert [row["id"] for row in rows(opened(path).scan())] == list(range(16))


def test_refused_statements_leave_nothing(lake, path):
    lake.execute(copy("SELECT 1 AS id, 1.5::decimal(4,1) AS d", path))
    before = files(path)
    for query, options, message in [
        ("SELECT 1 AS other", "", 'no column "other"'),
        ("SELECT 'a' AS id", "", "has type text"),
        ("SELECT 1.25 AS d", "", "has type decimal"),
        ("SELECT 1 AS id, 2 AS id", "", "two columns"),
        ("SELECT 3000000000 AS id", "", "out of range"),
        (
            "SELECT 1 / (200000 - n) AS id FROM generate_series(1, 200000) t(n)",
            "",
            "zero",
        ),
        ("SELECT 1 AS id", ", PARTITION_BY bucket(0, id)", "not a partition transform"),
        ("SELECT 1 AS id", ", PARTITION_BY days(other)", "not a column"),
        ("SELECT 1 AS id", ", PARTITION_BY id", "is partitioned by"),
        ("SELECT 1 AS id", ", DELIMITER ';'", "apply to CSV"),
    ]:
        assert message in lake.error(copy(query, path, options))
    for query in (
        "SELECT interval '1 day'",
        "SELECT now()::timestamp(9)",
        "SELECT 0.5::real AS x",
    ):
        options = ", PARTITION_BY x" if "real" in query else ""
        assert "0A000" in lake.error(copy(query, path / "new", options))
    assert files(path) == before


def test_table_of_another_writer(lake, path, tmp_path):
    catalog = SqlCatalog("test", uri=f"sqlite:///{tmp_path}/db")
    catalog.create_namespace("n")
    element = pa.field("element", pa.int64(), nullable=False)
    schema = pa.schema([
        pa.field("id", pa.int64(), nullable=False),
        ("l", pa.list_(pa.list_(element))),
        ("k", pa.string()),
    ])  # fmt: skip
    table = catalog.create_table(
        "n.t", schema, f"file://{path}", properties={"own": "kept"}
    )
    table.update_spec().add_identity("k").commit()
    table.append(pa.table({"id": [1], "l": [[[1]]], "k": ["a"]}, schema))
    table.update_schema().add_column("x", LongType()).move_first("x").commit()
    table.manage_snapshots().create_tag(
        table.current_snapshot().snapshot_id, "tag"
    ).commit()
    assert "a catalog owns" in lake.error(copy("SELECT 2 AS id", path))

    (path / "metadata/v1.metadata.json").write_text(table.metadata.model_dump_json())
    for file in path.glob("metadata/0*.metadata.json"):
        file.unlink()
    assert "lacks column" in lake.error(copy("SELECT 2 AS x", path))
    for query in (
        "SELECT NULL::int AS id",
        "SELECT 2 AS id, ARRAY[ARRAY[1, NULL]] AS l",
    ):
        assert "requires a value" in lake.error(copy(query, path))
    lake.execute(copy("SELECT 2 AS id, 5 AS x, 'b' AS k, ARRAY[ARRAY[2]] AS l", path))
    lake.execute(copy("SELECT 3 AS id", path))
    table = opened(path)
    assert rows(table.scan("k = 'a' OR id > 1")) == [
        {"x": None, "id": 1, "l": [[1]], "k": "a"},
        {"x": 5, "id": 2, "l": [[2]], "k": "b"},
        {"x": None, "id": 3, "l": None, "k": None},
    ]
    assert table.properties["own"] == "kept" and set(table.refs()) == {"main", "tag"}

    # Another writer can go on from there.
    table = catalog.register_table("n.again", str(path / "metadata/v3.metadata.json"))
    table.delete("id = 2")
    assert [row["id"] for row in rows(table.scan())] == [1, 3]
    assert "committed in different ways" in lake.error(
        f"SELECT * FROM read_iceberg('{path}')"
    )

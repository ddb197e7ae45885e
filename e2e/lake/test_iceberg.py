"""Tables that pyiceberg writes."""

import datetime as dt
import json
import re
import shutil
import threading
import uuid
from decimal import Decimal
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs, unquote

import adbc_driver_flightsql.dbapi as flightsql
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from conftest import BINARY, Lake
from pyiceberg import manifest
from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.exceptions import NoSuchTableError
from pyiceberg.typedef import Record
from pyiceberg.types import DoubleType, LongType, StringType
from servers import Servers


@pytest.fixture(scope="module")
def catalog(lake, tmp_path_factory):
    uri = f"sqlite:///{tmp_path_factory.mktemp('catalog')}/db"
    result = SqlCatalog("test", uri=uri, warehouse=f"file://{lake.root}/warehouse")
    result.create_namespace("n")
    return result


@pytest.fixture
def create(catalog):
    def create_table(schema, *partitions, **properties):
        table = catalog.create_table(
            f"n.t{uuid.uuid4().hex}", schema, properties=properties
        )
        with table.update_spec() as update:
            for number, (column, transform) in enumerate(partitions):
                update.add_field(column, transform, f"p {number}")
        return table

    return create_table


def folder(table):
    return Path(table.location().removeprefix("file://"))


def source(table, options=""):
    return f"read_iceberg('{folder(table)}'{options})"


def ids(lake, table, where="true", options=""):
    sql = f"SELECT id FROM {source(table, options)} WHERE {where} ORDER BY id"
    return [row[0] for row in lake.rows(sql)]


def files_read(lake, table, where):
    plan = lake.rows(f"EXPLAIN SELECT * FROM {source(table)} WHERE {where}")
    return int(re.search(r"files: (\d+) read", str(plan))[1])


def agree(lake, table):
    got = lake.table(f"SELECT * FROM {source(table)} ORDER BY id").to_pylist()
    assert got == sorted(table.scan().to_arrow().to_pylist(), key=lambda row: row["id"])
    return got


def numbers(first, end):
    return pa.table({"id": range(first, end), "k": [n % 3 for n in range(first, end)]})


MOMENTS = [-1, 1700000000123456, None]
VALUES = {
    "boolean": pa.array([True, False, None]),
    "int": pa.array([-(2**30), 7, None], pa.int32()),
    "long": pa.array([-(2**62), 2**63 - 1, None]),
    "float": pa.array([0.1, -3e38, None], pa.float32()),
    "double": pa.array([0.1, 1e300, None]),
    "decimal": pa.array(
        [Decimal("-12.50"), Decimal("1.28"), None], pa.decimal128(9, 2)
    ),
    "wide": pa.array([Decimal(10**25 + 1), Decimal(-3), None], pa.decimal128(38, 0)),
    "string": pa.array(["a b/c%20+=:é?#'", "ü" * 20, None]),
    "date": pa.array([dt.date(1969, 12, 31), dt.date(2024, 2, 29), None]),
    "time": pa.array([0, 86399999999, None], pa.time64("us")),
    "timestamp": pa.array(MOMENTS, pa.timestamp("us")),
    "timestamptz": pa.array(MOMENTS, pa.timestamp("us", "UTC")),
    "binary": pa.array([b"ab", b"\x00\xff", None]),
    "fixed": pa.array([b"ab", b"\x00\xff", None], pa.binary(2)),
}
TRANSFORMS = {
    "void": VALUES,
    "identity": VALUES,
    "bucket[7]": [
        "int",
        "long",
        "decimal",
        "wide",
        "string",
        "date",
        "timestamp",
        "binary",
    ],
    "truncate[3]": ["int", "long", "decimal", "string"],
    "year": ["date", "timestamp"],
    "month": ["date", "timestamptz"],
    "day": ["date", "timestamp"],
    "hour": ["timestamptz"],
}


@pytest.mark.parametrize(
    ("transform", "name"), [(t, n) for t in TRANSFORMS for n in TRANSFORMS[t]]
)
def test_types(lake, create, transform, name):
    data = pa.table({"id": [0, 1, 2], "v": VALUES[name]})
    table = create(data.schema, ("v", transform))
    for row in range(3):
        table.append(data.slice(row, 1))
    assert agree(lake, table) == data.to_pylist()
    assert ids(lake, table, "v IS NULL") == [2]
    for row in range(2):
        sql = (
            f"SELECT v::text, pg_typeof(v)::text FROM {source(table)} WHERE id = {row}"
        )
        ((text, kind),) = lake.rows(sql)
        where = "v = '{}'::{}".format(text.replace("'", "''"), kind)
        assert ids(lake, table, where) == [row]


def test_uuids_and_nested_types(lake, create):
    pair = pa.struct([("a", pa.int32()), ("b", pa.list_(pa.string()))])
    key = uuid.uuid4()
    data = pa.table({
        "id": [0, 1],
        "u": pa.array([key.bytes, None], pa.uuid()),
        "s": pa.array([{"a": 1, "b": ["x", None]}, None], pair),
        "m": pa.array([[("k", 1)], []], pa.map_(pa.string(), pa.int64())),
    })  # fmt: skip
    table = create(data.schema)
    table.append(data)
    table.update_schema().rename_column("s.a", "c").commit()
    table.update_schema().add_column(("s", "a"), StringType()).commit()
    assert lake.rows(f"SELECT u::text, s, m FROM {source(table)} ORDER BY id") == [
        (str(key), {"c": 1, "b": ["x", None], "a": None}, [{"key": "k", "value": 1}]),
        (None, None, []),
    ]


@pytest.mark.parametrize("version", ["1", "2"])
def test_evolution_and_snapshots(lake, create, version):
    first = pa.table({
        "id": pa.array([1, 2, 3], pa.int32()),
        "x": pa.array([0.5, None, 2], pa.float32()),
        "old": ["a", "b", "a"],
        "gone": ["p", "q", "r"],
    })  # fmt: skip
    table = create(first.schema, ("old", "identity"), **{"format-version": version})
    assert ids(lake, table) == []
    table.append(first)
    snapshot = table.current_snapshot().snapshot_id
    with table.update_schema() as update:
        update.update_column("id", LongType()).update_column("x", DoubleType())
        update.rename_column("old", "new").delete_column("gone")
    table.update_schema().add_column("gone", LongType()).move_first("gone").commit()
    table.update_spec().remove_field("p 0").add_field("id", "bucket[2]").commit()
    table.append(pa.table({"gone": [7], "id": [2**40], "x": [0.1], "new": ["a"]}))
    table.delete("id = 3")
    assert [row["gone"] for row in agree(lake, table)] == [None, None, 7]
    assert ids(lake, table, "new = 'a'") == [1, 2**40]
    assert ids(lake, table, "id > 1 AND gone IS NULL") == [2]
    sql = f"SELECT * FROM {source(table, f', snapshot => {snapshot}')} ORDER BY id"
    assert lake.table(sql).to_pylist() == first.to_pylist()
    assert "has no snapshot 5" in lake.error(
        f"SELECT * FROM {source(table, ', snapshot => 5')}"
    )


@pytest.mark.parametrize("transform", ["identity", "bucket[4]", "truncate[2]"])
def test_partitions_prune(lake, create, transform):
    """More files than the gateway opens, without statistics, so only partitions can prune."""
    data = pa.table({"id": range(300), "k": range(300)})
    properties = {"write.metadata.metrics.default": "none"}
    table = create(data.schema, ("id", transform), ("k", "identity"), **properties)
    table.append(data)
    assert ids(lake, table, "id IN (5, 17)") == [5, 17]
    assert files_read(lake, table, "id = 5") < 100


def test_statistics_prune(lake, create):
    table = create(numbers(0, 1).schema)
    for first in (0, 10, 20):
        table.append(numbers(first, first + 10))
    assert files_read(lake, table, "id BETWEEN 12 AND 15") == 1


def test_added_files_without_ids(lake, create):
    table = create(numbers(0, 1).schema)
    file = lake.root / "added.parquet"
    pq.write_table(numbers(0, 4), file)
    table.add_files([str(file)])
    table.update_schema().rename_column("k", "renamed").commit()
    assert [row["renamed"] for row in agree(lake, table)] == [0, 1, 2, 0]


def test_moved_table_and_load(lake, create, tmp_path):
    table = create(numbers(0, 1).schema, ("k", "identity"))
    table.append(numbers(0, 5))
    earlier = table.metadata_location
    table.overwrite(numbers(5, 9))
    assert lake.rows(f"SELECT sum(id)::int FROM read_iceberg('{earlier}')") == [(10,)]
    shutil.copytree(folder(table), tmp_path / "copy")
    moved = folder(table).rename(lake.root / "moved [1]")
    assert lake.rows(f"SELECT sum(id)::int FROM read_iceberg('{moved}')") == [(26,)]
    assert "file_roots" in lake.error(f"SELECT * FROM read_iceberg('{tmp_path}/copy')")
    done = lake.cli("load", tmp_path / "copy", "--table", "from_iceberg", "--create")
    assert done.returncode == 0, done.stderr
    assert lake.rows("SELECT sum(id)::int, sum(k)::int FROM from_iceberg") == [(26, 5)]


class DeleteWriter(manifest.ManifestWriterV2):
    def content(self):
        return manifest.ManifestContent.DELETES


def add_deletes(table, columns, field_ids, **description):
    """Commit a delete file with pyiceberg's manifest writer."""
    data = pa.table(columns)
    fields = [
        f.with_metadata({"PARQUET:field_id": str(n)})
        for f, n in zip(data.schema, field_ids, strict=True)
    ]
    path = f"{table.location().removeprefix('file://')}/data/{uuid.uuid4()}.parquet"
    with table.io.new_output(path).create() as out:
        pq.write_table(pa.table(columns, pa.schema(fields)), out)
    file = manifest.DataFile.from_args(
        file_path=path,
        file_format=manifest.FileFormat.PARQUET,
        record_count=len(data),
        file_size_in_bytes=len(table.io.new_input(path)),
        **description,
    )
    file.spec_id = table.spec().spec_id
    with (
        table.transaction() as transaction,
        transaction.update_snapshot().fast_append() as append,
    ):
        append.new_manifest_writer = lambda spec: DeleteWriter(
            spec,
            table.schema(),
            append.new_manifest_output(),
            append.snapshot_id,
            "deflate",
        )
        append.append_data_file(file)


def test_deletes(lake, create):
    table = create(numbers(0, 1).schema, ("k", "identity"))
    table.append(numbers(0, 9))
    (task,) = table.scan("k = 1").plan_files()
    positions = {"file_path": [task.file.file_path] * 2, "pos": [0, 2]}
    content = manifest.DataFileContent
    reserved = [2147483546, 2147483545]
    add_deletes(
        table,
        positions,
        reserved,
        content=content.POSITION_DELETES,
        partition=Record(1),
    )
    assert [row["id"] for row in agree(lake, table)] == [0, 2, 3, 4, 5, 6, 8]
    equality = {"content": content.EQUALITY_DELETES, "equality_ids": [1]}
    add_deletes(table, {"id": [2, 3]}, [1], partition=Record(0), **equality)
    table.append(numbers(3, 4))
    assert ids(lake, table) == [0, 2, 3, 4, 5, 6, 8]
    table.update_spec().remove_field("p 0").commit()
    add_deletes(table, {"id": [3, 8]}, [1], partition=Record(), **equality)
    assert ids(lake, table) == [0, 2, 4, 5, 6]
    assert lake.rows(f"SELECT count(*) FROM {source(table)}") == [(5,)]


def rest_server(catalog):
    """Return a REST catalog on loopback that serves the tables of another catalog."""

    class Handler(BaseHTTPRequestHandler):
        def answer(self, status, body):
            self.send_response(status)
            self.end_headers()
            self.wfile.write(body.encode())

        def do_POST(self):
            form = parse_qs(
                self.rfile.read(int(self.headers["Content-Length"])).decode()
            )
            known = form["client_secret"] == ["right"]
            self.answer(*((200, '{"access_token": "t"}') if known else (401, "{}")))

        def do_GET(self):
            if self.headers["Authorization"] != "Bearer t":
                return self.answer(401, "{}")
            if self.path == "/v1/config":
                return self.answer(200, '{"overrides": {"prefix": "p"}}')
            names = re.fullmatch(
                "/v1/p/namespaces/(.*)/tables/(.*)", unquote(self.path)
            )
            try:
                table = catalog.load_table((*names[1].split("\x1f"), names[2]))
            except NoSuchTableError:
                return self.answer(404, "{}")
            return self.answer(
                200, f'{{"metadata": {table.metadata.model_dump_json()}}}'
            )

    return ThreadingHTTPServer(("127.0.0.1", 0), Handler)


@pytest.fixture
def named(lake, catalog, tmp_path, monkeypatch):
    """A server with the catalogs prod, fixed and wrong."""
    with rest_server(catalog) as rest:
        threading.Thread(target=rest.serve_forever, daemon=True).start()
        uri = f"http://127.0.0.1:{rest.server_port}"
        entries = [
            {"name": "prod", "uri": uri, "client_id": "i", "client_secret": "right"},
            {"name": "fixed", "uri": uri, "token": "t"},
            {"name": "wrong", "uri": uri, "client_id": "i", "client_secret": "hunter2"},
        ]
        monkeypatch.setenv("SKEIN_ICEBERG_CATALOGS", json.dumps(entries))
        servers = Servers(BINARY, tmp_path, 0, ["--file-roots", str(lake.root)])
        try:
            servers.start()
            with flightsql.connect(servers.uri, autocommit=True) as connection:
                yield Lake(lake.root, servers.uri, connection)
        finally:
            servers.stop()
            rest.shutdown()


def test_rest_catalog(named, catalog, tmp_path_factory):
    catalog.create_namespace("n.eu")
    table = catalog.create_table("n.eu.Orders", numbers(0, 1).schema)
    table.append(numbers(0, 3))
    first, name = table.current_snapshot().snapshot_id, 'prod."n.eu"."Orders"'
    named.execute(f'CREATE VIEW total AS SELECT sum("Orders".id)::int AS n FROM {name}')
    assert named.rows("TABLE total") == [(3,)]
    table.append(numbers(3, 5))
    assert named.rows("TABLE total") == [(10,)]
    assert named.rows(f"SELECT o.k FROM {name} o WHERE id = $1", 4) == [(1,)]
    assert len(named.rows(f"DESCRIBE {name}")) == 2
    past = f"read_iceberg('iceberg://fixed/n/eu/Orders', snapshot => {first})"
    assert named.rows(f"SELECT count(*) FROM {past}") == [(3,)]

    # Names of Skein's own tables keep their meaning.
    named.execute("CREATE SCHEMA prod; CREATE TABLE prod.n AS SELECT 7 AS x")
    assert named.rows("SELECT x FROM prod.n UNION ALL SELECT x FROM skein.prod.n") == [
        (7,),
        (7,),
    ]
    named.execute('CREATE SCHEMA "n.eu"; CREATE TABLE "n.eu"."Orders" AS SELECT 1 AS k')
    for change in (
        f"INSERT INTO {name} VALUES (1, 1)",
        f"DELETE FROM {name}",
        f"UPDATE {name} SET k = 2",
        f"TRUNCATE {name}",
        "SELECT * FROM other.n.t AS OF SYSTEM TIME '-1s'",
        "SELECT * FROM other.n.t",
    ):
        assert "another database" in named.error(change)
    named.execute(f"COPY {name} TO 'named.csv'")
    assert named.rows(
        "SELECT sum(id)::int, sum(k)::int FROM read_csv('named.csv')"
    ) == [(10, 4)]

    assert "does not exist" in named.error("SELECT * FROM prod.n.missing")
    refusal = named.error("SELECT * FROM wrong.n.t")
    assert "status 401" in refusal and "hunter2" not in refusal
    location = str(tmp_path_factory.mktemp("outside"))
    catalog.create_table("n.outside", numbers(0, 1).schema, location).append(
        numbers(0, 1)
    )
    assert "file_roots" in named.error("SELECT * FROM prod.n.outside")
    named.execute("CREATE ROLE reader; REVOKE pg_all_access FROM PUBLIC")
    for statement in (f"TABLE {name}", "COPY (SELECT 1) TO 'denied' (FORMAT iceberg)"):
        assert "42501" in named.cli("sql", "-c", f"SET ROLE reader; {statement}").stderr
    named.execute("GRANT pg_read_server_files TO reader")
    assert named.cli("sql", "-c", f"SET ROLE reader; TABLE {name}").returncode == 0

"""Listings and commits, against a mock REST catalog whose updates pyiceberg applies."""

import json
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from types import SimpleNamespace
from urllib.parse import parse_qs, unquote, urlsplit

import adbc_driver_flightsql.dbapi as flightsql
import pyarrow as pa
import pytest
from conftest import BINARY, Lake
from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.exceptions import CommitFailedException, NoSuchTableError
from pyiceberg.partitioning import PartitionSpec
from pyiceberg.schema import Schema
from pyiceberg.table import CommitTableRequest
from servers import Servers


class Handler(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_GET(self):
        url = urlsplit(self.path)
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        path = unquote(url.path).split("/")[1:]
        try:
            answer = self.route(path, parse_qs(url.query), body)
        except NoSuchTableError:
            answer = 404
        except CommitFailedException:
            answer = 409
        if answer is not None:
            self.send_response(answer if isinstance(answer, int) else 200)
            self.end_headers()
            self.wfile.write(json.dumps(answer).encode())

    do_POST = do_GET

    def route(self, path, query, body):
        """Return JSON, a status, or None to close the connection."""
        catalog = self.server.catalog
        match path:
            case ["v1", "config"]:
                return {}
            case ["v1", "namespaces"]:
                parent = query.get("parent", [""])[0].replace("\x1f", ".")
                return {"namespaces": catalog.list_namespaces(parent or ())}
            case ["v1", "namespaces", levels, "tables", *name]:
                name = (*levels.split("\x1f"), *name)
            case _:
                return 500
        if len(path) == 4 and not body:
            return {"identifiers": [{"name": t[-1]} for t in catalog.list_tables(name)]}
        if len(path) == 4:
            return self.create(name, json.loads(body))
        if not body:
            answer = loaded(catalog.load_table(name).metadata)
            if self.server.after_loads:
                self.server.after_loads.pop(0)()
            return answer
        r = CommitTableRequest.model_validate_json(body)
        table = SimpleNamespace(name=lambda: name)

        def commit():
            return loaded(
                catalog.commit_table(table, r.requirements, r.updates).metadata
            )

        return self.server.faults.pop()(commit) if self.server.faults else commit()

    def create(self, namespace, r):
        catalog = self.server.catalog
        if not catalog.namespace_exists(namespace):
            return 404
        table = {
            "identifier": (*namespace, r["name"]),
            "schema": Schema.model_validate(r["schema"]),
            "partition_spec": PartitionSpec.model_validate(r["partition-spec"]),
            "properties": r["properties"] | {"owner": "mock"},
        }
        if r["stage-create"]:
            return loaded(catalog.create_table_transaction(**table)._table.metadata)
        return loaded(catalog.create_table(**table).metadata)


def loaded(metadata):
    return {"metadata": json.loads(metadata.model_dump_json())}


@pytest.fixture(scope="module")
def rest(tmp_path_factory):
    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.root, server.faults = tmp_path_factory.mktemp("warehouse"), []
        server.after_loads = []
        server.catalog = SqlCatalog(
            "test", uri=f"sqlite:///{server.root}/db", warehouse=f"file://{server.root}"
        )
        server.catalog.create_namespace("n")
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def db(rest, tmp_path_factory):
    uri = f"http://127.0.0.1:{rest.server_port}"
    entries = [
        {"name": "cat", "uri": uri},
        {"name": "direct", "uri": uri, "stage_create": False},
        {"name": "down", "uri": f"{uri}/down"},
    ]
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SKEIN_ICEBERG_CATALOGS", json.dumps(entries))
        servers = Servers(
            BINARY, tmp_path_factory.mktemp("data"), 0, ["--file-roots", str(rest.root)]
        )
        try:
            servers.start()
            with flightsql.connect(servers.uri, autocommit=True) as connection:
                yield Lake(rest.root, servers.uri, connection)
        finally:
            servers.stop()


class Table:
    def __init__(self, db, catalog):
        self.db, self.catalog, self.name = db, catalog, f"t{uuid.uuid4().hex}"

    def copy(self, value, options="", to="cat/n", where="true"):
        query = f"SELECT ({value})::bigint AS id WHERE {where}"
        return f"COPY ({query}) TO 'iceberg://{to}/{self.name}' {options}"

    def load(self):
        return self.catalog.load_table(("n", self.name))

    def ids(self):
        ids = sorted(self.load().scan().to_arrow()["id"].to_pylist())
        assert sorted(self.db.rows(f"TABLE cat.n.{self.name}")) == [(n,) for n in ids]
        return ids

    def files(self):
        return set(Path(self.load().location().removeprefix("file://")).rglob("*.*"))


@pytest.fixture
def t(db, rest):
    return Table(db, rest.catalog)


@pytest.mark.parametrize("to", ["cat/n", "direct/n"])
@pytest.mark.parametrize("options", ["", "(PARTITION_BY bucket(4, id))"])
def test_create_append_overwrite(db, t, to, options):
    db.execute(t.copy(1, options, to))
    t.load().append(pa.table({"id": [2]}))
    db.execute(t.copy(3))
    assert t.ids() == [1, 2, 3]
    assert t.load().properties == {"owner": "mock"}
    db.execute(t.copy(4, "(OVERWRITE)"))
    assert t.ids() == [4]
    entries = t.load().inspect.entries().to_pylist()
    assert sorted((e["sequence_number"], e["status"]) for e in entries) == [
        (1, 2),
        (2, 2),
        (3, 2),
        (4, 1),
    ]
    summary = t.load().current_snapshot().summary
    assert (summary["deleted-records"], summary["total-records"]) == ("3", "1")
    db.execute(t.copy(5, "(OVERWRITE)", where="false"))
    assert t.ids() == []
    db.execute(t.copy(6))
    assert t.ids() == [6]
    assert len(t.load().inspect.manifests()) == 1


def test_concurrent_creation(db, t):
    with ThreadPoolExecutor(4) as pool:
        done = list(pool.map(lambda n: db.cli("sql", "-c", t.copy(n)), range(4)))
    assert [d.stderr for d in done if d.returncode] == []
    assert t.ids() == [0, 1, 2, 3]


def test_conflicts(db, rest, t):
    def overtake(commit):
        t.load().append(pa.table({"id": [9]}))
        return commit()

    def alter(commit):
        t.load().update_spec().add_identity("id").commit()
        return commit()

    db.execute(t.copy(1))
    rest.faults += [overtake, lambda _: 429]
    db.execute(t.copy(2))
    for fault, options in [(overtake, "(OVERWRITE)"), (alter, "")]:
        rest.faults.append(fault)
        assert "40001" in db.error(t.copy(3, options))
    assert t.ids() == [1, 2, 9, 9]
    assert sum(f.suffix == ".parquet" for f in t.files()) == 4


@pytest.mark.parametrize("loads", range(5))
def test_overwrite_from_itself_keeps_other_writes(db, rest, t, loads):
    db.execute(t.copy(1))
    rest.after_loads += [lambda: None] * loads
    rest.after_loads.append(lambda: t.load().append(pa.table({"id": [9]})))
    copy = f"COPY (TABLE cat.n.{t.name}) TO 'iceberg://cat/n/{t.name}' (OVERWRITE)"
    done = db.cli("sql", "-c", copy)
    assert done.returncode == 0 or "40001" in done.stderr
    assert t.ids() == [1, 9]


def test_commit_that_lands_after_its_conflict(db, rest, t):
    db.execute(t.copy(1))
    rest.faults.append(lambda commit: rest.after_loads.append(commit) or 409)
    db.execute(t.copy(2, "(OVERWRITE)"))
    assert t.ids() == [2]


@pytest.mark.parametrize("status", [409, 502, None])
def test_lost_answer(db, rest, t, status):
    rest.faults.append(lambda commit: commit() and status)
    db.execute(t.copy(1))
    assert t.ids() == [1]


@pytest.mark.parametrize("status", [500, 503, None])
def test_late_commit_finds_its_files(db, rest, t, status):
    db.execute(t.copy(1))
    late = []
    rest.faults.append(lambda commit: late.append(commit) or status)
    assert "40003" in db.error(t.copy(2))
    assert t.ids() == [1]
    late.pop()()
    assert t.ids() == [1, 2]


def test_refusals(db, rest, t, tmp_path):
    assert "zero" in db.error(t.copy("1 / floor(random())::int"))
    assert "0A000" in db.error(t.copy(1, "(PARTITION_BY days(id))", "direct/n"))
    assert "22023" in db.error(t.copy(1, "(FORMAT csv)"))
    assert not rest.catalog.table_exists(("n", t.name))
    assert "3F000" in db.error(t.copy(1, to="cat/none"))
    assert "3D000" in db.error(t.copy(1, to="none/n"))
    rest.catalog.create_namespace("outside", {"location": str(tmp_path)})
    assert "file_roots" in db.error(t.copy(1, to="cat/outside"))
    assert not list(tmp_path.iterdir())
    db.execute(t.copy(1))
    before = t.files()
    rest.faults.append(lambda _: 403)
    assert "42501" in db.error(t.copy(2, "(OVERWRITE)"))
    assert t.files() == before


def listed(db, **filters):
    return {
        (c["catalog_name"], s["db_schema_name"], t["table_name"])
        for c in db.connection.adbc_get_objects(depth="tables", **filters)
        .read_all()
        .to_pylist()
        for s in c["catalog_db_schemas"]
        for t in s["db_schema_tables"]
    }


def test_listings(db, rest):
    schema = pa.schema(
        {"l": pa.list_(pa.int32()), "m": pa.map_(pa.string(), pa.date32())}
    )
    for namespace in ("n.eu", "public"):
        rest.catalog.create_namespace(namespace)
        rest.catalog.create_table(f"{namespace}.same", schema)
    db.execute("CREATE TABLE same (own int)")
    own, nested = ("skein", "public", "same"), ("cat", "n.eu", "same")
    assert listed(db) > {own, nested, ("cat", "public", "same")}
    assert listed(db, catalog_filter="cat", db_schema_filter="n.eu") == {nested}
    assert listed(db, table_name_filter="same") == {own}
    assert listed(db, db_schema_filter="public") == {own}
    assert listed(db, table_types_filter=["VIEW"]) == set()
    assert ("n.eu",) in db.rows("SHOW SCHEMAS FROM cat")
    for name in ("cat.n.eu", 'cat."n.eu"'):
        assert db.rows(f"SHOW TABLES FROM {name}") == [nested[1:]]
    objects = db.connection.adbc_get_objects(
        catalog_filter="cat", db_schema_filter="n.eu"
    )
    (schema,) = objects.read_all().to_pylist()[0]["catalog_db_schemas"]
    (table,) = schema["db_schema_tables"]
    assert [c["column_name"] for c in table["table_columns"]] == ["l", "m"]
    columns = db.connection.adbc_get_table_schema
    assert columns("same").names == ["own"]
    got = columns("same", catalog_filter="cat", db_schema_filter="n.eu")
    assert got.types == db.table('TABLE cat."n.eu".same').schema.types
    with pytest.raises(flightsql.Error, match="status 500"):
        columns("same", catalog_filter="down")


def test_privileges(db, t):
    db.execute(t.copy(1))
    db.execute("CREATE ROLE reader; REVOKE pg_all_access FROM PUBLIC")
    cookies = {"adbc.flight.sql.rpc.with_cookie_middleware": "true"}
    with flightsql.connect(db.uri, cookies, autocommit=True) as connection:
        reader = Lake(db.root, db.uri, connection)
        reader.execute("SET ROLE reader")
        catalogs = connection.adbc_get_objects(depth="catalogs").read_all()
        assert catalogs["catalog_name"].to_pylist() == ["skein"]
        with pytest.raises(flightsql.Error, match="NOT_FOUND"):
            connection.adbc_get_table_schema(t.name, catalog_filter="cat")
        db.execute("GRANT pg_read_server_files TO reader")
        assert ("cat", "n", t.name) in listed(reader)
        assert "42501" in reader.error(t.copy(2))


@pytest.mark.parametrize(
    "start", ["BEGIN READ ONLY", "SET default_transaction_read_only = on"]
)
def test_read_only(db, t, start):
    db.execute(t.copy(1))
    export = f"COPY (SELECT 1 id) TO 'exported/{t.name}' (FORMAT iceberg"
    db.execute(f"{export})")
    for write in t.copy(2), f"{export})", f"{export}, OVERWRITE)":
        assert "25006" in db.cli("sql", "-c", f"{start}; {write}").stderr
    assert t.ids() == [1]
    assert db.rows(f"FROM read_iceberg('exported/{t.name}')") == [(1,)]


def test_qualified_names(db, t):
    db.execute(t.copy(1))
    name = f"cat.n.{t.name}"
    assert db.rows(f"SELECT {name}.id + 1, {name}.* FROM {name}") == [(2, 1)]
    assert "another database" in db.error(f"SELECT x{name}.id FROM {name}")
    assert "COPY TO" in db.cli("sql", "-c", f"INSERT INTO {name} VALUES (2)").stderr

"""A mock catalog vends credentials for a mock object store, which checks their signatures."""

import hashlib
import hmac
import json
import re
import threading
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, unquote, urlsplit

import adbc_driver_flightsql.dbapi as flightsql
import pytest
from conftest import BINARY, Lake
from pyarrow import flight
from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.io.pyarrow import PyArrowFileIO
from servers import Servers
from test_iceberg_catalog import Handler, Table
from test_iceberg_deletes import delete

SECRET = "hunter2"


class FolderIO(PyArrowFileIO):
    """Gives pyiceberg the objects without a request."""

    def local(self, location):
        return re.sub("^(s3|gs):/", self.properties["folder"], location)

    def new_input(self, location):
        return super().new_input(self.local(location))

    def new_output(self, location):
        file = super().new_output(self.local(location))
        file._location = location  # Manifest lists record it.
        return file


class Store(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def key(self):
        """Return the id of the key that has signed the request."""
        header, url = self.headers["Authorization"], urlsplit(self.path)
        if header.startswith("Bearer "):
            return header.removeprefix("Bearer ")
        credential, names, signature = re.findall("=([^,]+)", header)
        key, scope = credential.split("/", 1)
        if self.headers["X-Amz-Security-Token"] != (None if key == "own" else key * 2):
            return None
        lines = [self.command, url.path, "&".join(sorted(url.query.split("&")))]
        lines += [f"{name}:{self.headers[name]}" for name in names.split(";")]
        lines += ["", names, self.headers["X-Amz-Content-Sha256"]]
        digest = hashlib.sha256("\n".join(lines).encode()).hexdigest()
        text = f"AWS4-HMAC-SHA256\n{self.headers['X-Amz-Date']}\n{scope}\n{digest}"
        mac = f"AWS4{key}-secret".encode()
        for part in [*scope.split("/"), text]:
            mac = hmac.digest(mac, part.encode(), "sha256")
        return key if mac.hex() == signature else None

    def do_GET(self):
        status, body, headers = self.answer()
        self.send_response(status)
        for name, value in (headers | {"Content-Length": len(body)}).items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    do_HEAD = do_PUT = do_DELETE = do_GET

    def answer(self):
        rest, url, key = self.server.rest, urlsplit(self.path), self.key()
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        file = rest.root / unquote(url.path[1:])
        prefix = dict(parse_qsl(url.query)).get("prefix", "")
        if rest.table in self.path:  # Those of an earlier test may arrive late.
            rest.requests.append((self.command, key))
        allowed = key in rest.keys and rest.keys[key] in f"{file}/{prefix}"
        if not allowed or SECRET.encode() in body:
            error = f"<Error><Code>Denied</Code><Message>{key}</Message></Error>"
            return 403, error.encode(), {}
        if prefix:
            names = [str(f.relative_to(file)) for f in file.rglob("*.*")]
            item = "<Contents><Key>{}</Key><Size>1</Size><LastModified>2024-01-01T00:00:00Z</LastModified></Contents>"
            items = "".join(item.format(n) for n in names if n.startswith(prefix))
            return 200, f"<ListBucketResult>{items}</ListBucketResult>".encode(), {}
        if self.command == "PUT":
            vendor = "Goog" if "Bearer" in self.headers["Authorization"] else "Amz"
            if source := self.headers[f"X-{vendor}-Copy-Source"]:
                body = (rest.root / unquote(source)).read_bytes()
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(body)
            return 200, b"<CopyObjectResult/>", {}
        if not file.is_file():
            return 404, b"", {}
        if self.command == "DELETE":
            file.unlink()
            return 204, b"", {}
        data, headers = file.read_bytes(), {"ETag": '"1"'}
        if not self.headers["Range"]:
            return 200, data, headers
        first, last = map(int, self.headers["Range"][6:].split("-"))
        headers["Content-Range"] = f"bytes {first}-{last}/{len(data)}"
        return 206, data[first : last + 1], headers


def s3_key(key):
    return {
        "s3.access-key-id": key,
        "s3.secret-access-key": f"{key}-secret",
        "s3.session-token": key * 2,
    }


def in_config(key, _):
    return {"config": s3_key(key)}


def by_prefix(key, location):
    keys = {"s3": "short", location: key, f"{location}/none": "other"}
    entries = [{"prefix": p, "config": s3_key(k)} for p, k in keys.items()]
    return {"config": s3_key("general"), "storage-credentials": entries}


def google_token(key, _):
    return {"config": {"gcs.oauth2.token": key}}


class VendingCatalog(Handler):
    def route(self, path, query, body):
        rest = self.server
        asked = self.headers["X-Iceberg-Access-Delegation"] == "vended-credentials"
        if asked and isinstance(rest.vend, int):
            return rest.vend
        answer = super().route(path, query, body)
        if asked and isinstance(answer, dict):
            key, location = SECRET + uuid.uuid4().hex, answer["metadata"]["location"]
            rest.keys[key] = urlsplit(location).path + "/"
            answer |= rest.vend(key, location)
            answer["config"]["s3.endpoint"] = f"http://127.0.0.1:{rest.server_port}"
        return answer


@pytest.fixture(scope="module")
def rest(tmp_path_factory):
    with (
        ThreadingHTTPServer(("127.0.0.1", 0), VendingCatalog) as rest,
        ThreadingHTTPServer(("127.0.0.1", 0), Store) as store,
    ):
        store.rest, rest.endpoint = rest, f"http://127.0.0.1:{store.server_port}"
        rest.root, rest.faults, rest.after_loads = tmp_path_factory.mktemp("s3"), [], []
        io = {"py-io-impl": f"{__name__}.FolderIO", "folder": str(rest.root)}
        rest.catalog = SqlCatalog("test", uri=f"sqlite:///{rest.root}/db", **io)
        rest.catalog.create_namespace("n")
        for server in (rest, store):
            server.socket.listen(128)
            threading.Thread(target=server.serve_forever, daemon=True).start()
        yield rest
        rest.shutdown()
        store.shutdown()


@pytest.fixture(scope="module")
def db(rest, tmp_path_factory):
    uri, data = f"http://127.0.0.1:{rest.server_port}", tmp_path_factory.mktemp("data")
    entries = [
        {"name": "cat", "uri": uri},
        {"name": "direct", "uri": uri, "stage_create": False},
        {"name": "keyless", "uri": uri, "vended_credentials": False},
    ]
    flags = ["--file-roots", "s3://bucket/in,gs://google", "--log-level", "debug"]
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SKEIN_ICEBERG_CATALOGS", json.dumps(entries))
        patch.setenv("SKEIN_S3_ENDPOINT", rest.endpoint)
        patch.setenv("SKEIN_S3_ACCESS_KEY_ID", "own")
        patch.setenv("SKEIN_S3_SECRET_ACCESS_KEY", "own-secret")
        patch.setenv("AWS_EC2_METADATA_DISABLED", "true")
        servers = Servers(BINARY, data, 3, flags)
        for command in servers.commands:
            command[:0] = ["sh", "-c", 'exec "$@" >>"$0" 2>&1', str(data / "log")]
        try:
            servers.start()
            with flightsql.connect(servers.uri, autocommit=True) as connection:
                yield Lake(data, servers.uri, connection)
        finally:
            servers.stop()
    for file in filter(Path.is_file, data.rglob("*")):
        assert SECRET.encode() not in file.read_bytes(), file


def locate(rest, location):
    rest.catalog.update_namespace_properties("n", updates={"location": location})


@pytest.fixture
def t(db, rest):
    """A new name. rest.keys maps each valid key to a part of the paths that it reaches."""
    rest.vend, rest.keys, rest.requests = in_config, {}, []
    locate(rest, "s3://bucket/in")
    table = Table(db, rest.catalog)
    rest.table = table.name
    return table


@pytest.mark.parametrize(
    ("vend", "location", "to"),
    [
        (in_config, "s3://bucket/in", "cat/n"),
        (by_prefix, "s3://bucket/in", "direct/n"),
        (google_token, "gs://google", "cat/n"),
    ],
)
def test_create_append_overwrite(db, rest, t, vend, location, to):
    rest.vend = vend
    locate(rest, location)
    db.execute(t.copy("generate_series(1, 3)", "(PARTITION_BY id)", to))
    copy = (
        f"COPY (SELECT id * 10 AS id FROM cat.n.{t.name}) TO 'iceberg://cat/n/{t.name}'"
    )
    db.execute(copy)
    assert t.ids() == [1, 2, 3, 10, 20, 30]
    db.execute(f"{copy} (OVERWRITE)")
    assert t.ids() == [10, 20, 30, 100, 200, 300]
    assert all(key in rest.keys for _, key in rest.requests)
    files = t.load().scan().plan_files()
    assert all(f.file.file_path.startswith(location) for f in files)
    assert not list(rest.root.rglob(".skein-*"))


def test_delete_files(db, rest, t):
    db.execute(t.copy("generate_series(1, 4)"))
    delete(t.load(), [0], [3])
    assert db.rows(f"SELECT id FROM cat.n.{t.name} ORDER BY id") == [(2,), (4,)]
    assert all(key in rest.keys for _, key in rest.requests)


def test_new_keys_find_the_caches(db, rest, t):
    db.execute(t.copy("generate_series(1, 20)", "(PARTITION_BY truncate(2, id))"))
    db.execute(f"CREATE VIEW {t.name} AS TABLE cat.n.{t.name}")
    query = f"SELECT count(*) FROM {t.name} JOIN {t.name} b USING (id) WHERE b.id < $1"
    with db.connection.cursor() as prepared:
        for limit in (3, 21, 21):
            rest.keys, rest.requests = {}, []
            prepared.execute(query, (limit,))
            assert prepared.fetchall() == [(limit - 1,)]
    assert "GET" not in dict(rest.requests)


def test_keys_serve_only_their_table(db, rest, t):
    db.execute(t.copy(1))
    assert t.ids() == [1]
    file = next(iter(t.load().scan().plan_files())).file.file_path
    by_path = f"read_iceberg('{t.load().metadata_location}')"
    for readable in ("/nothing/", "/metadata/"):
        rest.keys["own"] = readable
        for source in (f"read_parquet('{file}')", by_path, f"keyless.n.{t.name}"):
            query = f"TABLE cat.n.{t.name} UNION ALL SELECT * FROM {source}"
            assert "42501" in db.error(query)
            assert "42501" in db.error(f"COPY ({query}) TO 'iceberg://cat/n/{t.name}'")
    rest.vend = 403
    assert "42501" in db.error(f"TABLE cat.n.{t.name}")


def test_roots_apply(db, rest, t):
    for location in ("s3://bucket/out", "gs://bucket/in", "s3://google"):
        locate(rest, location)
        assert "file_roots" in db.error(t.copy(1))
    assert rest.requests == []


@pytest.mark.parametrize("vend", [400, 403, lambda *_: in_config("unknown", "")])
def test_own_key_keeps_working(db, rest, t, vend):
    rest.vend, rest.keys["own"] = vend, "/"
    db.execute(t.copy(1))
    db.execute(t.copy(2))
    assert t.ids() == [1, 2]


def test_expiry(db, rest, t):
    def expired(*_):
        return {"config": s3_key(SECRET) | {"s3.session-token-expires-at-ms": "1000"}}

    def expired_once(*_):
        rest.vend = in_config
        return expired()

    db.execute(t.copy(1))
    rest.vend = expired
    error = db.error(f"TABLE cat.n.{t.name}")
    assert "expired at 1970" in error and SECRET not in error
    rest.vend = expired_once
    assert t.ids() == [1]


def test_clients_see_no_key(db, t):
    db.execute(t.copy("generate_series(1, 20)", "(PARTITION_BY truncate(2, id))"))
    query = f"TABLE cat.n.{t.name}"
    for options in ("", "(ANALYZE, VERBOSE)", "(ANALYZE, FORMAT JSON)"):
        assert SECRET not in str(db.rows(f"EXPLAIN {options} {query}"))
    assert SECRET not in str(db.rows("TABLE skein.query_history"))
    cookies = {"adbc.flight.sql.rpc.with_cookie_middleware": "true"}
    with flightsql.connect(db.uri, cookies, autocommit=True) as c, c.cursor() as cursor:
        Lake(db.root, db.uri, c).execute("SET skein.direct_endpoints = on")
        rows = 0
        for part in cursor.adbc_execute_partitions(query)[0]:
            assert flight.FlightInfo.deserialize(part).endpoints[0].locations
            assert SECRET.encode() not in part
            cursor.adbc_read_partition(part)
            rows += len(cursor.fetchall())
    assert rows == 20

"""The backend: its connection, its results and its in-memory tables."""

import os
import weakref
from collections.abc import Iterator, Sequence
from typing import Any
from urllib.parse import ParseResult, unquote

import pyarrow as pa
from ibis.common.exceptions import IbisInputError
from ibis.expr.operations.udf import InputType, ScalarUDF

from .. import Connection, Cursor, connect
from ..embedded import MEMORY
from ..errors import translated
from .compiler import SkeinCompiler
from .files import FileBackend
from .results import conformed, frame_of

_BOOLEANS = {"true": True, "1": True, "false": False, "0": False}


class Backend(FileBackend):
    """Runs Ibis expressions in one session."""

    name = "skein"
    compiler = SkeinCompiler()
    supports_temporary_tables = True

    def do_connect(
        self,
        address: str | Sequence[str] | os.PathLike[str] | None = None,
        *,
        host: str | None = None,
        port: int | None = None,
        schema: str | None = None,
        **options: Any,
    ) -> None:
        """Connect to Skein. Each statement autocommits.

        Args:
            address: The gateways or a data directory, as for skein.connect().
            host: With port, another way to name one gateway.
            schema: The default schema, which Ibis calls the current database.
            options: Further arguments of skein.connect(), such as path or user.
        """
        if host or port:
            if address:
                raise IbisInputError("pass either address, or host and port")
            host = f"[{host}]" if host and ":" in host else host or "127.0.0.1"
            address = (f"{host}:{port}" if port else host).split(",")
        settings = {"TimeZone": "UTC", "skein.arrow_types": "off"}
        if schema:
            settings["search_path"] = schema
        settings |= options.pop("settings", None) or {}
        self._use(connect(address, autocommit=True, settings=settings, **options))

    def _use(self, connection: Connection) -> None:
        self.con = connection
        if lease := connection._lease:
            # Ibis takes backends with equal arguments for one database.
            own = lease.pid if lease.path == MEMORY else ""
            self.db_identity = f"skein:///{lease.path}{own}_{connection._settings}"
        self._unreferenced: list[str] = []

    @classmethod
    def from_connection(cls, con: Connection, /) -> "Backend":
        """Use a connection of skein.connect(), with its settings and its transaction."""
        backend = cls(con)
        backend._can_reconnect = False
        backend._use(con)
        return backend

    def _from_url(self, url: ParseResult, **options: Any) -> Any:
        catalog, _, schema = url.path.strip("/").partition("/")
        if url.netloc == MEMORY:
            return self.connect(path=MEMORY, **options)
        if not url.netloc and catalog not in ("", self.current_catalog):
            return self.connect(path=unquote(url.path.removeprefix("/")), **options)
        self._schema((catalog, schema))
        parts = {
            "host": url.hostname,
            "user": url.username,
            "password": url.password,
            "schema": schema,
        }
        given: dict[str, Any] = {name: unquote(v) for name, v in parts.items() if v}
        for name in ("tls", "insecure"):
            if isinstance(text := options.get(name), str):
                if text.lower() not in _BOOLEANS:
                    raise IbisInputError(f"{name} is true or false, not {text!r}")
                options[name] = _BOOLEANS[text.lower()]
        return self.connect(**{"port": url.port, **given, **options})

    @property
    def version(self) -> str:
        """The server's version."""
        return str(self.con.adbc_get_info()["vendor_version"])

    def raw_sql(self, query: Any, parameters: Any = None) -> Cursor:
        """Run a statement, and return its cursor, which the caller closes."""
        cursor = self.con.cursor()
        try:
            sql = query if isinstance(query, str) else query.sql(self.dialect)
            return cursor.execute(sql, parameters)
        except BaseException:
            cursor.close()
            raise

    _safe_raw_sql = raw_sql

    def _query(self, expr: Any, params: Any, limit: Any) -> Cursor:
        self._run_pre_execute_hooks(expr)
        return self.raw_sql(self.compile(expr, params=params, limit=limit))

    def to_pyarrow_batches(
        self,
        expr: Any,
        /,
        *,
        params: Any = None,
        limit: Any = None,
        chunk_size: int = 1_000_000,
        **_: Any,
    ) -> pa.RecordBatchReader:
        """Stream a result in batches of at most chunk_size rows."""
        if chunk_size < 1:
            raise IbisInputError(f"chunk_size must be positive, not {chunk_size}")
        schema = expr.as_table().schema().to_pyarrow()

        def batches() -> Iterator[pa.RecordBatch]:
            with self._query(expr, params, limit) as cursor, translated():
                yield None
                for batch in cursor.fetch_record_batch():
                    batch = conformed(batch, schema)
                    for start in range(0, batch.num_rows, chunk_size):
                        yield batch.slice(start, chunk_size)

        stream = batches()
        next(
            stream
        )  # The query starts now, and an unread stream closes its cursor too.
        return pa.RecordBatchReader.from_batches(schema, stream)

    def to_pyarrow(
        self, expr: Any, /, *, params: Any = None, limit: Any = None, **_: Any
    ) -> Any:
        """Return a result as an Arrow table, column or scalar."""
        schema = expr.as_table().schema().to_pyarrow()
        with self._query(expr, params, limit) as cursor:
            batches = [
                conformed(b, schema) for b in cursor.fetch_arrow_table().to_batches()
            ]
        return expr.__pyarrow_result__(pa.Table.from_batches(batches, schema))

    def execute(
        self, expr: Any, /, *, params: Any = None, limit: Any = None, **_: Any
    ) -> Any:
        """Return a result as a pandas frame, a series or a scalar."""
        with self._query(expr, params, limit) as cursor:
            table = cursor.fetch_arrow_table()
        return expr.__pandas_result__(frame_of(table, expr.as_table().schema()))

    def _register_udfs(self, expr: Any) -> None:
        for udf in expr.op().find(ScalarUDF):
            if udf.__input_type__ != InputType.BUILTIN:
                raise NotImplementedError(
                    f"Skein cannot run the Python function {udf.__func_name__}. "
                    "Use CREATE FUNCTION and ibis.udf.scalar.builtin."
                )

    def _register_in_memory_tables(self, expr: Any) -> None:
        while self._unreferenced:
            self.drop_table(self._unreferenced.pop(), database="pg_temp", force=True)
        if needed := self._verify_in_memory_tables_are_unique(expr):
            # A rollback or the end of the session may have removed earlier ones.
            present = self._run(
                "SELECT relname FROM pg_class WHERE relpersistence = 't'"
            )
            for op in needed:
                if op not in self._memtables or op.name not in present:
                    self._register_in_memory_table(op)

    def _register_in_memory_table(self, op: Any) -> None:
        self._memtables.discard(op)
        self._define(op.name, None, op.schema, temp=True, overwrite=True)
        self._ingest(op.name, None, op, temp=True)
        self._memtables.add(op)
        # The collector may run on any thread, so the next query drops the table.
        weakref.finalize(op, self._unreferenced.append, op.name)

    def _make_memtable_finalizer(self, name: str) -> None:
        """Leave nothing to do at exit, because temporary tables end with the session."""

# mypy: allow-untyped-calls
"""The dialect: connections, transactions and the features that the server has."""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from importlib import import_module
from importlib.util import find_spec
from types import ModuleType
from typing import Any

from sqlalchemy import Table, event, exc
from sqlalchemy.dialects.postgresql.base import PGExecutionContext
from sqlalchemy.engine import URL, Engine
from sqlalchemy.sql import compiler

import skein

from ..embedded import Database
from .compiler import (
    TABLE_OPTIONS,
    SkeinCompiler,
    SkeinDDLCompiler,
    SkeinIdentifierPreparer,
)
from .cursor import RowCursor
from .reflection import ReflectingDialect
from .to_sql import ToSQLDialect
from .types import COLSPECS, SkeinTypeCompiler
from .url import DATABASE, connect_arguments, path_of, with_hidden_token
from .version import IS_1_4

# A replacement session lacks what the pool's connect events have set.
_SESSION_ENDED = "57P05"
_TOKEN_REFUSED = "28000"  # It has expired, or the password has changed.
_TABLE_ARGUMENTS: Any = [(Table, dict.fromkeys(["partition_by", *TABLE_OPTIONS]))]


class SkeinExecutionContext(PGExecutionContext):
    def create_default_cursor(self) -> Any:
        return RowCursor(self._dbapi_connection, streams=False)

    def create_server_side_cursor(self) -> Any:
        return RowCursor(self._dbapi_connection, streams=True)


@contextmanager
def _without_begin(connection: Any) -> Iterator[None]:
    """Keep a connection that has no transaction from beginning one."""
    before = connection.autocommit
    connection.autocommit = before or not connection.in_transaction
    try:
        yield
    finally:
        if connection.autocommit != before:
            connection.autocommit = before


def _support_dlt() -> None:
    """Register with dlt, unless its release has no registry of dialects."""
    destination = "dlt.destinations.impl.sqlalchemy"
    if destination in sys.modules and find_spec(f"{destination}.dialect"):
        import_module("skein.dlt")


def _close_databases(engine: Any) -> None:
    for database in list(engine.dialect._databases.values()):
        database.close()


class SkeinDialect(ToSQLDialect, ReflectingDialect):
    """Skein through its DB-API module."""

    name = "skein"
    driver = "adbc"
    supports_statement_cache = True

    # A numbered parameter can occur twice, as in a select list and its GROUP BY.
    default_paramstyle = "numeric_dollar"
    # Superset and offline scripts write constants with a dialect that has never connected.
    _backslash_escapes = False
    supports_native_decimal = True
    supports_native_enum = False
    supports_server_side_cursors = True
    supports_virtual_generated_columns = False
    # The rows of VALUES draw their keys in order. PostgreSQL's INSERT ... SELECT would
    # make the server check unique columns against the whole table.
    if not IS_1_4:
        insertmanyvalues_implicit_sentinel = (
            compiler.InsertmanyvaluesSentinelOpts.ANY_AUTOINCREMENT
        )

    colspecs = COLSPECS
    construct_arguments = _TABLE_ARGUMENTS

    statement_compiler = SkeinCompiler
    ddl_compiler = SkeinDDLCompiler
    type_compiler_cls = SkeinTypeCompiler
    preparer = SkeinIdentifierPreparer
    execution_ctx_cls = SkeinExecutionContext

    def __init__(
        self, paramstyle: str | None = None, allow_embedded: bool = True, **kw: Any
    ) -> None:
        super().__init__(paramstyle=paramstyle or self.default_paramstyle, **kw)
        self._allow_embedded = allow_embedded
        self._databases: dict[str, Database] = {}  # By the path as it was given.
        # dlt makes a dialect just before it looks the dialect's capabilities up.
        _support_dlt()

    @classmethod
    def engine_created(cls, engine: Engine) -> None:
        event.listen(engine, "engine_disposed", _close_databases)
        if not path_of(engine.url):
            # Tools such as marimo take the name of the database from the URL.
            engine.url = with_hidden_token(engine.url).set(database=DATABASE)

    @classmethod
    def import_dbapi(cls) -> ModuleType:
        return skein

    def create_connect_args(self, url: URL) -> tuple[list[Any], dict[str, Any]]:
        if path := path_of(url):
            self._database(path)  # A relative path starts at the current directory.
        return [], connect_arguments(url)

    def _database(self, path: str | os.PathLike[str]) -> Database:
        """Return what keeps an embedded server running while the pool has no connection."""
        if not self._allow_embedded:
            raise exc.ArgumentError(
                "a data directory cannot be opened here, because that would give access "
                "to this machine's files. Connect to a gateway, as in skein://host:8815."
            )
        name = os.fspath(path)
        return self._databases.get(name) or self._databases.setdefault(
            name, Database(name)
        )

    def connect(self, *arguments: Any, **options: Any) -> Any:
        # Values must have the SQL types that reflection reports.
        settings = {"skein.arrow_types": "off", **options.pop("settings", {})}
        if options.get("path") is not None:
            options["path"] = self._database(options["path"])
        if isinstance(options.get("address"), str):  # A host never stands for a path.
            options["address"] = options["address"].split(",")
        connection = skein.connect(*arguments, settings=settings, **options)
        connection._adviser.managed = True
        return connection

    def do_commit(self, dbapi_connection: Any) -> None:
        try:
            super().do_commit(dbapi_connection)
        except skein.Error:
            # SQLAlchemy sends no rollback now, and its next transaction may be empty.
            with suppress(skein.Error):
                dbapi_connection.rollback()
            raise

    def do_ping(self, dbapi_connection: Any) -> bool:
        # A ping must not leave a transaction open.
        with _without_begin(dbapi_connection):
            return super().do_ping(dbapi_connection)

    def is_disconnect(self, e: Exception, connection: Any, cursor: Any) -> bool:
        sqlstate = getattr(e, "sqlstate", None) or ""
        return sqlstate.startswith("08") or sqlstate in (_SESSION_ENDED, _TOKEN_REFUSED)

    def get_isolation_level_values(self, dbapi_conn: Any) -> Any:
        return (
            "AUTOCOMMIT",
            "REPEATABLE READ",
            "READ COMMITTED",
            "READ UNCOMMITTED",
            "SERIALIZABLE",
        )

    def get_isolation_level(self, dbapi_connection: Any) -> Any:
        if not dbapi_connection.in_transaction and dbapi_connection.isolation_level:
            return dbapi_connection.isolation_level
        with _without_begin(dbapi_connection), dbapi_connection.cursor() as cursor:
            cursor.execute("SHOW transaction_isolation")
            return cursor.fetchall()[0][0].upper()

    def set_isolation_level(self, dbapi_connection: Any, level: str) -> None:
        if level != "AUTOCOMMIT":
            dbapi_connection.isolation_level = level
        dbapi_connection.autocommit = level == "AUTOCOMMIT"

    def detect_autocommit_setting(self, dbapi_conn: Any) -> bool:
        return bool(dbapi_conn.autocommit)

"""Opens a connection to the first gateway that answers."""

import os
from collections.abc import Mapping, Sequence
from itertools import starmap
from pathlib import Path
from typing import Any

import adbc_driver_flightsql
import pyarrow as pa
from adbc_driver_flightsql import DatabaseOptions
from adbc_driver_manager import (
    AdbcConnection,
    AdbcDatabase,
    AdbcStatement,
    AdbcStatusCode,
    dbapi,
)

from .cursor import Cursor
from .errors import (
    CONNECTION_FAILURE,
    GATEWAY_CLASSES,
    driver_text,
    error,
    sent_by_server,
    translated,
)
from .frames import called_by_frames
from .to_sql import Clearing
from .transaction import Transaction

# The cursor widens offsets, which costs less than converting and sending them.
_SETTINGS = {"skein.arrow_types": "on", "skein.narrow_offsets": "on"}
_ISOLATION_LEVELS = ("REPEATABLE READ", "READ COMMITTED", "READ UNCOMMITTED")
_DEFAULT_PORT = 8815
_MAX_MESSAGE_BYTES = 2**31 - 1
_TIMEOUT_CONNECT = "adbc.flight.sql.rpc.timeout_seconds.connect"


class Connection(dbapi.Connection):
    """A session on one gateway. Use it from one thread at a time."""

    # polars reads Arrow batches only from classes whose module looks like ADBC's.
    __module__ = "adbc_driver_skein"

    def __init__(
        self,
        db: AdbcDatabase,
        conn: AdbcConnection,
        settings: Mapping[str, str],
        ddl_commits: bool,
    ) -> None:
        super().__init__(db, conn, autocommit=True)
        self._settings = {**_SETTINGS, **settings}
        self._transaction = Transaction(self._send, self._set_up, ddl_commits)
        self._clearing: Clearing | None = None

    def _send(self, sql: str) -> None:
        with self._transaction.watched(), AdbcStatement(self._conn) as statement:
            statement.set_sql_query(sql)
            statement.execute_update()

    def _set_up(self) -> None:
        """Apply the settings, by a query. The driver ignores the session token of an update."""
        script = "; ".join(starmap(_set_statement, self._settings.items()))
        with self._transaction.watched(), AdbcStatement(self._conn) as statement:
            statement.set_sql_query(script)
            stream, _ = statement.execute_query()
            pa.RecordBatchReader._import_from_c(stream.address).read_all()

    def adbc_get_objects(self, **filters: Any) -> pa.RecordBatchReader:
        """List the schemas, tables and columns that pass ADBC's filters."""
        filters = {name: driver_text(value) for name, value in filters.items()}
        self._transaction.renew()
        with self._transaction.watched():
            return super().adbc_get_objects(**filters)

    def adbc_get_table_schema(self, table_name: str, **filters: Any) -> pa.Schema:
        """Return the columns of a table."""
        table_name = driver_text(table_name)
        filters = {name: driver_text(value) for name, value in filters.items()}
        self._transaction.renew()
        with self._transaction.watched():
            return super().adbc_get_table_schema(table_name, **filters)

    @property
    def autocommit(self) -> bool:
        """Whether each statement commits by itself."""
        return self._transaction.autocommit

    @autocommit.setter
    def autocommit(self, on: bool) -> None:
        if on and self._transaction.open and not self.autocommit:
            raise error(
                "25001",
                "autocommit cannot be turned on inside a transaction "
                "(SQLSTATE 25001). Hint: Call commit() or rollback() first.",
            )
        self._transaction.autocommit = on

    @property
    def isolation_level(self) -> str | None:
        """The level of the next transactions. None is the session's default."""
        return self._transaction.isolation_level

    @isolation_level.setter
    def isolation_level(self, level: str | None) -> None:
        level = None if level is None else level.upper()
        if level is not None and level not in _ISOLATION_LEVELS:
            raise error(
                "22023",
                f"{level!r} is not a supported isolation level (SQLSTATE 22023). "
                f"Hint: Use one of {', '.join(_ISOLATION_LEVELS)}.",
            )
        if level != self.isolation_level and self._transaction.open:
            raise error(
                "25001",
                "the isolation level cannot be changed inside a transaction "
                "(SQLSTATE 25001). Hint: Call commit() or rollback() first.",
            )
        self._transaction.isolation_level = level

    @property
    def in_transaction(self) -> bool:
        """Whether commit() or rollback() has a transaction to end."""
        return self._transaction.open

    def commit(self) -> None:
        """Commit. After a failure, the connection is ready for the next transaction."""
        if not (self.autocommit and called_by_frames()):
            self._transaction.commit()

    def rollback(self) -> None:
        """Undo the open transaction, if there is one."""
        if not (self.autocommit and called_by_frames()):
            self._transaction.rollback()

    def cursor(self, *, adbc_stmt_kwargs: Mapping[str, Any] | None = None) -> Cursor:
        """Return a new cursor."""
        cursor = Cursor(self, adbc_stmt_kwargs, dbapi_backend=self._backend)
        self._cursors.add(cursor)
        return cursor

    def adbc_clone(self) -> dbapi.Connection:
        """Refuse, because a clone would lack the session's settings."""
        raise dbapi.NotSupportedError("call skein.connect() for another connection")


def connect(
    address: str | Sequence[str] | None = None,
    *,
    user: str | None = None,
    password: str | None = None,
    tls: bool = False,
    tls_ca: str | os.PathLike[str] | None = None,
    autocommit: bool = False,
    ddl_commits: bool = False,
    settings: Mapping[str, str] | None = None,
    connect_timeout: float = 10,
    db_kwargs: Mapping[str, str] | None = None,
) -> Connection:
    """Connect to the first of some gateways that answers.

    Args:
        address: host, host:port, or a grpc:// or grpc+tls:// URI. Several are a list, or
            are separated by commas. The default is SKEIN_ADDR, or else 127.0.0.1:8815.
        user: Who logs in. The default is SKEIN_USER.
        password: The default is SKEIN_PASSWORD.
        tls: Encrypts the connection to an address without a scheme.
        tls_ca: A PEM file with the CA of the server's certificate. It implies tls.
        autocommit: Commits each statement by itself.
        ddl_commits: Commits the open transaction before a definition that no transaction
            can undo, such as CREATE INDEX. Otherwise that is an error.
        settings: Session settings, such as {"search_path": "sales"}.
        connect_timeout: The seconds that one gateway has to answer.
        db_kwargs: Further options of the ADBC driver.

    If all gateways fail, the error has the SQLSTATE of the first refusal, or 08006
    if none has answered.
    """
    options = {DatabaseOptions.WITH_MAX_MSG_SIZE.value: str(_MAX_MESSAGE_BYTES)}
    if user := user or os.environ.get("SKEIN_USER"):
        options["username"] = user
        options["password"] = password or os.environ.get("SKEIN_PASSWORD", "")
    if tls_ca is not None:
        options[DatabaseOptions.TLS_ROOT_CERTS.value] = Path(tls_ca).read_text()
    options.update(db_kwargs or {})
    failures = []
    refusal = None
    for uri in _uris(address, tls or tls_ca is not None):
        try:
            connection = _open(
                uri, options, settings or {}, connect_timeout, ddl_commits
            )
        except dbapi.OperationalError as failure:
            # Every gateway would refuse the same password or setting.
            if (failure.sqlstate or "08")[:2] not in GATEWAY_CLASSES:
                raise
            failures.append(f"{uri}: {failure}")
            if refusal is None and sent_by_server(failure):
                refusal = failure
        else:
            connection.autocommit = autocommit
            return connection
    reasons = "; ".join(failures)
    if refusal is not None:
        if len(failures) == 1:
            raise refusal
        raise error(
            str(refusal.sqlstate), f"no gateway accepts the connection. {reasons}"
        )
    if "error reading server preface" in reasons:
        reasons += ". Hint: If the gateway uses TLS, pass tls=True or tls_ca."
    raise error(
        CONNECTION_FAILURE,
        f"no gateway answers (SQLSTATE {CONNECTION_FAILURE}). {reasons}",
    )


def default_address() -> str:
    """Return the gateways of a connection that names none."""
    return os.environ.get("SKEIN_ADDR", "127.0.0.1")


def _uris(address: str | Sequence[str] | None, tls: bool) -> list[str]:
    if address is None:
        address = default_address()
    uris = []
    for one in address.split(",") if isinstance(address, str) else address:
        scheme, _, host = one.strip().removesuffix("/").rpartition("://")
        if scheme not in ("", "skein", "grpc", "grpc+tcp", "grpc+tls") or not host:
            raise dbapi.InterfaceError(
                f"{one!r} is not host:port, grpc://host:port or grpc+tls://host:port",
                status_code=AdbcStatusCode.INVALID_ARGUMENT,
            )
        if ":" not in host.rpartition("]")[2]:
            host = f"{host}:{_DEFAULT_PORT}"
        uris.append(f"grpc+{'tls' if tls or scheme == 'grpc+tls' else 'tcp'}://{host}")
    return uris


def _open(
    uri: str,
    options: Mapping[str, str],
    settings: Mapping[str, str],
    timeout: float,
    ddl_commits: bool,
) -> Connection:
    """Connect, and set the session up. The timeouts hold only until then."""
    limits = [
        DatabaseOptions.TIMEOUT_FETCH.value,
        DatabaseOptions.TIMEOUT_QUERY.value,
        DatabaseOptions.TIMEOUT_UPDATE.value,
    ]
    bounded = dict.fromkeys([*limits, _TIMEOUT_CONNECT], str(timeout))
    with translated():
        db = adbc_driver_flightsql.connect(uri, {**options, **bounded})
        try:
            connection = Connection(db, AdbcConnection(db), settings, ddl_commits)
        except BaseException:
            db.close()
            raise
    try:
        connection._set_up()
        connection.adbc_connection.set_options(
            **{k: options.get(k, "0") for k in limits}
        )
    except BaseException:
        connection.close()
        raise
    return connection


def _set_statement(name: str, value: str) -> str:
    values = [v.strip() for v in value.split(",")] if name == "search_path" else [value]
    quoted_name = ".".join('"' + p.replace('"', '""') + '"' for p in name.split("."))
    quoted = ", ".join("'" + v.replace("'", "''") + "'" for v in values)
    return f"SET {quoted_name} = {quoted}"

"""Opens a connection to the first gateway that answers, or to an embedded server."""

import os
import weakref
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import starmap
from pathlib import Path
from typing import Any, NoReturn

import pyarrow as pa
from adbc_driver_flightsql import DatabaseOptions
from adbc_driver_manager import (
    AdbcConnection,
    AdbcDatabase,
    AdbcStatement,
    dbapi,
)

from . import forks, signon
from .advice import Adviser, is_interactive
from .cursor import Cursor, EmbeddedCursor
from .embedded import PATH_PREFIXES, Database, Lease, resolve
from .errors import (
    CONNECTION_FAILURE,
    GATEWAY_CLASSES,
    driver_text,
    error,
    misuse,
    sent_by_server,
    translated,
)
from .frames import called_by_frames
from .registered import Registry
from .to_sql import Clearing
from .transaction import Transaction

# The cursor widens offsets, which costs less than converting and sending them.
_SETTINGS = {"skein.arrow_types": "on", "skein.narrow_offsets": "on"}
_ISOLATION_LEVELS = (
    "SERIALIZABLE",
    "REPEATABLE READ",
    "READ COMMITTED",
    "READ UNCOMMITTED",
)
_DEFAULT_PORT = 8815
_MAX_MESSAGE_BYTES = 2**31 - 1
_TIMEOUT_CONNECT = "adbc.flight.sql.rpc.timeout_seconds.connect"
_AUTHORIZATION = DatabaseOptions.AUTHORIZATION_HEADER.value
_ROOT_CERTS = DatabaseOptions.TLS_ROOT_CERTS.value


class Connection(dbapi.Connection):
    """A session on one gateway. Use it from one thread at a time."""

    # polars reads Arrow batches only from classes whose module looks like ADBC's.
    __module__ = "adbc_driver_skein"

    _collected = False

    def __init__(
        self,
        db: AdbcDatabase,
        conn: AdbcConnection,
        session: "_Session",
        target: str | Lease,
    ) -> None:
        self._session, self._target = session, target
        self._lease = target if isinstance(target, Lease) else None
        super().__init__(db, conn, autocommit=True)
        self._settings = {**_SETTINGS, **session.settings}
        # Without a cycle, the last reference closes the connection at once.
        weak = weakref.proxy(self)
        self._transaction = Transaction(
            partial(Connection._send, weak),
            partial(Connection._set_up, weak),
            session.ddl_commits,
        )
        if self._lease:
            self._transaction.guard = self._lease.watched
            self._transaction.check = self._lease.check
        # DuckDB autocommits, so its users expect the same of a path.
        self._warn_of_loss = weakref.finalize(self, self._transaction.warn_of_loss)
        if not (self._lease or is_interactive()):
            self._warn_of_loss.detach()
        database = str(self._lease.pid if self._lease else target)
        self._adviser = Adviser(self._transaction, database, bool(self._lease))
        self._adviser.chose_isolation = (
            "default_transaction_isolation" in self._settings
        )
        self._registry = Registry(weak)
        self._clearing: Clearing | None = None
        forks.track(self)

    def _send(self, sql: str) -> None:
        with self._transaction.watched(), AdbcStatement(self._conn) as statement:
            statement.set_sql_query(sql)
            statement.execute_update()

    def _preserves_names(self) -> bool:
        """Report whether the connection's settings make names match in any case."""
        duckdb = self._settings.get("skein.profile") == "duckdb"
        default = "preserve" if duckdb else "fold"
        return self._settings.get("skein.column_names", default) == "preserve"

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
        """Whether each statement commits automatically."""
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
            wrote = self._transaction.has_writes
            self._transaction.commit()
            if wrote:
                self._adviser.committed()

    def rollback(self) -> None:
        """Roll back the open transaction, if there is one."""
        if not (self.autocommit and called_by_frames()):
            self._transaction.rollback()

    def cursor(self, *, adbc_stmt_kwargs: Mapping[str, Any] | None = None) -> Cursor:
        """Return a new cursor."""
        kind = EmbeddedCursor if self._lease else Cursor
        with self._transaction.watched():
            cursor = kind(self, adbc_stmt_kwargs, dbapi_backend=self._backend)
        self._cursors.add(cursor)
        return cursor

    def executemany(self, operation: bytes | str, seq_of_parameters: Any) -> Cursor:
        """Run a statement for each set of parameters on a new cursor, and return that."""
        cursor = self.cursor()
        cursor.executemany(operation, seq_of_parameters)
        return cursor

    def register(self, name: str, frame: Any) -> "Connection":
        """Copy a frame into a temporary table, and return the connection.

        The table replaces a temporary one of that name, and hides a permanent one. A
        failure changes nothing. A rollback of the transaction leaves the table in place.

        Args:
            name: The table's name, which SQL finds with and without quotes.
            frame: A frame of pandas or polars, or Arrow data. The named levels of a
                pandas index become columns.
        """
        self._registry.register(name, frame)
        return self

    def unregister(self, name: str) -> "Connection":
        """Drop the table of register() and the views on it. Other names are ignored."""
        self._registry.unregister(name)
        return self

    def adbc_clone(self) -> "Connection":
        """Open another session on the same database, with the arguments of connect()."""
        clone = self._session.open(
            self._lease.another() if self._lease else self._target
        )
        clone.autocommit = self.autocommit
        return clone

    def close(self) -> None:
        """End the session. Closing an embedded server's last connection stops it."""
        try:
            self._adviser.close()
            self._warn_of_loss()
            super().close()
        finally:
            if self._lease:
                self._lease.close()

    def __exit__(self, kind: object, value: object, traceback: object) -> None:
        if kind is not None:  # The exception explains the rollback.
            self._warn_of_loss.detach()
        self.close()

    def __del__(self) -> None:
        self._collected = True
        # If a cursor is garbage-collected too, the cursor closes the connection.
        with suppress(RuntimeError):
            self.close()

    def _after_fork(self) -> None:
        if self._closed:
            return
        self._warn_of_loss.detach()
        self._adviser.close()
        forks.leak(vars(self).copy())
        for cursor in self._cursors:
            forks.leak(vars(cursor).copy())
            cursor._closed, cursor._results = True, None
        del self._conn
        self._closed, self._transaction.guard = True, _refuse_inherited


def _refuse_inherited() -> NoReturn:
    raise error(
        "08003",
        "the connection belongs to the parent process (SQLSTATE 08003). "
        "Hint: After a fork, call skein.connect() or the connection's adbc_clone().",
    )


def connect(
    address: str | Sequence[str] | os.PathLike[str] | None = None,
    *,
    path: str | os.PathLike[str] | Database | None = None,
    user: str | None = None,
    password: str | None = None,
    token: str | Callable[[], str] | None = None,
    tls: bool = False,
    tls_ca: str | os.PathLike[str] | None = None,
    insecure: bool = False,
    autocommit: bool = False,
    ddl_commits: bool = False,
    settings: Mapping[str, str] | None = None,
    connect_timeout: float = 10,
    db_kwargs: Mapping[str, str] | None = None,
) -> Connection:
    """Connect to the first of some gateways that answers, or open a data directory.

    Args:
        address: host, host:port, or a grpc:// or grpc+tls:// URI. Several are a list, or
            are separated by commas. The default is SKEIN_ADDR, or else 127.0.0.1:8815.
            A Path, ":memory:" and a text that begins with ".", "/" or "~" are a path.
        path: A data directory, which is created if it is missing, or ":memory:" for a new
            temporary database. Its private server runs until the last connection ends.
        user: Who logs in. The default is SKEIN_USER.
        password: The default is SKEIN_PASSWORD.
        token: A token of single sign-on, or a function that returns a current one. The
            connection calls that again before its login expires. Without user and token,
            the default is SKEIN_TOKEN, SKEIN_TOKEN_FILE or the login of `skein login`.
        tls: Encrypts the connection to an address without a scheme.
        tls_ca: A PEM file with the CA of the server's certificate. It implies tls.
        insecure: Lets a token go to another machine without TLS.
        autocommit: Commits each statement automatically.
        ddl_commits: Commits the open transaction before DDL that no transaction
            can undo, such as CREATE INDEX. Otherwise that is an error.
        settings: Session settings, such as {"search_path": "sales"}.
        connect_timeout: The seconds that one gateway has to answer.
        db_kwargs: Further options of the ADBC driver.

    If all gateways fail, the error has the SQLSTATE of the first refusal, or 08006
    if none has answered.
    """
    options = {DatabaseOptions.WITH_MAX_MSG_SIZE.value: str(_MAX_MESSAGE_BYTES)}
    if address is not None and path is not None:
        raise misuse(f"pass an address or a path, not both {address!r} and {path!r}")
    if isinstance(address, os.PathLike) or (
        isinstance(address, str) and address.startswith(PATH_PREFIXES)
    ):
        address, path = None, address
    if path is not None:
        login = {"user": user, "password": password, "tls": tls, "tls_ca": tls_ca}
        login["token"] = token is not None
        if given := [name for name, value in login.items() if value]:
            raise misuse(
                f"an embedded server has no login and no TLS. Remove {', '.join(given)}."
            )
        options.update(db_kwargs or {})
        session = _Session(options, dict(settings or {}), connect_timeout, ddl_commits)
        connection = session.open(
            path.lease() if isinstance(path, Database) else Lease.acquire(resolve(path))
        )
        connection.autocommit = autocommit
        return connection
    # A URL hides only its password.
    if token is None and not user and signon.is_token(password):
        token, password = password, None
    if token is not None and (user or password):
        raise misuse("pass a token, or a user and a password, not both")
    source = None if token is None else signon.source_of(token)
    by_driver = any(k == "username" or "authorization" in k for k in db_kwargs or ())
    if source is None and not user and not by_driver:
        source = signon.from_environment()
    if source is None and (user := user or os.environ.get("SKEIN_USER")):
        options["username"] = user
        options["password"] = password or os.environ.get("SKEIN_PASSWORD", "")
    if tls_ca is not None:
        options[_ROOT_CERTS] = Path(tls_ca).read_text()
    options.update(db_kwargs or {})
    session = _Session(
        options, dict(settings or {}), connect_timeout, ddl_commits, source
    )
    anonymous = not (source or user or by_driver)
    gateways = _gateways(address, tls or tls_ca is not None, anonymous)
    sends_token = source is not None or signon.is_token(options.get("password"))
    for uri, _ in gateways:
        if sends_token and not insecure and not signon.is_private(uri):
            raise misuse(
                f"the token would go to {uri} unencrypted. Pass tls=True, or "
                "insecure=True where the network is to be trusted."
            )
    failures = []
    refusal = None
    for uri, stored in gateways:
        try:
            chosen = session.with_login(stored, uri, tls_ca) if stored else session
            connection = chosen.open(uri)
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
    elif isinstance(address, str) and address and not set(address) & set(":,"):
        reasons += (
            f". Hint: To open a local database, call skein.open({address!r}), "
            f"or pass path={address!r}."
        )
    raise error(
        CONNECTION_FAILURE,
        f"no gateway answers (SQLSTATE {CONNECTION_FAILURE}). {reasons}",
    )


def default_address() -> str:
    """Return the gateways of a connection that names none."""
    return os.environ.get("SKEIN_ADDR", "127.0.0.1")


def _gateways(
    address: str | Sequence[str] | None, tls: bool, anonymous: bool
) -> list[tuple[str, signon.Stored | None]]:
    """Return the URIs. If anonymous, each has its login of `skein login`, or None."""
    if address is None:
        address = default_address()
    gateways = []
    for one in address.split(",") if isinstance(address, str) else address:
        scheme, _, host = one.strip().removesuffix("/").rpartition("://")
        if scheme not in ("", "skein", "grpc", "grpc+tcp", "grpc+tls") or not host:
            raise misuse(
                f"{one!r} is not host:port, grpc://host:port or grpc+tls://host:port"
            )
        if ":" not in host.rpartition("]")[2]:
            host = f"{host}:{_DEFAULT_PORT}"
        stored = signon.Stored.find(host) if anonymous else None
        encrypted = tls or scheme == "grpc+tls"
        if stored and not scheme.startswith("grpc"):
            encrypted |= stored.tls
        uri = f"grpc+{'tls' if encrypted else 'tcp'}://{host}"
        gateways.append((uri, stored if stored and stored.tls == encrypted else None))
    return gateways


@dataclass
class _Session:
    """The arguments of connect() that apply to each session."""

    options: Mapping[str, str] = field(repr=False)
    settings: Mapping[str, str]
    timeout: float
    ddl_commits: bool
    source: signon.Source | None = field(default=None, repr=False)

    def with_login(
        self, stored: signon.Stored, uri: str, tls_ca: str | os.PathLike[str] | None
    ) -> "_Session":
        """Return the arguments for a gateway that has a login of `skein login`."""
        options = dict(self.options)
        if stored.tls_ca and _ROOT_CERTS not in options:
            options[_ROOT_CERTS] = Path(stored.tls_ca).read_text()
        return replace(self, options=options, source=stored.source(uri, tls_ca))

    def open(self, target: str | Lease) -> Connection:
        """Connect to a URI or a lease, and set the session up within the timeout."""
        uri = target.uri if isinstance(target, Lease) else target
        limits = [
            DatabaseOptions.TIMEOUT_FETCH.value,
            DatabaseOptions.TIMEOUT_QUERY.value,
            DatabaseOptions.TIMEOUT_UPDATE.value,
        ]
        bounded = dict.fromkeys([*limits, _TIMEOUT_CONNECT], str(self.timeout))
        token = self.source() if self.source else ""
        with ExitStack() as on_failure, translated():
            if isinstance(target, Lease):
                on_failure.callback(target.close)
            options = {**self.options, **bounded}
            if token:
                options[_AUTHORIZATION] = f"Bearer {token}"
                options[DatabaseOptions.WITH_COOKIE_MIDDLEWARE.value] = "true"
            db = AdbcDatabase(driver=forks.driver(), uri=uri, **options)
            on_failure.callback(db.close)
            connection = Connection(db, AdbcConnection(db), self, target)
            on_failure.callback(connection.close)
            connection._set_up()
            if self.source and token:
                renewal = signon.Renewal(connection.adbc_connection, self.source, token)
                connection._transaction.guard = renewal.watched
            connection.adbc_connection.set_options(
                **{k: self.options.get(k, "0") for k in limits}
            )
            on_failure.pop_all()
        return connection


def _set_statement(name: str, value: str) -> str:
    values = [v.strip() for v in value.split(",")] if name == "search_path" else [value]
    quoted_name = ".".join('"' + p.replace('"', '""') + '"' for p in name.split("."))
    quoted = ", ".join("'" + v.replace("'", "''") + "'" for v in values)
    return f"SET {quoted_name} = {quoted}"

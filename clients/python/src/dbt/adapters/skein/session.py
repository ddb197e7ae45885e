"""The connection handle that dbt runs its statements on."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import timedelta
from itertools import islice
from typing import Any
from uuid import UUID

import pyarrow as pa

import skein

_NOT_IN_TRANSACTION = "25001"
_TYPE_NAME = b"ARROW:FLIGHT:SQL:TYPE_NAME"

Row = tuple[Any, ...]


class Session:
    """A connection whose statements autocommit, except after begin()."""

    def __init__(self, connection: skein.Connection) -> None:
        self._connection = connection
        self._in_transaction = False
        self._atomic = False
        self._running: skein.Cursor | None = None
        self._cancelled = False

    def cursor(self) -> "Cursor":
        """Return a new cursor."""
        return Cursor(self)

    def begin(self) -> None:
        """Begin a transaction."""
        self._send("BEGIN")
        self._in_transaction = True

    def commit(self) -> None:
        """Commit the transaction, if there is one."""
        if self._in_transaction:
            self._send("COMMIT")
            self._in_transaction = False

    def rollback(self) -> None:
        """Roll back the transaction, if there is one."""
        if self._in_transaction:
            self._in_transaction = False
            self._connection.execute("ROLLBACK").close()

    def close(self) -> None:
        """End the session, which drops its temporary tables."""
        self._connection.close()

    def cancel(self) -> None:
        """Stop the running statement from another thread, and refuse further ones."""
        self._cancelled = True
        if cursor := self._running:
            with suppress(skein.Error):  # The statement has just ended.
                cursor.adbc_cancel()

    @contextmanager
    def atomic(self) -> Iterator[None]:
        """Make a non-transactional request fail instead of committing."""
        self.begin()  # A hook may have ended the transaction with its own COMMIT.
        self._atomic = True
        try:
            yield
        finally:
            self._atomic = False

    def run(self, sql: str, parameters: Any = None) -> tuple[pa.Table, int]:
        """Return the rows and the row count of a request.

        A non-transactional request, such as ANALYZE or CREATE SCHEMA, commits
        the open transaction and runs before the next one begins.
        """
        if self._atomic or not self._in_transaction:
            return self._send(sql, parameters)
        is_script = ";" in sql.rstrip("; \t\r\n")
        if is_script:  # Its first statements must not take effect twice.
            self._send("SAVEPOINT dbt_request")
        try:
            return self._send(sql, parameters)
        except skein.Error as refusal:
            if refusal.sqlstate != _NOT_IN_TRANSACTION:
                raise
        if is_script:
            self._send("ROLLBACK TO dbt_request")
        self.commit()
        result = self._send(sql, parameters)
        self.begin()
        return result

    def ingest(self, schema: str, table: str, rows: pa.Table) -> int:
        """Append rows to a table, and count them."""
        with self._statement() as cursor:
            return cursor.adbc_ingest(table, rows, "append", db_schema_name=schema)

    def _send(self, sql: str, parameters: Any = None) -> tuple[pa.Table, int]:
        # A query runs while it is fetched, so dbt would miss its effects and errors.
        with self._statement() as cursor:
            rows = cursor.execute(sql, parameters).fetch_arrow_table()
            return rows, rows.num_rows if rows.num_columns else cursor.rowcount

    @contextmanager
    def _statement(self) -> Iterator[skein.Cursor]:
        with self._connection.cursor() as cursor:
            self._running = cursor
            try:
                if self._cancelled:
                    raise InterruptedError("the statement was cancelled")
                yield cursor
            finally:
                self._running = None


class Cursor:
    """A DB-API cursor over a fetched result. Its type codes are SQL type names."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._rows: Iterator[Row] = iter(())
        self.description: list[Row] | None = None
        self.rowcount = -1

    def execute(self, sql: str, parameters: Any = None) -> None:
        """Run a request. Parameters are written ?."""
        table, self.rowcount = self._session.run(sql, parameters)
        types = [field.metadata[_TYPE_NAME].decode() for field in table.schema]
        self.description = list(zip(table.column_names, types, strict=True)) or None
        self._rows = zip(*map(_values, table.columns, types), strict=True)

    def fetchone(self) -> Row | None:
        """Return the next row, or None."""
        return next(self._rows, None)

    def fetchmany(self, size: int) -> list[Row]:
        """Return up to size rows."""
        return list(islice(self._rows, size))

    def fetchall(self) -> list[Row]:
        """Return the remaining rows."""
        return list(self._rows)


def _values(column: pa.ChunkedArray, type_name: str) -> Iterator[Any]:
    """Yield the Python values that macros expect of a PostgreSQL driver."""
    if pa.types.is_timestamp(column.type):
        column = column.cast(pa.timestamp("us", column.type.tz), safe=False)
    for value in column.to_pylist():
        if value is not None and type_name == "uuid":
            value = str(UUID(bytes=value))
        elif value is not None and type_name == "interval":
            days = 30 * value.months + value.days
            value = timedelta(days, microseconds=value.nanoseconds // 1000)
        yield value

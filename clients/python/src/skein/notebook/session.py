"""The object that open() returns."""

from __future__ import annotations

import weakref
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any, TypeVar, cast

from adbc_driver_manager import Error, dbapi

from ..connection import Connection
from ..frames import called_by_frames
from ..values import Row
from . import advice, files
from .appending import append
from .exceptions import refusal
from .hidden import HiddenTables
from .marimo import CellCursor, called_by_marimo
from .query import Query
from .references import frame_of
from .result import Result, select_from
from .rows import Fetching, Rows
from .runner import Runner
from .tokens import sql_name
from .types import describe

T = TypeVar("T")


class Session(Fetching):
    """A connection that commits each statement, with the methods of DuckDB's."""

    # polars reads Arrow batches only from classes whose module looks like ADBC's.
    __module__ = "adbc_driver_skein"

    def __init__(self, connection: Connection, progress: bool) -> None:
        self._connection = connection
        self._runner = Runner(connection, progress)
        self._hidden = HiddenTables(self._runner)
        self._closed = False
        self._last: Rows | None = None
        self._cursors: weakref.WeakSet[Session] = weakref.WeakSet()

    def sql(self, query: str, params: Any = None) -> Result:
        """Check a query, and return a result that runs it. Other statements run at once.

        Args:
            query: One or more statements. A name that no table has may be a variable with
                a frame or a result.
            params: A list for ? and $1 in the last statement, or a dict for $name.
        """
        return self._script(query, params, self._result)

    query = from_query = sql

    def _result(self, query: Query) -> Result:
        return Result(self._runner, query, self._hidden)

    def _script(self, sql: str, values: Any, finish: Callable[[Query], T]) -> T:
        def checked(last: Query) -> T:
            # The earlier statements may have created the table that a frame hides.
            self._hidden.warn(sql)
            return finish(last)

        return self._runner.script(sql, values, checked)

    def _run(self, sql: str, values: Any) -> Rows:
        return self._script(sql, values, self._runner.run)

    def execute(
        self, query: str, parameters: Any = None, *, params: Any = None
    ) -> Session:
        """Run statements as in sql(), but at once. Fetch the last rows from the session."""
        if parameters is not None and params is not None:
            raise TypeError("pass parameters or params, not both")
        self._last = None
        values = params if parameters is None else parameters
        self._last = self._run(query, values)
        return self

    def executemany(self, query: str, parameters: Any) -> Session:
        """Run a statement once for each list or dict of parameters, all or none."""
        self._last = None
        self._last = self._runner.run_many(query, parameters)
        self._hidden.warn(query)
        return self

    def _rows(self, to_end: bool) -> Rows:
        if self._last is None:
            raise refusal(
                "24000", "there is no result to fetch", "Call execute() first."
            )
        return self._last

    @property
    def description(self) -> list[Row] | None:
        """The columns of the last execute(), or None if it has none."""
        return describe(self._last.schema) if self._last else None

    @property
    def rowcount(self) -> int:
        """The number of rows that the last execute() has changed, or -1."""
        return self._last.changed if self._last else -1

    def complete(self) -> None:
        """Run the last execute() to its end, and discard its rows."""
        for _ in self._last.reader() if self._last else ():
            pass

    def abort(self) -> None:
        """Discard the rest of the last execute()."""
        self._last = None

    def interrupt(self) -> None:
        """Cancel the running statement, from another thread."""
        self._runner.interrupt()

    def begin(self) -> Session:
        """Begin a transaction, which lasts until commit() or rollback()."""
        return self.execute("BEGIN")

    def commit(self) -> Session:
        """Commit the transaction, if there is one."""
        if not (called_by_frames() or called_by_marimo()):
            self._runner.tidy()
            self._runner.call(self._connection.commit)
        return self

    def rollback(self) -> Session:
        """Roll back the transaction, if there is one."""
        if not called_by_frames():
            self._runner.call(self._connection.rollback)
        return self

    def cursor(self) -> Session:
        """Open another session on the database, as for a thread. It closes with this one."""
        if called_by_frames():  # They expect ADBC's cursor, in this session.
            self._runner.hand_over()
            return cast(Session, self._connection.cursor())
        if self._closed:
            raise refusal("08003", "the session is closed", "Call skein.open() again.")
        if called_by_marimo():
            return cast(Session, CellCursor(self._run))
        other = Session(self._connection.adbc_clone(), self._runner.progress.enabled)
        self._cursors.add(other)
        return other

    duplicate = cursor

    def register(self, view_name: str, python_object: Any) -> Session:
        """Copy a frame or a result into a temporary table."""
        self._runner.register(view_name, frame_of(python_object))
        self._hidden.add(view_name)
        return self

    def unregister(self, view_name: str) -> Session:
        """Drop the table of register(). Other names are ignored."""
        self._runner.unregister(view_name)
        self._hidden.discard(view_name)
        return self

    def append(self, table_name: str, df: Any, *, by_name: bool = False) -> Session:
        """Insert the rows of a frame. Its columns are matched by position or by name.

        A frame with fewer columns than the table is matched by name, if the table has
        all its names.
        """
        table = sql_name(table_name)
        self._hidden.warn(f"INSERT INTO {table}")
        append(self._runner, table, frame_of(df), by_name)
        return self

    def table(self, table_name: str) -> Result:
        """Return the rows of a table or a view."""
        return self.sql(f"SELECT * FROM {sql_name(table_name)}")

    view = table

    def from_df(self, df: Any) -> Result:
        """Return the rows of a frame of pandas or polars, or of Arrow data."""
        return self._result(select_from(frame_of(df)))

    from_arrow = from_df

    def read_csv(self, /, path: Any, **options: Any) -> Result:
        """Return the rows of CSV files, with the options of SQL's read_csv."""
        return self.sql(files.read_query("read_csv", path, options))

    def read_parquet(self, /, path: Any, **options: Any) -> Result:
        """Return the rows of Parquet files, with the options of SQL's read_parquet."""
        return self.sql(files.read_query("read_parquet", path, options))

    def read_json(self, /, path: Any, **options: Any) -> Result:
        """Return the rows of JSON files, with the options of SQL's read_json."""
        return self.sql(files.read_query("read_json", path, options))

    from_csv_auto, from_parquet = read_csv, read_parquet

    def close(self) -> None:
        """End the session and its cursors. An open transaction is rolled back."""
        self._last, self._closed = None, True
        for cursor in list(self._cursors):
            cursor.close()
        self._connection.close()

    def __enter__(self) -> Session:  # noqa: PYI034
        return self

    def __exit__(self, *failure: object) -> None:
        self.close()

    def __del__(self) -> None:
        # Results keep the connection open, but nothing could end its transaction. The
        # locks would block the session of a cell that is run again.
        if not self._connection._closed and self._connection.in_transaction:
            self._last = None
            self._connection._transaction.warn_of_loss()
            with suppress(Error):
                self._connection.rollback()

    def __repr__(self) -> str:
        lease = self._connection._lease
        return f"<skein.Session on {lease.path if lease else self._connection._target}>"

    if not TYPE_CHECKING:

        def __getattr__(self, name: str) -> Any:
            if not name.startswith("adbc_"):
                raise advice.missing("a session", name)
            self._runner.hand_over()
            return getattr(self._connection, name)


# pandas and polars test for this class.
dbapi.Connection.register(Session)

"""The cursor: ADBC's, within the connection's transaction and with typed errors."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from itertools import islice
from typing import TYPE_CHECKING, Any, Literal, TypeVar, cast
from urllib.parse import quote

import pyarrow as pa
from adbc_driver_manager import AdbcStatement, ArrowArrayStreamHandle, dbapi
from adbc_driver_manager._lib import _blocking_call

from . import interrupts, notices, text_dates
from .batches import reader_of
from .categories import pandas_frame, polars_frame, restored
from .error_text import follows_other_statements, is_outdated_plan
from .errors import driver_text
from .frames import called_by_frames, checked
from .infinity import finite, python_value, python_values
from .parameters import parameter_batches, parameter_sets
from .to_sql import DELETE, DROP, Clearing, calling_to_sql, pandas_call

if TYPE_CHECKING:
    import pandas
    import polars

    from .connection import Connection

T = TypeVar("T")

_WORKING_DIRECTORY = "adbc.flight.sql.rpc.call_header.skein-working-directory"


def _widened(field: pa.Field) -> pa.Field:
    """Restore a field's large type, if the server has marked it as narrowed."""
    if b"skein.large" not in (field.metadata or ()):
        return field
    return field.with_type(
        pa.large_string() if field.type == pa.string() else pa.large_binary()
    )


def _is_arrow(data: Any) -> bool:
    return (
        hasattr(data, "__arrow_c_array__")
        or hasattr(data, "__arrow_c_stream__")
        or type(data).__name__ in ("PyCapsule", "ArrowArrayStreamHandle")
    )


def _bindable(data: Any) -> Any:
    """Return a batch without rows as a stream. The driver would bind nothing for it."""
    if isinstance(data, pa.RecordBatch) and not data.num_rows:
        return data.schema.empty_table()
    return data


def _pandas_converts() -> bool:
    """Tell whether pandas is reading a result that will not keep its Arrow types."""
    calls = (pandas_call("ADBCDatabase", m) for m in ("read_query", "read_table"))
    return any(call and call.f_locals["dtype_backend"] != "pyarrow" for call in calls)


class Cursor(dbapi.Cursor):
    """A cursor of a Skein connection."""

    _conn: Connection

    def _watched(self) -> AbstractContextManager[None]:
        return self._conn._transaction.watched()

    # Whether the parameters that were sent last have dates such as 03/04/2024.
    _sent_dates = False

    def _statement(self, run: Callable[[], T], sql: object = None) -> T:
        """Run a statement. It is prepared again after an error or a change of its columns."""

        def attempt() -> T:
            try:
                with self._watched():
                    return run()
            except BaseException:
                self._last_query, self._sent_dates = None, False
                raise

        reused = self._last_query is not None
        with self._conn._adviser.statement(sql):
            try:
                return self._conn._transaction.run(attempt, sql)
            except dbapi.NotSupportedError as error:
                is_outdated = reused and is_outdated_plan(error)
                if not is_outdated or follows_other_statements(error):
                    raise
                return self._conn._transaction.run(attempt, sql)

    def _prepare_again_for_stream(self, parameters: Any) -> None:
        """Keep _statement from a second attempt, which would find a stream empty."""
        if not isinstance(parameters, pa.Table | pa.RecordBatch | None):
            self._last_query = None

    def execute(self, operation: bytes | str, parameters: Any = None) -> Cursor:
        """Run a statement. Parameters are written ? or $1."""
        self._conn._clearing = None
        operation = driver_text(operation)
        clears = isinstance(operation, str) and operation.startswith((DROP, DELETE))
        if clears and (call := calling_to_sql()):
            self._conn._clearing = Clearing(call, str(operation))
            return self
        execute = super().execute
        self._with_parameters(execute, operation, parameters, operation)
        schema = self._result_schema()
        notices.warn(schema)
        sent_dates, self._sent_dates = self._sent_dates, False
        if sent_dates and not schema.names:
            notices.warn(self._next_schema())
        return self

    def _next_schema(self) -> pa.Schema:
        """Run a query for its schema, which has the notices of the last ingest or update."""
        with self._conn.cursor() as cursor:
            dbapi.Cursor.execute(cursor, "SELECT 1")
            schema = cursor._result_schema()
            cursor.fetchall()
        return schema

    def _result_schema(self) -> pa.Schema:
        """Return the schema of an unread result. Its stream stays free for fetch_arrow()."""
        results: Any = self._results
        with self._watched():
            return pa.Schema._import_from_c_capsule(
                results._handle.__arrow_c_schema__()
            )

    def _update_schema(self) -> pa.Schema:
        """Return the parameter schema, which has the notices of a prepared update."""
        try:
            handle = self._stmt.get_parameter_schema()
        except dbapi.NotSupportedError:  # The parameter types are undetermined.
            return pa.schema([])
        schema = pa.Schema._import_from_c(handle.address)
        if notices.KEY in (schema.metadata or ()):
            self._last_query = None  # The files may differ the next time.
        return schema

    def _update_schemas(self) -> list[pa.Schema]:
        """Return the schemas with all notices of the prepared update that has just run."""
        prepared = self._update_schema()
        sent_dates, self._sent_dates = self._sent_dates, False
        if sent_dates or notices.KEY in (prepared.metadata or ()):
            return [prepared, self._next_schema()]
        return [prepared]

    def _with_parameters(
        self,
        call: Callable[[bytes | str, Any], T],
        operation: bytes | str,
        parameters: Any,
        sql: object = None,
    ) -> T:
        """Make a call with one set of parameters. sql is the text that it runs."""
        if parameters is None or _is_arrow(parameters):
            self._prepare_again_for_stream(parameters)
            return self._statement(lambda: call(operation, _bindable(parameters)), sql)
        sets = parameter_sets([parameters])

        def run() -> T:
            return call(
                operation, self._batches(operation, sets)[0] if sets[0] else None
            )

        return self._statement(run, sql)

    def _batches(
        self, operation: bytes | str, sets: Sequence[Sequence[Any]]
    ) -> list[pa.RecordBatch]:
        """Prepare a statement, and convert parameter sets for it."""
        self._clear()
        declared = super().adbc_prepare(operation)
        batches = list(parameter_batches(sets, declared))
        self._sent_dates = text_dates.in_parameters(batches, declared)
        return batches

    def executemany(self, operation: bytes | str, seq_of_parameters: Any) -> None:
        """Run a statement once for each set of parameters, all or none."""
        operation = driver_text(operation)
        executemany, given = super().executemany, seq_of_parameters
        if given is None or _is_arrow(given):
            self._prepare_again_for_stream(given)
            self._statement(lambda: executemany(operation, _bindable(given)), operation)
            for schema in self._update_schemas():
                notices.warn(schema)
            return
        sets = parameter_sets(given)
        transaction = self._conn._transaction
        schemas: list[pa.Schema] = []

        def run() -> None:
            self._clear()
            # A batch without columns cannot say how many rows it has.
            batches = (
                self._batches(operation, sets) if any(sets) else [None] * len(sets)
            )
            count = 0
            with transaction.atomic() if len(batches) > 1 else nullcontext():
                for batch in batches:
                    executemany(operation, None if batch is None else reader_of(batch))
                    count += self._rowcount
                schemas[:] = self._update_schemas() if sets else []
            self._rowcount = count

        self._statement(run, operation if sets else None)
        for schema in schemas:
            notices.warn(schema)

    def executescript(self, operation: str) -> None:
        """Commit, and then run several statements that each autocommit."""
        operation = driver_text(operation)
        self._last_query = None
        try:
            with (
                self._conn._adviser.statement(operation),
                self._conn._transaction.script(operation),
                self._watched(),
            ):  # Only the reply to a query has notices.
                rows = super().execute(operation).fetch_record_batch()
                schema = rows.schema
                for _ in rows:
                    pass
        finally:
            self._last_query = None
            self._clear()
        notices.warn(schema)

    def adbc_ingest(
        self,
        table_name: str,
        data: Any,
        mode: Literal["append", "create", "replace", "create_append"] = "create",
        *,
        catalog_name: str | None = None,
        db_schema_name: str | None = None,
        temporary: bool = False,
    ) -> int:
        """Load a frame or a stream of any size, also an empty one, and count its rows."""
        held, self._conn._clearing = self._conn._clearing, None
        table_name = driver_text(table_name)
        catalog_name = driver_text(catalog_name)
        db_schema_name = driver_text(db_schema_name)
        call = calling_to_sql()
        clearing = held.statement if held and held.call is call else ""
        if clearing.startswith(DROP):
            mode, clearing = "replace", ""
        elif (
            call and mode == "append"
        ):  # pandas may have found the table in another schema.
            mode = "create_append"
        elif call and self._conn._preserves_names():
            # pandas misses a table whose name differs in case.
            if call.f_locals["if_exists"] == "replace":
                mode = "replace"
            elif call.f_locals["if_exists"] == "append":
                mode = "create_append"
        data = checked(data, call.f_locals.get("frame") if call else data)
        by_frames = called_by_frames()
        appends = mode.endswith("append")
        is_table = isinstance(data, pa.Table)
        dated = text_dates.dated_columns(data) if appends and is_table else []
        data = text_dates.with_examples(data, dated)
        with (
            self._conn._adviser.statement(None, ingest=True),
            self._conn._transaction.ingest(clearing, by_frames),
            self._watched(),
        ):
            self._rowcount = super().adbc_ingest(
                table_name,
                reader_of(data),
                mode,
                catalog_name=catalog_name,
                db_schema_name=db_schema_name,
                temporary=temporary,
            )
            may_guess = dated or (appends and not is_table)
            schema = self._next_schema() if may_guess else pa.schema([])
        notices.warn(schema)
        return self._rowcount

    def adbc_execute_partitions(
        self, operation: bytes | str, parameters: Any = None
    ) -> tuple[list[bytes], pa.Schema]:
        """Plan a query whose parts adbc_read_partition reads."""
        operation = driver_text(operation)
        partitions = super().adbc_execute_partitions
        parts, schema = self._with_parameters(
            partitions, operation, parameters, operation
        )
        notices.warn(schema)
        return parts, schema

    def adbc_execute_schema(
        self, operation: bytes | str, parameters: Any = None
    ) -> pa.Schema:
        """Return the columns of a query without running it."""
        operation = driver_text(operation)
        schema = super().adbc_execute_schema
        return self._with_parameters(schema, operation, parameters)

    def adbc_prepare(self, operation: bytes | str) -> pa.Schema | None:
        """Prepare a statement, and return the types of its parameters."""
        operation = driver_text(operation)
        with self._watched():
            return super().adbc_prepare(operation)

    def close(self) -> None:
        """Close the cursor, even if the server is unreachable."""
        with suppress(dbapi.Error):  # The server drops unused statements by itself.
            super().close()
        self._closed = True

    def __del__(self) -> None:
        """Close without a warning, because connection.execute().fetchall() is usual."""
        if not self._closed:
            self.close()
            if self._conn._collected:
                self._conn.__del__()

    @property
    def description(self) -> list[tuple[Any, ...]] | None:
        """Describe the columns, or return None for a statement that has no rows."""
        with self._watched():
            return super().description or None

    def _next_row(self) -> tuple[Any, ...] | None:
        try:
            return super().fetchone()
        except OverflowError:  # ADBC has stopped at a row that may hold an infinity.
            rows: Any = self._results
            row = tuple(
                python_value(c[rows._next_row]) for c in rows._current_batch.columns
            )
            rows._next_row += 1
            rows.rownumber += 1
            return row

    def fetchone(self) -> tuple[Any, ...] | None:
        """Return the next row, or None."""
        with self._watched():
            return self._next_row()

    def fetchmany(self, size: int | None = None) -> list[tuple[Any, ...]]:
        """Return up to size rows."""
        with self._watched():
            size = self.arraysize if size is None else max(size, 0)
            return list(islice(iter(self._next_row, None), size))

    def fetchall(self) -> list[tuple[Any, ...]]:
        """Return the remaining rows."""
        found = []
        with self._watched():
            # ADBC loads a batch for its first row. The others are converted by column.
            for first in iter(self._next_row, None):
                found.append(first)
                rows: Any = self._results
                rest = rows._current_batch.slice(rows._next_row)
                if rest.num_columns:
                    found.extend(zip(*map(python_values, rest.columns), strict=True))
                    rows._next_row += len(rest)
                    rows.rownumber += len(rest)
        return found

    def fetch_arrow_table(self) -> pa.Table:
        """Return the rows as an Arrow table."""
        with self._watched():
            table = super().fetch_arrow_table()
        for i, field in enumerate(map(_widened, table.schema)):
            if field.type != table[i].type:
                table = table.set_column(i, field, table[i].cast(field.type))
        table = restored(table)
        return finite(table) if _pandas_converts() else table

    def fetch_record_batch(self) -> pa.RecordBatchReader:
        """Return the rows as a stream of Arrow batches."""
        with self._watched():
            reader = super().fetch_record_batch()
        schema = pa.schema(map(_widened, reader.schema), reader.schema.metadata)
        return reader if schema == reader.schema else reader.cast(schema)

    def fetch_df(self) -> pandas.DataFrame:
        """Return the rows as a pandas frame."""
        with self._watched():
            return pandas_frame(finite(restored(super().fetch_arrow_table())))

    def fetch_polars(self) -> polars.DataFrame:
        """Return the rows as a polars frame."""
        return polars_frame(self.fetch_arrow_table())

    # DuckDB's names.
    df = fetchdf = fetch_df
    pl = fetch_polars


class EmbeddedCursor(Cursor):
    """A cursor whose statements follow the current directory, and stop at Ctrl-C."""

    def __init__(
        self, conn: Connection, options: Mapping[str, Any] | None, **others: Any
    ) -> None:
        super().__init__(conn, options, **others)
        self._driver_statement = self._stmt
        self._stmt = cast(AdbcStatement, interrupts.Statement(self._stmt))
        self._directory = ""

    @property
    def adbc_statement(self) -> AdbcStatement:
        """The driver's statement."""
        return self._driver_statement

    def __del__(self) -> None:
        try:
            super().__del__()
        except KeyboardInterrupt:  # Python would discard it, and a loop would continue.
            interrupts.defer()
            super().__del__()

    def _follow_directory(self) -> None:
        """Tell the server where relative file names start."""
        try:
            directory = os.getcwd()
        except OSError:  # The directory is gone, so relative names must fail.
            directory = ""
        if directory != self._directory:
            # The driver appends a value, and deletes all for an empty one.
            for value in ("", quote(os.fsencode(directory))):
                self._stmt.set_options(**{_WORKING_DIRECTORY: value})
            self._directory, self._last_query = directory, None

    def _prepare_execute(self, operation: Any, parameters: Any = None) -> None:
        self._follow_directory()
        super()._prepare_execute(operation, parameters)

    def _statement(self, run: Callable[[], T], sql: object = None) -> T:
        with self._watched():  # The driver's executemany() prepares by itself.
            self._follow_directory()
        return super()._statement(run, sql)

    def fetch_record_batch(self) -> pa.RecordBatchReader:
        """Return the rows as a stream of Arrow batches, which keeps the cursor open."""
        reader = super().fetch_record_batch()

        def batches() -> Iterator[pa.RecordBatch]:
            while True:
                with self._watched():
                    batch: Any = _blocking_call(
                        next, (reader, None), {}, self._stmt.cancel
                    )
                if batch is None:
                    return
                yield batch

        return pa.RecordBatchReader.from_batches(reader.schema, batches())

    def fetch_arrow(self) -> ArrowArrayStreamHandle:
        """Return the rows as a stream of Arrow's C interface."""
        # polars would turn KeyboardInterrupt into an error of its own.
        if called_by_frames():
            reader = self.fetch_arrow_table().to_reader()
        else:
            reader = self.fetch_record_batch()
        handle = ArrowArrayStreamHandle()
        reader._export_to_c(handle.address)
        return handle

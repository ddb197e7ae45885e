"""The cursor: ADBC's, within the connection's transaction and with typed errors."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Literal, TypeVar

import pyarrow as pa
from adbc_driver_manager import dbapi

from .batches import reader_of
from .errors import translated

if TYPE_CHECKING:
    import pandas
    import polars

    from .connection import Connection

T = TypeVar("T")


def _widened(field: pa.Field) -> pa.Field:
    """Give a field its large type back, if the server has marked it as narrowed."""
    if b"skein.large" not in (field.metadata or ()):
        return field
    return field.with_type(
        pa.large_string() if field.type == pa.string() else pa.large_binary()
    )


class Cursor(dbapi.Cursor):
    """A cursor of a Skein connection."""

    _conn: Connection

    def _statement(self, run: Callable[[], T]) -> T:
        """Run a statement. It is prepared anew after an error or a change of its columns."""

        def attempt() -> T:
            try:
                with translated():
                    return run()
            except BaseException:
                self._last_query = None
                raise

        reused = self._last_query is not None
        try:
            return self._conn._transaction.run(attempt)
        except dbapi.NotSupportedError as error:
            if not reused or "cached plan must not change" not in str(error):
                raise
            return self._conn._transaction.run(attempt)

    def execute(self, operation: bytes | str, parameters: Any = None) -> Cursor:
        """Run a statement. Parameters are written ? or $1."""
        execute = super().execute
        return self._statement(lambda: execute(operation, parameters))

    def executemany(self, operation: bytes | str, seq_of_parameters: Any) -> None:
        """Run a statement once for each set of parameters, all or none."""
        executemany = super().executemany
        self._statement(lambda: executemany(operation, seq_of_parameters))

    def executescript(self, operation: str) -> None:
        """Commit, and then run several statements that each commit by themselves."""
        self._conn.commit()
        with translated():
            super().executescript(operation)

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
        with self._conn._transaction.ingest(), translated():
            self._rowcount = super().adbc_ingest(
                table_name,
                reader_of(data),
                mode,
                catalog_name=catalog_name,
                db_schema_name=db_schema_name,
                temporary=temporary,
            )
        return self._rowcount

    def adbc_execute_partitions(
        self, operation: bytes | str, parameters: Any = None
    ) -> tuple[list[bytes], pa.Schema]:
        """Plan a query whose parts adbc_read_partition reads."""
        partitions = super().adbc_execute_partitions
        return self._statement(lambda: partitions(operation, parameters))

    def adbc_execute_schema(
        self, operation: bytes | str, parameters: Any = None
    ) -> pa.Schema:
        """Return the columns of a query without running it."""
        schema = super().adbc_execute_schema
        return self._statement(lambda: schema(operation, parameters))

    @property
    def description(self) -> list[tuple[Any, ...]] | None:
        """Describe the columns, or return None for a statement that has no rows."""
        with translated():
            return super().description or None

    def fetchone(self) -> tuple[Any, ...] | None:
        """Return the next row, or None."""
        with translated():
            return super().fetchone()

    def fetchmany(self, size: int | None = None) -> list[tuple[Any, ...]]:
        """Return up to size rows."""
        with translated():
            return super().fetchmany(size)

    def fetchall(self) -> list[tuple[Any, ...]]:
        """Return the remaining rows."""
        with translated():
            return super().fetchall()

    def fetch_arrow_table(self) -> pa.Table:
        """Return the rows as an Arrow table."""
        with translated():
            table = super().fetch_arrow_table()
        for i, field in enumerate(map(_widened, table.schema)):
            if field.type != table[i].type:
                table = table.set_column(i, field, table[i].cast(field.type))
        return table

    def fetch_record_batch(self) -> pa.RecordBatchReader:
        """Return the rows as a stream of Arrow batches."""
        with translated():
            reader = super().fetch_record_batch()
        schema = pa.schema(map(_widened, reader.schema), reader.schema.metadata)
        return reader if schema == reader.schema else reader.cast(schema)

    def fetch_df(self) -> pandas.DataFrame:
        """Return the rows as a pandas frame."""
        with translated():
            return super().fetch_df()

    def fetch_polars(self) -> polars.DataFrame:
        """Return the rows as a polars frame."""
        import polars

        return polars.DataFrame(self.fetch_arrow_table())

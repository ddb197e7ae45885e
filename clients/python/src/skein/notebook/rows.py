"""The rows of one execution, and the ways to fetch them."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from typing import TYPE_CHECKING, Any

import pyarrow as pa

from .. import forks
from ..categories import restored
from ..pandas_types import to_numpy, to_pandas, to_polars
from ..values import Row
from .exceptions import refusal
from .types import TYPE_NAME, to_rows
from .zones import localized

if TYPE_CHECKING:
    import pandas
    import polars

BATCH_ROWS = 1_000_000


class Rows:
    """A stream of batches that can be read in pieces of any size."""

    def __init__(
        self,
        schema: pa.Schema,
        batches: Iterator[pa.RecordBatch],
        waiting: Callable[[], AbstractContextManager[Any]] = nullcontext,
    ) -> None:
        self.schema = localized(schema)
        if self.schema != schema:
            batches = map(partial(_with_schema, self.schema), batches)
        self.changed = -1
        self._batches: Iterator[pa.RecordBatch] | None = batches
        self._waiting = waiting
        self._ready: deque[pa.RecordBatch] = deque()
        self._count = 0  # Of the rows that are ready.
        self._broken = False
        forks.track(self)

    def _after_fork(self) -> None:
        """Keep the batches. Their release would call the parent's driver, and may hang."""
        forks.leak(self)

    @classmethod
    def of(cls, table: pa.Table) -> Rows:
        """Return the rows of a table."""
        return cls(table.schema, iter(table.to_batches()))

    @classmethod
    def counting(cls, changed: int) -> Rows:
        """Return the result of a write, which is the number of its rows."""
        field = pa.field("Count", pa.int64(), metadata={TYPE_NAME: b"bigint"})
        rows = cls.of(pa.table([[changed]], schema=pa.schema([field])))
        rows.changed = changed
        return rows

    def load(self, rows: float = float("inf"), size: float = float("inf")) -> None:
        """Receive until that many rows are ready, or that many bytes have arrived."""
        if self._broken:  # The rest would look like a complete result.
            raise refusal(
                "24000", "an earlier fetch has failed", "Run the query again."
            )
        if self._batches is None or self._count >= rows:
            return
        batches, self._batches, self._broken = self._batches, None, True
        with self._waiting():
            for batch in batches:
                self._ready.append(batch)
                self._count += len(batch)
                size -= batch.get_total_buffer_size()
                if self._count >= rows or size <= 0:
                    self._batches = batches
                    break
        self._broken = False

    def take(self, rows: float = float("inf")) -> pa.Table:
        """Return the next rows. There are fewer only at the end."""
        self.load(rows)
        taken = []
        while self._ready and rows > 0:
            batch = self._ready.popleft()
            if len(batch) > rows:
                self._ready.appendleft(batch.slice(rows))
                batch = batch.slice(0, rows)
            taken.append(batch)
            rows -= len(batch)
            self._count -= len(batch)
        return pa.Table.from_batches(taken, self.schema)

    def tuples(self, rows: float = float("inf")) -> list[Row]:
        """Return the next rows as Python's values."""
        return [row for batch in self.take(rows).to_batches() for row in to_rows(batch)]

    def reader(self, size: int | None = None) -> pa.RecordBatchReader:
        """Return the rest in batches of a size, or as they arrive."""
        if size is not None and size < 1:
            raise ValueError(f"a batch has at least 1 row, not {size}")

        schema = restored(self.take(0), plain=True).schema

        def batches() -> Iterator[pa.RecordBatch]:
            self.load(1)
            while self._count:
                table = self.take(size or self._count)
                if schema != self.schema:
                    table = restored(table, plain=True)
                if schema != table.schema:
                    table = table.cast(schema)
                yield from (table.combine_chunks() if size else table).to_batches()
                self.load(1)

        return pa.RecordBatchReader.from_batches(schema, batches())


def _with_schema(schema: pa.Schema, batch: pa.RecordBatch) -> pa.RecordBatch:
    """Give a batch types that have the same layout as its own."""
    columns = [
        column if column.type == kind else column.view(kind)
        for column, kind in zip(batch.columns, schema.types, strict=True)
    ]
    return pa.RecordBatch.from_arrays(columns, schema=schema)


class Fetching(ABC):
    """The fetch methods, which sessions and results share."""

    @abstractmethod
    def _rows(self, to_end: bool) -> Rows:
        """Return the rows to fetch from. to_end says that the caller takes them all."""

    def fetchone(self) -> Row | None:
        """Return the next row, or None."""
        return next(iter(self.fetchmany(1)), None)

    def fetchmany(self, size: int = 1) -> list[Row]:
        """Return up to size rows."""
        return self._rows(False).tuples(size)

    def fetchall(self) -> list[Row]:
        """Return the rows that fetchone() and fetchmany() have not returned."""
        return self._rows(True).tuples()

    def _table(self) -> pa.Table:
        return self._rows(True).take()

    def to_arrow_table(self, batch_size: int | None = None) -> pa.Table:
        """Return an Arrow table."""
        if batch_size is None:
            return restored(self._table(), plain=True)
        return self.to_arrow_reader(batch_size).read_all()

    def to_arrow_reader(self, batch_size: int | None = None) -> pa.RecordBatchReader:
        """Return a stream of Arrow batches, for a result of any size."""
        return self._rows(True).reader(batch_size)

    def arrow(self, batch_size: int | None = None) -> pa.RecordBatchReader:
        """Return a stream of Arrow batches. Its read_all() returns a table."""
        return self.to_arrow_reader(batch_size)

    def fetch_record_batch(
        self, rows_per_batch: int = BATCH_ROWS
    ) -> pa.RecordBatchReader:
        """Return a stream of Arrow batches of one size."""
        return self.to_arrow_reader(rows_per_batch)

    def df(self, *, date_as_object: bool = False) -> pandas.DataFrame:
        """Return a pandas frame."""
        return _pandas(self._table(), date_as_object)

    def fetch_df_chunk(
        self, vectors_per_chunk: int = 1, *, date_as_object: bool = False
    ) -> pandas.DataFrame:
        """Return a pandas frame with the next rows, 2,048 for each vector."""
        return _pandas(self._rows(False).take(2048 * vectors_per_chunk), date_as_object)

    def pl(self, *, lazy: bool = False) -> polars.DataFrame | polars.LazyFrame:
        """Return a polars frame. A lazy one has fetched its rows too."""
        frame = to_polars(self._table())
        return frame.lazy() if lazy else frame

    def fetchnumpy(self) -> dict[str, Any]:
        """Return a NumPy array for each column. It is masked if the column has NULLs."""
        return to_numpy(self._table())

    fetchdf = fetch_df = to_df = df
    fetch_arrow_table = to_arrow_table
    fetch_arrow_reader = arrow


def _pandas(table: pa.Table, date_as_object: bool) -> pandas.DataFrame:
    frame = to_pandas(table)
    for name, field in zip(frame.columns, table.schema, strict=True):
        if date_as_object and pa.types.is_date(field.type):
            frame[name] = frame[name].dt.date
    return frame

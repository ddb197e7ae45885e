"""The cursor that an engine uses: it converts whole columns at a time."""

from collections.abc import Iterator, Sequence
from itertools import chain, islice
from typing import Any

from ..cursor import Cursor
from ..errors import translated
from ..values import Row, rows_of


class RowCursor:
    """Reads a result when its statement runs or, if it streams, as rows are fetched."""

    arraysize = 1

    def __init__(self, connection: Any, streams: bool) -> None:
        self.description: list[tuple[Any, ...]] | None = None
        self.rowcount = -1
        self._cursor: Cursor = connection.cursor()
        self.streams = streams
        self._rows: Iterator[Row] = iter(())

    def execute(self, statement: str, parameters: Sequence[Any] | None = None) -> None:
        cursor = self._cursor
        cursor.execute(statement, parameters or None)
        self.description, self.rowcount = cursor.description, cursor.rowcount
        if self.streams:
            batches = cursor.fetch_record_batch()
        else:
            batches = cursor.fetch_arrow_table().to_batches()
        self._rows = chain.from_iterable(map(rows_of, batches))

    def executemany(self, statement: str, sets: Sequence[Sequence[Any]]) -> None:
        self._cursor.executemany(statement, sets)
        self.description, self.rowcount = None, self._cursor.rowcount

    def fetchone(self) -> Row | None:
        with translated():
            return next(self._rows, None)

    def fetchmany(self, size: int | None = None) -> list[Row]:
        with translated():
            return list(islice(self._rows, self.arraysize if size is None else size))

    def fetchall(self) -> list[Row]:
        with translated():
            return list(self._rows)

    def close(self) -> None:
        self._rows = iter(())
        with translated():
            self._cursor.close()

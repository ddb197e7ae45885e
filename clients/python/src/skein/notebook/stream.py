"""The batches of a statement that is still running."""

import time
from collections.abc import Callable, Iterator

import pyarrow as pa
from adbc_driver_manager import Error

from ..cursor import Cursor
from .exceptions import refusal
from .variables import Frame, spooled

# The limits of what detach() receives.
KEPT_BYTES = 256 << 20
KEPT_SECONDS = 10


class Stream(Iterator[pa.RecordBatch]):
    """The result of a cursor, which is released after the last batch, or closed."""

    def __init__(
        self, cursor: Cursor, frames: list[Frame], release: Callable[[], None]
    ) -> None:
        self._frames = frames  # The server reads them until the last batch.
        self._release = release
        reader = cursor.fetch_record_batch()
        self.schema: pa.Schema = reader.schema
        self._cursor: Cursor | None = cursor  # None when the statement has ended.
        self._batches: Iterator[pa.RecordBatch] = iter(reader)
        self._failure: Error | None = None  # It follows the batches.

    def __next__(self) -> pa.RecordBatch:
        try:
            return next(self._batches)
        except BaseException as end:
            cursor, self._cursor = self._cursor, None
            if cursor is not None and isinstance(end, StopIteration):
                self._release()
            elif cursor is not None:
                cursor.close()
            if self._failure:
                raise self._failure from None
            raise

    def detach(self) -> None:
        """End the statement, and keep its rows in a file.

        While it waits for its reader, it holds resources that the next one may need.
        """
        cursor, self._cursor = self._cursor, None
        if cursor is None or cursor._closed:
            return
        live, self._batches = self._batches, iter(())
        self._failure = refusal(
            "24000",
            "a later statement of the session has ended this large result",
            "Fetch it to its end first, or run the other statements on a cursor().",
        )
        with cursor:
            end: Error | None = self._failure

            def bounded() -> Iterator[pa.RecordBatch]:
                nonlocal end
                room, deadline = KEPT_BYTES, time.monotonic() + KEPT_SECONDS
                try:
                    for batch in live:
                        yield batch
                        room -= batch.get_total_buffer_size()
                        if room <= 0 or time.monotonic() > deadline:
                            return
                    end = None
                except Error as failure:
                    end = failure

            kept = spooled(pa.RecordBatchReader.from_batches(self.schema, bounded()))
            self._batches, self._failure = iter(kept.to_batches()), end

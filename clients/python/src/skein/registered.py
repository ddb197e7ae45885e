"""Copies frames into temporary tables that a rollback leaves in place."""

from __future__ import annotations

import re
import string
import sys
import warnings
import weakref
from collections.abc import Callable
from tempfile import SpooledTemporaryFile
from typing import TYPE_CHECKING, Any

import pyarrow as pa
import pyarrow.dataset
from adbc_driver_manager import dbapi

from . import from_pandas, from_polars
from .categories import CATEGORIES
from .category_order import OrderedFrame
from .errors import driver_text, error
from .from_pandas import arrow_table
from .from_polars import exportable
from .labels import unique
from .notices import NoticeWarning
from .printed_numbers import marked

if TYPE_CHECKING:
    from .connection import Connection

# A larger copy of a frame goes to a temporary file.
SPOOL_BYTES = 16 << 20

_NEEDS_NO_QUOTES = re.compile(r"[A-Za-z_\x80-\U0010ffff][\w$\x80-\U0010ffff]*")
_FOLD = str.maketrans(string.ascii_uppercase, string.ascii_lowercase)


class Registry:
    """The frames of one connection.

    A table has the name that SQL makes of the unquoted name. If that differs, a view has
    the exact name, so that both Sales and "Sales" find the frame.
    """

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._views: dict[str, set[str]] = {}  # All that a table has ever had.
        self._registered: set[str] = set()

    def register(self, name: str, frame: Any) -> None:
        """Create or replace the table of a frame."""
        table, connection = _table_of(name), self._connection
        name = driver_text(name)
        connection._transaction.prepare()
        data = _arrow(frame)
        source = OrderedFrame(data)
        for i in _polars_numbers(frame):
            source.fields[i] = marked(source.fields[i])
        labels = [field.name for field in source.fields]
        columns = column_names(labels, connection._preserves_names())
        reader = source.reader(columns)
        rows = _spooled(reader) if connection.in_transaction else lambda: reader
        views = self._views.setdefault(table, set())
        needs_view = name != table and not connection._preserves_names()
        views |= {name} if needs_view else set()

        def create() -> None:
            for view in views:
                connection._send(f"DROP VIEW IF EXISTS {_temporary(view)} CASCADE")
            with connection.cursor() as cursor, cursor._watched():
                dbapi.Cursor.adbc_ingest(
                    cursor, table, rows(), "replace", temporary=True
                )
            if needs_view:
                connection._send(
                    f"CREATE VIEW {_temporary(name)} AS TABLE {_temporary(table)}"
                )

        connection._transaction.lasting(table, create)
        self._registered.add(table)
        if source.declared and not self._has_categories(table):
            reason = "the cluster has not finalized its upgrade to release 0.5"
            source.lost |= dict.fromkeys(source.declared, reason)
        warn_of_order(repr(name), columns, source.lost)
        for notice in _printed(frame, data):
            warnings.warn(notice, NoticeWarning, stacklevel=3)

    def _has_categories(self, table: str) -> bool:
        """Return whether the server has kept categories. This begins no transaction."""
        with self._connection.cursor() as cursor, cursor._watched():
            query = f"TABLE {_temporary(table)}"
            schema = dbapi.Cursor.adbc_execute_schema(cursor, query)
        # With skein.arrow_types off, a result shows neither dictionaries nor categories.
        shown = [f.metadata or {} for f in schema if pa.types.is_dictionary(f.type)]
        return not shown or any(CATEGORIES in metadata for metadata in shown)

    def unregister(self, name: str) -> None:
        """Drop the table of a frame, if there is one."""
        table, connection = _table_of(name), self._connection
        if table in self._registered:
            drop = f"DROP TABLE IF EXISTS {_temporary(table)} CASCADE"
            connection._transaction.prepare()
            connection._transaction.lasting(table, lambda: connection._send(drop))
            self._registered.remove(table)


def column_names(labels: list[str], any_case: bool) -> list[str]:
    """Return the names that SQL has for the columns of a frame."""
    return unique((label or f"C{i}" for i, label in enumerate(labels)), any_case)


def warn_of_order(frame: str, columns: list[str], lost: dict[int, str]) -> None:
    """Warn of each column whose categories are lost, with the reason."""
    for i, reason in lost.items():
        warnings.warn(
            f"column {columns[i]!r} of {frame} does not sort by its categories, "
            f"because {reason}. Add a column with their codes, and sort by that.",
            NoticeWarning,
            stacklevel=4,
        )


def _table_of(name: str) -> str:
    if not isinstance(name, str) or not name:
        given = repr(name) if isinstance(name, str) else f"a {type(name).__name__}"
        raise error(
            "42602",
            f"the name of a frame is a text that is not empty, not {given} "
            '(SQLSTATE 42602). Hint: Call register("name", frame).',
        )
    name = driver_text(name)
    return name.translate(_FOLD) if _NEEDS_NO_QUOTES.fullmatch(name) else name


def _temporary(name: str) -> str:
    return 'pg_temp."' + name.replace('"', '""') + '"'


def _arrow(frame: Any) -> Any:
    """Return a frame in a form that reader_of() takes."""
    pandas, polars = sys.modules.get("pandas"), sys.modules.get("polars")
    if pandas and isinstance(frame, (pandas.DataFrame, pandas.Series)):
        return arrow_table(pandas.DataFrame(frame))
    if polars and isinstance(frame, polars.LazyFrame):
        frame = frame.collect()
    if polars and isinstance(frame, polars.Series):
        frame = frame.to_frame()
    if polars and isinstance(frame, polars.DataFrame):
        return exportable(frame)
    is_column = isinstance(frame, (pa.Array, pa.ChunkedArray))
    if (not is_column or pa.types.is_struct(frame.type)) and (
        hasattr(frame, "__arrow_c_stream__")
        or hasattr(frame, "__arrow_c_array__")
        or isinstance(frame, (pyarrow.dataset.Dataset, pyarrow.dataset.Scanner))
    ):
        return frame
    raise error(
        "42804",
        f"a {type(frame).__name__} cannot be registered (SQLSTATE 42804). Hint: Pass a "
        "frame of pandas or polars, or Arrow data such as pyarrow.table(columns).",
    )


def _polars_numbers(frame: Any) -> list[int]:
    """Return the columns that need the mark of printed numbers. polars has no metadata."""
    polars = sys.modules.get("polars")
    if polars and isinstance(frame, (polars.DataFrame, polars.Series)):
        return from_polars.printed_numbers(polars.DataFrame(frame))
    return []


def _printed(frame: Any, data: Any) -> list[str]:
    """Return a warning for each column of objects that _arrow() has made text."""
    pandas, polars = sys.modules.get("pandas"), sys.modules.get("polars")
    if pandas and isinstance(frame, (pandas.DataFrame, pandas.Series)):
        return from_pandas.printed_notices(pandas.DataFrame(frame), data)
    if polars and isinstance(frame, (polars.DataFrame, polars.Series)):
        return from_polars.printed_notices(polars.DataFrame(frame), marks=True)
    return []


def _spooled(reader: pa.RecordBatchReader) -> Callable[[], pa.RecordBatchReader]:
    """Copy a stream, and return a function that reads the copy from its start."""
    file = SpooledTemporaryFile(SPOOL_BYTES)  # noqa: SIM115

    def read() -> pa.RecordBatchReader:
        file.seek(0)
        return pa.ipc.open_stream(pa.PythonFile(file, "r"))

    weakref.finalize(read, file.close)
    with pa.ipc.new_stream(pa.PythonFile(file, "w"), reader.schema) as writer:
        for batch in reader:
            writer.write_batch(batch)
    file.flush()
    return read

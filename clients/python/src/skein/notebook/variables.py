"""Finds the caller's frames by the names of their variables."""

from __future__ import annotations

import copy
import mmap
import sys
import weakref
from collections.abc import Iterator, Mapping
from itertools import starmap
from tempfile import TemporaryFile
from typing import Any

import pyarrow as pa
import pyarrow.dataset

from .. import notices
from ..printed_numbers import marked
from . import objects
from .exceptions import refusal

_COMPREHENSIONS = ("<listcomp>", "<dictcomp>", "<setcomp>", "<genexpr>")
# The rows of readers, which would be empty for a second query. None means that some are lost.
_consumed: weakref.WeakKeyDictionary[Any, pa.Table | None] = weakref.WeakKeyDictionary()


class Frame:
    """The rows that a variable had when a statement named it."""

    def __init__(self, value: Any) -> None:
        self.data = _snapshot(value)
        # What is known of the rows is cached under the frame that first had them.
        self._original: Frame | None = None
        # The columns of objects that have two forms, with the types of their plain forms.
        self.typed: dict[str, pa.DataType] = {}
        # Those that are read in their plain form.
        self.plain: frozenset[str] = frozenset()
        # The warnings that are due for each column. They are emptied once they are given.
        self.notices: dict[str, list[str]] = {}

    @property
    def original(self) -> Frame:
        """The frame of which this one is another form, or itself."""
        return self._original or self

    def with_plain(self, names: frozenset[str]) -> Frame:
        """Return the same rows, with the plain form of some columns."""
        other = copy.copy(self)
        other._original = self.original
        other.typed = {k: kind for k, kind in self.typed.items() if k not in names}
        other.plain = self.plain | names
        return other

    def warn(self) -> None:
        """Give the warnings that are due."""
        for name in [name for name in self.notices if name not in self.plain]:
            due, self.notices[name] = self.notices[name], []
            for notice in due:
                notices.warn_of(notice)


def find(name: str) -> Any:
    """Return the frame or result of a variable, or None. The exact spelling comes first."""
    scopes = list(_scopes())
    exact = [scope[name] for scope in scopes if name in scope]
    if exact and is_frame(exact[0]):
        return exact[0]
    hidden = {name}
    for scope in scopes:
        spellings = {k for k in list(scope) if str(k).lower() == name.lower()}
        found = sorted(k for k in spellings - hidden if is_frame(scope[k]))
        if len(found) > 1:
            raise refusal(
                "42P09",
                f"{name} can mean the variables {' and '.join(found)}",
                "Spell the name as the variable does.",
            )
        if found:
            return scope[found[0]]
        hidden |= spellings
    if exact and isinstance(exact[0], (list, tuple, dict, set)):
        raise refusal(
            "42P01",
            f'table "{name}" does not exist, and the variable of that name is a '
            f"{type(exact[0]).__name__}",
            f"To query it, make it a frame, as in pandas.DataFrame({name}).",
        )
    return None


def _scopes() -> Iterator[Mapping[str, Any]]:
    call = sys._getframe()
    callers = (__package__, "marimo._sql", "marimo._sql.engines")
    while call.f_back and call.f_globals.get("__package__") in callers:
        call = call.f_back
    yield call.f_locals
    while (
        call.f_code.co_name in _COMPREHENSIONS
        and call.f_back
        and call.f_code in call.f_back.f_code.co_consts
    ):
        call = call.f_back
        yield call.f_locals
    yield call.f_globals


def _is(value: Any, module: str, *classes: str) -> bool:
    """Test for the classes of a library, without importing it."""
    loaded = sys.modules.get(module)
    return bool(loaded) and any(isinstance(value, getattr(loaded, c)) for c in classes)


def is_frame(value: Any) -> bool:
    """Return whether SQL can read a value as a table."""
    return (
        hasattr(type(value), "__arrow_c_stream__")
        or isinstance(value, (pyarrow.dataset.Dataset, pyarrow.dataset.Scanner))
        or _is(value, "pandas", "DataFrame", "Series")
        or _is(value, "polars", "DataFrame", "LazyFrame", "Series")
        or bool(_numpy_columns(value))
    )


def _numpy_columns(value: Any) -> dict[Any, Any]:
    """Return the columns of NumPy data. As in DuckDB, each row of a matrix is a column."""
    if _is(value, "numpy", "ndarray"):
        if value.dtype.names:
            value = {name: value[name] for name in value.dtype.names}
        else:
            value = list(value) if value.ndim == 2 else [value]
    if not isinstance(value, (list, dict)):
        return {}
    columns = value.values() if isinstance(value, dict) else value
    if not all(_is(c, "numpy", "ndarray") and c.ndim == 1 for c in columns):
        return {}
    if isinstance(value, dict):
        return value
    return {f"column{i}": column for i, column in enumerate(value)}


def _snapshot(value: Any) -> Any:
    """Return data for register() that later changes of the value do not affect."""
    if _is(value, "pandas", "DataFrame", "Series"):
        copies_on_write = int(sys.modules["pandas"].__version__.split(".")[0]) >= 3
        return value.copy(deep=not copies_on_write)
    if _is(value, "polars", "DataFrame", "LazyFrame", "Series"):
        return value.clone()
    if columns := _numpy_columns(value):
        fields, arrays = zip(*starmap(_column, columns.items()), strict=True)
        return pa.table(list(arrays), schema=pa.schema(fields))
    if isinstance(value, pa.RecordBatchReader):
        return _rows_of(value)
    immutable = isinstance(value, (pa.Table, pa.RecordBatch, pa.ChunkedArray))
    if hasattr(value, "__arrow_c_stream__") and not immutable:
        return spooled(pa.RecordBatchReader.from_stream(value))
    return value


def _column(key: Any, column: Any) -> tuple[pa.Field, pa.Array]:
    """Copy an array of NumPy."""
    label = str(key)
    if column.dtype.kind != "O" or set(map(type, column)) <= {str, type(None)}:
        values = pa.array(column.copy(), from_pandas=True)
        return pa.field(label, values.type), values
    values, remarks, are_numbers = objects.typed(label, column)
    for notice in remarks:
        notices.warn_of(notice)
    values = objects.texts(column) if values is None else values
    field = pa.field(label, values.type)
    return marked(field) if are_numbers else field, values


def _rows_of(reader: pa.RecordBatchReader) -> pa.Table:
    if reader not in _consumed:
        _consumed[reader] = None
        _consumed[reader] = spooled(reader)
    if (rows := _consumed[reader]) is None:
        raise refusal(
            "55000",
            "an earlier statement has stopped after a part of this reader's rows",
            "Create the reader again.",
        )
    return rows


def spooled(reader: pa.RecordBatchReader) -> pa.Table:
    """Return a stream as a table in a temporary file, so that it may exceed the memory."""
    with TemporaryFile() as file:
        with pa.ipc.new_stream(pa.PythonFile(file, "w"), reader.schema) as writer:
            for batch in reader:
                writer.write_batch(batch)
        file.flush()
        content: bytes | mmap.mmap
        if file.tell() < 1 << 20:  # A mapping keeps a file descriptor.
            file.seek(0)
            content = file.read()
        else:
            content = mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)
    return pa.ipc.open_stream(pa.py_buffer(content)).read_all()

"""Converts the frames in memory to Arrow, one slice of one column at a time."""

import sys
from abc import ABC, abstractmethod
from contextlib import suppress
from decimal import Decimal
from functools import cached_property
from typing import Any
from uuid import UUID

import pyarrow as pa
from adbc_driver_manager import Error

from ..error_text import before_sqlstate
from ..from_pandas import _UNCONVERTIBLE, _name, arrow_table, is_printed
from ..registered import _arrow
from .objects import Typed, may_improve, typed

# So many values are searched for a text, and so many categories are converted for each slice.
_FEW = 1024

# The Arrow types of the usual dtypes, as tables without rows.
_heads: dict[Any, pa.Table] = {}


class Columns(ABC):
    """The columns of a frame that does not change. slice() is safe for concurrent use."""

    labels: list[str]
    rows: int

    def is_costly(self, i: int) -> bool:
        """Return whether finding a column's type may take a pass over its values."""
        return False

    def refusal(self, i: int) -> str:
        """Return why a column has no Arrow form, or "". Call it before the methods below."""
        return ""

    def typed(self, i: int, is_head: bool) -> Typed | None:
        """Return the typed form of a column of objects, or None if slice() has it.

        With is_head, only the first rows are read, so a text needs no check of the others.
        """
        return None

    @abstractmethod
    def sample(self, columns: list[int]) -> Any:
        """Return a frame that has the types and the categories of some columns."""

    @abstractmethod
    def slice(self, i: int, start: int, stop: int) -> pa.Array | pa.ChunkedArray:
        """Return some values of a column."""


def columns_of(data: Any) -> Columns:
    """Return the columns of anything that register() takes, unless it is lazy."""
    pandas, polars = sys.modules.get("pandas"), sys.modules.get("polars")
    if pandas and isinstance(data, (pandas.DataFrame, pandas.Series)):
        return _Pandas(pandas.DataFrame(data))
    if polars and isinstance(data, (polars.DataFrame, polars.Series)):
        return _Polars(data.to_frame() if isinstance(data, polars.Series) else data)
    return _Arrow(data if isinstance(data, pa.Table) else pa.table(_arrow(data)))


def has_objects(data: Any) -> bool:
    """Return whether a frame of pandas or polars may have a column of Python objects."""
    pandas, polars = sys.modules.get("pandas"), sys.modules.get("polars")
    if pandas and isinstance(data, (pandas.DataFrame, pandas.Series)):
        frame = pandas.DataFrame(data)
        levels = getattr(frame.index, "dtypes", [frame.index.dtype])
        values = (getattr(d, "categories", None) for d in [*levels, *frame.dtypes])
        kinds = [*levels, *frame.dtypes, *(v.dtype for v in values if v is not None)]
        return any(kind.name == "object" for kind in kinds)
    if polars and isinstance(data, polars.Series):
        return bool(data.dtype == polars.Object)
    is_polars = polars and isinstance(data, (polars.DataFrame, polars.LazyFrame))
    return bool(
        is_polars and polars and polars.Object in data.collect_schema().dtypes()
    )


class _Arrow(Columns):
    def __init__(self, table: pa.Table) -> None:
        self.labels, self.rows, self._table = table.column_names, len(table), table

    def sample(self, columns: list[int]) -> pa.Table:
        return self._table.select(columns)

    def slice(self, i: int, start: int, stop: int) -> pa.ChunkedArray:
        return self._table.column(i).slice(start, stop - start)


class _Polars(Columns):
    def __init__(self, frame: Any) -> None:
        self.labels, self.rows = frame.columns, len(frame)
        self._empty, self._series = frame.clear(), frame.get_columns()
        self._convertible: set[str] = set()  # The types that have been tried.
        self._typed: dict[int, Typed | None] = {}

    def is_costly(self, i: int) -> bool:
        return bool(self._series[i].dtype == sys.modules["polars"].Object)

    def typed(self, i: int, is_head: bool) -> Typed | None:
        if self.is_costly(i) and i not in self._typed:
            values = self._series[i].to_list()
            # polars has no type for UUIDs, and their texts sort as they do.
            is_text = all(v is None or isinstance(v, (str, UUID)) for v in values)
            self._typed[i] = None if is_text else typed(self.labels[i], values)
        return self._typed.get(i)

    def refusal(self, i: int) -> str:
        if (kind := str(self._series[i].dtype)) not in self._convertible:
            try:
                self.slice(i, 0, 0)
            except pa.ArrowException as cause:
                return f"column {self.labels[i]!r} has no Arrow form: {cause}"
            self._convertible.add(kind)
        return ""

    def sample(self, columns: list[int]) -> Any:
        return _arrow(self._empty.select(sys.modules["polars"].nth(columns)))

    def slice(self, i: int, start: int, stop: int) -> pa.ChunkedArray:
        part = _arrow(self._series[i].slice(start, stop - start))
        return pa.RecordBatchReader.from_stream(part).read_all().column(0)


class _Pandas(Columns):
    """The columns of arrow_table(), with the types that it gives the whole frame."""

    def __init__(self, frame: Any) -> None:
        self._frame = (
            frame  # While it exists, pandas copies the original before a write.
        )
        names = enumerate(frame.index.names)
        levels = {i: n for i, n in names if n is not None and n not in frame.columns}
        self._levels = list(levels)
        self._arrays = [values.array for _, values in frame.items()]
        self._dtypes = list(frame.dtypes)
        self.labels = list(map(_name, [*levels.values(), *frame.columns]))
        self.rows = len(frame)
        self._columns: dict[int, _PandasColumn] = {}

    def is_costly(self, i: int) -> bool:
        at = i - len(self._levels)
        return at < 0 or self._dtypes[at].name in ("object", "category")

    def refusal(self, i: int) -> str:
        if i in self._columns:
            return ""
        if (at := i - len(self._levels)) < 0:
            values = self._frame.index.get_level_values(self._levels[i])
            dtype = values.dtype
        else:
            values, dtype = self._arrays[at], self._dtypes[at]
        try:
            self._columns[i] = _PandasColumn(self.labels[i], values, dtype)
        except Error as failure:
            if not failure.sqlstate:
                raise
            return before_sqlstate(str(failure))
        return ""

    def typed(self, i: int, is_head: bool) -> Typed | None:
        column = self._columns[i]
        return None if is_head and column.is_text else column.typed

    def sample(self, columns: list[int]) -> pa.Table:
        heads = [self._columns[i].head.slice(0, 0) for i in columns]
        schema = pa.schema(head.field(0) for head in heads)
        return pa.table([head.column(0) for head in heads], schema=schema)

    def slice(self, i: int, start: int, stop: int) -> pa.Array | pa.ChunkedArray:
        return self._columns[i].slice(start, stop)


class _PandasColumn:
    """An array or an index of pandas. head is a table that has its Arrow type."""

    def __init__(self, label: str, values: Any, dtype: Any) -> None:
        self._label, self._values, self._dtype = label, values, dtype
        self._numpy = sys.modules["numpy"]
        is_object = dtype.name == "object"
        # One text makes text of all Python objects. Other types depend on every value.
        self.is_text = is_object and any(type(v) is str for v in values[:_FEW])
        has_many = dtype.name == "category" and len(dtype.categories) > _FEW
        self._is_whole = has_many or is_object and not self.is_text
        is_numpy = isinstance(dtype, self._numpy.dtype)
        self._is_number = is_numpy and dtype.kind in "iuf"
        if self._is_number:  # NumPy slices faster than pandas.
            self._values = self._numpy.asarray(values)
        self._is_string = isinstance(dtype, sys.modules["pandas"].StringDtype)
        if self._is_whole:
            self.head = self._converted(values)
        elif self.is_text:
            self.head = self._converted([""])
        elif is_numpy or self._is_string:
            if (key := (type(dtype), dtype)) not in _heads:
                _heads[key] = self._converted([])
            self.head = _heads[key]
        else:
            self.head = self._converted(values[:0])

    @cached_property
    def typed(self) -> Typed | None:
        """The typed form, if the column has objects for which head's type is not the best."""
        if self._dtype.name == "category" and not self._dtype.ordered:
            return self._typed_categories()
        if self._dtype.name != "object":
            return None
        objects, plain = self._numpy.asarray(self._values), self.head.column(0)
        if is_printed(objects, plain.type):
            return typed(self._label, objects)
        may_be_rounded = plain.type == pa.float64() and Decimal in map(type, objects)
        if not (may_be_rounded or may_improve(plain)):
            return None
        found = typed(self._label, objects)
        is_same = found.values is not None and found.values.type == plain.type
        return None if is_same and not found.notices else found

    def _typed_categories(self) -> Typed | None:
        categories = self._dtype.categories
        if categories.dtype.name != "object":
            return None
        found = _PandasColumn(self._label, categories, categories.dtype).typed
        if found is None or found.values is None:
            return found
        codes = self._numpy.asarray(self._values.codes)
        return found._replace(values=found.values.take(pa.array(codes, mask=codes < 0)))

    def _converted(self, values: Any) -> pa.Table:
        series = sys.modules["pandas"].Series(values, dtype=self._dtype, copy=False)
        return arrow_table(series.to_frame(self._label))

    def slice(self, start: int, stop: int) -> pa.Array | pa.ChunkedArray:
        """Return some values. There is at least one."""
        if self._is_whole:
            return self.head.column(0).slice(start, stop - start)
        values = self._values[start:stop]
        if self._is_number:
            # min() finds a NaN several times faster than pyarrow does.
            has_nan = self._dtype.kind == "f" and self._numpy.isnan(values.min())
            return pa.array(values, from_pandas=bool(has_nan))
        if self._is_string:
            return pa.array(values)
        if self.is_text:
            return self._texts(self._numpy.asarray(values))
        return self._converted(values).column(0)

    def _texts(self, objects: Any) -> pa.Array | pa.ChunkedArray:
        with suppress(*_UNCONVERTIBLE):  # Not all objects are texts.
            texts = pa.array(objects, from_pandas=True)
            if texts.type == pa.string():
                return texts
        with_text = self._numpy.concatenate([self._numpy.array([""], object), objects])
        return self._converted(with_text).column(0).slice(1)

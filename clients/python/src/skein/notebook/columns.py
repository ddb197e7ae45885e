"""Converts the frames in memory to Arrow, one slice of one column at a time."""

import sys
from abc import ABC, abstractmethod
from contextlib import suppress
from typing import Any

import pyarrow as pa
from adbc_driver_manager import Error

from ..from_pandas import _UNCONVERTIBLE, _name, arrow_table
from ..registered import _arrow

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
            return str(failure).partition(" (SQLSTATE ")[0]
        return ""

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
        self._is_text = is_object and any(type(v) is str for v in values[:_FEW])
        has_many = dtype.name == "category" and len(dtype.categories) > _FEW
        self._is_whole = has_many or is_object and not self._is_text
        is_numpy = isinstance(dtype, self._numpy.dtype)
        self._is_number = is_numpy and dtype.kind in "iuf"
        if self._is_number:  # NumPy slices faster than pandas.
            self._values = self._numpy.asarray(values)
        self._is_string = isinstance(dtype, sys.modules["pandas"].StringDtype)
        if self._is_whole:
            self.head = self._converted(values)
        elif self._is_text:
            self.head = self._converted([""])
        elif is_numpy or self._is_string:
            if (key := (type(dtype), dtype)) not in _heads:
                _heads[key] = self._converted([])
            self.head = _heads[key]
        else:
            self.head = self._converted(values[:0])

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
        if self._is_text:
            return self._texts(self._numpy.asarray(values))
        return self._converted(values).column(0)

    def _texts(self, objects: Any) -> pa.Array | pa.ChunkedArray:
        with suppress(*_UNCONVERTIBLE):  # Not all objects are texts.
            texts = pa.array(objects, from_pandas=True)
            if texts.type == pa.string():
                return texts
        with_text = self._numpy.concatenate([self._numpy.array([""], object), objects])
        return self._converted(with_text).column(0).slice(1)

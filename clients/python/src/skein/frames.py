"""Guards against what pandas and polars do by themselves around an ingest."""

import sys
from collections.abc import Iterable
from datetime import datetime
from typing import Any

import pyarrow as pa

from . import notices
from .errors import error
from .from_polars import exportable, printed_notices
from .parameters import as_datetime


def called_by_frames() -> bool:
    """Return whether pandas or polars has called the caller.

    They end the transaction after their work, but must not end one that BEGIN started.
    """
    module: str = sys._getframe(2).f_globals.get("__name__", "")
    return module.startswith(("pandas.", "polars."))


def checked(data: Any, frame: Any) -> Any:
    """Return the data of an ingest, which may have been made of a pandas frame.

    Arrow gives a column of Python objects the type of its first value, and changes the
    others to fit. Dates among timestamps become timestamps. Other mixtures are refused.
    """
    pandas, polars = sys.modules.get("pandas"), sys.modules.get("polars")
    if polars and isinstance(data, polars.DataFrame):
        for notice in printed_notices(data):
            notices.warn_of(notice)
        return exportable(data)
    if pandas is None or not isinstance(frame, pandas.DataFrame):
        return data
    table = pa.table(data)
    for i, dtype in enumerate(frame.dtypes):
        field = table.field(i)
        if dtype.name != "object":
            continue
        values = frame.iloc[:, i]
        if pa.types.is_date(field.type) and any(map(_is_datetime, values.dropna())):
            values = values.map(as_datetime)
            column = pa.array(values, from_pandas=True)
            field = field.with_type(column.type)
            table = table.set_column(i, field, column)
        _check(field.name, values, field.type)
    return table


def _is_datetime(value: Any) -> bool:
    return isinstance(value, datetime)


def _check(name: str, values: Iterable[Any], kind: pa.DataType) -> None:
    """Refuse the values that Arrow has changed to give them a type."""
    if pa.types.is_list(kind):
        lists = (v for v in values if isinstance(v, Iterable))
        _check(name, (element for v in lists for element in v), kind.value_type)
    elif pa.types.is_struct(kind):
        dicts = [v for v in values if isinstance(v, dict)]
        for field in kind:
            _check(name, (v.get(field.name) for v in dicts), field.type)
    elif pa.types.is_temporal(kind):
        isna = sys.modules["pandas"].isna
        for value in values:
            if not _fits(value, kind) and not isna(value):
                raise error(
                    "42804",
                    f"column {name!r} has {value!r} among values of type {kind}, "
                    "which would change it (SQLSTATE 42804). "
                    "Hint: Convert the column to one type, or to text.",
                )


def _fits(value: Any, kind: pa.DataType) -> bool:
    if isinstance(value, (int, float)):
        return False
    if pa.types.is_date(kind):
        return not isinstance(value, datetime)
    if getattr(value, "nanosecond", 0) and getattr(kind, "unit", "ns") != "ns":
        return False
    aware = getattr(value, "tzinfo", None) is not None
    return aware == (getattr(kind, "tz", None) is not None)

"""Converts parameters from Python to Arrow."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import datetime, time, timedelta
from decimal import Decimal
from numbers import Number
from typing import Any
from uuid import UUID

import pyarrow as pa

from .errors import error

# Arrow would convert other mixtures to the first value's type, and lose data.
_SAFE_MIXTURES = ({int, float}, {int, Decimal})
_PANDAS_NULLS = ("NaTType", "NAType")


def parameter_batch(sets: Sequence[Sequence[Any]]) -> pa.RecordBatch:
    """Return a batch with one row for each parameter set."""
    columns = [_column(values) for values in zip(*sets, strict=True)]
    return pa.record_batch(columns, names=[str(i) for i in range(len(columns))])


def _column(values: Sequence[Any]) -> pa.Array:
    """Return the values of one parameter.

    Values that share no Arrow type are sent as text, which takes its type from the statement.
    """
    kinds = set(map(type, values)) - {type(None)}
    if missing := {kind for kind in kinds if kind.__name__ in _PANDAS_NULLS}:
        values = [None if type(value) in missing else value for value in values]
        kinds -= missing
    if any(issubclass(kind, (list, tuple, timedelta, UUID)) for kind in kinds):
        values = [map_leaves(value, _for_arrow) for value in values]
    if kinds == {int} and any(v is not None and v.bit_length() > 63 for v in values):
        values = [map_leaves(value, Decimal) for value in values]
    uniform = len(kinds) < 2 or kinds in _SAFE_MIXTURES
    if any(issubclass(kind, (datetime, time)) for kind in kinds):
        zoned = {
            getattr(v, "tzinfo", None) is not None for v in values if v is not None
        }
        # Arrow's times have no zone.
        uniform = uniform and len(zoned) == 1 and not (time in kinds and True in zoned)
    if uniform:
        with suppress(pa.ArrowException, OverflowError, TypeError):
            column = pa.array(values)
            # Arrow infers microseconds even for a timestamp of pandas.
            if pa.types.is_timestamp(column.type) and any(
                getattr(value, "nanosecond", 0) for value in values
            ):
                column = pa.array(values, pa.timestamp("ns", column.type.tz))
            if not pa.types.is_decimal256(column.type):
                return column
    if all(issubclass(kind, (bytes, bytearray, memoryview)) for kind in kinds):
        return pa.array(values, pa.binary())
    return pa.array([map_leaves(value, _as_text) for value in values])


def map_leaves(value: Any, convert: Callable[[Any], Any]) -> Any:
    """Convert a value, or the elements of an array. None stays None."""
    if type(value) in (list, tuple):
        return [map_leaves(element, convert) for element in value]
    return None if value is None else convert(value)


def _for_arrow(value: Any) -> Any:
    if isinstance(value, timedelta):
        # Unlike a duration, an interval keeps days apart from hours.
        microseconds = value.seconds * 1_000_000 + value.microseconds
        return pa.MonthDayNano([0, value.days, microseconds * 1000])
    return str(value) if isinstance(value, UUID) else value


def _as_text(value: Any) -> str:
    if isinstance(value, str):
        return str.__str__(value)  # A string enumeration would print its name.
    if isinstance(value, pa.MonthDayNano):
        return f"{value.days} days {value.nanoseconds // 1000} microseconds"
    if isinstance(value, (bytes, bytearray, memoryview)):
        return "\\x" + value.hex()
    if hasattr(value, "isoformat"):
        return str(value.isoformat())
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, float) and value.is_integer() and abs(value) < 1e15:
        return f"{value:.0f}"  # An integer column would refuse "2.0".
    if isinstance(value, Number):
        return str(value)
    raise error(
        "42804",
        f"a parameter of type {type(value).__name__} has no SQL type (SQLSTATE 42804)",
    )

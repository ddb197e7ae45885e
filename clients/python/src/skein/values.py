"""Converts results from Arrow to Python."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Any
from uuid import UUID

import pyarrow as pa

from .infinity import python_values
from .parameters import map_leaves

Row = tuple[Any, ...]

MONTH_DAYS = 30


def rows_of(batch: pa.RecordBatch) -> Iterator[Row]:
    """Return the rows of a batch, with UUIDs and intervals as Python's own types."""
    return zip(*map(_values, batch.columns), strict=True)


def _values(column: pa.Array) -> list[Any]:
    leaf = column.type
    while pa.types.is_list(leaf):
        leaf = leaf.value_type
    values = python_values(column)
    if pa.types.is_interval(leaf):
        return [map_leaves(value, as_timedelta) for value in values]
    if leaf == pa.binary(16):
        return [map_leaves(value, lambda b: UUID(bytes=b)) for value in values]
    return values


def as_timedelta(interval: pa.MonthDayNano, year_days: int = 365) -> timedelta:
    """Count a month as 30 days, and by default a year as PostgreSQL's drivers do.

    An infinite interval becomes the greatest or least timedelta.
    """
    if interval == (2**31 - 1, 2**31 - 1, 2**63 - 1):
        return timedelta.max
    if interval == (-(2**31), -(2**31), -(2**63)):
        return timedelta.min
    years, months = divmod(abs(interval.months), 12)
    days = (year_days * years + MONTH_DAYS * months) * (
        -1 if interval.months < 0 else 1
    )
    return timedelta(days + interval.days, microseconds=interval.nanoseconds // 1000)

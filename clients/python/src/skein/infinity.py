"""Converts Arrow values to Python, which has no infinite dates and timestamps."""

from datetime import date, datetime, timezone
from typing import Any

import pyarrow as pa

_INFINITE_DATE = 2**31 - 1
_INFINITE_TIMESTAMP = 2**63 - 1


def python_values(column: pa.Array) -> list[Any]:
    """Return the values of a column, as python_value() converts them."""
    try:
        values: list[Any] = column.to_pylist()
    except OverflowError:
        values = list(map(python_value, column))
    return values


def python_value(scalar: pa.Scalar) -> Any:
    """Return a value. An infinity becomes the greatest or least value of its class."""
    try:
        return scalar.as_py()
    except OverflowError:
        if isinstance(scalar, pa.MapScalar):
            return [tuple(entry.values()) for entry in python_values(scalar.values)]
        if isinstance(scalar, pa.ListScalar):
            return python_values(scalar.values)
        if isinstance(scalar, pa.StructScalar):
            return {name: python_value(field) for name, field in scalar.items()}
        if isinstance(scalar, pa.DictionaryScalar):
            return python_value(scalar.value)
        if isinstance(scalar, pa.Date32Scalar) and abs(scalar.value) == _INFINITE_DATE:
            return date.max if scalar.value > 0 else date.min
        if (
            isinstance(scalar, pa.TimestampScalar)
            and abs(scalar.value) == _INFINITE_TIMESTAMP
        ):
            zone = timezone.utc if scalar.type.tz else None
            if scalar.value > 0:
                return datetime.max.replace(tzinfo=zone)
            return datetime.min.replace(tzinfo=zone)
        raise

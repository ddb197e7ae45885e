"""Converts Arrow values for Python and pandas, which have no infinite dates and timestamps."""

from datetime import UTC, date, datetime
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc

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
            zone = UTC if scalar.type.tz else None
            if scalar.value > 0:
                return datetime.max.replace(tzinfo=zone)
            return datetime.min.replace(tzinfo=zone)
        if isinstance(scalar, pa.TimestampScalar) and scalar.type.tz:
            # The local time may be outside Python's years while that of UTC is not.
            return scalar.cast(pa.timestamp(scalar.type.unit, "UTC")).as_py()
        raise


def finite(table: pa.Table) -> pa.Table:
    """Return a table whose infinities are replaced as python_value() replaces them."""
    columns = [pa.chunked_array(map(_finite, c.chunks), c.type) for c in table.columns]
    return pa.Table.from_arrays(columns, schema=table.schema)


def _finite(column: pa.Array) -> pa.Array:
    if not _has_infinity(column):
        return column
    if not pa.types.is_temporal(column.type):
        return pa.array(python_values(column), column.type)
    numbers, infinity = _numbers(column)
    for number in infinity, -infinity:
        value = pa.array([number], numbers.type).view(column.type)[0]
        extreme = pa.scalar(python_value(value), column.type)
        column = pc.if_else(pc.equal(numbers, number), extreme, column)
    return column


def _numbers(column: pa.Array) -> tuple[pa.Array, int]:
    """Return dates or timestamps as integers, and the integer that means infinity."""
    if pa.types.is_date32(column.type):
        return column.view(pa.int32()), _INFINITE_DATE
    return column.view(pa.int64()), _INFINITE_TIMESTAMP


def _has_infinity(column: pa.Array) -> bool:
    kind = column.type
    if pa.types.is_struct(kind):
        return any(map(_has_infinity, column.flatten()))
    if pa.types.is_nested(kind) or pa.types.is_dictionary(kind):
        inner = column.dictionary if pa.types.is_dictionary(kind) else column.values
        return _has_infinity(inner)
    if pa.types.is_date32(kind) or pa.types.is_timestamp(kind) and kind.unit != "ns":
        numbers, infinity = _numbers(column)
        return bool(pc.max(pc.abs(numbers)).as_py() == infinity)
    return False

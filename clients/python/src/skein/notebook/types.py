"""Names the types of results, and converts their values for Python."""

import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any

import pyarrow as pa

from ..infinity import python_values
from ..values import MONTH_DAYS, Row, as_timedelta

TYPE_NAME = b"ARROW:FLIGHT:SQL:TYPE_NAME"
_SYNONYMS = {"text": "varchar", "double precision": "double", "bytea": "blob"}


def type_name(field: pa.Field) -> str:
    """Return the SQL type of a column. Of two synonyms, it is the one that DuckDB shows."""
    if pa.types.is_decimal(field.type):
        return f"DECIMAL({field.type.precision},{field.type.scale})"
    name: str = (field.metadata or {}).get(TYPE_NAME, b"").decode() or str(field.type)
    base, bracket, rest = name.partition("[")
    return (_SYNONYMS.get(base, base) + bracket + rest).upper()


def is_number(kind: pa.DataType) -> bool:
    """Return whether a type is an integer, a float or a decimal."""
    tests = (pa.types.is_integer, pa.types.is_floating, pa.types.is_decimal)
    return any(test(kind) for test in tests)


def describe(schema: pa.Schema) -> list[Row] | None:
    """Return DB-API's description."""
    return [(f.name, type_name(f), *[None] * 5) for f in schema] or None


def to_rows(batch: pa.RecordBatch) -> Iterator[Row]:
    """Return the rows of a batch."""
    return zip(*map(to_values, batch.columns), strict=True)


def to_values(column: pa.Array) -> list[Any]:
    """Return Python's values, with timedelta and dict at any depth."""
    values, convert = python_values(column), _converter(column.type)
    return [_apply(convert, v) for v in values] if convert else values


def _apply(convert: Callable[[Any], Any] | None, value: Any) -> Any:
    return value if convert is None or value is None else convert(value)


def _timedelta(interval: pa.MonthDayNano) -> Any:
    """Return the value that a frame has. As in DuckDB, a year is 12 months of 30 days."""
    value = as_timedelta(interval, 12 * MONTH_DAYS)
    nanoseconds, pandas = interval.nanoseconds % 1000, sys.modules.get("pandas")
    if nanoseconds and pandas:  # Only its subclass has nanoseconds.
        with suppress(OverflowError, ValueError):  # It ends at 292 years.
            return pandas.Timedelta(value // value.resolution * 1000 + nanoseconds)
    return value


def _converter(kind: pa.DataType) -> Callable[[Any], Any] | None:
    if pa.types.is_interval(kind):
        return _timedelta
    if pa.types.is_map(kind):
        if pa.types.is_nested(kind.key_type):  # A dict cannot have such keys.
            return None
        key, item = _converter(kind.key_type), _converter(kind.item_type)
        return lambda pairs: {_apply(key, k): _apply(item, v) for k, v in pairs}
    if pa.types.is_struct(kind):
        fields = {field.name: _converter(field.type) for field in kind}
        if any(fields.values()):
            return lambda row: {k: _apply(fields[k], v) for k, v in row.items()}
    elif kind.num_fields == 1 and (element := _converter(kind.field(0).type)):
        return lambda values: [_apply(element, v) for v in values]
    return None

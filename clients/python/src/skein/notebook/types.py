"""Names the types of results, and converts their values for Python."""

import re
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any

import pyarrow as pa

from ..infinity import python_values
from ..values import MONTH_DAYS, Row, as_timedelta

TYPE_NAME = b"ARROW:FLIGHT:SQL:TYPE_NAME"
_SYNONYMS = {"text": "varchar", "double precision": "double", "bytea": "blob"}
_TOKEN = re.compile(r"""(?:"[^"]*")+|'[^']*'|\w+|, |.""")


def type_name(field: pa.Field) -> str:
    """Return the SQL type of a column. Of two synonyms, it is the one that DuckDB shows."""
    if pa.types.is_decimal(field.type):
        return f"DECIMAL({field.type.precision},{field.type.scale})"
    name: str = (field.metadata or {}).get(TYPE_NAME, b"").decode() or str(field.type)
    if _has_map(field.type):
        return _with_maps(name, field.type)
    return _shown(name)


def _has_map(kind: pa.DataType) -> bool:
    parts = (kind.field(i).type for i in range(kind.num_fields))
    return pa.types.is_map(kind) or any(map(_has_map, parts))


def _with_maps(name: str, kind: pa.DataType) -> str:
    """Return the server's name of a type with MAP in place of each list of entries."""
    if not _has_map(kind) or not name.endswith(("[]", ">")):
        return _shown(name)
    if pa.types.is_struct(kind):
        fields = zip(_fields(name), kind, strict=True)
        shown = (f"{label} {_with_maps(part, f.type)}" for (label, part), f in fields)
        return f"STRUCT<{', '.join(shown)}>".upper()
    element = name.removesuffix("[]")
    if not pa.types.is_map(kind):
        return _with_maps(element, kind.value_type) + "[]"
    (_, key), (_, value) = _fields(element)
    return f"MAP({_with_maps(key, kind.key_type)}, {_with_maps(value, kind.item_type)})"


def _fields(struct: str) -> list[tuple[str, str]]:
    """Return the names and the types in a text such as struct<a text, "b c" bigint>."""
    fields: list[list[str]] = [[]]
    depth = 0
    for token in _TOKEN.findall(struct.removeprefix("struct<").removesuffix(">")):
        depth += (token in ("<", "(")) - (token in (">", ")"))
        if token == ", " and depth == 0:
            fields.append([])
        else:
            fields[-1].append(token)
    return [(label, "".join(rest).strip()) for label, *rest in fields]


def _shown(name: str) -> str:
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

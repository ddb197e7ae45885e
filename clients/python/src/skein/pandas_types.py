"""Converts results to the types that DuckDB gives pandas, NumPy and polars."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any

import pyarrow as pa
import pyarrow.compute as pc

from .categories import pandas_frame, polars_frame, restored
from .errors import error
from .infinity import finite, python_values
from .labels import unique
from .timestamps import polars_zone, with_zones
from .values import MONTH_DAYS

if TYPE_CHECKING:
    import pandas
    import polars

_DAY_MICROSECONDS = 86_400_000_000
# A float holds every integer up to this one.
_EXACT_FLOAT = 2**53
# The server marks the decimals that stand for a uint64 or a UBIGINT with this key.
_UNSIGNED = b"skein.unsigned"
# The SQL type of a sum of such integers is DECIMAL(38,0).
_SUM_DIGITS = 38


def to_pandas(table: pa.Table) -> pandas.DataFrame:
    """Return a frame. Dates are datetime64, most decimals floats, intervals timedelta64."""
    import pandas

    table = finite(_named(_with_unsigned(table)))
    series = map(_series, table.columns)
    return pandas.DataFrame(dict(zip(table.column_names, series, strict=True)))


def to_numpy(table: pa.Table) -> dict[str, Any]:
    """Return an array for each column, which is masked if the column has NULLs."""
    table = finite(_named(_with_unsigned(table)))
    return dict(zip(table.column_names, map(_array, table.columns), strict=True))


def to_polars(table: pa.Table) -> polars.DataFrame:
    """Return a frame. Intervals are durations and UUIDs text, as polars has neither."""
    return polars_frame(for_polars(table))


def for_polars(table: pa.Table) -> pa.Table:
    """Return a table with only the types and names that polars can read."""
    table = _named(table)
    columns = [_mapped(column, _for_polars) for column in table.columns]
    return pa.table(columns, names=table.column_names)


def _named(table: pa.Table) -> pa.Table:
    return restored(table, plain=True).rename_columns(unique(table.column_names))


def _with_unsigned(table: pa.Table) -> pa.Table:
    """Convert the marked decimals to uint64, unless a value of their column does not fit."""

    def convert(array: pa.Array) -> pa.Array:
        return array.cast(pa.uint64()) if pa.types.is_decimal(array.type) else array

    for i, field in enumerate(table.schema):
        if _UNSIGNED in (field.metadata or {}):
            with suppress(pa.ArrowInvalid):
                column = _mapped(table[i], convert)
                table = table.set_column(i, field.with_type(column.type), column)
    return table


def _series(column: pa.ChunkedArray) -> Any:
    import pandas

    column = _as_integers(column)
    if _has_objects(column):
        return pandas.Series(_objects(column), dtype=object)
    if column.null_count and pa.types.is_integer(column.type):
        values = _array(column)
        return pandas.arrays.IntegerArray(values.data, values.mask)
    if column.null_count and pa.types.is_boolean(column.type):
        values = _array(column)
        return pandas.arrays.BooleanArray(values.data, values.mask)
    if pa.types.is_timestamp(column.type) and column.type.tz:
        try:
            pc.min_max(column).as_py()
        except OverflowError:  # pandas cannot show a local time after the year 9999.
            column = column.cast(pa.timestamp(column.type.unit, "UTC"))
    return pandas_frame(pa.table({"x": _mapped(column, _computable)}))["x"]


def _array(column: pa.ChunkedArray) -> Any:
    import numpy

    if pa.types.is_dictionary(column.type):
        column = column.cast(column.type.value_type)
    column = _as_integers(column)
    if _has_objects(column):
        values = _objects(column)
    elif pa.types.is_integer(column.type) or pa.types.is_boolean(column.type):
        values = column.fill_null(pa.scalar(0).cast(column.type)).to_numpy()
    else:
        values = _mapped(column, _computable).to_numpy()
    values = numpy.require(values, requirements="W")
    if column.null_count:
        return numpy.ma.masked_array(values, column.is_null().to_numpy())
    return values


def _as_integers(column: pa.ChunkedArray) -> pa.ChunkedArray:
    """Convert the whole decimals that floats would round."""
    if not _is_whole_decimal(column.type):
        return column
    low, high = _bounds(column)
    if max(-low, high) <= _EXACT_FLOAT:
        return column
    if low >= -(2**63) and high < 2**63:
        return column.cast(pa.int64())
    return column.cast(pa.uint64()) if low >= 0 and high < 2**64 else column


def _is_whole_decimal(kind: pa.DataType) -> bool:
    return bool(pa.types.is_decimal(kind) and kind.scale == 0)


def _bounds(column: pa.ChunkedArray) -> tuple[int, int]:
    """Return the least and the greatest of whole decimals, or zeros without any."""
    found = pc.min_max(column.cast(pa.decimal128(_SUM_DIGITS))).as_py()
    return int(found["min"] or 0), int(found["max"] or 0)


def _has_objects(column: pa.ChunkedArray) -> bool:
    """Return whether NumPy has no type for a column of _as_integers()."""
    kind = column.type
    # Keys may exceed 64 bits, as in a UNION of both signs. Such a sum is a float in DuckDB.
    if _is_whole_decimal(kind) and kind.precision != _SUM_DIGITS:
        return max(map(abs, _bounds(column))) > _EXACT_FLOAT
    return bool(pa.types.is_nested(kind) or kind == pa.uuid())


def _objects(column: pa.ChunkedArray) -> Any:
    """Convert by value. pyarrow would make floats of nested integers beside a NULL."""
    import numpy

    values = (value for chunk in column.chunks for value in _values(chunk))
    return numpy.fromiter(values, object, len(column))


def _values(array: pa.Array) -> list[Any]:
    if pa.types.is_map(array.type):
        maps = python_values(_leaves(array, _durations))
        if pa.types.is_nested(array.type.key_type):  # Such keys cannot be hashed.
            return maps
        return [None if entries is None else dict(entries) for entries in maps]
    if _is_whole_decimal(array.type):
        return [None if v is None else int(v) for v in array.to_pylist()]
    if not _is_list(array.type):
        return python_values(_leaves(array, _durations))
    elements, at = _array(pa.chunked_array([array.flatten()])), 0
    lists: list[Any] = []
    for length in array.value_lengths().to_pylist():
        lists.append(None if length is None else elements[at : at + length])
        at += length or 0
    return lists


def _is_list(kind: pa.DataType) -> bool:
    return isinstance(kind, (pa.ListType, pa.LargeListType, pa.FixedSizeListType))


def _mapped(
    column: pa.ChunkedArray, convert: Callable[[pa.Array], pa.Array]
) -> pa.ChunkedArray:
    chunks = [_leaves(c, convert) for c in column.chunks or [pa.nulls(0, column.type)]]
    if len({chunk.type for chunk in chunks}) > 1:  # The unit of durations varies.
        chunks = [_leaves(pa.concat_arrays(column.chunks), convert)]
    return pa.chunked_array(chunks)


def _leaves(array: pa.Array, convert: Callable[[pa.Array], pa.Array]) -> pa.Array:
    """Convert the values that are not nested, at any depth."""
    kind = array.type
    if pa.types.is_struct(kind):
        fields = [_leaves(field, convert) for field in array.flatten()]
        names = [field.name for field in kind]
        return pa.StructArray.from_arrays(fields, names, mask=array.is_null())
    if not (_is_list(kind) or pa.types.is_map(kind)):
        return convert(array)
    values = _leaves(array.values, convert)
    if values.type == array.values.type:
        return array
    if pa.types.is_map(kind):
        changed = pa.map_(values.type[0].type, values.type[1].type)
        values = values.cast(changed.field(0).type)
    elif pa.types.is_large_list(kind):
        changed = pa.large_list(values.type)
    else:
        changed = pa.list_(values.type, getattr(kind, "list_size", -1))
    own = array.buffers()[: kind.num_buffers]
    return pa.Array.from_buffers(
        changed, len(array), own, offset=array.offset, children=[values]
    )


def _computable(array: pa.Array) -> pa.Array:
    if pa.types.is_date(array.type):
        return array.cast(pa.timestamp("us"))
    if pa.types.is_decimal(array.type):
        # The direct cast can miss the nearest float, so that 0.35 would not equal 0.35.
        return array.cast(pa.string()).cast(pa.float64())
    return _durations(array)


def _for_polars(array: pa.Array) -> pa.Array:
    kind = array.type
    if kind == pa.uuid():
        return pa.array([v and str(v) for v in array.to_pylist()], pa.string())
    if pa.types.is_decimal256(kind):  # The server's values have at most 38 digits.
        return array.cast(pa.decimal128(_SUM_DIGITS, kind.scale))
    if (known := with_zones(kind, polars_zone)) != kind:
        return array.view(known)
    return _durations(array)


def _durations(array: pa.Array) -> pa.Array:
    """Convert intervals, with 30 days for a month. Other arrays stay as they are.

    The unit is the microsecond, unless a value is finer and all fit into nanoseconds.
    """
    if array.type != pa.month_day_nano_interval():
        return array

    def part(kind: pa.DataType, at: int) -> pa.Array:
        width = array.type.bit_width // kind.bit_width
        valid, data = array.buffers()
        count = (array.offset + len(array)) * width
        words = pa.Array.from_buffers(kind, count, [None, data])
        rows = pa.Array.from_buffers(
            pa.list_(kind, width), len(array), [valid], -1, array.offset, [words]
        )
        return pc.list_element(rows, at).cast(pa.int64())

    days = pc.add(pc.multiply(part(pa.int32(), 0), MONTH_DAYS), part(pa.int32(), 1))
    nanoseconds = part(pa.int64(), 1)
    microseconds = pc.divide(nanoseconds, 1000)
    if pc.multiply(microseconds, 1000) != nanoseconds:
        with suppress(pa.ArrowInvalid):
            whole = pc.multiply_checked(days, 1000 * _DAY_MICROSECONDS)
            return pc.add_checked(whole, nanoseconds).cast(pa.duration("ns"))
    try:
        whole = pc.multiply_checked(days, _DAY_MICROSECONDS)
        total = pc.add_checked(whole, microseconds)
    except pa.ArrowInvalid as cause:
        raise error(
            "22015",
            "an interval is infinite, or too long for a duration (SQLSTATE 22015). "
            "Hint: Cast it to text, or leave it out with WHERE isfinite(...).",
        ) from cause
    return total.cast(pa.duration("us"))

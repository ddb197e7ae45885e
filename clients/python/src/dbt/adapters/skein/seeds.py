"""Chooses the column types of a seed, and turns its rows into Arrow."""

from decimal import Decimal

import agate
import pyarrow as pa


def number_type(column: agate.Column) -> str:
    """Return the smallest usual type that holds a column of numbers."""
    values = column.values_without_nulls()
    if not all(map(_is_whole, values)):
        return "double precision"
    low, high = min(values, default=0), max(values, default=0)
    for name, bound in ("integer", 2**31), ("bigint", 2**63), ("numeric(38,0)", 10**38):
        if -bound < low and high < bound:
            return name
    return "double precision"


def datetime_type(column: agate.Column) -> str:
    """Return a type that keeps the offsets of a column of timestamps."""
    has_offset = any(value.tzinfo for value in column.values_without_nulls())
    return f"timestamp {'with' if has_offset else 'without'} time zone"


def to_arrow(seed: agate.Table, names: list[str]) -> pa.Table:
    """Return the rows as text, which the server parses as the table's column types."""
    columns = [pa.array(map(_text, c.values()), pa.large_string()) for c in seed.columns]
    return pa.table(columns, names=names)


def _is_whole(value: Decimal) -> bool:
    return value.is_finite() and value == value.to_integral_value()


def _text(value: object) -> str | None:
    if isinstance(value, Decimal) and _is_whole(value):
        return f"{value:.0f}"
    if isinstance(value, bool):
        return "true" if value else "false"
    return None if value is None else str(value)

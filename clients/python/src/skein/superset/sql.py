"""The SQL, type names and rows of the engine spec. This module does not need Superset."""

from itertools import chain

import pyarrow as pa

from ..cursor import Cursor
from ..values import Row, rows_of


def _truncated(unit: str) -> str:
    return f"DATE_TRUNC('{unit}', {{col}})"


def _binned(width: str, within: str) -> str:
    return f"DATE_BIN(INTERVAL '{width}', {{col}}, {_truncated(within)})"


_MONDAY_AFTER_SUNDAY = "DATE_TRUNC('week', ({col}) + INTERVAL '1 day')"

# Superset names a grain by an ISO 8601 duration. A week may have its start or its end.
TIME_GRAINS: dict[str | None, str] = {
    None: "{col}",
    "PT1S": _truncated("second"),
    "PT5S": _binned("5 seconds", "minute"),
    "PT30S": _binned("30 seconds", "minute"),
    "PT1M": _truncated("minute"),
    "PT5M": _binned("5 minutes", "hour"),
    "PT10M": _binned("10 minutes", "hour"),
    "PT15M": _binned("15 minutes", "hour"),
    "PT30M": _binned("30 minutes", "hour"),
    "PT1H": _truncated("hour"),
    "PT6H": _binned("6 hours", "day"),
    "P1D": _truncated("day"),
    "P1W": _truncated("week"),
    "P1M": _truncated("month"),
    "P3M": _truncated("quarter"),
    "P1Y": _truncated("year"),
    "1969-12-28T00:00:00Z/P1W": f"{_MONDAY_AFTER_SUNDAY} - INTERVAL '1 day'",
    "1969-12-29T00:00:00Z/P1W": _truncated("week"),
    "P1W/1970-01-03T00:00:00Z": f"{_MONDAY_AFTER_SUNDAY} + INTERVAL '5 days'",
    "P1W/1970-01-04T00:00:00Z": f"{_truncated('week')} + INTERVAL '6 days'",
}

_TYPE_NAMES = {
    pa.bool_(): "BOOLEAN",
    pa.int16(): "SMALLINT",
    pa.int32(): "INTEGER",
    pa.int64(): "BIGINT",
    pa.float32(): "REAL",
    pa.float64(): "DOUBLE PRECISION",
    pa.string(): "TEXT",
    pa.binary(): "BYTEA",
    pa.binary(16): "UUID",
    pa.date32(): "DATE",
    pa.time64("us"): "TIME",
    pa.month_day_nano_interval(): "INTERVAL",
}


def first_rows(cursor: Cursor, limit: int | None) -> list[Row]:
    """Return at most limit rows, also of a statement that takes no LIMIT, such as SHOW.

    The rest is read too, so that a write with RETURNING completes or reports its error.
    """
    batches = cursor.fetch_arrow_table().slice(0, limit).to_batches()
    return list(chain.from_iterable(map(rows_of, batches)))


def type_name(kind: pa.DataType) -> str | None:
    """Return the SQL type of a result column, or None to let its values decide."""
    if pa.types.is_timestamp(kind):
        return "TIMESTAMP WITH TIME ZONE" if kind.tz else "TIMESTAMP"
    if pa.types.is_decimal(kind):
        return f"NUMERIC({kind.precision}, {kind.scale})"
    if pa.types.is_nested(kind):
        return "STRUCT" if pa.types.is_struct(kind) else "ARRAY"
    return _TYPE_NAMES.get(kind)

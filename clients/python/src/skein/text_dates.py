"""Helps the server with dates such as 03/04/2024 that a client sends as text.

The server reads an ingest only once, so it cannot wait for a late row that shows the
order of day and month.
"""

import re
from collections.abc import Iterable
from typing import TypeAlias

import pyarrow as pa

# The key of a field's metadata that has values from anywhere in its column, one per line.
_EXAMPLES = b"skein.date_examples"
# A column is searched only if one of its first values looks like such a date.
_SAMPLE_ROWS = 1000

_MONTH, _NO_MONTH = "(0?[1-9]|1[0-2])", "(1[3-9]|2[0-9]|3[01])"
_YEAR = r"(\d\d|\d{4})\b"
_ANY = re.compile(r"\s*\d\d?[-/.]\s*\d\d?[-/.]\s*\d")
_DAY_FIRST = rf"^\s*{_NO_MONTH}[-/.]\s*{_MONTH}[-/.]\s*{_YEAR}"
_MONTH_FIRST = rf"^\s*{_MONTH}[-/.]\s*{_NO_MONTH}[-/.]\s*{_YEAR}"
# So many distinct values are tried, because one such as 31/02/2024 shows nothing.
_MAX_EXAMPLES = 8

Column: TypeAlias = pa.Array | pa.ChunkedArray


def _matching(column: Column, pattern: str) -> list[str]:
    import pyarrow.compute as pc  # The import is slow.

    found = pc.unique(pc.filter(column, pc.match_substring_regex(column, pattern)))
    return [text[:40] for text in found[:_MAX_EXAMPLES].to_pylist()]


def _has_dates(column: Column) -> bool:
    is_text = pa.types.is_string(column.type) or pa.types.is_large_string(column.type)
    sample = column.drop_null()[:_SAMPLE_ROWS].to_pylist() if is_text else ()
    return any(map(_ANY.match, sample))


def _deciding(column: Column) -> list[str]:
    return _matching(column, _DAY_FIRST) + _matching(column, _MONTH_FIRST)


def dated_columns(table: pa.Table) -> list[int]:
    """Return the positions of the columns that have such dates."""
    return [i for i, column in enumerate(table.columns) if _has_dates(column)]


def with_examples(table: pa.Table, positions: Iterable[int]) -> pa.Table:
    """Add the values that show the order of some columns to their metadata."""
    for i in positions:
        field, examples = table.field(i), "\n".join(_deciding(table.column(i)))
        metadata = {**(field.metadata or {}), _EXAMPLES: examples}
        table = table.set_column(i, field.with_metadata(metadata), table.column(i))
    return table


def _is_date(kind: pa.DataType) -> bool:
    return bool(pa.types.is_date(kind) or pa.types.is_timestamp(kind))


def in_parameters(batches: list[pa.RecordBatch], declared: pa.Schema | None) -> bool:
    """Return whether a parameter that is a date has such texts as its arguments."""
    kinds = enumerate(declared.types if declared else ())
    dates = [i for i, kind in kinds if _is_date(kind)]
    return any(
        _has_dates(b.column(i)) for b in batches for i in dates if i < b.num_columns
    )

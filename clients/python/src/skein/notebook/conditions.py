"""The conditions by which a lazy frame skips rows.

A condition holds for every row that a scan's filter accepts, and may hold for others.
None holds for all rows. docs/internals/embedded.md has the form that the server sends.
"""

import math
import sys
from collections.abc import Iterable
from dataclasses import dataclass
from fractions import Fraction
from typing import Any

import pyarrow as pa

# The libraries evaluate an expression by recursion.
_MAX_PARTS = 256
_PER_SECOND = {"s": 1, "ms": 10**3, "us": 10**6, "ns": 10**9}
_SURROGATES = range(0xD800, 0xE000)


@dataclass(frozen=True)
class Test:
    """A test of one column. Dates and timestamps are integers in the column's unit."""

    column: int
    op: str  # is null, is not null, in, not in, <, <=, > or >=
    values: tuple[Any, ...] = ()


@dataclass(frozen=True)
class Junction:
    """The "and" or the "or" of several conditions."""

    op: str
    parts: frozenset["Test | Junction"]


Condition = Test | Junction | None


def joined(op: str, conditions: Iterable[Condition]) -> Condition:
    """Return the "and" or the "or" of some conditions. There is at least one for "or"."""
    parts = set()
    for part in conditions:
        if part is not None:
            parts.add(part)
        elif op == "or":
            return None
    if len(parts) == 1:
        return parts.pop()
    return Junction(op, frozenset(parts)) if 0 < len(parts) <= _MAX_PARTS else None


def parse(sent: dict[str, Any] | None, schema: pa.Schema) -> Condition:
    """Return the condition that the server has sent for the columns of a schema."""
    if sent is None:
        return None
    if (op := sent["op"]) in ("and", "or"):
        return joined(op, (parse(part, schema) for part in sent["args"]))
    column, values = sent["column"], sent.get("values", [])
    kind = value_type(schema.field(column).type)
    if op in ("is null", "is not null"):
        is_plain = pa.types.is_primitive(kind) or _is_text(kind)
        return Test(column, op) if is_plain else None
    match sent["kind"]:
        case "text" if _is_text(kind) and op == "prefix":
            return _prefix(column, values[0])
        case "text" if _is_text(kind):
            return Test(column, op, tuple(values))
        case "boolean" if pa.types.is_boolean(kind) and op in ("in", "not in"):
            return Test(column, op, tuple(value == "true" for value in values))
        case "number" if pa.types.is_integer(kind):
            unit = Fraction(1)
        case "instant" if pa.types.is_date32(kind):
            unit = Fraction(86400)
        case "instant" if pa.types.is_timestamp(kind):
            unit = Fraction(1, _PER_SECOND[kind.unit])
        case _:
            return None
    return _of_integers(column, op, [Fraction(v) / unit for v in values], kind)


def value_type(kind: pa.DataType) -> pa.DataType:
    """Return the type of a column's values, without a dictionary."""
    return kind.value_type if pa.types.is_dictionary(kind) else kind


def _is_text(kind: pa.DataType) -> bool:
    return kind in (pa.string(), pa.large_string(), pa.string_view())


def _prefix(column: int, prefix: str) -> Condition:
    """Return a range, because the statistics of files can rule that out."""
    start = Test(column, ">=", (prefix,))
    if not (stem := prefix.rstrip(chr(sys.maxunicode))):
        return start
    after = ord(stem[-1]) + 1
    end = stem[:-1] + chr(_SURROGATES.stop if after in _SURROGATES else after)
    return joined("and", [start, Test(column, "<", (end,))])


def _of_integers(
    column: int, op: str, values: list[Fraction], kind: pa.DataType
) -> Condition:
    """Return a test whose values the column can hold, so that no library converts it."""
    least = 0 if pa.types.is_unsigned_integer(kind) else -(2 ** (kind.bit_width - 1))
    greatest = least + 2**kind.bit_width - 1
    if op in ("in", "not in"):
        held = (v for v in values if v.denominator == 1 and least <= v <= greatest)
        return Test(column, op, tuple(map(int, held)))
    # A bound beyond the type still accepts its extremes, which may stand for infinity.
    if op in (">", ">="):
        low = math.floor(values[0]) + 1 if op == ">" else math.ceil(values[0])
        return Test(column, ">=", (min(low, greatest),)) if low > least else None
    high = math.ceil(values[0]) - 1 if op == "<" else math.floor(values[0])
    return Test(column, "<=", (max(high, least + 1),)) if high < greatest else None


def implies(narrow: Condition, wide: Condition) -> bool:
    """Return whether wide is known to hold wherever narrow does."""
    if wide is None or narrow == wide:
        return True
    if narrow is None:
        return False
    if isinstance(wide, Junction):
        if wide.op == "and":
            return all(implies(narrow, part) for part in wide.parts)
        if narrow in wide.parts or any(implies(narrow, part) for part in wide.parts):
            return True
    if isinstance(narrow, Junction):
        combine = all if narrow.op == "or" else any
        return combine(implies(part, wide) for part in narrow.parts)
    return isinstance(wide, Test) and _is_tighter(narrow, wide)


def _is_tighter(narrow: Test, wide: Test) -> bool:
    if (narrow.column, narrow.op) != (wide.column, wide.op):
        return False
    if narrow.op in (">", ">="):
        return narrow.values >= wide.values
    return narrow.op in ("<", "<=") and narrow.values <= wide.values


def widened(condition: Condition, other: Condition) -> Condition:
    """Return the parts of a condition that another one implies."""
    if isinstance(condition, Junction) and condition.op == "and":
        return joined("and", (p for p in condition.parts if implies(other, p)))
    return condition if implies(other, condition) else None

"""Converts parameters from Python to Arrow.

Arrow would convert a column to the type of its first value. Here no value depends on the
others: each is stored as it would be alone.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from fractions import Fraction
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network
from itertools import accumulate
from numbers import Integral, Number, Real
from typing import Any, NamedTuple
from uuid import UUID

import pyarrow as pa

from .errors import error
from .json_text import is_missing, json_text

# The server takes this many parameter sets in one execution.
_MAX_SETS = 100_000
# A double of a smaller integer has the same digits in every SQL type.
_EXACT_FLOAT = 10**15
_SQL_TYPE = b"skein.type"


class _Target(NamedTuple):
    """The type that the statement expects of a parameter."""

    arrow: pa.DataType = pa.null()
    # The SQL type, unless the values decide it.
    name: str = ""

    @property
    def is_json(self) -> bool:
        return self.name in ("json", "jsonb")

    @property
    def is_text(self) -> bool:
        return bool(self.name) and self.arrow == pa.string()

    @property
    def is_zoned(self) -> bool:
        return pa.types.is_timestamp(self.arrow) and self.arrow.tz is not None

    def element(self) -> "_Target":
        if pa.types.is_list(self.arrow):
            return _Target(self.arrow.value_type, self.name.removesuffix("[]"))
        # The text of an array has the text of its elements.
        return self if self.is_text else _Target()


def parameter_sets(sets: Iterable[Any]) -> list[Sequence[Any]]:
    """Read all sets, so that a statement can be repeated. They must be of one length."""
    found = [s if isinstance(s, tuple) else _as_tuple(s) for s in sets]
    if len(lengths := set(map(len, found))) > 1:
        raise error(
            "42P02",
            f"the parameter sets have between {min(lengths)} and {max(lengths)} values "
            "(SQLSTATE 42P02). Hint: Give each set one value for each parameter.",
        )
    return list(found)


def _as_tuple(values: Any) -> tuple[Any, ...]:
    if isinstance(values, Mapping) and values or not isinstance(values, Iterable):
        raise error("42P02", "parameters are a sequence, for ? or $1 (SQLSTATE 42P02)")
    return tuple(values)  # An iterator may yield one list again with other values.


def parameter_batches(
    sets: Sequence[Sequence[Any]], declared: pa.Schema | None
) -> Iterator[pa.RecordBatch]:
    """Yield a batch for each execution. declared has the statement's parameters."""
    targets = [_Target()] * len(sets[0])
    if declared is not None and len(declared) == len(targets):
        targets = [
            _Target(f.type, (f.metadata or {}).get(_SQL_TYPE, b"").decode())
            for f in declared
        ]
    names = [str(i) for i in range(len(targets))]
    for first in range(0, len(sets), _MAX_SETS):
        columns = list(zip(*sets[first : first + _MAX_SETS], strict=True))
        cuts = {len(columns[0])}.union(*map(_zone_changes, columns, targets))
        start = 0
        for end in sorted(cuts):
            parts = (values[start:end] for values in columns)
            yield pa.record_batch(list(map(_column, parts, targets)), names=names)
            start = end


def _zone_changes(values: Sequence[Any], target: _Target) -> Iterator[int]:
    """Yield the positions where values switch between aware timestamps and others.

    No Arrow type holds both, and a type without a zone would ignore the offset in a text.
    """
    if target.is_zoned or not any(
        issubclass(k, datetime) for k in set(map(type, values))
    ):
        return
    before = None
    for i, value in enumerate(values):
        if not is_missing(type(value)):
            aware = isinstance(value, datetime) and value.utcoffset() is not None
            if before not in (None, aware):
                yield i
            before = aware


def _column(values: Sequence[Any], target: _Target) -> pa.Array:
    """Return the values of one parameter, or of one of its parts."""
    kinds = set(map(type, values)) - {type(None)}
    if any(kind.__name__ in ("frozenset", "range", "ndarray") for kind in kinds):
        values = list(map(_as_list, values))
        kinds = set(map(type, values)) - {type(None)}
    if missing := set(filter(is_missing, kinds)):
        values = [None if type(value) in missing else value for value in values]
        kinds -= missing
    nested = {kind for kind in kinds if issubclass(kind, (list, tuple, Mapping))}
    if not nested:
        return _scalars(values, kinds, target)
    if target.is_json or target.is_text and any(map(_holds_mapping, values)):
        return _documents(values, target)
    if all(issubclass(kind, (list, tuple)) for kind in kinds):
        return _lists(values, target)
    if all(issubclass(kind, Mapping) for kind in kinds):
        return _structs(values, target)
    names = ", ".join(sorted(kind.__name__ for kind in kinds))
    raise error(
        "42804",
        f"a parameter mixes values of the types {names} (SQLSTATE 42804). "
        "Hint: Give them one type, or cast the parameter to jsonb.",
    )


def _holds_mapping(value: Any) -> bool:
    if isinstance(value, (list, tuple)):
        return any(map(_holds_mapping, value))
    return isinstance(value, Mapping)


def _documents(values: Sequence[Any], target: _Target) -> pa.Array:
    """Return JSON texts. A string is one already."""

    def text(value: Any) -> str | None:
        if value is None:
            return None
        if isinstance(value, str) or not (target.is_json or _holds_mapping(value)):
            return _as_text(value)
        return json_text(value)

    return pa.array(map(text, values), pa.string())


def _nulls(values: Sequence[Any]) -> pa.Array:
    return pa.array([value is None for value in values], pa.bool_())


def _lists(values: Sequence[Any], target: _Target) -> pa.Array:
    offsets = pa.array([0, *accumulate(len(v or ()) for v in values)], pa.int32())
    elements, expected = [e for v in values for e in v or ()], target.element()
    if not expected.name and expected.arrow in (pa.null(), pa.string()):
        elements = _as_one_number_type(elements)
    column = _column(elements, expected)
    return pa.ListArray.from_arrays(offsets, column, mask=_nulls(values))


def _as_one_number_type(values: list[Any]) -> list[Any]:
    """Convert mixed numbers, whose texts would stay texts where no type is expected."""
    kinds = set(map(type, values)) - {type(None)}
    are_numbers = all(issubclass(kind, (Real, Decimal)) for kind in kinds)
    if not are_numbers or any("timedelta" in kind.__name__ for kind in kinds):
        return values  # NumPy's durations count as integers.
    is_single = len(kinds) < 2 and Fraction not in kinds
    if is_single or (kinds == {int, float} and _share_type(values, kinds, _Target())):
        return values
    if all(issubclass(kind, Integral) for kind in kinds):
        return [map_leaves(value, int) for value in values]
    if Fraction in kinds or not any(issubclass(k, (Integral, Decimal)) for k in kinds):
        return [map_leaves(value, float) for value in values]
    exact = [map_leaves(value, _as_decimal) for value in values]
    if all(value is None or value.is_finite() for value in exact):
        return exact
    return [map_leaves(value, float) for value in values]


def _as_decimal(number: Any) -> Decimal:
    return Decimal(int(number) if isinstance(number, Integral) else str(number))


def _as_list(value: Any) -> Any:
    """Return the collections that Arrow does not take as lists, and other values unchanged."""
    is_matrix = type(value).__name__ == "ndarray" and value.ndim > 1
    return list(value) if is_matrix or isinstance(value, (frozenset, range)) else value


def _structs(values: Sequence[Any], target: _Target) -> pa.Array:
    """Return dicts as structs. Keys name the fields, and a missing key is NULL."""
    keys = dict.fromkeys(key for value in values for key in value or ())
    if not pa.types.is_struct(target.arrow):
        if not keys or not all(isinstance(key, str) for key in keys):
            return _documents(values, target)
        fields = dict.fromkeys(keys, _Target())
    else:
        fields = {f.name: _Target(f.type, str(f.type)) for f in target.arrow}
    folded = {name.lower(): name for name in fields if name not in keys}
    key_of = {name: name for name in fields}
    for key in keys:
        if key not in fields:
            if str(key).lower() not in folded:
                raise error(
                    "42703",
                    f"a dict has the key {key!r}, which is no field of its struct "
                    f"(SQLSTATE 42703). Hint: The fields are {', '.join(fields)}.",
                )
            key_of[folded.pop(str(key).lower())] = key
    parts = [
        _column([v.get(key_of[name]) if v else None for v in values], part)
        for name, part in fields.items()
    ]
    return pa.StructArray.from_arrays(parts, list(fields), mask=_nulls(values))


def _scalars(values: Sequence[Any], kinds: set[type], target: _Target) -> pa.Array:
    """Values that share no Arrow type are sent as text, which takes its type from the statement."""
    if any(issubclass(kind, (timedelta, UUID)) for kind in kinds):
        values = [map_leaves(value, _for_arrow) for value in values]
    if kinds == {int} and any(v is not None and v.bit_length() > 63 for v in values):
        values = [map_leaves(value, Decimal) for value in values]
    if kinds == {date, datetime} and not target.is_text:
        values, kinds = list(map(as_datetime, values)), {datetime}
    if _share_type(values, kinds, target):
        with suppress(pa.ArrowException, OverflowError, TypeError):
            column = pa.array(values)
            # Arrow infers microseconds even for a timestamp of pandas.
            if pa.types.is_timestamp(column.type) and any(
                getattr(value, "nanosecond", 0) for value in values
            ):
                column = pa.array(values, pa.timestamp("ns", column.type.tz))
            if not pa.types.is_decimal256(column.type):
                return column
    if all(issubclass(kind, (bytes, bytearray, memoryview)) for kind in kinds):
        return pa.array(values, pa.binary())
    return pa.array([map_leaves(value, _as_text) for value in values])


def _share_type(values: Sequence[Any], kinds: set[type], target: _Target) -> bool:
    """Return whether one Arrow type holds all values unchanged."""
    if kinds == {int, float}:
        return all(abs(v) < _EXACT_FLOAT for v in values if type(v) is int)
    if kinds in ({Decimal}, {int, Decimal}):
        # A common scale would add zeros, which a text or a numeric column keeps.
        if target.name.startswith("decimal(38,"):
            numbers = (Decimal(v) for v in values if v is not None)
            return len({v.as_tuple().exponent for v in numbers}) == 1
        return not target.is_text
    if any(issubclass(kind, (datetime, time)) for kind in kinds):
        present = [value for value in values if value is not None]
        zoned = [v for v in present if getattr(v, "tzinfo", None) is not None]
        if any(isinstance(value, time) for value in zoned):
            return False  # Arrow's times have no zone.
        if 0 < len(zoned) < len(present):
            if target.is_zoned or target.is_text:
                return False
            raise error(
                "42804",
                f"a list or dict has {zoned[0]} among values without a time zone "
                "(SQLSTATE 42804). Hint: Give all of them a zone, or none.",
            )
    return len(kinds) < 2


def as_datetime(value: Any) -> Any:
    """Return a date as its midnight, and any other value unchanged."""
    return datetime.combine(value, time()) if type(value) is date else value


def map_leaves(value: Any, convert: Callable[[Any], Any]) -> Any:
    """Convert a value, or the elements of an array. None stays None."""
    if type(value) in (list, tuple):
        return [map_leaves(element, convert) for element in value]
    return None if value is None else convert(value)


def _for_arrow(value: Any) -> Any:
    if isinstance(value, timedelta):
        # Unlike a duration, an interval keeps days apart from hours.
        microseconds = value.seconds * 1_000_000 + value.microseconds
        nanoseconds = microseconds * 1000 + getattr(value, "nanoseconds", 0)
        return pa.MonthDayNano([0, value.days, nanoseconds])
    return str(value) if isinstance(value, UUID) else value


def _as_text(value: Any) -> str:
    if isinstance(value, str):
        return str.__str__(value)  # A string enumeration would print its name.
    if isinstance(value, pa.MonthDayNano):
        return f"{value.days} days {value.nanoseconds // 1000} microseconds"
    if isinstance(value, (bytes, bytearray, memoryview)):
        return "\\x" + value.hex()
    if isinstance(value, datetime):
        return value.isoformat(" ")
    if isinstance(value, Decimal):
        return f"{value:f}"
    if hasattr(value, "isoformat"):
        return str(value.isoformat())
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, float) and value.is_integer() and abs(value) < _EXACT_FLOAT:
        return f"{value:.0f}"  # An integer column would refuse "2.0".
    if isinstance(value, (Number, IPv4Address, IPv4Network, IPv6Address, IPv6Network)):
        return str(value)
    raise error(
        "42804",
        f"a parameter of type {type(value).__name__} has no SQL type (SQLSTATE 42804)",
    )

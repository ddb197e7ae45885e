"""Finds one Arrow type for Python objects that pyarrow cannot convert by itself."""

import sys
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from functools import lru_cache
from itertools import accumulate
from numbers import Integral, Rational, Real
from typing import Any, NamedTuple
from uuid import UUID

import pyarrow as pa

from ..from_pandas import _UNCONVERTIBLE
from ..json_text import is_missing
from ..notices import text_notice
from ..parameters import as_datetime
from ..printed_numbers import are_numbers

_MAX_DIGITS = 38
_MAX_DEPTH = 32
_DAY_NANOSECONDS = 86400 * 10**9
_NUMBERS = {"boolean", "integer", "decimal", "fraction", "float"}


class Typed(NamedTuple):
    """A column of objects. values is None if it can only be text."""

    values: pa.Array | None
    notices: list[str]
    are_numbers: bool = False  # That text needs the mark of printed_numbers.


def typed(label: str, objects: Iterable[Any]) -> Typed:
    """Convert the column that has a label."""
    converter, values = _Converter(label), _with_nulls(objects)
    try:
        return Typed(converter.array(values, 0), list(converter.notices))
    except _UNCONVERTIBLE as cause:
        numbers = are_numbers(values)
        notice = text_notice(label, values, str(cause), numbers=numbers)
        return Typed(None, [notice], numbers)


def texts(objects: Iterable[Any]) -> pa.Array:
    """Return the printed form of each object."""
    printed = (None if v is None else str(v) for v in _with_nulls(objects))
    return pa.array(printed, pa.string())


def is_readable(kind: pa.DataType) -> bool:
    """Return whether SQL has the type that pyarrow has given to objects."""
    parts = [kind.field(i).type for i in range(kind.num_fields)]
    if pa.types.is_decimal256(kind) or (pa.types.is_struct(kind) and not parts):
        return False
    return all(map(is_readable, parts))


def may_improve(column: pa.Array | pa.ChunkedArray) -> bool:
    """Return whether pyarrow has given objects a type that SQL lacks, or one for a map."""
    if isinstance(column, pa.ChunkedArray):
        return any(map(may_improve, column.chunks))
    if pa.types.is_list(column.type):
        return may_improve(column.flatten())
    if pa.types.is_struct(column.type):
        fields = column.flatten()
        is_sparse = all(field.null_count > column.null_count for field in fields)
        return is_sparse or any(map(may_improve, fields))
    return bool(pa.types.is_decimal256(column.type))


def _family_of(kind: type) -> str:
    """Return the name of the classes that are converted alike."""
    families: list[tuple[str, Any]] = [
        ("text", str),
        ("bytes", (bytes, bytearray, memoryview)),
        ("boolean", bool),
        ("integer", Integral),
        ("decimal", Decimal),
        ("fraction", Rational),
        ("float", Real),
        ("timestamp", datetime),
        ("date", date),
        ("time", time),
        ("duration", timedelta),
        ("uuid", UUID),
        ("dict", Mapping),
        ("list", (list, tuple, set, frozenset, range, deque)),
    ]
    if numpy := sys.modules.get("numpy"):  # Its durations count as integers.
        families[:0] = [
            ("boolean", numpy.bool_),
            ("timestamp", numpy.datetime64),
            ("duration", numpy.timedelta64),
            ("list", numpy.ndarray),
        ]
    if is_missing(kind):
        return "missing"
    if issubclass(kind, tuple) and hasattr(kind, "_fields"):
        return "named tuple"
    return next((name for name, base in families if issubclass(kind, base)), "other")


_family: Callable[[Any], str] = lru_cache(256)(_family_of)


def _with_nulls(objects: Iterable[Any]) -> list[Any]:
    """Return the values, with None for NaN, NaT and NA."""

    def is_null(value: Any) -> bool:
        family = _family(type(value))
        if family in ("float", "timestamp", "duration"):
            return bool(value != value)  # noqa: PLR0124
        return family == "missing" or (family == "decimal" and value.is_nan())

    return [None if is_null(value) else value for value in objects]


def _each(convert: Callable[[Any], Any], values: Sequence[Any]) -> list[Any]:
    return [None if value is None else convert(value) for value in values]


def _nulls(values: Sequence[Any]) -> pa.Array:
    return pa.array([value is None for value in values], pa.bool_())


def _offsets(values: Sequence[Any]) -> pa.Array:
    return pa.array([0, *accumulate(len(v or ()) for v in values)], pa.int32())


class _Converter:
    """Converts one column. Its methods raise ValueError for values without a common type."""

    def __init__(self, label: str) -> None:
        self._label = label
        self.notices: dict[str, None] = {}  # In their order, and each once.

    def array(self, values: list[Any], depth: int) -> pa.Array:
        """Convert values in which None is the only NULL."""
        if depth > _MAX_DEPTH:
            raise ValueError(f"they are nested more than {_MAX_DEPTH} deep")
        kinds = set(map(type, values)) - {type(None)}
        families = set(map(_family, kinds))
        if not families:
            return pa.nulls(len(values))
        if families <= _NUMBERS:
            return self._numbers(values, families)
        if families <= {"date", "timestamp"}:
            return _instants(values)
        if families == {"named tuple"} and len({k._fields for k in kinds}) == 1:  # type: ignore[attr-defined]
            return self._dicts(_each(lambda v: v._asdict(), values), depth)
        if families <= {"list", "named tuple"}:
            return self._lists(_each(_elements, values), depth)
        if families == {"dict"}:
            return self._dicts(values, depth)
        if len(families) == 1 and (convert := _SCALARS.get(families.pop())):
            return convert(values)
        raise ValueError("no SQL type holds them all")

    def _part(self, objects: Iterable[Any], depth: int) -> pa.Array:
        """Convert the elements or a field of nested values. They alone may become text."""
        values = _with_nulls(objects)
        try:
            return self.array(values, depth + 1)
        except _UNCONVERTIBLE as cause:
            self.notices[text_notice(self._label, values, str(cause), nested=True)] = (
                None
            )
            return texts(values)

    def _lists(self, values: list[Any], depth: int) -> pa.Array:
        elements = self._part((e for v in values for e in v or ()), depth)
        return pa.ListArray.from_arrays(_offsets(values), elements, mask=_nulls(values))

    def _dicts(self, values: list[Any], depth: int) -> pa.Array:
        """Return a struct for records, and a map for dicts whose keys are data."""
        filled = [value for value in values if value]
        keys = list(dict.fromkeys(key for value in filled for key in value))
        if not keys or not all(isinstance(key, str) for key in keys):
            return self._map(values, depth)
        shares_key = any(all(key in value for value in filled) for key in filled[0])
        if not shares_key and _has_one_type(filled):
            return self._map(values, depth)
        fields = [
            self._part((v.get(key) if v else None for v in values), depth)
            for key in keys
        ]
        names = list(map(str.__str__, keys))
        return pa.StructArray.from_arrays(fields, names, mask=_nulls(values))

    def _map(self, values: list[Any], depth: int) -> pa.Array:
        keys = self.array(_with_nulls(k for v in values for k in v or ()), depth + 1)
        if keys.null_count:
            raise ValueError("a map cannot have the key NULL")
        items = self._part((i for v in values if v for i in v.values()), depth)
        keys = keys if len(keys) else keys.cast(pa.string())
        return pa.MapArray.from_arrays(
            _offsets(values), keys, items, mask=_nulls(values)
        )

    def _numbers(self, values: list[Any], families: set[str]) -> pa.Array:
        if families == {"boolean"}:
            return pa.array(_each(bool, values), pa.bool_())
        if families <= {"boolean", "integer"}:
            return _integers(_each(int, values))
        values = _each(_plain_number, values)
        if not families & {"fraction", "float"} and (exact := _decimals(values)):
            return exact
        doubles = _each(float, values)
        pairs = zip(values, doubles, strict=True)
        if not (rounded := next((p for p in pairs if _is_rounded(*p)), None)):
            return pa.array(doubles, pa.float64())
        if "fraction" not in families and (exact := _decimals(values)):
            return exact
        self.notices[
            f"column {self._label!r} is read as DOUBLE, which rounds {rounded[0]} to "
            f"{rounded[1]!r}. To keep all digits, convert it with astype(str)."
        ] = None
        return pa.array(doubles, pa.float64())


def _decimals(numbers: list[Any]) -> pa.Array | None:
    """Return numbers as decimals, or None if no scale fits all. A float counts as printed."""
    decimals = _each(lambda n: Decimal(n if isinstance(n, int) else str(n)), numbers)
    present = [value for value in decimals if value is not None]
    if not all(value.is_finite() for value in present):
        return None
    whole = max(max(v.adjusted() + 1, 0) if v else 0 for v in present)
    scale = max(max(-v.as_tuple().exponent, 0) for v in present)
    if whole + scale > _MAX_DIGITS:
        return None
    return pa.array(decimals, pa.decimal128(max(whole + scale, 1), scale))


def _is_rounded(number: Any, double: Any) -> bool:
    """Return whether a double neither is an exact number, nor is printed as it."""
    is_exact = isinstance(number, (Rational, Decimal))
    return is_exact and number not in (double, Decimal(repr(double)))


def _plain_number(value: Any) -> Any:
    return int(value) if _family(type(value)) in ("boolean", "integer") else value


def _has_one_type(dicts: list[Any]) -> bool:
    items = _with_nulls(item for value in dicts for item in value.values())
    return len(set(map(_family, set(map(type, items)))) - {"missing"}) <= 1


def _elements(value: Any) -> list[Any]:
    if isinstance(value, (set, frozenset)):
        try:  # Equal sets must become equal lists.
            return sorted(value)
        except TypeError:
            return sorted(value, key=repr)
    # NumPy's tolist() is faster, but turns nanoseconds into integers.
    is_numbers = hasattr(value, "dtype") and value.dtype.kind in "biuf"
    return list(value.tolist() if is_numbers else value)


def _integers(values: list[Any]) -> pa.Array:
    present = [value for value in values if value is not None]
    least, greatest = min(present), max(present)
    if least >= -(2**63) and greatest < 2**63:
        return pa.array(values, pa.int64())
    if least >= 0 and greatest < 2**64:
        return pa.array(values, pa.uint64())
    size = max(-least, greatest)
    if size >= 10**_MAX_DIGITS:
        raise ValueError(f"one has more than {_MAX_DIGITS} digits")
    # The operator // gives a float for the widest decimal, and is exact for the others.
    digits = _MAX_DIGITS - 1 if size < 10 ** (_MAX_DIGITS - 1) else _MAX_DIGITS
    return pa.array(_each(Decimal, values), pa.decimal128(digits))


def _nanoseconds(duration: Any) -> int:
    if isinstance(duration, timedelta):
        seconds = duration.days * 86400 + duration.seconds
        microseconds = seconds * 10**6 + duration.microseconds
        return microseconds * 1000 + getattr(duration, "nanoseconds", 0)
    if duration.dtype.name == "timedelta64[ns]":
        return int(duration.item())
    if not isinstance(plain := duration.item(), timedelta):
        raise TypeError("the duration has no fixed length")
    return _nanoseconds(plain)


def _plain_instant(value: Any) -> Any:
    """Return a date, a datetime or a number of nanoseconds since 1970."""
    if isinstance(value, date):
        return value
    plain = value.item()
    if isinstance(plain, int) and value.dtype.name != "datetime64[ns]":
        raise ValueError("no timestamp holds the value")
    return plain


def _instants(values: list[Any]) -> pa.Array:
    """Convert dates and timestamps. Either all have a zone or none."""
    values = _each(_plain_instant, values)
    present = [value for value in values if value is not None]
    if not any(isinstance(value, (datetime, int)) for value in present):
        return pa.array(values, pa.date32())
    zoned = {isinstance(v, datetime) and v.utcoffset() is not None for v in present}
    if len(zoned) > 1:
        raise ValueError("only some have a time zone")
    zone = UTC if zoned.pop() else None
    epoch = datetime(1970, 1, 1, tzinfo=zone)

    def since_epoch(value: Any) -> int:
        if isinstance(value, int):
            return value
        passed = datetime.__sub__(as_datetime(value), epoch)
        return _nanoseconds(passed) + getattr(value, "nanosecond", 0)

    ticks, unit = _each(since_epoch, values), "ns"
    if not any(tick % 1000 for tick in ticks if tick):
        ticks, unit = _each(lambda tick: tick // 1000, ticks), "us"
    return pa.array(ticks, pa.timestamp(unit, zone and "UTC"))


def _intervals(values: list[Any]) -> pa.Array:
    def interval(duration: Any) -> pa.MonthDayNano:
        total = _nanoseconds(duration)
        sign = -1 if total < 0 else 1
        days, rest = divmod(abs(total), _DAY_NANOSECONDS)
        return pa.MonthDayNano([0, sign * days, sign * rest])

    return pa.array(_each(interval, values), pa.month_day_nano_interval())


def _times(values: list[Any]) -> pa.Array:
    if any(value is not None and value.tzinfo is not None for value in values):
        raise ValueError("a time of day cannot have a zone")
    return pa.array(values, pa.time64("us"))


def _uuids(values: list[Any]) -> pa.Array:
    stored = pa.array(_each(lambda value: value.bytes, values), pa.binary(16))
    return pa.ExtensionArray.from_storage(pa.uuid(), stored)


_SCALARS: dict[str, Callable[[list[Any]], pa.Array]] = {
    "text": lambda values: pa.array(values, pa.string()),
    "bytes": lambda values: pa.array(_each(bytes, values), pa.binary()),
    "time": _times,
    "duration": _intervals,
    "uuid": _uuids,
}

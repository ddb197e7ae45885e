"""Converts a pandas frame for register()."""

import sys
from collections.abc import Mapping
from datetime import timedelta
from decimal import Decimal
from typing import Any

import pyarrow as pa
from adbc_driver_manager import Error

from .errors import error
from .frames import checked
from .notices import text_notice
from .printed_numbers import are_numbers, is_marked, marked

_UNCONVERTIBLE = (pa.ArrowException, ValueError, TypeError, OverflowError)
_WHOLE_DAYS = {"skein.whole_days": "true"}


def arrow_table(frame: Any) -> pa.Table:
    """Convert a frame. The named levels of its index become its first columns."""
    names, columns = [], []
    for label, values in _labelled(frame):
        names.append(_name(label))
        try:
            columns.append(_column(values))
        except _UNCONVERTIBLE as cause:
            raise error(
                "42804",
                f"column {names[-1]!r} has no Arrow form: {cause} (SQLSTATE 42804). "
                "Hint: Convert it, as with astype(str).",
            ) from cause
    table = pa.table(columns, names=names)
    fields = [_with_days(field) for field in table.schema]
    for i, (_, values) in enumerate(_labelled(frame)):
        if _has_printed_numbers(values, fields[i].type):
            fields[i] = marked(fields[i])
    return pa.table(table.columns, schema=pa.schema(fields))


def _has_printed_numbers(values: Any, kind: pa.DataType) -> bool:
    if values.dtype.name == "category" and not values.cat.ordered:
        values, kind = values.cat.categories, kind.value_type
    is_objects = values.dtype.name == "object"
    return is_objects and is_printed(values, kind) and are_numbers(values)


def printed_notices(frame: Any, table: pa.Table) -> list[str]:
    """Return a warning for each column of objects that arrow_table() has printed."""
    columns = zip(_labelled(frame), table.schema, strict=True)
    return [
        text_notice(field.name, values, numbers=is_marked(field))
        for (_, values), field in columns
        if values.dtype.name == "object" and is_printed(values, field.type)
    ]


def is_printed(objects: Any, kind: pa.DataType) -> bool:
    """Return whether objects that have got a type are texts, but were not before."""
    if kind != pa.string():
        return False
    found = sys.modules["pandas"].api.types.infer_dtype(objects, skipna=True)
    if found in ("string", "empty"):
        return False
    present = objects[~sys.modules["pandas"].isna(objects)]
    return not all(issubclass(kind, str) for kind in set(map(type, present)))


def _labelled(frame: Any) -> list[tuple[Any, Any]]:
    levels = [
        (name, frame.index.get_level_values(i).to_series())
        for i, name in enumerate(frame.index.names)
        if name is not None and name not in frame.columns
    ]
    return [*levels, *frame.items()]


def _with_days(field: pa.Field) -> pa.Field:
    """Have the server store 29 hours as a day and 5 hours, as a timedelta counts them."""
    return field.with_metadata(_WHOLE_DAYS) if _has_durations(field.type) else field


def _has_durations(kind: pa.DataType) -> bool:
    if pa.types.is_dictionary(kind):
        kind = kind.value_type
    parts = (kind.field(i).type for i in range(kind.num_fields))
    return bool(pa.types.is_duration(kind)) or any(map(_has_durations, parts))


def _name(label: Any) -> str:
    """Return a column's name. Several levels are joined, as in amount_sum."""
    parts = label if isinstance(label, tuple) else (label,)
    return "_".join(text for text in map(str, parts) if text)


def _column(values: Any) -> Any:
    if values.dtype.name == "category":
        codes = values.cat.codes.to_numpy()
        categories = _column(values.cat.categories.to_series())
        if isinstance(categories, pa.ChunkedArray):
            categories = categories.combine_chunks()
        return pa.DictionaryArray.from_arrays(
            pa.array(codes, mask=codes < 0), categories, ordered=values.cat.ordered
        )
    # Arrow would make a period a count since 1970, and an interval a struct.
    if values.dtype.name.startswith(("period", "interval")):
        return _texts(values)
    if values.dtype.name == "object":
        return _objects(values)
    return pa.array(values, from_pandas=True)


def _objects(values: Any) -> Any:
    """Convert Python objects. They become text unless one type holds them all."""
    present = values.dropna().to_numpy()
    classes = set(map(type, present))
    pandas = sys.modules["pandas"]
    if len(set(map(_family, classes))) > 1:
        return _texts(values)
    if pandas.DateOffset in classes and not all(map(_is_interval, present)):
        return _texts(values)
    if {float, Decimal} <= classes:
        values = values.map(float, na_action="ignore")
    try:
        column = pa.array(values, _exact_type(present, classes), from_pandas=True)
        table = pa.table({"x": column})
        return checked(table, values.to_frame())["x"]
    except (*_UNCONVERTIBLE, Error):
        return _texts(values)


def _exact_type(values: Any, classes: set[type]) -> pa.DataType | None:
    """Return the type of objects that the one which Arrow infers cannot hold."""
    if classes == {int} and values.max() >= 2**63:
        return pa.uint64()
    are_durations = all(issubclass(kind, timedelta) for kind in classes)
    if are_durations and any(getattr(value, "nanoseconds", 0) for value in values):
        return pa.duration("ns")
    return None


def _is_interval(offset: Any) -> bool:
    """Return whether Arrow keeps a DateOffset. It drops a factor, and parts such as day=3."""
    parts = getattr(offset, "kwds", ())
    is_single = getattr(offset, "n", 1) == 1
    return is_single and bool(parts) and all(part.endswith("s") for part in parts)


def _family(kind: type) -> object:
    """Tell apart the classes that Arrow would merge, as it makes 1.0 of True."""
    booleans = (bool, sys.modules["numpy"].bool_)
    return next((f for f in (str, booleans, Mapping) if issubclass(kind, f)), None)


def _texts(values: Any) -> Any:
    pairs = zip(values, values.isna(), strict=True)
    return pa.array([None if missing else str(v) for v, missing in pairs], pa.string())

"""Converts the columns of a polars frame that have no valid Arrow form."""

import sys
from typing import Any

from .errors import error
from .notices import text_notice
from .printed_numbers import are_numbers


def exportable(frame: Any) -> Any:
    """Return a frame whose Python objects are texts, and whose 128-bit integers decimals.

    polars would export the addresses of the objects, and a private type for the integers.
    """
    polars = sys.modules["polars"]
    changed = []
    for name, kind in frame.schema.items():
        if kind == polars.Object:
            texts = [None if value is None else str(value) for value in frame[name]]
            changed.append(polars.Series(name, texts, polars.String))
        elif (narrowed := _with_decimals(kind)) != kind:
            try:
                changed.append(frame[name].cast(narrowed))
            except polars.exceptions.PolarsError as cause:
                raise error(
                    "22003",
                    f"column {name!r} has an integer of more than 38 digits "
                    "(SQLSTATE 22003). Hint: Cast it to polars.String.",
                ) from cause
    return frame.with_columns(changed) if changed else frame


def printed_notices(frame: Any, marks: bool = False) -> list[str]:
    """Return a warning for each column of objects that exportable() prints.

    With marks, the caller marks the columns of printed_numbers().
    """
    objects = (s for s in frame if s.dtype == sys.modules["polars"].Object)
    return [
        text_notice(series.name, series, numbers=marks and are_numbers(series))
        for series in objects
        if not all(value is None or isinstance(value, str) for value in series)
    ]


def printed_numbers(frame: Any) -> list[int]:
    """Return the positions of the columns of numbers that exportable() prints."""
    objects = sys.modules["polars"].Object
    return [i for i, s in enumerate(frame) if s.dtype == objects and are_numbers(s)]


def _with_decimals(kind: Any) -> Any:
    """Return a type with decimals in place of its 128-bit integers."""
    polars = sys.modules["polars"]
    if isinstance(kind, polars.List):
        return polars.List(_with_decimals(kind.inner))
    if isinstance(kind, polars.Array):
        return polars.Array(_with_decimals(kind.inner), kind.size)
    if isinstance(kind, polars.Struct):
        return polars.Struct({f.name: _with_decimals(f.dtype) for f in kind.fields})
    is_wide = str(kind) in ("Int128", "UInt128")  # Older releases lack the classes.
    return polars.Decimal(38, 0) if is_wide else kind

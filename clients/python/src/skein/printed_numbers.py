"""Marks the columns of numbers that are sent as text, so that they still sort as numbers."""

from collections.abc import Iterable
from decimal import Decimal
from numbers import Integral, Rational, Real
from typing import Any

import pyarrow as pa

from .json_text import is_missing

_MARK = {b"skein.numbers": b"true"}


def are_numbers(objects: Iterable[Any]) -> bool:
    """Return whether the objects that are not missing print as decimal numbers."""
    kinds = [kind for kind in set(map(type, objects)) if not is_missing(kind)]
    return bool(kinds) and all(map(_prints_digits, kinds))


def _prints_digits(kind: type) -> bool:
    is_fraction = issubclass(kind, Rational) and not issubclass(kind, Integral)
    is_other = is_fraction or issubclass(kind, bool)
    return issubclass(kind, (Real, Decimal)) and not is_other


def is_marked(field: pa.Field) -> bool:
    """Return whether a field has the mark."""
    return _MARK.items() <= (field.metadata or {}).items()


def marked(field: pa.Field) -> pa.Field:
    """Return a field of text with the mark."""
    return field.with_metadata({**(field.metadata or {}), **_MARK})

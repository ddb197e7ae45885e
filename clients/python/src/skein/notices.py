"""Raises the notices in a schema's metadata as warnings."""

import json
import math
import sys
import warnings
from collections.abc import Iterable
from typing import Any

import pyarrow as pa

from .json_text import is_missing

KEY = b"skein.notices"


class NoticeWarning(UserWarning):
    """Skein has guessed or left out something of a file or a frame. The text says what to do."""


def warn(schema: pa.Schema) -> None:
    """Warn of each notice, at the line that has called a method of the cursor."""
    for text in json.loads((schema.metadata or {}).get(KEY, b"[]")):
        warnings.warn(text, NoticeWarning, stacklevel=_caller_level())


def warn_of(text: str) -> None:
    """Warn of a notice of the package itself, at the line that has called the session."""
    warnings.warn(text, NoticeWarning, stacklevel=_caller_level())


def text_notice(
    label: str,
    values: Iterable[Any],
    reason: str = "",
    nested: bool = False,
    numbers: bool = False,
) -> str:
    """Return the warning for objects that are read in their printed form.

    With numbers, the column has the mark of printed_numbers.
    """
    kinds = {type(v) for v in values if not (isinstance(v, float) and math.isnan(v))}
    names = ", ".join(sorted(kind.__name__ for kind in kinds if not is_missing(kind)))
    subject = f"a part of column {label!r}" if nested else f"column {label!r}"
    effect = "They compare and sort as text."
    if numbers:
        effect = "They sort as numbers, but arithmetic needs a cast."
    return (
        f"{subject} has Python objects ({names}) that are read as text"
        f"{reason and ', because ' + reason}. {effect} "
        "Convert them to one type that SQL has, or to str."
    )


def _caller_level() -> int:
    """Skip the calls within skein.open(). Python shows a text only once for each line."""
    level, call = 3, sys._getframe(2).f_back
    while call and call.f_globals.get("__package__") == "skein.notebook":
        level, call = level + 1, call.f_back
    return level

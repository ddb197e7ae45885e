"""Raises the notices in a schema's metadata as warnings."""

import json
import sys
import warnings

import pyarrow as pa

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


def _caller_level() -> int:
    """Skip the calls within skein.open(). Python shows a text only once for each line."""
    level, call = 3, sys._getframe(2).f_back
    while call and call.f_globals.get("__package__") == "skein.notebook":
        level, call = level + 1, call.f_back
    return level

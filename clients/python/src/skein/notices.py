"""Raises the notices in a schema's metadata as warnings."""

import json
import warnings

import pyarrow as pa

KEY = b"skein.notices"


class NoticeWarning(UserWarning):
    """The server has guessed something about a file. The text names the deciding option."""


def warn(schema: pa.Schema) -> None:
    """Warn of each notice, at the line that has called a method of the cursor."""
    for text in json.loads((schema.metadata or {}).get(KEY, b"[]")):
        warnings.warn(text, NoticeWarning, stacklevel=3)

"""Keeps a table that pandas' to_sql fails to fill.

pandas drops or empties the table before it converts the frame, and does not roll back if
the conversion fails. The connection therefore defers that statement until the ingest.
"""

import sys
from types import FrameType
from typing import NamedTuple

DROP, DELETE = "DROP TABLE ", "DELETE FROM "
# pandas calls this package through at most this many functions.
_MAX_DEPTH = 8


class Clearing(NamedTuple):
    """A statement that one call of to_sql has asked for."""

    call: FrameType
    statement: str


def pandas_call(owner: str, method: str) -> FrameType | None:
    """Return the call of a method in pandas.io.sql that has led here, if there is one."""
    frame: FrameType | None = sys._getframe(1)
    for _ in range(_MAX_DEPTH):
        if frame is None:
            break
        if frame.f_code.co_name == method:
            found = type(frame.f_locals.get("self"))
            if (found.__module__, found.__name__) == ("pandas.io.sql", owner):
                return frame
        frame = frame.f_back
    return None


def calling_to_sql() -> FrameType | None:
    """Return the call of pandas' to_sql for ADBC that has led here, if there is one."""
    return pandas_call("ADBCDatabase", "to_sql")

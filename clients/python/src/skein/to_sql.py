"""Keeps a table that pandas' to_sql fails to fill.

pandas drops or empties the table before it converts the frame, and does not roll back if
the conversion fails. The connection therefore holds that statement back until the ingest.
"""

import sys
from types import FrameType
from typing import NamedTuple

DROP, DELETE = "DROP TABLE ", "DELETE FROM "
# pandas calls the cursor through at most this many functions.
_MAX_DEPTH = 6


class Clearing(NamedTuple):
    """A statement that one call of to_sql has asked for."""

    call: FrameType
    statement: str


def calling_to_sql() -> FrameType | None:
    """Return the call of pandas' to_sql for ADBC that has led here, if there is one."""
    frame: FrameType | None = sys._getframe(1)
    for _ in range(_MAX_DEPTH):
        if frame is None:
            break
        if frame.f_code.co_name == "to_sql":
            owner = type(frame.f_locals.get("self"))
            if (owner.__module__, owner.__name__) == ("pandas.io.sql", "ADBCDatabase"):
                return frame
        frame = frame.f_back
    return None

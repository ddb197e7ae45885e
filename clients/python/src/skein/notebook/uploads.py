"""Keeps frames on the server for as long as statements read them."""

import weakref
from itertools import count

from adbc_driver_manager import Error

from ..connection import Connection
from .variables import Frame


class Uploads:
    """The temporary tables of a session's variables.

    A table stays until a statement starts that does not read it. So sql() and the fetch
    after it share one copy, and SHOW TABLES sees none.
    """

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._tables: dict[str, weakref.ref[Frame] | None] = {}

    def provide(self, frames: list[Frame]) -> dict[Frame, str]:
        """Return the table of each frame, and drop the others."""
        names = {}
        for name, held in list(self._tables.items()):
            if held and (frame := held()) and frame in frames:
                names[frame] = name
            else:
                self._drop(name)
        return {f: "pg_temp." + (names.get(f) or self._upload(f)) for f in frames}

    def _upload(self, frame: Frame) -> str:
        name = next(
            n for i in count(1) if (n := f"skein_frame_{i}") not in self._tables
        )
        self._tables[name] = None  # Ctrl-C may come after the table exists.
        self._connection.register(name, frame.data)
        self._tables[name] = weakref.ref(frame)
        return name

    def _drop(self, name: str) -> None:
        self._tables[name] = None
        try:
            self._connection.unregister(name)
        except Error as failure:
            # An aborted transaction must still get its ROLLBACK.
            if failure.sqlstate not in ("25P02", "25P03", "25006"):
                raise
        else:
            del self._tables[name]

    def forget(self) -> None:
        """Note that the server may have lost the tables."""
        self._tables = dict.fromkeys(self._tables)

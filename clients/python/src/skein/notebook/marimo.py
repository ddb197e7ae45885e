"""Runs marimo's SQL cells in the session that is their engine.

marimo takes a cursor for each cell, and commits after it. A cursor of a session is another
session, which would lack its frames, temporary tables and settings.
"""

import sys
from collections.abc import Callable
from typing import Any

import pyarrow as pa

from ..pandas_types import for_polars
from ..values import Row
from .rows import Rows
from .types import describe


def called_by_marimo() -> bool:
    """Return whether marimo's support for SQL has called the caller."""
    module: str = sys._getframe(2).f_globals.get("__name__", "")
    return module.startswith("marimo._sql.")


class CellCursor:
    """The part of ADBC's cursor that marimo uses. run executes a text in the session."""

    def __init__(self, run: Callable[[str, Any], Rows]) -> None:
        self._run = run
        self._rows = Rows.of(pa.table({}))

    def execute(self, query: str, parameters: Any = None) -> None:
        """Run the statements of a cell."""
        self._rows = self._run(query, parameters or None)

    @property
    def description(self) -> list[Row] | None:
        """The columns of the last statement, or None if it has none."""
        return describe(self._rows.schema)

    def fetch_arrow_table(self) -> pa.Table:
        """Return the rows, which marimo passes to polars or pandas."""
        return for_polars(self._rows.take())

    def close(self) -> None:
        """Discard the rest of the rows. The session stays open."""
        self._rows = Rows.of(pa.table({}))

"""Matches the columns of an appended frame with those of its table."""

import sys

from adbc_driver_manager import Error

from .. import notices
from .query import Query
from .result import select_from
from .runner import Runner
from .tokens import generated, quote
from .variables import Frame


def append(runner: Runner, table: str, frame: Frame, by_name: bool) -> None:
    """Insert a frame into the table that has a name in SQL."""
    rows, columns = select_from(frame), "*"
    if stored := _stored_names(runner, table):
        labels = _names(runner, rows)
        index = labels[: _index_columns(frame)]
        if _is_stray(index, labels, stored, by_name):
            labels = labels[len(index) :]
            columns, by_name = ", ".join(map(quote, labels)), True
            notices.warn_of(
                f"the index of the frame is not stored, because {table} has no column "
                f"{index[0]!r}. To store it, give it the name of a column."
            )
        given = {label.lower() for label in labels}
        by_name = by_name or (len(labels) < len(stored) and given <= set(stored))
    insert = f"INSERT INTO {table} {'BY NAME ' * by_name}SELECT {columns} FROM"
    runner.run(rows.within(insert, "AS frame"))


def _names(runner: Runner, query: Query) -> list[str]:
    _, schema = runner.describe(query)
    return [field.name for field in schema or ()]


def _stored_names(runner: Runner, table: str) -> list[str]:
    """Return the columns of a table in lower case, or [] if they cannot be read."""
    try:
        names = _names(runner, Query(generated(f"SELECT * FROM {table}")))
    except Error as failure:
        if failure.sqlstate not in ("42501", "42P01"):
            raise
        return []  # The INSERT needs no SELECT, and reports a missing table.
    return [name.lower() for name in names]


def _index_columns(frame: Frame) -> int:
    """Return how many of the first columns come from the index of a pandas frame."""
    pandas = sys.modules.get("pandas")
    if not (pandas and isinstance(frame.data, (pandas.DataFrame, pandas.Series))):
        return 0
    data = pandas.DataFrame(frame.data)
    return sum(n is not None and n not in data.columns for n in data.index.names)


def _is_stray(
    index: list[str], labels: list[str], stored: list[str], by_name: bool
) -> bool:
    """Return whether an index has no place in a table that has all the other columns."""
    own = [label.lower() for label in labels[len(index) :]]
    is_unknown = bool(index) and not any(name.lower() in stored for name in index)
    if not (is_unknown and own and set(own) <= set(stored)):
        return False
    return by_name or own != stored[len(index) : len(labels)]

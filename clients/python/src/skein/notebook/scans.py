"""Learns from the server's plan which columns and rows a statement needs of a lazy frame.

The server first plans the statement with a probe, an empty frame with the same columns,
and announces each scan. The frame is then evaluated once for all of them. The plan that
runs may differ, so the server announces its scans too, and the client checks them.

Any other server gets an empty table as the probe, and EXPLAIN (SCANS) lists its scans. The
client repeats that before each execution, on the table that it has uploaded.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

import pyarrow as pa

from .conditions import Condition, implies, joined, parse, widened
from .query import QUERIES, ROW_WRITES, Query
from .tokens import generated

_PLANNED = QUERIES | ROW_WRITES | {"summarize"}


@dataclass(frozen=True)
class Need:
    """The columns and rows that some scans read."""

    schema: pa.Schema  # Of the probe.
    columns: frozenset[int]
    where: Condition = None
    rows: int | None = None  # So many first rows suffice. There is then no condition.

    @classmethod
    def of_scan(cls, schema: pa.Schema, scan: dict[str, Any]) -> Need:
        """Return the need that the server has announced."""
        columns = frozenset(scan.get("columns", ()))
        return cls(schema, columns, parse(scan.get("where"), schema), scan.get("rows"))

    @classmethod
    def of_table(cls, schema: pa.Schema, scans: list[dict[str, Any]]) -> Need | None:
        """Return the rows that EXPLAIN (SCANS) has listed for a table, or None for all."""
        conditions = [parse(scan.get("where"), schema) for scan in scans]
        where = joined("or", conditions) if conditions else None
        return cls(schema, frozenset(range(len(schema))), where) if where else None

    @classmethod
    def of_all(cls, schema: pa.Schema, needs: list[Need]) -> Need:
        """Return what several scans need together."""
        columns = frozenset(i for need in needs for i in need.columns)
        where = joined("or", (need.where for need in needs))
        return cls(schema, columns, where, _most(need.rows for need in needs))

    def covers(self, other: Need) -> bool:
        """Return whether this includes all that another need has."""
        has_rows = _most([self.rows, other.rows]) == self.rows
        has_columns = other.columns <= self.columns
        return has_rows and has_columns and implies(other.where, self.where)

    def including(self, other: Need) -> Need:
        """Return a need that covers both. It drops each bound that has moved, such as now()."""
        rows = self.rows if _most([self.rows, other.rows]) == self.rows else None
        where = widened(self.where, other.where)
        return Need(self.schema, self.columns | other.columns, where, rows)


def _most(limits: Iterable[int | None]) -> int | None:
    most = 0
    for limit in limits:
        if limit is None:
            return None
        most = max(most, limit)
    return most


class Probe:
    """An offer without rows that records the scans of a plan."""

    rows, is_lazy = 0, True

    def __init__(self, schema: pa.Schema) -> None:
        self.schema = schema
        self._needs: list[Need] = []

    def admit(self, scan: dict[str, Any]) -> None:
        """Record a scan."""
        self._needs.append(Need.of_scan(self.schema, scan))

    def reader(self, columns: list[int], start: int, stop: int) -> pa.RecordBatchReader:
        """Return no rows."""
        fields = map(self.schema.field, columns)
        return pa.RecordBatchReader.from_batches(pa.schema(fields), [])

    def need(self) -> Need:
        """Return what the recorded scans need."""
        return Need.of_all(self.schema, self._needs)


def explained(query: Query, option: str) -> Query | None:
    """Return an EXPLAIN with an option that plans the scans of a statement, or None."""
    tokens = list(query.tokens)
    if query.key(0) == "explain":
        start = 1
        if query.key(1) == "(" and query.key(2) not in _PLANNED:
            start = query.after_parentheses(1)
        while query.key(start) in ("analyze", "analyse", "verbose"):
            start += 1
        tokens = tokens[start:]
    elif (query.key(0), query.key(1)) == ("copy", "("):
        tokens = tokens[2 : query.after_parentheses(1) - 1]
    inner = Query(tokens)
    if inner.key(0) not in _PLANNED and not inner.creates_table:
        return None
    # The option ends EXPLAIN's own words, so that a query may start with a parenthesis.
    spaced = tokens[0]._replace(space=" ")
    explain = generated(f"EXPLAIN ({option})")
    return Query([*explain, spaced, *tokens[1:]], query.unassigned)

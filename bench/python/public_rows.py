"""Whether rows are a right answer to a query that has several, or to a very large one."""

import math
import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import groupby
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc
from rows import Row, same_value

Equality = Callable[[Any, Any], bool]  # of Skein's value and the peer's
BUCKETS = 1 << 16
TOLERANCE = 1e-6  # of a bucket's sum; a column may have only 32 bits


def outermost(sql: str) -> str:
    """Blank out the strings and the parentheses of a statement, and keep its length."""
    for inner in (r"'[^']*'", r"\([^()]*\)"):
        while re.search(inner, sql):
            sql = re.sub(inner, lambda found: "_" * len(found[0]), sql)
    return sql.upper()


@dataclass
class Window:
    """The positions that a query takes from its sorted rows.

    Rows with equal keys may come in any order, so LIMIT may take any of them.
    Without ORDER BY, all rows tie.
    """

    candidates: (
        str  # the query for all rows that can be taken, each followed by its keys
    )
    keys: int
    start: int
    stop: int | None

    @classmethod
    def of(cls, sql: str) -> "Window":
        """Read the last clauses of a query in ClickHouse's dialect."""
        outer, end, start, stop = outermost(sql), len(sql), 0, None
        if limit := re.search(r" LIMIT (\d+)(?: OFFSET (\d+))?$", outer):
            end, start = limit.start(), int(limit[2] or 0)
            stop = start + int(limit[1])
        order = outer.find(" ORDER BY ")
        if order < 0:
            return cls(sql[:end], 0, start, stop)
        items = re.compile("[^,]+").finditer(outer, order + len(" ORDER BY "), end)
        texts = (sql[item.start() : item.end()].strip() for item in items)
        keys = [re.sub(r"(?i) (ASC|DESC)$", "", text) for text in texts]
        if any(key.isdigit() for key in keys):
            raise SystemExit(
                f"name the columns of ORDER BY, not their positions: {sql}"
            )
        added = "".join(f", {key} AS order_key_{n}" for n, key in enumerate(keys))
        source = outer.index(" FROM ")
        ties = f" LIMIT {stop} WITH TIES" if stop else ""
        return cls(
            sql[:source] + added + sql[source:end] + ties, len(keys), start, stop
        )

    def difference(self, got: list[Row], candidates: pa.Table, same: Equality) -> str:
        """Describe the first row that cannot be at its position. Right rows give ""."""
        taken = rows_of(candidates[self.start : self.stop])
        if not taken:
            return "the query selects no rows, so it proves nothing; raise --rows"
        width = candidates.num_columns - self.keys
        if len(got) != len(taken) or len(got[0]) != width:
            return f"{len(got)} rows such as {got[:1]}, not {len(taken)} of {width} columns"
        pairs = zip(got, taken, strict=True)
        for key, run in groupby(pairs, lambda pair: pair[1][width:]):
            ours = [row for row, _ in run]
            tied = candidates
            for n, value in enumerate(key, width):
                tied = tied.filter(pc.is_in(tied[n], pa.array([value], tied[n].type)))
            unused = rows_of(narrowed(tied, ours))
            for row in ours:
                match = next((r for r in unused if all(map(same, row, r))), None)
                if match is None:
                    return f"{row}, where the peer has {rows_of(tied[:1])[0][:width]}"
                unused.remove(match)
        return ""


def narrowed(candidates: pa.Table, rows: list[Row]) -> pa.Table:
    """Drop candidates whose integers or texts are in none of the rows, to save time."""
    for n, values in enumerate(zip(*rows, strict=True)):
        kind = candidates[n].type
        is_number = pa.types.is_int64(kind) and all(type(v) is int for v in values)
        is_text = pa.types.is_string(kind) and all(type(v) is str for v in values)
        if is_number or is_text:
            candidates = candidates.filter(pc.is_in(candidates[n], pa.array(values)))
    return candidates


def rows_of(table: pa.Table) -> list[Row]:
    """Return the rows of a table."""
    return list(zip(*(column.to_pylist() for column in table.columns), strict=True))


def same_in_utc(ours: Any, theirs: Any) -> bool:
    """Compare values of sessions in UTC, whose timestamps may have a time zone or none."""
    if isinstance(ours, datetime) and isinstance(theirs, int):
        theirs = datetime.fromtimestamp(theirs, UTC)  # ClickHouse's DateTime, in Arrow
    if isinstance(ours, datetime) and isinstance(theirs, datetime):
        return ours.replace(tzinfo=None) == theirs.replace(tzinfo=None)
    return same_value(ours, theirs)


def summary_query(source: str, schema: pa.Schema) -> str:
    """Return DuckDB's query for a summary of rows that does not depend on their order.

    A hash of the exact columns assigns each row to a bucket. A bucket has the sum of
    those hashes, and a sum for each float column. Each float is weighted by the hash,
    so that it must be in the right row.
    """
    names = [f"c{n}" for n in range(len(schema))]
    floats = [f"c{n}" for n, f in enumerate(schema) if pa.types.is_floating(f.type)]
    exact = "".join(f", {name}::VARCHAR" for name in names if name not in floats)
    sums = "".join(
        f", count({name}), sum({name}::DOUBLE * (1 + h % 1009 / 1009))"
        for name in floats
    )
    return f"""SELECT (h % {BUCKETS})::INT, count(*), sum(h)::VARCHAR {sums}
        FROM (SELECT hash(0 {exact}) AS h, * FROM {source} AS t({", ".join(names)}))
        GROUP BY 1 ORDER BY 1"""


def summary_difference(got: pa.Table, want: pa.Table) -> str:
    """Describe the first difference between two summaries. Equal ones give ""."""

    def same(a: Any, b: Any) -> bool:
        if isinstance(a, float) and isinstance(b, float):
            return math.isclose(a, b, rel_tol=TOLERANCE) or same_value(a, b)
        return bool(a == b)

    if not want.num_rows:
        return "the query selects no rows, so it proves nothing; raise --rows"
    counts = [pc.sum(summary[1]).as_py() or 0 for summary in (got, want)]
    if counts[0] != counts[1]:
        return f"{counts[0]} rows, not {counts[1]}"
    for ours, theirs in zip(rows_of(got), rows_of(want), strict=True):
        if not all(map(same, ours, theirs)):
            return f"a bucket of rows has the summary {ours}, not {theirs}"
    return ""

"""Where a query's CPU time goes, by kind of operator, from EXPLAIN ANALYZE."""

import json
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any

from engines import Skein
from meters import cpu_seconds

REST = "no operator"


@dataclass
class Entry:
    """The work of all operators of one kind."""

    milliseconds: float = 0  # of CPU
    rows: int = 0  # that a scan has read, or another operator has received
    blocks: int = 0  # that a scan has decoded
    tables: int = 0  # hash tables of joins
    built: int = 0  # their rows
    paths: Counter[str] = field(default_factory=Counter)  # operators by fast path

    def add(self, other: "Entry") -> None:
        """Add the work of further operators."""
        self.milliseconds += other.milliseconds
        self.rows += other.rows
        self.blocks += other.blocks
        self.tables += other.tables
        self.built += other.built
        self.paths += other.paths


Account = dict[str, Entry]


def operators_in(value: object) -> Iterator[dict[str, Any]]:
    """Yield the measured operators in a part of EXPLAIN's document."""
    if isinstance(value, dict):
        if "operator" in value and "actual" in value:
            yield value
        value = list(value.values())
    if isinstance(value, list):
        for part in value:
            yield from operators_in(part)


def entry_of(operator: dict[str, Any]) -> Entry:
    """Read the work of one operator."""
    actual = operator["actual"]
    entry = Entry(actual.get("cpu_ms", 0), actual.get("rows_in", actual["rows"]))
    entry.paths.update(actual.get("fast_paths", []))
    if scan := actual.get("scan"):
        entry.rows = scan["rows_read"]
        entry.blocks = scan["blocks"] - scan["blocks_skipped"]
    if "Join" in operator["operator"]:
        build = operator["inputs"][0 if "build left" in operator["detail"] else 1]
        entry.tables, entry.built = actual["fragments_run"], build["actual"]["rows"]
    return entry


def total(accounts: Iterable[Account]) -> Account:
    """Add accounts up."""
    sums: Account = defaultdict(Entry)
    for one in accounts:
        for kind, entry in one.items():
            sums[kind].add(entry)
    return sums


def account(skein: Skein, sql: str, runs: int) -> Account:
    """Account for the CPU time of all servers in the cheapest of several runs.

    The rest includes the planning and the report, which a plain run does not need.
    """
    measured = []
    for _ in range(runs):
        before = sum(cpu_seconds(skein))
        rows = skein.run(f"EXPLAIN (ANALYZE, VERBOSE, FORMAT JSON) {sql}")
        measured.append((sum(cpu_seconds(skein)) - before, rows.column(0)[0].as_py()))
    seconds, document = min(measured)
    operators = operators_in(json.loads(document))
    sums = total({op["operator"]: entry_of(op)} for op in operators)
    sums[REST] = Entry(1000 * seconds - sum(e.milliseconds for e in sums.values()))
    return sums


def report(title: str, by_workers: dict[int, Account]) -> None:
    """Print one line for each kind of operator and number of workers."""
    print(
        f"\n{title:20} workers    CPU ms         rows   blocks  hash tables"
        "   their rows  fast paths"
    )
    kinds = total(by_workers.values())
    for kind in sorted(kinds, key=lambda kind: -kinds[kind].milliseconds):
        for workers, one in by_workers.items():
            e = one.get(kind, Entry())
            paths = ", ".join(f"{n} {path}" for path, n in sorted(e.paths.items()))
            print(
                f"  {kind:18} {workers:7} {e.milliseconds:9.1f} {e.rows:12,}"
                f" {e.blocks:8,} {e.tables:12} {e.built:12,}  {paths}".rstrip()
            )

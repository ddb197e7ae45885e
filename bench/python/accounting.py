"""Where a query's CPU time goes, by kind of operator, from EXPLAIN ANALYZE."""

import json
import time
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any

from engines import Skein
from meters import cpu_seconds

EXPLAIN = "EXPLAIN (ANALYZE, VERBOSE, FORMAT JSON)"
IDLE_SECONDS = 3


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


def idle_rate(skein: Skein) -> float:
    """Return the CPU seconds that all servers take each second without a query."""
    time.sleep(IDLE_SECONDS)  # The leases of earlier queries end.
    before = sum(cpu_seconds(skein))
    time.sleep(IDLE_SECONDS)
    return (sum(cpu_seconds(skein)) - before) / IDLE_SECONDS


def account(skein: Skein, sql: str, runs: int, idle: float) -> Account:
    """Account for the CPU time of all servers in the cheapest of several runs.

    idle is the result of idle_rate. "No operator" has the routing and sending of rows,
    the Go runtime, and the planning and the report, which a plain run does not need.
    """
    measured = []
    for _ in range(runs):
        before, start = sum(cpu_seconds(skein)), time.perf_counter()
        document = skein.run(f"{EXPLAIN} {sql}").column(0)[0].as_py()
        seconds = sum(cpu_seconds(skein)) - before
        measured.append((seconds, time.perf_counter() - start, document))
    seconds, elapsed, document = min(measured)
    operators = operators_in(json.loads(document))
    sums = total({op["operator"]: entry_of(op)} for op in operators)
    sums["Idle servers"] = Entry(1000 * idle * elapsed)
    known = sum(entry.milliseconds for entry in sums.values())
    sums["No operator"] = Entry(1000 * seconds - known)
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

"""The sections of make bench-events that query the loaded tables."""

import re
import statistics
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from string import Template

import numpy as np
import pyarrow as pa
from events_data import EVENTS, LOGS, TABLES
from events_queries import DASHBOARD, PERIODS, QUERIES, SAMPLE, dialect
from events_rig import Rig
from events_stores import Store
from rows import difference

MEAN_TARGET, WORST_TARGET = 0.4, 1.5  # of the ratios to ClickHouse
LONG = 500  # CPU milliseconds from which a query is repeated only once


def selected(rig: Rig, default: Iterable[str]) -> dict[str, str]:
    """Return the queries of --only, or else a section's own, with their constants."""
    middle = np.arange(100) + rig.args.rows // 2
    events = EVENTS.generate(middle, rig.args.rows, rig.args.seed).to_pydict()
    logs = LOGS.generate(middle, rig.args.rows, rig.args.seed).to_pydict()
    values = {
        "viewer": max(events["viewer"]),
        "seconds": max(events["seconds"]),
        "request": logs["request"][0],
    }
    names = filter(rig.selects, QUERIES) if rig.args.only else default
    return {name: Template(QUERIES[name]).substitute(values) for name in names}


def timed(store: Store, sql: str) -> tuple[pa.Table, float]:
    """Run a query. Return its rows without time zones, and its CPU milliseconds."""
    rows, spent = store.timed(dialect(sql, store.name))
    for i, field in enumerate(rows.schema):
        if pa.types.is_timestamp(field.type):
            rows = rows.set_column(i, field.name, rows[i].cast(pa.timestamp("us")))
    return rows, spent * 1e3


def checked(rig: Rig, name: str, sql: str) -> list[float]:
    """Run a query once on each engine, and compare the rows. Return the times."""
    results = [timed(store, sql) for store in rig.stores]
    ours = results[0][0]
    for peer, (rows, _) in zip(rig.peers, results[1:], strict=True):
        if ours.num_rows or rows.num_rows:  # ClickHouse's empty result has no columns.
            rig.expect(f"{name} against {peer.name}", difference(ours, rows))
    return [spent for _, spent in results]


def best(store: Store, sql: str, runs: int) -> float:
    """Return the least CPU milliseconds of some runs."""
    return min(timed(store, sql)[1] for _ in range(runs))


def repeat(rig: Rig) -> None:
    """Print each query's best time after its first run."""
    rig.header()
    ratios = {}
    for name, sql in selected(rig, QUERIES).items():
        figures = [
            best(store, sql, 1 if first > LONG else rig.args.runs)
            for store, first in zip(rig.stores, checked(rig, name, sql), strict=True)
        ]
        target = 1 if name.startswith(("wide", "top")) else 0
        ratios[name] = rig.compare(name, figures, target)
    rig.summarize(ratios, MEAN_TARGET, WORST_TARGET)


@contextmanager
def small_cache(rig: Rig) -> Iterator[None]:
    """Run Skein with a cache that is --excess times smaller than the stored tables."""
    stored = sum(rig.skein.stored(table.name) for table in TABLES)
    cache = max(stored // rig.args.excess, 1 << 20)
    print(f"Skein stores {stored / 2**20:.0f} MiB, and caches {cache / 2**20:.0f} MiB")
    rig.skein.close()
    rig.skein.start(cache)
    rig.skein.settle()
    yield
    rig.skein.close()
    rig.skein.start()


def warm(rig: Rig) -> None:
    """CPU milliseconds of repeated queries"""
    repeat(rig)


def large(rig: Rig) -> None:
    """CPU milliseconds of repeated queries, on tables far larger than Skein's cache"""
    with small_cache(rig):
        repeat(rig)


def cold(rig: Rig) -> None:
    """The first query after a restart, with an empty page cache"""
    rig.header()
    ratios: dict[str, float] = {}
    sizes = [sum(store.stored(table.name) for table in TABLES) for store in rig.stores]
    for name, sql in selected(rig, SAMPLE).items():
        for store in rig.stores:
            store.restart_cold()
        start = np.array([store.disk("read_bytes") for store in rig.stores])
        if not ratios:
            rig.compare("start, % of the stored bytes read", 100 * start / sizes)
        ratios[name] = rig.compare(f"{name}, CPU ms", checked(rig, name, sql))
        end = np.array([store.disk("read_bytes") for store in rig.stores])
        rig.compare(f"{name}, MB read", (end - start) / 1e6)
    rig.summarize(ratios)


def blocks(rig: Rig) -> None:
    """Blocks that Skein reads for a day, against those for the plain range"""

    def read(sql: str) -> int:
        plan = "\n".join(rig.skein.run(f"EXPLAIN ANALYZE {sql}")[0].to_pylist())
        found = re.search(r"(?s)Scan \S*logs.*?(\d+) of (\d+) blocks", plan)
        if not found:
            raise SystemExit(f"the plan has no scan of logs:\n{plan}")
        return int(found[2]) - int(found[1])

    for name, conditions in PERIODS.items():
        sql, plain = (f"SELECT sum(host) FROM logs WHERE {c}" for c in conditions)
        rig.expect(name, difference(rig.skein.run(sql), rig.peers[0].run(plain)))
        rig.against(name, read(sql), read(plain), 1)


def dashboard(rig: Rig) -> None:
    """CPU milliseconds of a small query in Skein's full cache, against an empty one"""
    with small_cache(rig):
        empty = best(rig.skein, DASHBOARD, 2 + rig.args.runs)
    with small_cache(rig):
        for day in range(10, 32):  # A cache may refuse large scans, but admits these.
            period = f"ts BETWEEN '2025-10-{day}' AND '2025-10-{day} 23:59:59'"
            sql = f"SELECT max(line), max(request), sum(host) FROM logs WHERE {period}"
            best(rig.skein, sql, 2)
        best(rig.skein, QUERIES["logs_search"], 2)
        full = best(rig.skein, DASHBOARD, 2 + rig.args.runs)
        checked(rig, "dashboard", DASHBOARD)
    rig.against("dashboard", full, empty, 1.5)


def ingest(rig: Rig) -> None:
    """Median CPU milliseconds of queries between batches, with the merges beside them"""
    args, queries = rig.args, selected(rig, QUERIES)
    times: dict[str, list[list[float]]] = {name: [] for name in queries}
    for _ in range(args.rounds):
        for table in TABLES:
            first = rig.skein.value(f"SELECT count(*) FROM {table.name}")
            rows = range(first, first + int(4 * args.batch * table.share), args.batch)
            for batch in table.batches(rows, args.rows, args.seed):
                for store in rig.stores:
                    store.append(table.name, batch)
        for name, sql in queries.items():
            times[name].append(checked(rig, name, sql))
    rig.header()
    ratios = {}
    for name, rounds in times.items():
        medians = [statistics.median(spent) for spent in zip(*rounds, strict=True)]
        ratios[name] = rig.compare(name, medians)
    rig.summarize(ratios, MEAN_TARGET, WORST_TARGET)

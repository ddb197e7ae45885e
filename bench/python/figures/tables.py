"""The simpler tables of docs/performance.md. Each function is named after its region."""

from collections.abc import Callable
from typing import Any

from . import Data
from .plan import SUITES, WRITES, Suite
from .text import MIB, number, span, table, whole

# The rows of the table of writes, each with the beginnings of its statements' names
WRITE_ROWS = {
    "`INSERT ... SELECT` of all rows": ("insert_select",),
    "`UPDATE` of one column": ("update_all",),
    "Adding and filling a column": ("add_column", "fill_column"),
    "20 `MERGE` statements of 12,000 scattered rows": ("merge_",),
    "A report after each `MERGE`": ("report_",),
    "`UPDATE` of one column after the merges": ("update_merged",),
    "`UPDATE` of a scattered tenth": ("update_tenth",),
    "`DELETE` of a scattered third": ("delete_third",),
}

# The same for the queries of events. A query belongs to the first row that matches.
EVENT_ROWS = {
    "A few wide rows": ("wide_",),
    "The top 10": ("top_",),
    "One tenant or host": ("tenant_", "metrics_host"),
    "Text searches": ("logs_word", "logs_search"),
    "JSON paths": ("json_",),
    "Nearest vectors": ("vectors_",),
    "Other aggregates": ("",),
}

CAPACITY_ROWS = {
    "by_key": "Read by key",
    "by_index": "Read by index",
    "period": "Aggregate a period of 5,000 rows",
    "small_table": "Aggregate a table of 100,000 rows",
    "whole_table": "Aggregate the large table",
    "write": "`COPY` 1,000 rows into it",
}

FILE_ROWS = {
    "load CSV": "`skein load` from CSV",
    "load Parquet": "`skein load` from Parquet",
    "export": "`skein sql -o x.parquet`",
}


def of_suite(data: Data, suite: Suite) -> Any:
    """Return the figures of a suite."""
    return data[suite.key]["suites"][suite.name]


def both(figures: Any) -> tuple[Any, Any]:
    """Return Skein's and DuckDB's part of a suite's figures."""
    return figures["engines"]["Skein"], figures["engines"]["DuckDB"]


def suites(data: Data) -> str:
    rows = []
    for suite in SUITES:
        f = of_suite(data, suite)
        label = suite.title
        if suite.source:
            label = f"[{label}](../bench/{suite.source})"
        rows.append(
            [
                f"{label}, {suite.size}" if suite.size else label,
                *(number(sum(engine["warm"].values())) for engine in both(f)),
                number(f["warm"]),
                number(f["first"]),
                number(f["worst"]) if f["worst"] else "",
                *(whole(engine["peak"] / MIB) for engine in both(f)),
            ]
        )
    times = ["Skein, s", "DuckDB, s", "Ratio", "Ratio of first runs", "Worst ratio"]
    return table(["Suite", *times, "Skein, MiB", "DuckDB, MiB"], rows)


def writes(data: Data) -> str:
    rows = []
    for label, names in WRITE_ROWS.items():
        ours, theirs = (
            1000 * sum(t for name, t in e["warm"].items() if name.startswith(names))
            for e in both(of_suite(data, WRITES))
        )
        rows.append([label, whole(ours), whole(theirs), number(ours / theirs)])
    return table(["Write", "Skein, ms", "DuckDB, ms", "Ratio"], rows)


def event_loads(data: Data) -> str:
    node, cluster = (data[f"events-{k}"]["ratios"]["load"] for k in ("node", "cluster"))
    columns = {
        "CPU time": (node, "CPU µs"),
        "Bytes written": (node, "bytes written"),
        "Bytes stored": (node, "bytes stored"),
        "CPU time, 3 workers": (cluster, "CPU µs"),
        "Bytes written, 3 workers": (cluster, "bytes written"),
    }
    rows = [
        [name.title(), *(number(r[f"{name}, {what}"]) for r, what in columns.values())]
        for name in ("events", "logs", "metrics", "vectors")
    ]
    return table(["Load", *columns], rows)


def event_queries(data: Data) -> str:
    def row_of(query: str) -> str:
        return next(row for row, names in EVENT_ROWS.items() if query.startswith(names))

    node, cluster = data["events-node"], data["events-cluster"]
    columns = {
        "Warm": (node, "warm"),
        "Small cache": (node, "large"),
        "During an ingest": (node, "ingest"),
        "Warm, 3 workers": (cluster, "warm"),
    }
    ratios = [run["ratios"][section] for run, section in columns.values()]
    rows = [
        [row, *(span(r[q] for q in r if row_of(q) == row) for r in ratios)]
        for row in EVENT_ROWS
    ]
    means = (run["summaries"][section]["mean"] for run, section in columns.values())
    rows.append(["Geometric mean", *map(number, means)])
    return table(["Queries", *columns], rows)


def capacity(data: Data) -> str:
    rows = []
    for name, label in CAPACITY_ROWS.items():
        one, three, six = (data["capacity"]["statements"][name][n] for n in "136")
        times = [size["total ms"] for size in (one, three, six)] + [six["gateway ms"]]
        factors = three["gain"], six["gain"], six["workers/gateway"]
        rows.append([label, *map(number, times), *map(number, factors)])
    costs = ["Total CPU ms on 1 worker", "On 3", "On 6", "Of that, the gateway"]
    gains = ["Gain on 3", "Gain on 6", "Workers per gateway"]
    return table(["Statement", *costs, *gains], rows)


def scaling(data: Data) -> str:
    f = data["scaling"]
    share = f"{f['share of the ideal']:.2f} of the ideal cluster's"
    rows = [
        ["One ideal node, running alone", f"{f['alone']:.1f}"],
        ["The ideal cluster", f"{f['ideal']:.1f}"],
        ["Eight workers", f"{f['speed-up']:.1f}, or {share}"],
    ]
    return table(["TPC-H SF 10", "Modelled speed-up over one worker"], rows)


def pgbench(data: Data) -> str:
    rows = []
    for server in ("PostgreSQL", "Skein, one node", "Skein, three workers"):
        rows.append([server])
        for workload in ("Transaction", "Point read"):
            f = data["pgbench"]["rates"][workload][server]
            rows[-1] += [whole(f["per second"]), number(f["ratio"])]
    return table(["Server", "Transactions/s", "Ratio", "Point reads/s", "Ratio"], rows)


def failover(data: Data) -> str:
    p50, p95 = (whole(1000 * data["failover"][p]) for p in ("p50 s", "p95 s"))
    return f"The gap is {p50} ms at the median, and {p95} ms at the 95th percentile."


def files(data: Data) -> str:
    rows = []
    for name, label in FILE_ROWS.items():
        f = data["files"]["tasks"][name]
        times = f["skein"], f["duck"], f["skein"] / f["duck"]
        rows.append([label, *map(number, times), whole(f["memory"] / MIB)])
    return table(["Task", "Skein, s", "DuckDB, s", "Ratio", "Client's peak MiB"], rows)


def store(data: Data) -> str:
    f = {metric["name"]: whole(metric["skein"]) for metric in data["store"]["metrics"]}
    [idle] = data["idle"]["workers"]
    share, memory = 100 * idle["share of a core"], whole(idle["resident bytes"] / MIB)
    rows = [
        ["Memory of an empty node", f"{f['memory, idle']} MiB"],
        ["Ingest into one node", f"{f['ingest, 1 replica, key']} rows/s"],
        ["Its peak memory", f"{f['memory, peak of the ingest']} MiB"],
        ["Its data directory at rest", f"{f['disk, at rest']} MiB"],
        ["Ingest into three replicas", f"{f['ingest, 3 replicas, key']} rows/s"],
        ["Five fixed-width columns to a Go client", f"{f['DoGet of 5 columns']} MB/s"],
        ["A worker with 2,000 idle tablets", f"{memory} MiB, {share:.1f} % of a core"],
    ]
    return table(["Figure", "Measured"], rows)


def embedded(data: Data) -> str:
    cases = [data["embedded"]["cases"][case] for case in ("new", "100 tables")]
    rows = [
        [label, *(f"{case[subject][unit]:.{places}f}" for case in cases)]
        for label, subject, unit, places in (
            ("First result, ms", "Skein", "first result ms", 0),
            ("DuckDB's first result, ms", "DuckDB", "first result ms", 0),
            ("Idle anonymous memory, MiB", "Skein, idle", "anonymous MiB", 0),
            ("Idle resident memory, MiB", "Skein, idle", "resident MiB", 0),
            ("Closed directory, MiB", "Skein, closed", "disk MiB", 1),
        )
    ]
    return table(["Embedded database", "New", "100 tables of 1,000 rows"], rows)


TABLES: dict[str, Callable[[Data], str]] = {
    f.__name__: f
    for f in (
        suites,
        writes,
        event_loads,
        event_queries,
        capacity,
        scaling,
        pgbench,
        failover,
        files,
        store,
        embedded,
    )
}

"""The headline figures of README.md."""

from . import Data
from .plan import PARQUET, SUITES, WRITES, Suite
from .tables import both, of_suite
from .text import number, span


def headlines(data: Data) -> str:
    """List the figures by which a user would choose, each with its conditions."""

    def time(suite: Suite) -> float:
        return float(of_suite(data, suite)["warm"])

    def memory(suite: Suite) -> float:
        ours, theirs = both(of_suite(data, suite))
        return float(ours["peak"] / theirs["peak"])

    own = [suite for suite in SUITES if suite not in (PARQUET, WRITES)]
    worst = max(of_suite(data, s)["worst"] or 0 for s in SUITES if s != WRITES)
    tasks = data["files"]["tasks"]
    csv, parquet = (
        number(tasks[task]["skein"] / tasks[task]["duck"])
        for task in ("load CSV", "load Parquet")
    )
    events = data["events-node"]
    loads, stored = (
        span(r for label, r in events["ratios"]["load"].items() if label.endswith(what))
        for what in ("CPU µs", "bytes stored")
    )
    one_node, three_workers = (
        number(data["pgbench"]["rates"]["Transaction"][server]["ratio"])
        for server in ("Skein, one node", "Skein, three workers")
    )
    lines = [
        (
            f"Warm queries on Skein's own tables take {span(map(time, own))} times"
            f" DuckDB's time per suite, in {span(map(memory, own), 1)} times the memory."
            "\n  The suites are TPC-H, TPC-DS and our own, on tables without keys."
        ),
        (
            f"{PARQUET.title} files takes {number(time(PARQUET))} times DuckDB's"
            f" time. The worst read of all suites takes {worst:.1f} times as long."
        ),
        (
            f"Our suite of writes on {WRITES.size} takes {number(time(WRITES))} times"
            f" DuckDB's time, in {memory(WRITES):.1f} times the memory."
        ),
        (
            f"A load of TPC-H's `lineitem` without a key takes {csv} times DuckDB's"
            f" time from CSV, and {parquet} from Parquet."
        ),
        (
            "Our own warm queries on events, logs, metrics and vectors take"
            f" {number(events['summaries']['warm']['mean'])} times ClickHouse's CPU"
            " time, as a geometric mean.\n"
            "  Their tables have at most 1 M rows, where ClickHouse's fixed cost for"
            " each query weighs heavily.\n"
            f"  Their loads take {loads} times its CPU time, and {stored} times its space."
        ),
        (
            f"pgbench's transaction runs at {one_node} times PostgreSQL's rate on one"
            f" node, and at {three_workers} on three workers."
        ),
    ]
    return "\n".join(f"- {line}" for line in lines)

"""The headline figures of README.md. Each ratio has its size and its conditions."""

from collections.abc import Iterable

from . import Data
from .plan import OURS, PARQUET, TPCDS, TPCH_1, TPCH_10, WRITES, Suite
from .table_cold import BUCKET, CACHED, FILES, LOCAL
from .table_public import PUBLIC, of_public
from .tables import both, of_suite
from .targets import value
from .text import count, number, span

# A headline is some lines, each with a sentence or two.
Headline = list[str]


def public_suite(data: Data, suite: str) -> Headline:
    f, (title, unit) = of_public(data, suite), PUBLIC[suite]
    warm, little, cold = (
        number(value(f["ratios"][section]["total"]))
        for section in ("warm", "little", "cold")
    )
    return [
        (
            f"**{title}**, {f['queries']} queries on {count(f['rows'])} generated"
            f" {unit}, one node, one client: {warm} times ClickHouse's total CPU time"
            " when warm."
        ),
        (
            "With the files in the page cache, and a limit of 512 MiB for Skein alone,"
            f" it is {little}."
            f" Cold, after a restart and out of the page cache, it is {cold}."
        ),
    ]


def memory(data: Data, suite: Suite) -> float:
    """Return the ratio of Skein's peak memory to DuckDB's."""
    ours, theirs = both(of_suite(data, suite))
    return float(ours["peak"] / theirs["peak"])


def worst(data: Data, suites: Iterable[Suite]) -> float:
    """Return the highest ratio of a single query that is slow in DuckDB."""
    return max(of_suite(data, suite)["worst"] or 0 for suite in suites)


def tpc(data: Data) -> Headline:
    def warm(suite: Suite) -> str:
        return number(of_suite(data, suite)["warm"])

    suites = TPCH_1, TPCH_10, TPCDS, PARQUET
    first = span(of_suite(data, suite)["first"] for suite in suites)
    memories = span((memory(data, suite) for suite in suites), 1)
    return [
        (
            "**TPC-H and TPC-DS**, generated tables without keys, one node, one client:"
            f" when warm, TPC-H takes {warm(TPCH_1)} times DuckDB's wall time at scale"
            f" factor {TPCH_1.sf}, and {warm(TPCH_10)} at scale factor {TPCH_10.sf}."
        ),
        (
            f"At scale factor {TPCDS.sf}, TPC-DS takes {warm(TPCDS)}, and TPC-H over"
            f" Parquet files {warm(PARQUET)}."
        ),
        (
            f"In those four, first runs take {first} times DuckDB's, and the worst warm"
            f" query {worst(data, suites):.1f}. The memory is {memories} times DuckDB's."
        ),
    ]


def loads(data: Data) -> Headline:
    tasks = data["files"]["tasks"]
    csv, parquet = (
        number(tasks[task]["skein"] / tasks[task]["duck"])
        for task in ("load CSV", "load Parquet")
    )
    return [
        (
            "**A load** of TPC-H's `lineitem`, 6 M generated rows without a key, one"
            f" node, one client: {csv} times DuckDB's wall time from CSV, and {parquet}"
            " from Parquet."
        )
    ]


def cold_rows(data: Data) -> Headline:
    f = data["cold"]["keyless"]
    bucket, local, files, cached = (
        number(value(f[name])) for name in (BUCKET, LOCAL, FILES, CACHED)
    )
    scan = number(value(f["its time, ms"]) / value(f["a local scan's, ms"]))
    return [
        (
            f"**Cold rows in a bucket**, {count(data['cold']['rows'])} generated events"
            " without a key, three workers, one client, a mock of S3 with 30 ms for"
            f" each request: the bucket holds {bucket} times the bytes of one local"
            f" replica, and each replica keeps {local} of the table's bytes."
        ),
        (
            f"The workers' files shrink only to {files}, because logs and preallocated"
            " files dominate at this size."
        ),
        (
            f"Queries from the disk cache take {cached} times the wall time of local"
            " rows, as a geometric mean and with a memory cache of 1 MiB for both."
            f" An uncached scan takes {scan} times as long as a local one."
        ),
    ]


def our_suites(data: Data) -> Headline:
    times = span(of_suite(data, suite)["warm"] for suite in OURS)
    memories = span((memory(data, suite) for suite in OURS), 1)
    writes = number(of_suite(data, WRITES)["warm"])
    return [
        (
            "**Our own suites**, 0.9 M to 10 M generated rows in the main table, no"
            f" keys, one node, one client: warm queries take {times} times DuckDB's"
            f" wall time per suite, in {memories} times the memory."
        ),
        (
            f"Their worst query takes {worst(data, OURS):.1f} times as long."
            f" Writes on {WRITES.size}"
            f" take {writes} times DuckDB's wall time, in {memory(data, WRITES):.1f}"
            " times the memory."
        ),
    ]


def events(data: Data) -> Headline:
    f = data["events-node"]
    cpu, stored = (
        span(r for label, r in f["ratios"]["load"].items() if label.endswith(what))
        for what in ("CPU µs", "bytes stored")
    )
    return [
        (
            "**Our own events, logs, metrics and vectors**, at most 1 M generated rows"
            " a table, one node, one client: warm queries take"
            f" {number(f['summaries']['warm']['mean'])} times ClickHouse's CPU time, as"
            " a geometric mean."
        ),
        (
            "At this size, ClickHouse's fixed cost for each query weighs heavily."
            f" The loads take {cpu} times its CPU time, and {stored} times its space."
        ),
    ]


def pgbench(data: Data) -> Headline:
    one_node, three_workers = (
        number(data["pgbench"]["rates"]["Transaction"][server]["ratio"])
        for server in ("Skein, one node", "Skein, three workers")
    )
    return [
        (
            "**pgbench's transaction**, 1 M generated accounts, 8 clients, synced"
            f" commits: {one_node} times PostgreSQL's transactions a second on one"
            f" node, and {three_workers} on three workers."
        )
    ]


def headlines(data: Data) -> str:
    """List the figures by which a user would choose, those of public suites first."""
    others = tpc, loads, cold_rows, our_suites, events, pgbench
    found = [public_suite(data, suite) for suite in PUBLIC]
    found += [headline(data) for headline in others]
    return "\n".join("- " + "\n  ".join(lines) for lines in found)

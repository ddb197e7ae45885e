"""Time a small report alone and beside two long window queries, against DuckDB.

Two clients repeat the report and two repeat the long query. Skein's clients are
processes. DuckDB's are threads with their own connections to one database.
"""

import argparse
import itertools
import multiprocessing
import os
import statistics
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import Executor, ProcessPoolExecutor, ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import duckdb
import pyarrow as pa
from adbc_driver_flightsql import dbapi as flightsql
from engines import DuckDB, Skein
from rows import difference
from servers import Servers
from workloads import cached

CLIENTS = 2  # of each kind
DAYS = 365
SALES = """
SELECT range AS id, DATE '2025-01-01' + (range * {days} // {rows})::INTEGER AS day,
    (hash(range) % 100000)::INTEGER AS customer,
    'region ' || hash(range + 1) % 12 AS region,
    (hash(range + 2) % 50000 / 100)::DECIMAL(12, 2) AS amount
FROM range({rows})"""
REPORT = """
SELECT region, count(*) AS sales, sum(amount) AS revenue FROM sales
WHERE day BETWEEN DATE '2025-06-02' AND DATE '2025-06-08'
GROUP BY region ORDER BY revenue DESC"""
LONG = """
SELECT max(running), sum(place) FROM (
    SELECT sum(amount) OVER (PARTITION BY customer ORDER BY id) AS running,
        rank() OVER (PARTITION BY region ORDER BY amount) AS place
    FROM sales) AS ranked"""

Span = tuple[float, float]  # when a statement began and ended, on the monotonic clock
Repeat = Callable[[str, Span, float], list[Span]]


def repeat(run: Callable[[], pa.Table], period: Span, pause: float) -> list[Span]:
    """Run a statement again and again for a period, with a pause after each run."""
    time.sleep(max(0, period[0] - time.monotonic()))
    spans = []
    while (began := time.monotonic()) < period[1]:
        run()
        spans.append((began, time.monotonic()))
        time.sleep(pause)
    return spans


def skein_client(uri: str, sql: str, period: Span, pause: float) -> list[Span]:
    """Repeat a statement through ADBC."""
    with flightsql.connect(uri, autocommit=True) as link, link.cursor() as cursor:
        return repeat(lambda: cursor.execute(sql).fetch_arrow_table(), period, pause)


def duck_client(duck: DuckDB, sql: str, period: Span, pause: float) -> list[Span]:
    """Repeat a statement on a connection of its own."""
    with duck.connection.cursor() as cursor:
        return repeat(lambda: cursor.execute(sql).to_arrow_table(), period, pause)


def cpu_seconds(pids: list[int]) -> float:
    """Return the CPU time that the threads of some processes have used."""
    # Linux derives the id of a process's CPU clock from its id.
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def completed(spans: list[Span], period: Span) -> float:
    """Count the statements of a period. One that outlasts it counts in part."""
    return sum((min(end, period[1]) - began) / (end - began) for began, end in spans)


@dataclass
class Phase:
    """What the clients have done in one period."""

    latencies: list[float]  # of the reports
    long_queries: float
    server_cpu: float
    client_cpu: float  # of the reports; 0 where the clients run in the server

    def percentile(self, n: int) -> float:
        """Return a percentile of the reports' latency, in milliseconds."""
        return statistics.quantiles(self.latencies, n=100)[n - 1] * 1e3


def with_cpu(client: Repeat, period: Span, pause: float) -> tuple[list[Span], float]:
    """Repeat the report, and also return the CPU time of the calling process."""
    began = time.process_time()
    return client(REPORT, period, pause), time.process_time() - began


@dataclass
class Bench:
    """An engine with its clients."""

    pool: Executor
    client: Repeat
    pids: list[int]
    pause: float

    def phase(self, seconds: float, reports: bool, long: bool) -> Phase:
        """Run one or both kinds of clients."""
        start = time.monotonic() + 0.1
        period, cpu = (start, start + seconds), cpu_seconds(self.pids)
        submit = self.pool.submit
        short = [
            submit(with_cpu, self.client, period, self.pause)
            for _ in range(CLIENTS * reports)
        ]
        slow = [submit(self.client, LONG, period, 0) for _ in range(CLIENTS * long)]
        done = [f.result() for f in short]
        count = sum(completed(f.result(), period) for f in slow)
        apart = isinstance(self.pool, ProcessPoolExecutor)
        return Phase(
            [end - began for spans, _ in done for began, end in spans],
            count,
            cpu_seconds(self.pids) - cpu,
            sum(used for _, used in done) * apart,
        )

    def measure(self, name: str, seconds: float, cores: int) -> None:
        """Print a row of the table."""
        self.phase(1, reports=True, long=True)  # starts the clients, fills the caches
        idle = self.phase(seconds / 3, reports=True, long=False)
        alone = self.phase(seconds, reports=False, long=True)
        mixed = self.phase(seconds, reports=True, long=True)
        each = (idle.server_cpu + idle.client_cpu) / len(idle.latencies)
        left = 1 - each * len(mixed.latencies) / (seconds * cores)
        print(
            f"{name:24}{idle.percentile(50):9.1f}{idle.percentile(95):9.1f}"
            f"{idle.server_cpu / len(idle.latencies) * 1e3:8.2f}"
            f"{mixed.percentile(50):10.1f}{mixed.percentile(95):10.1f}"
            f"{mixed.percentile(99):10.1f}{len(mixed.latencies) / seconds:10.0f}"
            f"{alone.long_queries / seconds:12.2f}{mixed.long_queries / seconds:12.2f}"
            f"{1 - left:13.0%}{left - mixed.long_queries / alone.long_queries:13.0%}",
            flush=True,
        )


def sales(rows: int) -> Path:
    """Return the table's file."""
    table = duckdb.sql(SALES.format(rows=rows, days=DAYS))
    name = "sales.parquet"
    return cached(f"sales{rows}", lambda to: table.to_parquet(str(to / name))) / name


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--skein", default="bin/skein", help="the binary")
    parser.add_argument("--before", help="an older binary, to compare with")
    parser.add_argument("--rows", type=int, default=5_000_000)
    parser.add_argument("--seconds", type=float, default=15, help="of each phase")
    parser.add_argument("--pause", type=float, default=0, help="ms after each report")
    parser.add_argument(
        "--workers", type=int, nargs="+", default=[0, 3], help="0 is skein dev"
    )
    args = parser.parse_args()
    if args.rows < DAYS or args.seconds < 1 or args.pause < 0 or min(args.workers) < 0:
        parser.error(f"give at least {DAYS} rows and 1 second, and nothing negative")
    table, pause = sales(args.rows), args.pause / 1e3
    how = args.seconds, len(os.sched_getaffinity(0))
    print(
        f"{'':24}{'idle p50':>9}{'idle p95':>9}{'CPU ms':>8}{'busy p50':>10}"
        f"{'busy p95':>10}{'busy p99':>10}{'reports/s':>10}{'long/s alone':>13}"
        f"{'with reports':>13}{'reports CPU':>12}{'further loss':>13}"
    )
    with tempfile.TemporaryDirectory() as folder:
        duck = DuckDB(Path(folder) / "duck.db")
        duck.load([table])
        expected = {sql: duck.run(sql) for sql in (REPORT, LONG)}
        with ThreadPoolExecutor(2 * CLIENTS) as threads:
            client = partial(duck_client, duck)
            Bench(threads, client, duck.pids(), pause).measure("DuckDB", *how)
        duck.close()
    binaries = {"Skein": args.skein} | ({"Before": args.before} if args.before else {})
    spawn = multiprocessing.get_context("spawn")
    for workers, (name, binary) in itertools.product(args.workers, binaries.items()):
        with (
            tempfile.TemporaryDirectory() as folder,
            ProcessPoolExecutor(2 * CLIENTS, spawn) as pool,
        ):
            servers = Servers(binary, Path(folder) / "skein", workers, [])
            skein = Skein(servers, tablets=workers)
            try:
                skein.load([table])
                for sql, rows in expected.items():
                    if wrong := difference(skein.run(sql), rows):
                        raise SystemExit(f"{name} returns {wrong} for {sql}")
                bench = Bench(
                    pool, partial(skein_client, servers.uri), skein.pids(), pause
                )
                title = f"{workers} workers" if workers else "one node"
                bench.measure(f"{name}, {title}", *how)
            finally:
                skein.close()


if __name__ == "__main__":
    main()

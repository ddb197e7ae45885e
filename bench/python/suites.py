"""Time suites of statements on Skein, DuckDB and other peers, in turns.

Every result must equal DuckDB's. The exit status is 1 if one of Skein's does not.
"""

import argparse
import shlex
import tempfile
from collections.abc import Callable
from contextlib import ExitStack, closing
from functools import partial
from importlib.metadata import version
from pathlib import Path

import results
import workloads
from common import add_json_flag, save_json
from engines import (
    ClickHouse,
    Client,
    DataFusion,
    DuckDB,
    Engine,
    Skein,
    StatementError,
)
from memory import Sampler
from results import Figures
from rows import difference
from servers import Servers

SUITES = {
    "tpch": "TPC-H",
    "tpcds": "TPC-DS",
    "web": "Web analytics",
    "mixed": "Sensors, logs, graph, ledger",
    "shop": "Shop",
    "unsorted": "Unsorted shop, text keys",
    "joins": "Joins without one equality",
    "asof": "ASOF joins",
    "aggregates": "Aggregates and windows",
    "forms": "PIVOT, UNPIVOT, JSON_TABLE",
    "parquet": "TPC-H over Parquet",
    "writes": "Writes",
}

# The generator and the statements of the suites that are not from the TPC.
GENERATED = {
    "web": ("web", "queries.sql"),
    "writes": ("web", "writes.sql"),
    "mixed": ("mixed", "queries.sql"),
    "shop": ("shop", "queries.sql"),
    "asof": ("asof", "queries.sql"),
    "aggregates": ("aggregates", "queries.sql"),
    "forms": ("forms", "queries.sql"),
    "joins": ("mixed", "joins.sql"),
}

# What the writes must leave the same in both engines.
CHECKSUM = """SELECT count(*), sum(hit_id), sum(duration_ms), sum(status), sum(revenue),
    sum(length(url)), count(referrer), max(ts) FROM copied"""


def parse_flags() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    flag = parser.add_argument
    flag("suites", nargs="*", default=list(SUITES), help=", ".join(SUITES))
    flag("--skein", default="bin/skein", help="the binary")
    flag("--before", help="another binary, which runs as a peer")
    flag("--sf", default="1", help="scale factor; 1 is 10 M rows of web analytics")
    flag("--runs", type=int, default=3, help="runs after the first; the best counts")
    flag("--only", help="statements to run, such as q01,q06")
    flag("--workers", type=int, default=0, help="run a cluster instead of skein dev")
    flag("--tablets", type=int, default=0, help="hash every table into this many")
    flag("--pin", action="store_true", help="one core a worker; one worker is a peer")
    flag("--flags", default="", help="for Skein's servers: --flags='--cache 1GiB'")
    flag("--no-datafusion", action="store_true", help="leave this peer out")
    flag("--no-clickhouse", action="store_true", help="leave this peer of web out")
    flag("--tpcds-python", help="the interpreter that has the TPC-DS generator")
    add_json_flag(parser)
    args = parser.parse_args()
    if unknown := set(args.suites) - set(SUITES):
        parser.error(f"there is no suite {unknown.pop()}; choose {', '.join(SUITES)}")
    if args.runs < 1:
        parser.error("--runs must be at least 1")
    if args.pin and args.workers < 2:
        parser.error("--pin needs --workers 2 or more")
    return args


def workload(suite: str, args: argparse.Namespace) -> workloads.Workload:
    """Generate a suite's tables and select its statements."""
    if suite in ("tpch", "parquet"):
        work = workloads.tpch(args.sf)
    elif suite == "unsorted":
        work = workloads.unsorted(args.sf)
    elif suite == "tpcds":
        work = workloads.tpcds(args.sf, args.tpcds_python)
    else:
        generator, statements = GENERATED[suite]
        # At ten times this size, DuckDB runs out of 20 GiB of memory on some joins.
        sf = f"{float(args.sf) / 10:g}" if suite == "joins" else args.sf
        work = workloads.generated(generator, sf, statements)
    work.select(args.only)
    return work


def turn(
    clients: dict[str, Client],
    figures: dict[str, Figures],
    name: str,
    sql: str,
    check: str = "",
) -> None:
    """Run a statement once on each engine. Compare its rows, or those of check."""
    rows = {}
    ours, _, theirs = sql.partition("\n-- In DuckDB:\n")
    for engine, client in clients.items():
        f = figures[engine]
        if name in f.failed:
            continue
        text = theirs if theirs and engine == "DuckDB" else ours
        try:
            rows[engine], seconds = client.call("run", text)
            if check:
                rows[engine], _ = client.call("run", check)
        except StatementError as error:
            if engine == "DuckDB":
                raise
            f.failed[name] = str(error)
            continue
        if name in f.first:
            f.warm[name] = min(seconds, f.warm.get(name, seconds))
        f.first.setdefault(name, seconds)
    want = rows.pop("DuckDB")
    for engine, got in rows.items():
        if found := difference(got, want):
            figures[engine].failed[name] = found
    for f in figures.values():
        if name in f.failed:
            f.first.pop(name, None)
            f.warm.pop(name, None)


def engines(
    suite: str, work: workloads.Workload, scratch: Path, args: argparse.Namespace
) -> dict[str, Callable[[], Engine]]:
    """Choose the engines of a suite."""
    flags = shlex.split(args.flags)
    if suite == "parquet":
        flags += ["--file-roots", str(work.tables[0].resolve().parent)]

    def skein(workers: int, before: bool = False) -> Callable[[], Engine]:
        data = scratch / ("before" if before else f"skein{workers}")
        binary = args.before if before else args.skein
        servers = Servers(binary, data, workers, flags, args.pin)
        return partial(Skein, servers, args.tablets)

    chosen: dict[str, Callable[[], Engine]] = {
        "Skein": skein(args.workers),
        "DuckDB": partial(DuckDB, scratch / "d.db"),
    }
    if args.before:
        chosen["Before"] = skein(args.workers, before=True)
    if args.pin:
        chosen["One worker"] = skein(1)
    if suite in ("tpch", "tpcds", "web", "parquet") and not args.no_datafusion:
        chosen["DataFusion"] = DataFusion
    if suite == "web" and not args.no_clickhouse:
        chosen["ClickHouse"] = partial(ClickHouse, scratch / "clickhouse")
    return chosen


def measure(suite: str, title: str, args: argparse.Namespace) -> dict[str, Figures]:
    """Load a suite into new databases and time its statements."""
    work = workload(suite, args)
    with ExitStack() as stack:
        scratch = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        clients = {}
        for engine, make in engines(suite, work, scratch, args).items():
            clients[engine] = stack.enter_context(closing(Client(make)))
            how = "attach" if suite == "parquet" else "load"
            clients[engine].call(how, work.tables)
        pids = {engine: client.call("pids")[0] for engine, client in clients.items()}
        memory = stack.enter_context(closing(Sampler(pids)))
        figures = {engine: Figures() for engine in clients}
        results.print_header(title, list(clients))
        if suite == "writes":
            for _ in range(1 + args.runs):
                for client in clients.values():
                    client.call("run", "DROP TABLE IF EXISTS copied")
                    client.call(
                        "run", "CREATE TABLE copied AS SELECT * FROM hits LIMIT 0"
                    )
                for name, sql in work.statements.items():
                    check = "" if sql.startswith("SELECT") else CHECKSUM
                    turn(clients, figures, name, sql, check)
        for name, sql in work.statements.items():
            if suite != "writes":
                for _ in range(1 + args.runs):
                    turn(clients, figures, name, sql)
            results.print_row(name, figures)
        for engine, peak in memory.peaks.items():
            figures[engine].peak = peak
    return figures


def main() -> None:
    """Run the suites."""
    args = parse_flags()
    print(", ".join(f"{p} {version(p)}" for p in ("duckdb", "datafusion", "chdb")))
    failed, suites = False, {}
    for suite in args.suites:
        title = f"{SUITES[suite]} SF {args.sf}"
        title += f", {args.workers} workers" if args.workers else ""
        title += ", pinned" if args.pin else ""
        title += f", {args.tablets} tablets" if args.tablets else ""
        title += f", {args.flags}" if args.flags else ""
        figures = measure(suite, title, args)
        results.print_summary(figures)
        if figures["Skein"].failed:
            failed = True
        else:
            suites[suite] = results.as_data(figures)
    save_json(args.json, {"peers": {"DuckDB": version("duckdb")}, "suites": suites})
    raise SystemExit(failed)


if __name__ == "__main__":
    main()

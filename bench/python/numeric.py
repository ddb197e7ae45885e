"""Time numerics through PostgreSQL's protocol.

One part runs TPC-H with plain numeric columns, against declared decimals.
The other groups by arithmetic on the epoch, against date_bin.
"""

import argparse
import math
import statistics
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

import psycopg
import workloads
from servers import Servers, free_addresses

DECLARED = "DECIMAL(15,2)"

# Each expression rounds a time down to a multiple of so many seconds.
BUCKETS = {
    "floor(extract(epoch from at) / 300) * 300": 300,
    "floor(extract(epoch from at) / 86400) * 86400": 86400,
    "floor(extract(epoch from at) / 0.5) * 0.5": 0.5,
    "floor(extract(epoch from at) * 1000 / 60000) * 60000": 60,
    "floor((extract(epoch from at) - 3600) / 3600) * 3600 + 3600": 3600,
    "floor(extract(epoch from at))::bigint / 300 * 300": 300,
    "floor(date_part('epoch', at) / 300) * 300": 300,
    "to_timestamp(floor(extract(epoch from at) / 300) * 300)": 300,
    "extract(epoch from at) - extract(epoch from at) % 300": 300,
}


def started(
    stack: ExitStack, binary: str, *flags: str
) -> tuple[Servers, psycopg.Connection]:
    """Start a server of its own."""
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    (address,) = free_addresses(1)
    servers = Servers(binary, folder, 0, ["--postgres", address, *flags])
    stack.callback(servers.stop)
    servers.start()
    url = f"postgres://skein@{address}/skein"
    return servers, stack.enter_context(psycopg.connect(url, autocommit=True))


def loaded(
    stack: ExitStack, binary: str, column_type: str, tables: list[Path]
) -> psycopg.Connection:
    """Start a server, and fill its tables."""
    _, session = started(stack, binary, "--file-roots", str(tables[0].parent))
    schema = (workloads.BENCH / "tpch" / "schema.sql").read_text()
    if DECLARED not in schema:
        raise SystemExit(f"the schema has no {DECLARED}")
    session.execute(schema.replace(DECLARED, column_type))
    for path in tables:
        session.execute(f"COPY {path.stem} FROM '{path}'")
    session.execute("VACUUM ANALYZE")
    return session


def measure(
    sides: dict[str, psycopg.Connection], query: str, rounds: int
) -> list[float]:
    """Return the median milliseconds of each side, after one round to warm up. The sides take turns."""
    times: dict[str, list[float]] = {name: [] for name in sides}
    rows = {}
    for n in range(rounds + 1):
        for name in list(sides)[:: 1 if n % 2 else -1]:
            began = time.perf_counter()
            result = sides[name].execute(query)
            times[name].append(1e3 * (time.perf_counter() - began))
            rows[name] = sorted(map(repr, result.fetchall()))
    if rows["declared"] != rows["plain"]:
        raise SystemExit(f"the results differ: {query}")
    return [statistics.median(ms[1:]) for ms in times.values()]


def show(title: str, times: list[float]) -> None:
    """Print the times, and the ratio of each to the one before it."""
    ratios = [times[i] / times[i - 1] for i in range(1, len(times))]
    print(f"{title:6}" + "".join(f"{x:10.2f}" for x in times + ratios), flush=True)


def buckets(binary: str, rounds: int) -> None:
    """Print the least CPU time of each of BUCKETS, and its ratio to date_bin's. The target is 2."""
    with ExitStack() as stack:
        servers, session = started(stack, binary)
        (server,) = servers.processes

        def cpu() -> float:
            return 1e3 * time.clock_gettime((~server.pid << 3) | 2)

        session.execute(
            "CREATE TABLE m AS SELECT timestamptz '2026-01-01 00:00Z' + g * interval '250 ms' AS at,"
            " g % 20 AS host, (g % 999)::float8 AS v FROM generate_series(1, 2000000) g"
        )
        session.execute("VACUUM ANALYZE")
        print(f"{'CPU ms':11}{'date_bin':>10}{'epoch':>10}{'ratio':>10}")
        for rules in ("postgresql", "skein"):
            session.execute(f"SET numeric_rules = '{rules}'")
            for bucket, seconds in BUCKETS.items():
                keys = [f"date_bin('{seconds} s', at, '1970-01-01 00:00Z')", bucket]
                spent, rows = dict.fromkeys(keys, math.inf), {}
                for key in keys * rounds:
                    query = f"SELECT count(*), sum(top) FROM (SELECT {key}, host, max(v) AS top FROM m GROUP BY 1, 2) x"
                    before = cpu()
                    rows[key] = session.execute(query).fetchall()
                    spent[key] = min(spent[key], cpu() - before)
                if rows[keys[0]] != rows[bucket]:
                    raise SystemExit(f"the results differ: {bucket}")
                binned, computed = spent.values()
                figures = f"{binned:10.1f}{computed:10.1f}{computed / binned:10.2f}"
                print(f"{rules:11}{figures}  {bucket}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--skein", default="bin/skein", help="the binary")
    parser.add_argument("--before", help="another binary, for declared decimals")
    parser.add_argument("--sf", default="1", help="the scale factor")
    parser.add_argument("--rounds", type=int, default=15, help="of each query")
    parser.add_argument("--only", choices=["buckets", "tpch"], help="one part")
    args = parser.parse_args()
    if args.only != "tpch":
        buckets(args.skein, args.rounds)
    if args.only == "buckets":
        return
    suite = workloads.tpch(args.sf)
    with ExitStack() as stack:
        sides = {}
        if args.before:
            sides["before"] = loaded(stack, args.before, DECLARED, suite.tables)
        sides["declared"] = loaded(stack, args.skein, DECLARED, suite.tables)
        sides["plain"] = loaded(stack, args.skein, "NUMERIC", suite.tables)
        print(f"{'ms':6}" + "".join(f"{name:>10}" for name in [*sides, "ratios"]))
        results = []
        for name, query in suite.statements.items():
            results.append(measure(sides, query, args.rounds))
            show(name, results[-1])
        show("total", [sum(side) for side in zip(*results, strict=True)])


if __name__ == "__main__":
    main()

"""Time TPC-H through PostgreSQL's protocol with plain numeric columns, against declared decimals."""

import argparse
import statistics
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

import psycopg
import workloads
from servers import Servers, free_addresses

DECLARED = "DECIMAL(15,2)"


def loaded(
    stack: ExitStack, binary: str, column_type: str, tables: list[Path]
) -> psycopg.Connection:
    """Start a server of its own, and fill its tables."""
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    (address,) = free_addresses(1)
    flags = ["--postgres", address, "--file-roots", str(tables[0].parent)]
    servers = Servers(binary, folder, 0, flags)
    stack.callback(servers.stop)
    servers.start()
    url = f"postgres://skein@{address}/skein"
    session = stack.enter_context(psycopg.connect(url, autocommit=True))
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


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--skein", default="bin/skein", help="the binary")
    parser.add_argument("--before", help="another binary, for declared decimals")
    parser.add_argument("--sf", default="1", help="the scale factor")
    parser.add_argument("--rounds", type=int, default=15, help="of each query")
    args = parser.parse_args()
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
